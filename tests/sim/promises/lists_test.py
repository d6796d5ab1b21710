#!/usr/bin/env python3
"""Checks the lists of the promises and settings that the simulator leaves out, and that each check finds a mistake."""

import pathlib
import re
import unittest

PROMISES = "sim/promises.cc"
PROMISE_LIST = "sim/unsimulated_promises.txt"
SETTING_LIST = "sim/unsimulated_settings.txt"
SIMULATOR = ("sim/", "server/sim/", "server/zookeeper/sim/", "extras/groups/sim/", "extras/adapters/",
             "extras/programs/", "cli/stacks/")

# This table maps the name that the simulator gives to a structure to the header that defines it.
HEADERS = {
    "Options": "core/options.h",
    "DriverOptions": "runtime/driver/driver_options.h",
    "RequestLimits": "runtime/driver/driver_options.h",
    "GroupOptions": "runtime/group/group_options.h",
    "Settings": "server/member/settings.h",
    "zookeeper::Options": "server/zookeeper/options.h",
    "GroupSetOptions": "extras/groups/host/group_set_options.h",
    "CatchUpOptions": "extras/groups/host/transport/catch_up_options.h",
    "PlacementOptions": "extras/groups/host/group_set_options.h",
    "ObjectOptions": "extras/groups/objects/object_replica.h",
}

# These patterns find the test case NAME in each language. In a script, it is a function or the label of an assertion.
TEST_CASES = {
    ".cc": r"^TEST(_[FP])?\(\w+,\s*NAME\)",
    ".py": r"^ *def NAME\(",
    ".sh": r"""^NAME\(\)|\b(expect|await|fail|compare)\w* (['"])NAME\2""",
}


class Tree:
    """Reads the source tree like a dictionary from paths to texts. It lists only SIMULATOR and spec/."""

    def __init__(self, root):
        self.root = root

    def __iter__(self):
        return (path.relative_to(self.root).as_posix() for top in (*SIMULATOR, "spec/")
                for path in sorted((self.root / top).rglob("*")))

    def __contains__(self, path):
        return (self.root / path).is_file()

    def __getitem__(self, path):
        return (self.root / path).read_text(encoding="utf-8")


def without_comments(text):
    return re.sub(r'("(?:\\.|[^"\\\n])*")|//.*', lambda match: match[1] or "", text)


def sources(tree, *folders):
    """Returns the C++ code in these folders by its path, without tests and comments."""
    return {path: without_comments(tree[path]) for path in tree
            if path.startswith(folders) and path.endswith((".h", ".cc")) and not path.endswith("_test.cc")}


def rows(tree, path):
    """Yields the place and the cells of each row of a list."""
    for number, line in enumerate(tree[path].splitlines(), 1):
        if line.strip() and not line.startswith("#"):
            yield f"{path}:{number}", [cell.strip() for cell in line.split("|")]


def collapse(pattern, replacement, text):
    """Replaces nested brackets from the inside out."""
    while re.search(pattern, text):
        text = re.sub(pattern, replacement, text)
    return text


def fields_of(header, structure):
    """Returns the names of a structure's data members, or nothing if the header does not define it."""
    code = re.sub(r'"(?:\\.|[^"\\\n])*"', "", without_comments(header))
    body = re.search(rf"^struct {structure.split('::')[-1]} \{{(.*?)^\}};", code, re.M | re.S)
    flat = collapse(r"\{[^{}]*\}", "@", body[1] if body else "")
    fields = []
    # A function's body ends its declaration, as a semicolon does.
    for statement in re.sub(r"\)[\w\s]*@", ");", flat).split(";"):
        declaration = collapse(r"<[^<>]*>", " ", statement.split("=")[0])
        words = re.findall(r"[A-Za-z_]\w*", re.sub(r"\[.*?\]", "", declaration))
        if words and "(" not in declaration and words[0] not in ("enum", "friend", "static", "struct", "using"):
            fields.append(words[-1])
    return fields


def drawn_fields(tree):
    """Returns the fields that the simulator declares or draws, by their structure."""
    drawn = {}
    for code in sources(tree, *SIMULATOR).values():
        parts = re.split(r'\bSettings<[\w:]+> draws\([^"]*"([\w:]+)"', code)
        for structure, calls in zip(parts[1::2], parts[2::2]):
            drawn.setdefault(structure, set()).update(re.findall(r'\bdraws\.(?:Declare|Draw)\(\s*"(\w+)"', calls))
    return drawn


def check_reason(tree, place, names, reason):
    for verb, path in re.findall(r"\b(set|tested) in ([\w/.]*\w)", reason, re.I):
        if path not in tree:
            yield f"{place}: {path} does not exist; correct the reason"
        elif verb.lower() == "set":
            code = without_comments(tree[path])
            yield from (f"{place}: {path} does not mention {name}; draw the field, or name the file that sets it"
                        for name in names if not re.search(rf"\b{name}\b", code))


def check_settings(tree, headers):
    drawn = drawn_fields(tree)
    for structure in sorted(drawn.keys() - headers.keys()):
        yield f"the simulator draws {structure}; add its header to HEADERS in this test"
    fields = {name: fields_of(tree[path], name) if path in tree else [] for name, path in headers.items()}
    listed = set()
    for place, cells in rows(tree, SETTING_LIST):
        structure, _, names = cells[0].rpartition("::")
        if len(cells) != 2 or not all(cells) or not structure:
            yield f"{place}: write the row as `Structure::field field | reason`"
            continue
        for name in names.split():
            listed.add((structure, name))
            if name not in fields.get(structure, ()):
                yield f"{place}: {structure}::{name} does not exist; remove it from the list"
            elif name in drawn.get(structure, ()):
                yield f"{place}: the simulator draws {structure}::{name}; remove it from the list"
        yield from check_reason(tree, place, names.split(), cells[1])
    for structure, names in fields.items():
        if not names:
            yield f"{headers[structure]} does not define {structure}; correct HEADERS in this test"
        for name in names:
            if name not in drawn.get(structure, ()) and (structure, name) not in listed:
                yield (f"{headers[structure]}: no scenario draws {structure}::{name}; pass it to Draw or Declare "
                       f"(sim/settings.h), or give the reason in {SETTING_LIST}")


def check_promises(tree):
    for place, cells in rows(tree, PROMISE_LIST):
        if len(cells) != 3 or not all(cells):
            yield f"{place}: write the row as `promise | test file | test case`"
            continue
        _, path, case = cells
        pattern = TEST_CASES.get(pathlib.PurePath(path).suffix)
        if path not in tree:
            yield f"{place}: {path} does not exist; name the test that now checks the promise"
        elif pattern is None or not re.search(pattern.replace("NAME", re.escape(case)), tree[path], re.M):
            yield f"{place}: {path} has no test case '{case}'; name the one that now checks the promise"


def check_properties(tree):
    code = sources(tree, *SIMULATOR, "spec/")
    properties = re.findall(r'",[^",]+,\s*"(\w+)",', code.pop(PROMISES))
    if not properties:
        yield f"{PROMISES}: this test finds no promise; adapt it to the form of the table"
    words = set(re.findall(r"\w+", "\n".join(code.values())))
    for name in sorted(set(properties) - words):
        yield f"{PROMISES}: nothing checks {name}; name the promise's property, or move the promise to {PROMISE_LIST}"


def check(tree, headers):
    return [*check_settings(tree, headers), *check_promises(tree), *check_properties(tree)]


EXAMPLE = {
    "core/limits.h": """struct Limits {
  Limits() { bytes_max = 1; }
  enum class Mode : uint8_t { kOn, kOff };
  uint64_t bytes_max = 1 << 20;  // This is a limit; it binds.
  std::string address = "http://host";
  bool is_set() const { return bytes_max != 0; }
  std::function<bool(int64_t bytes)> is_full;
  Inner inner = {.on = true};
  friend bool operator==(const Limits&, const Limits&) = default;
};""",
    "sim/draws.cc": 'Settings<Of> draws(world, "a::Limits", options);\ndraws.Draw("bytes_max", &Of::bytes_max, {1});',
    "sim/host.cc": 'limits.inner = {};\nworld.Fail("EndsProp");',
    SETTING_LIST: "# A comment\na::Limits::address is_full | Tested in tests/a.py.\n"
                  "a::Limits::inner | Set in sim/host.cc.",
    PROMISES: '{"A call ends", kCore | kFull,\n "EndsProp", "crash"},',
    PROMISE_LIST: "A | tests/a.py | test_a\nB | tests/b.cc | Ends\nC | tests/c.sh | it ends\nD | tests/c.sh | part",
    "tests/a.py": "    def test_a(self):",
    "tests/b.cc": "TEST_F(Calls, Ends) {",
    "tests/c.sh": "part() {\n  expect 'it ends' OK ctl",
}
EXAMPLE_HEADERS = {"a::Limits": "core/limits.h"}


class CheckerTest(unittest.TestCase):
    def expect(self, path, old, new, message):
        """Plants a mistake in the example, which must then yield exactly one problem."""
        with self.subTest(path=path, new=new):
            [problem] = check({**EXAMPLE, path: EXAMPLE[path].replace(old, new)}, EXAMPLE_HEADERS)
            self.assertIn(message, problem)

    def test_accepts_complete_lists(self):
        self.assertEqual([], check(EXAMPLE, EXAMPLE_HEADERS))

    def test_finds_a_setting_that_is_neither_drawn_nor_listed(self):
        for field in ["int added = 1;", "Inner added{1};", "std::map<int, std::set<int>> added;", "int added[2];"]:
            self.expect("core/limits.h", "  Inner inner", f"  {field}\n  Inner inner", "draws a::Limits::added;")
        self.expect("sim/draws.cc", "draws.Draw", "// draws.Draw", "no scenario draws a::Limits::bytes_max")

    def test_finds_a_structure_without_a_header(self):
        self.expect("sim/draws.cc", "{1});", '{1}); Settings<Of> draws(world, "New", options);', "add its header")
        self.assertIn("correct HEADERS", check(EXAMPLE, {**EXAMPLE_HEADERS, "Gone": "core/limits.h"})[0])

    def test_finds_a_stale_row_of_settings(self):
        self.expect(SETTING_LIST, "is_full", "is_full gone", "a::Limits::gone does not exist")
        self.expect(SETTING_LIST, "is_full", "is_full bytes_max", "the simulator draws a::Limits::bytes_max")
        self.expect(SETTING_LIST, "sim/host.cc", "sim/gone.cc", "sim/gone.cc does not exist")
        self.expect(SETTING_LIST, "tests/a.py", "tests/gone.py", "tests/gone.py does not exist")
        self.expect("sim/host.cc", "limits.inner", "// limits.inner", "sim/host.cc does not mention inner")

    def test_finds_a_stale_row_of_promises(self):
        self.expect(PROMISE_LIST, "tests/b.cc", "tests/gone.cc", "tests/gone.cc does not exist")
        for path, case in ("a.py", "test_a"), ("b.cc", "Ends"), ("c.sh", "it ends"), ("c.sh", "part"):
            self.expect(f"tests/{path}", case, f"{case}2", f"has no test case '{case}'")

    def test_finds_a_malformed_row(self):
        self.expect(SETTING_LIST, "# A comment", "a::Limits::inner |", "write the row as")
        self.expect(PROMISE_LIST, " | Ends", "", "write the row as")

    def test_finds_a_property_that_nothing_checks(self):
        self.expect(PROMISES, "EndsProp", "Ends", "nothing checks Ends;")
        self.expect("sim/host.cc", "world.Fail", "// world.Fail", "nothing checks EndsProp")
        self.expect(PROMISES, '"EndsProp"', "kEnds", "finds no promise")


class ProjectTest(unittest.TestCase):
    def test_the_lists_are_complete_and_current(self):
        # Bazel links each source file into the test's directory, so the real path leads to the source tree.
        problems = check(Tree(pathlib.Path(__file__).resolve().parents[3]), HEADERS)
        if problems:
            self.fail("\n" + "\n".join(problems))


if __name__ == "__main__":
    unittest.main()
