#!/usr/bin/env -S python3 -B
"""Checks that an installation has the API's headers, and not those of its implementation."""

import pathlib
import sys
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tools"))

from package.public_headers import copy  # noqa: E402

HEADERS_MAX = 90


def installed(*headers):
    """Returns the paths below include/lockstep that the headers install together."""
    with tempfile.TemporaryDirectory() as directory:
        for header in headers:
            copy(ROOT, str(header.relative_to(ROOT)), pathlib.Path(directory))
        top = pathlib.Path(directory, "lockstep")
        return sorted(str(path.relative_to(top)) for path in top.rglob("*.h"))


class InstalledHeadersTest(unittest.TestCase):
    def test_few_are_installed(self):
        paths = installed(*ROOT.glob("include/lockstep/*.h"))
        self.assertIn("core/state.h", paths)
        self.assertLessEqual(len(paths), HEADERS_MAX, "\n".join(["include one of these only from .cc files:", *paths]))

    def test_an_include_of_the_implementation_would_exceed_the_limit(self):
        self.assertGreater(len(installed(*ROOT.glob("include/lockstep/*.h"), ROOT / "runtime/group/group.h")),
                           HEADERS_MAX)


if __name__ == "__main__":
    unittest.main()
