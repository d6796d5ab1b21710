#!/usr/bin/env python3
"""Runs protoc, and edits its C++ code so that it clashes with no other generated code in a process.

    protos.py PROTOC ROOT DIR PROTO...

Each PROTO is a file in the tree at ROOT, and its code goes to the same path below DIR. runtime/protos/README.md
explains the edits.
"""

import pathlib
import re
import subprocess
import sys

# Each edit is a regular expression and its replacement.
Edit = tuple[str, str]

MUTABLE_TABLE = (r"\bconst (\S+::DescriptorTable\s+descriptor_table_)", r"\1")
PREFIXED_GLOBALS = (r"\b(?:descriptor_table|TableStruct)_\w+_2eproto", r"lockstep_\g<0>")
RENAMED_DESCRIPTORS = [
    (r"// @@protoc_insertion_point\(includes\)", '#include "runtime/protos/descriptors.h"'),
    (r"\b(dynamic_init_dummy_\w+|AddDescriptors)\(\s*(&descriptor_table_\w+)\)",
     r"\1(::lockstep::runtime::WithUniqueNames(\2))"),
]


def namespace_edits(proto: pathlib.Path) -> list[Edit]:
    """Returns the edits that move the classes of another project's package into an inline namespace."""
    (package,) = re.findall(r"^package ([\w.]+);", proto.read_text(), re.MULTILINE)
    if package.startswith("lockstep."):
        return []
    return [(rf"^(namespace {package.rpartition('.')[2]}) {{", r"\1::inline in_lockstep {")]


def edit(path: pathlib.Path, edits: list[Edit]) -> None:
    """Applies the edits to a file in order, and exits if one of them finds nothing to change."""
    text = path.read_text()
    for pattern, replacement in edits:
        text, count = re.subn(pattern, replacement, text, flags=re.MULTILINE)
        if count == 0:
            sys.exit(f"{path}: nothing matches {pattern}; adapt tools/cc/protos.py to this version of protoc")
    path.write_text(text)


def main(protoc: str, root: str, directory: str, *protos: str) -> None:
    if subprocess.call([protoc, f"--proto_path={root}", f"--cpp_out={directory}", *protos]) != 0:
        sys.exit(1)
    for proto in map(pathlib.Path, protos):
        edits = namespace_edits(proto) + [MUTABLE_TABLE, PREFIXED_GLOBALS]
        output = directory / proto.relative_to(root)
        edit(output.with_suffix(".pb.h"), edits)
        edit(output.with_suffix(".pb.cc"), RENAMED_DESCRIPTORS + edits)


if __name__ == "__main__":
    if len(sys.argv) < 5:
        sys.exit(__doc__)
    main(*sys.argv[1:])
