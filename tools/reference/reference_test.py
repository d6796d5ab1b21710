#!/usr/bin/env -S python3 -B
"""Tests the reduction of headers, and that docs/reference and docs/flags.md match the source."""

import unittest

import generate


def reduced(code):
    header = generate.Header(f"namespace a {{\n{code}}}  // namespace a\n")
    return "".join(item.text for item in header.declarations())


class ReferenceTest(unittest.TestCase):
    def test_pages_match_the_headers(self):
        written = {path.name: path.read_text(encoding="utf-8") for path in generate.OUTPUT.iterdir()}
        stale = sorted({name for name, _ in written.items() ^ generate.pages().items()})
        self.assertFalse(stale, "these pages of docs/reference are out of date; run tools/reference/generate.py")

    def test_types_have_the_names_that_programs_use(self):
        pages = generate.pages()
        self.assertIn("  NodeAnswer Propose(std::string command, CallTimeout timeout);", pages["node.md"])
        self.assertIn("  NodeAnswer Propose(GroupId group,", pages["groups.md"])
        self.assertIn("  Answer Propose(std::string command, std::optional<CallTimeout> timeout", pages["client.md"])
        self.assertEqual("struct Answer;  // Answer it.\nNodeAnswer F(lockstep::Answer, AnswerDone);",
                         generate.with_public_names(
                             "struct Answer;  // Answer it.\nAnswer F(lockstep::Answer, AnswerDone);",
                             "lockstep::runtime"))

    def test_a_mentioned_type_is_shown_or_its_header_is_named(self):
        page = generate.pages()["sim_kv.md"]
        self.assertIn("class FaultScript {", page)
        self.assertIn("| `sim/run.h` | `Runner` |", page)

    def test_declarations_and_defaults_stay(self):
        for code in ["// It's {.\nint F(T t = {}, char c = '}');  // Why.\n", "int n = 1'000;\nT t{1'000};\n",
                     "enum class E { kA };\n", "struct Empty {};\n", "virtual bool F() { return true; }\n",
                     "concept C = requires(T t) {\n  t.F();\n};\n", "std::function<void()> f = {};\n"]:
            self.assertEqual(code, reduced(code))

    def test_bodies_are_removed(self):
        self.assertEqual("int F() const;  // Why.\n", reduced('int F() const { return G("}"); }  // Why.\n'))
        self.assertEqual("A(int b);\nint c;\n", reduced("A(int b)\n    : b_(b), c_{b} {}\nint c;\n"))
        self.assertEqual("requires requires(T t) { t; }\nint F();\n",
                         reduced("requires requires(T t) { t; }\nint F() {}\n"))

    def test_private_parts_are_removed(self):
        self.assertEqual("class A {\n public:\n  int b;\n};\n",
                         reduced("class A {\n  int a;\n public:\n  int b;\n\n private:\n  // Why.\n  int c;\n};\n"))
        self.assertEqual("", reduced("class A;\nnamespace internal {\nint F();\n}\nexplicit B(internal::C c);\n"))
        self.assertEqual("int b;\n", reduced("// Why.\nSystemCalls& calls() const;\nint b;\n"))


class FlagsTest(unittest.TestCase):
    def test_page_matches_the_table(self):
        written = (generate.ROOT / generate.flags.PAGE).read_text(encoding="utf-8")
        self.assertTrue(written == generate.flags_page(), "docs/flags.md is stale; run tools/reference/generate.py")

    def test_rows_replace_those_of_their_section(self):
        def page(*tables):
            titles = ["Supported", "Ignored", "Rejected"]
            return "".join(f"## {title} flags\n\n{generate.flags.HEADER}{rows}\nText.\n\n"
                           for title, rows in zip(titles, tables))

        source = r'''std::to_array<Flag>({
            {"a", kRefused, "", "No."},
            {"b", kText, R"({"c": 1})",
             "One \"word\", "
             "and {more}."},
        });'''
        self.assertEqual(page('| `b` = `{"c": 1}` | One "word", and {more}. |\n', "", "| `a` | No. |\n"),
                         generate.flags.with_tables(page("| `old` | Gone. |\n", "| `b` | Moved. |\n", ""), source))

    def test_a_row_that_is_not_understood_is_an_error(self):
        with self.assertRaisesRegex(SystemExit, "flag_table.cc:3: this is not a row"):
            generate.flags.parse('std::to_array<Flag>({\n{"a", kText, "", "A."},\n{"b", kText, kDefault, "B."},\n});')


if __name__ == "__main__":
    unittest.main()
