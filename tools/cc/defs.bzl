"""These macros are Bazel's cc_library, cc_binary and cc_test with a precompiled header.

Without it, parsing the standard library and Abseil takes half of a build. Each source must still include what it uses,
because --define=precompiled=off disables the header.
"""

# Abseil 2022 uses uintptr_t without including its header. The precompiled header includes that too.
_WITHOUT_HEADER = ["-include", "cstdint"]

# Code that need not be fast has this level. It compiles in two thirds of the time of -O1, and no slower than -O0.
COLD_COPTS = ["-Og"]

# These packages parse options, write reports or support tests, as does every package named `testing`. The linker keeps
# the first copy of a template, which may be theirs, so lockstepd and lockstep-check contain none of them.
_COLD_PACKAGES = [
    "cli",
    "cli/campaign",
    "cli/isolation",
    "extras/groups/client/admin",
    "sim/incident",
    "sim/script",
    "spec/trace",
    "tests/fuzzers",
    "tests/raft/ccf",
    "tests/raft/datadriven",
    "tests/raft/datadriven/interaction",
    "tests/raft/paper",
    "tests/sim/cli",
    "tests/sim/golden",
    "tests/support",
    "traces/view",
]

def _is_cold():
    return native.package_name() in _COLD_PACKAGES or native.package_name().endswith("/testing")

def _with_headers(name, arguments):
    if not arguments.get("srcs"):
        return arguments

    # When another Bazel workspace depends on Lockstep, that workspace's compiler options apply. Only these are added.
    if native.repository_name() != "@":
        return dict(arguments, copts = ["-std=c++23", "-Wno-cpp"] + _WITHOUT_HEADER + arguments.get("copts", []))
    if name == "common" and _is_cold():
        name = "common_cold"
    if name != "common":
        arguments = dict(arguments, copts = arguments.get("copts", []) + COLD_COPTS)
    header = ["-Winvalid-pch", "-include", "tools/cc/%s.precompiled.h" % name]
    return dict(
        arguments,
        copts = arguments.get("copts", []) + select({
            "//tools/cc:is_plain": _WITHOUT_HEADER,
            "//conditions:default": header,
        }),
        deps = arguments.get("deps", []) + select({
            "//tools/cc:is_plain": [],
            "//conditions:default": ["//tools/cc:" + name],
        }),
    )

def cc_library(**arguments):
    native.cc_library(**_with_headers("common", arguments))

def cc_binary(precompiled = "common", private_libraries = None, **arguments):
    """Declares a program.

    Args:
      precompiled: The name of the precompiled header in this package.
      private_libraries: For a program that is installed in PREFIX/bin, the directory in PREFIX/lib where
        tools/package/install.sh puts the compiler's runtime libraries for it.
      **arguments: Other attributes of cc_binary.
    """
    if private_libraries:
        arguments["linkopts"] = arguments.get("linkopts", []) + ["-Wl,-rpath,$$ORIGIN/../lib/" + private_libraries]
    native.cc_binary(**_with_headers(precompiled, arguments))

def with_seed(deps, arguments):
    """Returns a test's attributes, with RapidCheck's seed taken from --define=property_seed.

    Args:
      deps: The test's dependencies. A test that uses RapidCheck gets the tag "property".
      arguments: The test's attributes.
    """
    env = arguments.get("env", {})
    return dict(
        arguments,
        env = dict(env, RC_PARAMS = "seed=$(property_seed) " + env.get("RC_PARAMS", "")),
        tags = arguments.get("tags", []) + (["property"] if "@rapidcheck" in deps else []),
    )

def cc_test(**arguments):
    native.cc_test(**_with_headers("common_test", with_seed(arguments.get("deps", []), arguments)))
