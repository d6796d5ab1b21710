#!/usr/bin/env python3
"""Follows docs/tutorial.md in a directory that stands for a clone, with programs that Bazel has built already."""

import os
import pathlib
import shlex
import shutil
import subprocess
import sys
import tempfile
import unittest

import page

RUNFILES = pathlib.Path.cwd()
sys.path.insert(0, str(RUNFILES / "tests/support"))

import servers  # noqa: E402


def in_runfiles(path):
    """Returns the file that stands for `path` of the clone. This package builds the reader's own files."""
    return RUNFILES / path.replace("tutorial/", "tests/project/docs/")


class TutorialTest(unittest.TestCase):
    def setUp(self):
        self.clone = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(dir=os.environ.get("TEST_TMPDIR"))))
        self.host = servers.Addresses().host
        self.options = {"cwd": self.clone, "stdin": subprocess.DEVNULL, "encoding": "utf-8", "env": {
            **os.environ,
            "LOCKSTEPD": str(RUNFILES / "server/lockstepd/lockstepd"),
            "ETCDCTL_ENDPOINTS": f"{self.host}:2379",
            "REAL_ETCDCTL": shutil.which("etcdctl"),
            "PATH": f"{RUNFILES}/tests/support:{os.environ['PATH']}",
        }}

    def serve(self, arguments):
        """Starts the script of `./run serve` on this test's address, and returns what it prints until it is ready."""
        script = (RUNFILES / "tools/serve.sh").read_text().replace("127.0.0.1", self.host)
        self.cluster = self.enterContext(subprocess.Popen(
            ["bash", "-c", script, "serve", *arguments, "--", "--election-timeout=1000"],
            stdout=subprocess.PIPE, **self.options))
        self.addCleanup(self.stop_cluster)
        output = ""
        while "Ctrl-C" not in output and (line := self.cluster.stdout.readline()):
            output += line
        return output

    def stop_cluster(self):
        self.cluster.terminate()
        self.assertEqual(0, self.cluster.wait())

    def execute(self, command):
        """Returns the exit status and the standard output of `command`."""
        match shlex.split(command):
            case ["./run", "serve", *arguments]:
                return 0, self.serve(arguments)
            case ["bazel", "build", label]:
                self.stop_cluster()  # The reader has pressed Ctrl-C by now.
                path = label.removeprefix("//").replace(":", "/")
                program = self.clone / "bazel-bin" / path
                program.parent.mkdir(parents=True)
                program.symlink_to(in_runfiles(path))
                return 0, ""
        result = subprocess.run(["bash", "-c", command], stdout=subprocess.PIPE, check=False, **self.options)
        return result.returncode, result.stdout

    def test_tutorial(self):
        for block in page.parse((RUNFILES / "docs/tutorial.md").read_text(encoding="utf-8")).blocks:
            place = f"docs/tutorial.md:{block.line}"
            if block.info == ["console"]:
                for command, expected, expected_status in page.commands(block.text):
                    status, output = self.execute(command)
                    report = f"{place}: {command} printed:\n{output[-3000:]}"
                    self.assertEqual(expected_status, status, report)
                    self.assertTrue(page.matches(expected, output), report)
            else:
                self.assertEqual(2, len(block.info), f"{place}: name the file that this block quotes")
                source = in_runfiles(block.info[1]).read_text(encoding="utf-8")
                self.assertIn(" ".join(block.text.split()), " ".join(source.split()), place)


if __name__ == "__main__":
    unittest.main()
