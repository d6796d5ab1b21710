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

def other_files(pattern):
    """Returns the files that match `pattern` and that no earlier rule of the package names.

    A package with several libraries declares its main one last, and gives it these. Tests and programs for
    benchmarks and fuzzing are left out, unless `pattern` asks for tests.
    """
    named = {}
    for rule in native.existing_rules().values():
        for attribute in ["srcs", "hdrs", "textual_hdrs"]:
            # A select() is not a sequence, and deciding_sources() names every file.
            if type(rule.get(attribute)) in ["list", "tuple"] and rule["name"] != "sources":
                named.update({label: None for label in rule[attribute]})
    exclude = [] if pattern.endswith("_test.cc") else ["**/*_test.cc", "**/*_benchmark.cc", "**/*_fuzzer.cc"]
    return [file for file in native.glob([pattern], exclude = exclude, allow_empty = True) if ":" + file not in named]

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

def _name_of(rule):
    return rule["name"]

def _tagged(tag):
    return [rule for rule in native.existing_rules().values() if tag in rule.get("tags", [])]

def unity_build(test_deps = []):
    """Completes the package's unity targets, and declares a small test for each other NAME_test.cc. Call it last.

    Args:
      test_deps: What those tests need besides GoogleTest. By default, they depend on the package's unity libraries.
    """
    libraries = _tagged(_LIBRARY_TAG)
    for source in other_files("*_test.cc"):
        unity_test(
            name = source[:-len(".cc")],
            size = "small",
            srcs = [source],
            deps = test_deps or [library["name"] for library in libraries],
        )
    tests = sorted(_tagged(_TEST_TAG), key = _name_of)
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
    )
