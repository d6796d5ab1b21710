#!/usr/bin/env -S python3 -B
"""Runs move.py on small repositories."""

import pathlib
import subprocess
import tempfile
import unittest

MOVE = pathlib.Path(__file__).resolve().with_name("move.py")


def moved(files, old, new):
    """Returns the files after the move, and the script's result."""
    with tempfile.TemporaryDirectory() as directory:
        root = pathlib.Path(directory)
        for path, text in files.items():
            (root / path).parent.mkdir(parents=True, exist_ok=True)
            (root / path).write_text(text)
        subprocess.run("git init -q && git add .", shell=True, cwd=root, check=True, capture_output=True)
        result = subprocess.run([MOVE, old, new], cwd=root, text=True, capture_output=True)
        after = [path for path in root.rglob("*") if path.is_file() and ".git" not in path.parts]
        return {str(path.relative_to(root)): path.read_text() for path in after}, result


class MoveTest(unittest.TestCase):
    def test_rewrites_includes_guards_labels_and_patches(self):
        files, _ = moved({
            "low/many/a.h": "#ifndef LOCKSTEP_LOW_MANY_A_H_\n",
            "low/many/BUILD.bazel": 'name = "many"\ndeps = [":many"]\n',
            "top/b.cc": '#include "low/b.h"\n#include "low/many/a.h"\n',
            "top/BUILD.bazel": '    "//low",\n    "//low/many:many",\n',
            "bug.patch": "--- a/low/many/a.h\n+++ b/low/many/a.h\n",
        }, "low/many", "high/host")
        self.assertEqual(files, {
            "high/host/a.h": "#ifndef LOCKSTEP_HIGH_HOST_A_H_\n",
            "high/host/BUILD.bazel": 'name = "host"\ndeps = [":host"]\n',
            "top/b.cc": '#include "high/host/a.h"\n#include "low/b.h"\n',
            "top/BUILD.bazel": '    "//high/host",\n    "//low",\n',
            "bug.patch": "--- a/high/host/a.h\n+++ b/high/host/a.h\n",
        })

    def test_rewrites_relative_paths_from_and_to_the_moved_directory(self):
        files, result = moved({
            "one/x/README.md": "[up](../../README.md#top) [here](a.sh) [web](https://example.org/x)",
            "one/x/a.sh": 'source "$here/../common.sh"\ncd "$here/../.."\n',
            "one/x/a.py": "ROOT = HERE.parents[1]\n",
            "one/common.sh": "",
            "README.md": "[`one/x/`](one/x/README.md)",
        }, "one/x", "two/deep/x")
        self.assertEqual(files["two/deep/x/README.md"],
                         "[up](../../../README.md#top) [here](a.sh) [web](https://example.org/x)")
        self.assertEqual(files["two/deep/x/a.sh"], 'source "$here/../../../one/common.sh"\ncd "$here/../../.."\n')
        self.assertEqual(files["README.md"], "[`two/deep/x/`](two/deep/x/README.md)")
        self.assertIn("two/deep/x/a.py:1: check this path", result.stdout)

    def test_leaves_other_paths_words_and_test_data(self):
        others = {"server/client/a.h": "", "testdata/old.txt": "client/a.h",
                  "notes.txt": "a client, client/server, server/client/a.h, client_test, http_client/a.h"}
        files, _ = moved(others | {"client/a.h": "", "list.txt": "client/a.h //client:all"}, "client", "lib/client")
        self.assertEqual(files, others | {"lib/client/a.h": "", "list.txt": "lib/client/a.h //lib/client:all"})

    def test_refuses_an_unknown_source_and_an_existing_target(self):
        for old, new in [("c", "d"), ("a", "b")]:
            files, result = moved({"a/x": "", "b/y": ""}, old, new)
            self.assertEqual((set(files), result.returncode), ({"a/x", "b/y"}, 1))


if __name__ == "__main__":
    unittest.main()
