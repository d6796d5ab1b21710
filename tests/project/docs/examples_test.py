#!/usr/bin/env python3
"""Runs the examples of the manual, and compares its reference tables with the program.

Usage: examples_test.py LOCKSTEP HARNESS
"""

import os
import pathlib
import re
import shlex
import subprocess
import sys
import tempfile
import unittest

import page

ROOT = pathlib.Path(__file__).resolve().parents[3]
PAGES_WITH_EXAMPLES = ["campaigns", "histories", "replay", "scenarios", "simulation", "starter", "verification"]
LOCKSTEP = None  # Holds the path of the program under test.
HARNESS = None  # Holds the path of lockstep-harness, which `./run` uses for the commands of docs/starter.md.


def read_page(name):
    return page.parse((ROOT / "docs" / f"{name}.md").read_text(encoding="utf-8"))


def lockstep(*arguments, directory=None, program=None):
    return subprocess.run([program or LOCKSTEP, *arguments], cwd=directory, env={**os.environ, "LOCKSTEP_RUN": "./run"},
                          stdin=subprocess.DEVNULL, capture_output=True, encoding="utf-8", timeout=120, check=False)


class ExamplesTest(unittest.TestCase):
    def test_examples_print_what_the_manual_shows(self):
        for name in PAGES_WITH_EXAMPLES:
            with self.subTest(name), tempfile.TemporaryDirectory() as directory:
                for folder in ["examples", "traces"]:
                    pathlib.Path(directory, folder).symlink_to(ROOT / folder)
                program = HARNESS if name == "starter" else LOCKSTEP
                blocks = read_page(name).blocks
                self.assertIn(["console"], [block.info for block in blocks])
                for block in blocks:
                    if len(block.info) == 2:
                        pathlib.Path(directory, block.info[1]).write_text(block.text, encoding="utf-8")
                    elif block.info == ["console"]:
                        self.run_transcript(f"docs/{name}.md:{block.line}", block.text, directory, program)

    def run_transcript(self, place, transcript, directory, program):
        self.assertTrue(transcript.startswith("$ "), f"{place}: a console block must start with a command")
        for command, expected, status in page.commands(transcript):
            script, *arguments = shlex.split(command)
            self.assertEqual("./run", script, place)
            result = lockstep(*arguments, directory=directory, program=program)
            report = f"{place}: {command} printed:\n{result.stdout[-3000:]}{result.stderr}"
            self.assertEqual(status, result.returncode, report)
            self.assertTrue(page.matches(expected, result.stdout), report)

    def test_embedding_page_quotes_the_examples(self):
        quotations = [block for block in read_page("embedding").blocks if len(block.info) == 2]
        self.assertTrue(quotations)
        for block in quotations:
            source = (ROOT / block.info[1]).read_text(encoding="utf-8")
            self.assertIn(block.text, source, f"docs/embedding.md:{block.line}")

    def test_commands_use_options_that_exist(self):
        verbs = re.findall(r"^  (\w+) ", lockstep("help").stdout, re.MULTILINE)
        self.assertIn("fuzz", verbs)
        for name in [*PAGES_WITH_EXAMPLES, "cli", "contributing"]:
            parsed = read_page(name)
            text = "\n".join(item.text for item in parsed.spans + parsed.blocks)
            for verb, rest in re.findall(r"\./run (recording save|explore --model|[\w-]+)([^#\n]*)", text):
                # Skip commands with --guided, because `./run` passes those to a different program.
                if verb.split()[0] in verbs and "--guided" not in rest:
                    known = re.findall(r"--[\w-]+", lockstep(*verb.split(), "--help").stdout)
                    if verb == "fuzz":
                        known.append("--optimized")  # `./run` removes this option, and passes the others on.
                    # Options within quotes belong to an adapter.
                    for option in re.findall(r"--[\w-]+", re.sub(r"--adapter='[^']*'", "--adapter", rest)):
                        self.assertIn(option, known, f"docs/{name}.md: ./run {verb}{rest}")

    def test_command_reference_lists_exactly_the_verbs(self):
        table = re.search(r"^verbs='(.*?)'$", (ROOT / "run").read_text(encoding="utf-8"), re.MULTILINE | re.DOTALL)
        verbs = set(re.findall(r"^([\w-]+) +\|", table[1], re.MULTILINE))
        listed = {span.text.split()[1] for span in read_page("cli").spans if span.text.startswith("./run ")}
        self.assertEqual(verbs, listed - {"VERB"})

    def test_script_verbs_refuse_control_characters(self):
        for name in ["a\nb", "a\x1bb", "a\x9bb", "a\u202eb"]:
            result = subprocess.run(["bash", ROOT / "run", "help", name.encode()], capture_output=True, check=False)
            self.assertEqual(2, result.returncode)
            self.assertRegex(result.stderr, rb"\A[ -~]* contains a control character[ -~]*\n\Z")

    def test_scenario_reference_lists_every_directive(self):
        spans = [span.text + " " for span in read_page("scenarios").spans]
        # The error for an unknown scenario keyword lists the known keywords.
        for prefix in ["", "expect "]:
            with tempfile.TemporaryDirectory() as directory:
                pathlib.Path(directory, "unknown.scenario").write_text(f"nodes 1\n{prefix}unknown\n")
                result = lockstep("replay", "unknown.scenario", directory=directory)
            for word in re.search(r"one of: (.*)", result.stdout + result.stderr)[1].split(", "):
                self.assertTrue(any(span.startswith(f"{prefix}{word} ") for span in spans),
                                f"docs/scenarios.md does not describe `{prefix}{word}`")


if __name__ == "__main__":
    LOCKSTEP = os.path.abspath(sys.argv.pop(1))
    HARNESS = os.path.abspath(sys.argv.pop(1))
    unittest.main()
