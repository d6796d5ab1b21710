"""Unity builds: the sources of a package are compiled about ten at a time, which takes a third of the CPU time.

Declare targets with unity_library and unity_test, and end the BUILD file with unity_build(). See README.md.
"""

load(":defs.bzl", "cc_binary", "cc_library", "with_seed")

# A unity source combines at most this many files. A higher limit would save little build time, and would slow down the
# rebuild after every edit.
_SOURCES_PER_PART = 10

_GROUP_TAG = "unity_group="
_TEST_TAG = "unity_test"
_GTEST_MAIN = "@com_google_googletest//:gtest_main"

def _link_only_impl(ctx):
    return [CcInfo(linking_context = ctx.attr.library[CcInfo].linking_context)]

# Forwards a library's objects without its headers, so a target still sees only the headers that it depends on.
_link_only = rule(implementation = _link_only_impl, attrs = {"library": attr.label(providers = [CcInfo])})

def unity_library(name, srcs = [], deps = [], group = "main", **arguments):
    """Declares a cc_library whose sources are compiled together with the other libraries of its group.

    Args:
      name: The target's name.
      srcs: The library's .cc files and private headers.
      deps: The library's dependencies.
      group: The group within the package. A program that links one library of a group links the whole group and its
        dependencies, so libraries that some program must not link belong in a group of their own.
      **arguments: Other attributes of cc_library.
    """
    headers = [source for source in srcs if source.endswith(".h")]
    native.filegroup(name = name + ".srcs", srcs = [source for source in srcs if source not in headers], tags = ["manual"])
    native.cc_library(
        name = name,
        srcs = headers,
        deps = deps + [":%s.link" % group],
        tags = [_GROUP_TAG + group],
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

def _union(rules, attribute):
    return {value: None for rule in rules for value in rule.get(attribute, [])}.keys()

def _sources(libraries):
    return _union([native.existing_rule(library["name"] + ".srcs") for library in libraries], "srcs")

def _build_group(group, libraries, extra_parts):
    inside = [":" + library["name"] for library in libraries] + [":%s.link" % group]
    testonly = any([library.get("testonly") for library in libraries])
    sources = _sources(libraries)
    parts = _join(group, "libraries", sources, _part_count(sources) + extra_parts)
    cc_library(
        name = group + ".objects",
        testonly = testonly,
        srcs = parts + _union(libraries, "srcs") + _union(libraries, "hdrs"),
        linkopts = _union(libraries, "linkopts"),
        deps = [dep for dep in _union(libraries, "deps") if dep not in inside],
    )
    _link_only(name = group + ".link", testonly = testonly, library = group + ".objects")

def _build_tests(name, tests):
    cc_binary(
        name = name,
        testonly = True,
        srcs = _join(name, "tests", _union(tests, "textual_hdrs"), 1),
        copts = ["-O1"],
        precompiled = "common_test",
        deps = [test["name"] for test in tests] + ["//tools/cc:unity_test_main"],
    )
    for test in tests:
        native.alias(name = test["name"][:-len(".deps")] + ".program", testonly = True, actual = name)

def unity_build(extra_parts = {}):
    """Compiles the unity_library and unity_test targets that the package has declared. Call it last.

    Args:
      extra_parts: The number of additional translation units, by group. Two sources that declare the same file-local
        name are never compiled together, and the build says when a group needs more units to keep them apart.
    """
    groups = {}
    tests = []
    for rule in native.existing_rules().values():
        for tag in rule.get("tags", []):
            if tag.startswith(_GROUP_TAG):
                groups.setdefault(tag[len(_GROUP_TAG):], []).append(rule)
            elif tag == _TEST_TAG:
                tests.append(rule)
    for group, libraries in groups.items():
        _build_group(group, libraries, extra_parts.get(group, 0))
    count = _part_count(tests)
    for i in range(count):
        _build_tests("tests%d" % i, tests[i * len(tests) // count:(i + 1) * len(tests) // count])

    # A mutation test replaces single source files, so it needs one object file per source.
    shipped = [library for libraries in groups.values() for library in libraries if not library.get("testonly")]
    cc_library(
        name = "separate_objects",
        srcs = _sources(shipped),
        deps = [library["name"] for library in shipped],
        alwayslink = True,
        tags = ["manual"],
        visibility = ["//tests/mutants:__pkg__"],
    )
