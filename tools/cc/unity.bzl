"""Unity builds: the sources of a package are compiled about twenty at a time, which takes a quarter of the CPU time.

Declare targets with unity_library and unity_test, and end the BUILD file with unity_build(). See README.md.
"""

load(":defs.bzl", "cc_binary", "cc_library", "with_seed")

# A unity source combines at most this many files. A higher limit would save little build time, and would slow down the
# rebuild after every edit.
_SOURCES_PER_PART = 24

_LIBRARY_TAG = "unity_library"
_TEST_TAG = "unity_test"
_GTEST_MAIN = "@com_google_googletest//:gtest_main"

def _part_count(sources):
    return (len(sources) + _SOURCES_PER_PART - 1) // _SOURCES_PER_PART

def _join(name, mode, sources, count):
    """Generates `count` .cc files that together contain `sources`, and returns their names."""
    parts = ["%s.%d.cc" % (name, i) for i in range(count)]
    native.genrule(
        name = name + ".join",
        srcs = sources,
        outs = parts,
        cmd = "$(location //tools/cc:unity) %s $(SRCS) --parts $(OUTS)" % mode,
        tools = ["//tools/cc:unity"],
        tags = ["manual"],
    )
    return parts

def unity_library(name, srcs = [], extra_parts = 0, **arguments):
    """Declares a cc_library whose sources are compiled together.

    Args:
      name: The target's name.
      srcs: The library's .cc files and private headers.
      extra_parts: The number of additional translation units. Two sources that declare the same file-local name are
        never compiled together, and the build says when it needs more units to keep them apart.
      **arguments: Other attributes of cc_library.
    """
    sources = [source for source in srcs if not source.endswith(".h")]
    native.filegroup(name = name + ".srcs", srcs = sources, tags = ["manual"])
    parts = _join(name, "libraries", sources, _part_count(sources) + extra_parts) if sources else []
    cc_library(
        name = name,
        srcs = parts + [source for source in srcs if source not in sources],
        tags = [_LIBRARY_TAG],
        **arguments
    )

def unity_test(name, srcs, deps, **arguments):
    """Declares a GoogleTest target that shares its program with other tests of the package.

    Args:
      name: The target's name.
      srcs: The test's .cc files. The target runs only the test cases that they define.
      deps: The test's dependencies, with gtest_main among them.
      **arguments: Other attributes of a test, such as size and data.
    """
    native.cc_library(
        name = name + ".deps",
        testonly = True,
        textual_hdrs = srcs,
        deps = [dep for dep in deps if dep != _GTEST_MAIN],
        tags = ["manual", _TEST_TAG],
    )
    native.sh_test(
        name = name,
        srcs = [name + ".program"],
        args = ["--source=%s/%s" % (native.package_name(), source) for source in srcs],
        **with_seed(deps, arguments)
    )

def _union(rules, attribute):
    return {value: None for rule in rules for value in rule.get(attribute, [])}.keys()

def _sources(libraries):
    return _union([native.existing_rule(library["name"] + ".srcs") for library in libraries], "srcs")

def _build_tests(name, tests):
    cc_binary(
        name = name,
        testonly = True,
        srcs = _join(name, "tests", _union(tests, "textual_hdrs"), 1),
        precompiled = "common_test",
        deps = [test["name"] for test in tests] + ["//tools/cc:unity_test_main"],
    )
    for test in tests:
        native.alias(name = test["name"][:-len(".deps")] + ".program", testonly = True, actual = name)

def unity_build():
    """Completes the unity_library and unity_test targets that the package has declared. Call it last."""
    rules = native.existing_rules().values()
    libraries = [rule for rule in rules if _LIBRARY_TAG in rule.get("tags", [])]
    tests = [rule for rule in rules if _TEST_TAG in rule.get("tags", [])]
    count = _part_count(tests)
    for i in range(count):
        _build_tests("tests%d" % i, tests[i * len(tests) // count:(i + 1) * len(tests) // count])

    # A mutation test replaces single source files, so it needs one object file per source.
    shipped = [library for library in libraries if not library.get("testonly")]
    cc_library(
        name = "separate_objects",
        srcs = _sources(shipped),
        deps = [library["name"] for library in shipped],
        alwayslink = True,
        tags = ["manual"],
        visibility = [
            "//tests/mutants:__pkg__",
            "//tests/runtime/processes:__pkg__",
            "//tests/sim/recording:__pkg__",
        ],
    )
