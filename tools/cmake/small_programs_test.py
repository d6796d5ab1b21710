#!/usr/bin/env -S python3 -B
"""Checks that the small programs stay small, from the BUILD.bazel files and without building them."""

import pathlib
import re
import sys
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tools"))

from cmake.generate import Generator  # noqa: E402

HARNESS = "//cli:lockstep-harness"
CHECKER = "//cli/check:lockstep-check"


def needs(label):
    """Returns the pkg-config modules and linker options, and the directories of compiled sources, of a program."""
    generator = Generator(ROOT)
    generator.translate(generator.build_files.find(label, ""))
    text = "".join(generator.commands)
    return set(re.findall(r"(?:pkg:|\s-l)([^\s)]+)", text)), set(re.findall(r"DIRECTORY (\S+)", text))


def heavy(directories):
    """Returns the directories that belong to Lockstep's own node, store or server, or that read its recordings."""
    pattern = (r"((extras/groups|server)(?!/sim)|kvsm|runtime/(client|driver|group|posix|rocks|storage)"
               r"|sim/(full|incident|own|rocks))\b")
    return {directory for directory in directories if re.match(pattern, directory)}


class SmallProgramsTest(unittest.TestCase):
    def test_run_installs_exactly_their_libraries(self):
        script = (ROOT / "tools/run/packages.sh").read_text()
        listed = re.search(r"^small_modules=\((.*)\)$", script, re.MULTILINE)[1].split()
        self.assertEqual(set(listed), needs(HARNESS)[0] | needs(CHECKER)[0])

    def test_harness_needs_no_rocksdb(self):
        self.assertEqual({"CLI11", "nlohmann_json", "protobuf"}, needs(HARNESS)[0])

    def test_they_compile_no_node_or_server(self):
        for label in [HARNESS, CHECKER]:
            self.assertEqual(set(), heavy(needs(label)[1]), label)

    def test_the_checks_would_refuse_the_whole_program(self):
        libraries, directories = needs("//cli:lockstep")
        self.assertIn("rocksdb", libraries)
        self.assertLessEqual({"runtime/rocks", "sim/full", "sim/incident"}, heavy(directories))


if __name__ == "__main__":
    unittest.main()
