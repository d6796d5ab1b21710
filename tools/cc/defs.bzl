"""cc_library, cc_binary and cc_test of this repository: Bazel's own, with the common headers compiled beforehand.

Reading the standard library's and Abseil's headers again for each source took half of a build. A source still includes
all it needs: --define=precompiled=off builds without.
"""

def _with_headers(name, arguments):
    if not arguments.get("srcs"):
        return arguments

    # Elsewhere, as a part of somebody's own build, the compiler and its options are theirs, but for the standard.
    if native.repository_name() != "@":
        return dict(arguments, copts = ["-std=c++20"] + arguments.get("copts", []))
    header = ["-Winvalid-pch", "-include", "tools/cc/%s.precompiled.h" % name]
    return dict(
        arguments,
        copts = arguments.get("copts", []) + select({"//tools/cc:is_plain": [], "//conditions:default": header}),
        deps = arguments.get("deps", []) + select({
            "//tools/cc:is_plain": [],
            "//conditions:default": ["//tools/cc:" + name],
        }),
    )

def cc_library(**arguments):
    native.cc_library(**_with_headers("common", arguments))

def cc_binary(precompiled = "common", **arguments):
    native.cc_binary(**_with_headers(precompiled, arguments))

def cc_test(copts = [], **arguments):
    # What a test says once need not be fast: it costs a fifth less to compile.
    native.cc_test(**_with_headers("common_test", dict(arguments, copts = copts + ["-O1"])))
