#!/usr/bin/env -S python3 -B
"""Moves a file or a directory of this repository, and rewrites the references to it.

    tools/move.py OLD NEW

Both are paths from the top of the repository, which must be the current directory. The script rewrites paths from the
top (includes, Bazel labels, patches and prose), include guards, Markdown links, and relative paths that start with `..`
in scripts. It lists the lines of moved Python files that count parent directories, which you must check.
It commits nothing. Commit a move alone, so that tools/lint.sh can follow the renames.
"""

import dataclasses
import functools
import itertools
import pathlib
import posixpath
import re
import subprocess
import sys

LINK = re.compile(r"(?<=\]\()(?![a-z]+:|#)[^)#\s]+")
# A relative path in a script follows a directory (`$here/..`), or stands alone.
RELATIVE = re.compile(r"""(?:(?<=\$here/)|(?<=\$here"/)|(?<=\)"\)/)|(?<=[ \[]))\.\.(?:/[\w.-]+)*(?![\w/*$.])""")
SORTED_LINE = re.compile(r'#include "|    +"//[^"]*",$')


@dataclasses.dataclass(frozen=True)
class Move:
    """One move within a tree. `paths` has the tree's files and directories before it."""

    old: str
    new: str
    paths: frozenset[str]

    @functools.cached_property
    def names(self) -> set[str]:
        return {posixpath.basename(path) for path in self.paths} - {""}

    def of(self, path: str) -> str:
        """Returns where `path` is after the move."""
        return self.new + path[len(self.old):] if f"{path}/".startswith(f"{self.old}/") else path

    def rewrite(self, path: str, text: str) -> str:
        """Returns the new text of the file that was at `path`."""
        if self.of(path) == path and posixpath.basename(self.old) not in text:
            return text
        if path.endswith(".md"):
            # The odd pieces are the targets of links.
            pieces = re.split(f"({LINK.pattern})", text)
            return "".join(self._relative(path, piece) if i % 2 else self._from_top(piece)
                           for i, piece in enumerate(pieces))
        changed = self._from_top(self._rename_target(path, text) if path.endswith((".bazel", ".bzl")) else text)
        if path.endswith((".sh", ".yaml", "CMakeLists.txt")):
            changed = RELATIVE.sub(lambda match: self._relative(path, match[0]), changed)
        if path.endswith(".h"):
            changed = changed.replace(guard(path), guard(self.of(path)))
        is_sorted = changed != text and path.endswith((".h", ".cc", ".bazel"))
        return sort_changed_runs(text, changed) if is_sorted else changed

    def _from_top(self, text: str) -> str:
        def replace(match: re.Match[str]) -> str:
            parent, rest = match["parent"] or "", match["rest"]
            # In `server/sim/member`, `sim/member` is only the end of another path.
            if parent[:-1] in self.names:
                return match[0]
            # A top-level directory may be named by an ordinary word.
            if "/" not in self.old and parent != "//" and not self._has_child(rest.strip("/.")):
                return match[0]
            return parent + self.new + rest

        pattern = rf"(?<![\w.-])(?P<parent>//|[\w-]+/)?{re.escape(self.old)}(?![\w-]|\.\w)(?P<rest>(?:/[\w.-]*)?)"
        return "\n".join(re.sub(pattern, replace, line) if self.old in line else line for line in text.split("\n"))

    def _has_child(self, prefix: str) -> bool:
        return bool(prefix) and any(path.startswith(f"{self.old}/{prefix}") for path in self.paths)

    def _rename_target(self, path: str, text: str) -> str:
        """Keeps the label `//DIRECTORY` valid, which stands for the target that is named like the directory."""
        old, new = posixpath.basename(self.old), posixpath.basename(self.new)
        if path == f"{self.old}/BUILD.bazel":
            text = text.replace(f'name = "{old}"', f'name = "{new}"').replace(f'":{old}"', f'":{new}"')
        return text.replace(f'"//{self.old}:{old}"', f'"//{self.old}"')

    def _relative(self, path: str, link: str) -> str:
        target = posixpath.normpath(posixpath.join(posixpath.dirname(path), link))
        if target not in self.paths or (self.of(path), self.of(target)) == (path, target):
            return link
        return posixpath.relpath(self.of(target), posixpath.dirname(self.of(path)) or ".") + "/" * link.endswith("/")


def guard(path: str) -> str:
    return "LOCKSTEP_" + re.sub(r"\W", "_", path).upper() + "_"


def sort_changed_runs(before: str, after: str) -> str:
    """Sorts each run of includes or of labels in which a line has changed."""
    unchanged = set(before.split("\n"))
    lines: list[str] = []
    for is_sorted, group in itertools.groupby(after.split("\n"), lambda line: bool(SORTED_LINE.match(line))):
        run = list(group)
        lines += sorted(run, key=lambda line: line.replace(":", "#")) if is_sorted and set(run) - unchanged else run
    return "\n".join(lines)


def read_source(path: str) -> str | None:
    """Returns a file's text, or None for data, which must stay as it was written."""
    file = pathlib.Path(path)
    if file.is_symlink() or "testdata" in file.parts or b"\0" in (data := file.read_bytes()):
        return None
    return data.decode(errors="surrogateescape")


def main(old: str, new: str) -> None:
    files = subprocess.check_output(["git", "ls-files", "-z"], text=True).split("\0")[:-1]
    directories = {posixpath.dirname(file) for file in files}
    paths = frozenset(files) | directories | {str(top) for name in directories for top in pathlib.Path(name).parents}
    if old not in paths:
        sys.exit(f"move: git does not track {old}; name a path from the top of the repository, and run this there")
    if pathlib.Path(new).exists():
        sys.exit(f"move: {new} exists; name the new path in full")
    move = Move(old, new, paths)
    pathlib.Path(new).parent.mkdir(parents=True, exist_ok=True)
    subprocess.run(["git", "mv", old, new], check=True)
    for path in files:
        if (text := read_source(move.of(path))) is None:
            continue
        if (changed := move.rewrite(path, text)) != text:
            pathlib.Path(move.of(path)).write_bytes(changed.encode(errors="surrogateescape"))
        if path.endswith(".py") and move.of(path) != path:
            for number, line in enumerate(changed.split("\n"), 1):
                if re.search(r"\.parents\[|\.parent\.parent|[A-Z]\.parent\b", line):
                    print(f"{move.of(path)}:{number}: check this path: {line.strip()}")


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    main(posixpath.normpath(sys.argv[1]), posixpath.normpath(sys.argv[2]))
