#!/usr/bin/env -S python3 -B
"""Checks that the installed headers are those in installed_headers.txt, so that none is added or lost by mistake.

    tools/package/installed_headers.py [--add]

With --add, it first adds the new headers to the list. It never removes one.
"""

import pathlib
import sys
import tempfile

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tools"))

from package.public_headers import copy  # noqa: E402


def installed() -> set[str]:
    """Returns the paths that an installation has below include/lockstep."""
    with tempfile.TemporaryDirectory() as directory:
        for header in ROOT.glob("include/lockstep/*.h"):
            copy(ROOT, str(header.relative_to(ROOT)), pathlib.Path(directory))
        top = pathlib.Path(directory, "lockstep")
        return {str(path.relative_to(top)) for path in top.rglob("*.h")}


def main() -> int:
    if sys.argv[1:] not in ([], ["--add"]):
        print(__doc__, file=sys.stderr)
        return 2
    file = ROOT / "tools/package/installed_headers.txt"
    listed, found = set(file.read_text().split()), installed()
    if sys.argv[1:]:
        listed |= found
        file.write_text("".join(f"{path}\n" for path in sorted(listed)))
    for path in sorted(found - listed):
        print(f"{path} would become public: include it only from .cc files, or run {file.with_suffix('.py')} --add")
    for path in sorted(listed - found):
        print(f"{path} is no longer installed: if the reference does not show it, remove it from {file.name}")
    return int(listed != found)


if __name__ == "__main__":
    sys.exit(main())
