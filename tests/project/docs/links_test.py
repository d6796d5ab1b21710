#!/usr/bin/env python3
"""Checks the references in the project's documentation, and that the checker finds each kind of broken one."""

import pathlib
import tempfile
import unittest

import links


def check(files):
    """Returns the checker's messages for a tree with these files."""
    with tempfile.TemporaryDirectory() as directory:
        for name, text in {"README.md": "", **files}.items():
            path = pathlib.Path(directory, name)
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(text, encoding="utf-8")
        return links.check(links.Tree(directory))


class CheckerTest(unittest.TestCase):
    def test_accepts_valid_links(self):
        self.assertEqual([], check({
            "README.md": "[a](docs/a.md#etcds-run---flags) [b](core) [c](core#log) [d](https://example.com/x.md#y)",
            "docs/a.md": "# etcd's `run --flags`\n## Same\n## Same\n[a](#same-1) [b](../core/a%20b.h)",
            "docs/README.md": "[a](a.md)",
            "core/README.md": "# Log",
            "core/a b.h": "",
        }))

    def test_finds_a_missing_file_in_each_link_syntax(self):
        for text in ["[a](gone.md)", "![a](gone.png)", "[a]\n\n[a]: gone.md", "| a |\n|---|\n| [a](gone.md) |",
                     "- [a\n  b](gone.md)", '<img src="gone.png">', "[![a](gone.png)](README.md)"]:
            with self.subTest(text):
                [message] = check({"README.md": text})
                self.assertIn("leads to no file", message)

    def test_finds_a_link_that_leaves_the_project(self):
        for target in ["..", "/etc"]:
            with self.subTest(target):
                self.assertEqual(1, len(check({"README.md": f"[a]({target})"})))

    def test_finds_a_missing_anchor(self):
        self.assertEqual(["README.md:3: the link a.md#comment names no heading of a.md"],
                         check({"README.md": "# Comment\n\n[a](a.md#comment)", "a.md": "```\n# comment\n```"}))

    def test_ignores_link_syntax_in_code(self):
        self.assertEqual([], check({"README.md": "`f[0](x)`\n\n    g[1](y)\n"}))

    def test_finds_a_page_that_the_index_does_not_link(self):
        self.assertEqual(["docs/README.md:1: there is no link to docs/more/b.md; add it to the table of pages"],
                         check({"docs/README.md": "[a](a.md)", "docs/a.md": "[b](more/b.md)", "docs/more/b.md": ""}))

    def test_finds_a_stale_path_in_a_page(self):
        self.assertEqual(["README.md:1: core/gone.h does not exist"],
                         check({"README.md": "`core/log.h` `core/NAME.h` `and/or` `core/gone.h`", "core/log.h": ""}))

    def test_finds_a_stale_page_in_a_source_file(self):
        self.assertEqual(["core/log.cc:2: core/GONE.md does not exist"],
                         check({"core/log.cc": "// See core/README.md.\n// See core/GONE.md.", "core/README.md": ""}))

    def test_finds_a_long_table_cell_in_the_manual(self):
        full = "word " * links.CELL_WORDS_MAX
        text = f"| a | b |\n|---|---|\n| {full} | {full} |\n| | {full} more |\n\n{full} more"
        [message] = check({"docs/README.md": text, "core/README.md": text})
        self.assertIn("docs/README.md:4: a table cell has 41 words", message)
        self.assertEqual(2, len(check({"README.md": text, "ARCHITECTURE.md": text})))


class ProjectTest(unittest.TestCase):
    def test_references_are_valid(self):
        # Bazel links each source file into the test's directory, so the real path leads to the source tree.
        tree = links.Tree(pathlib.Path(__file__).resolve().parents[3])
        self.assertLessEqual({"README.md", "docs/operations/cluster.md", "sim/full/README.md"}, set(tree.pages))
        problems = links.check(tree)
        self.assertFalse(problems, "\n" + "\n".join(problems))


if __name__ == "__main__":
    unittest.main()
