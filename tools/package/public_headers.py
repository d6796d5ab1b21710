#!/usr/bin/env python3
"""Copies a public header and all of ours that it includes, in a form that stands alone.

    public_headers.py ROOT HEADER DIR

HEADER is include/lockstep/NAME.h of the tree at ROOT. It becomes DIR/lockstep/NAME.h, and each header PATH that is
included from there DIR/lockstep/PATH. Exits with 1 if one of them needs a generated header: those are not public.
"""

import pathlib
import re
import sys

INCLUDE = re.compile(r'^#include "([^"]+)"$', re.MULTILINE)

# This text precedes a header's first include of Abseil, so that programs need no compiler option for its old release.
ABSEIL_PRELUDE = """\
// Abseil 2022 uses uintptr_t without including its header, and includes <ciso646>, which has a #warning.
#include <cstdint>
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wcpp"
#include "absl/base/config.h"
#pragma GCC diagnostic pop
"""
ABSEIL_INCLUDE = re.compile(r'^(?=#include ["<]absl/)', re.MULTILINE)


def write(target: pathlib.Path, text: str) -> None:
    """Writes a file, and creates its directory if necessary."""
    target.parent.mkdir(parents=True, exist_ok=True)
    # An unchanged file keeps its modification time, so that CMake does not recompile the sources that include it.
    if not target.exists() or target.read_text() != text:
        target.write_text(text)


def copy(root: pathlib.Path, header: str, folder: pathlib.Path) -> None:
    """Copies `header`, a path below `root`, and what it includes."""
    waiting = [header]
    copied = set()
    while waiting:
        path = waiting.pop()
        if path in copied:
            continue
        copied.add(path)

        def ours(include: re.Match[str]) -> str:
            name = include.group(1)
            if name.endswith(".pb.h"):
                sys.exit(f"{path} includes {name}, and is public: no public header needs protobuf")
            if not (root / name).is_file():
                return include.group(0)
            waiting.append(name)
            return f'#include "lockstep/{name}"'

        target = folder / "lockstep" / path.removeprefix("include/lockstep/")
        text = INCLUDE.sub(ours, (root / path).read_text())
        write(target, ABSEIL_INCLUDE.sub(ABSEIL_PRELUDE, text, count=1))


if __name__ == "__main__":
    if len(sys.argv) != 4:
        sys.exit("usage: public_headers.py ROOT HEADER DIR")
    top = pathlib.Path(sys.argv[1])
    copy(top, str(pathlib.Path(sys.argv[2]).relative_to(top)), pathlib.Path(sys.argv[3]))
