#!/usr/bin/env python3
"""Copies the manual, so that its links also work outside the source tree.

    manual.py ROOT DESTINATION

Copies README.md and docs/ from the tree at ROOT, and every file that they link to, directly or through other pages.
Files keep their relative paths. A link to a directory copies its README.md, or without one, its files.
"""

import pathlib
import re
import shutil
import sys

CODE = re.compile(r"```.*?```|`[^`\n]*`", re.DOTALL)
# The capture group is the path of a relative link, without its fragment. URLs do not match, as they contain a colon.
LINK = re.compile(r"\]\(([^)#:\s]+)(?:#[^)\s]*)?\)")


def linked_paths(page: pathlib.Path) -> list[pathlib.Path]:
    """Returns the paths that the Markdown file `page` links to, whether or not they exist."""
    text = CODE.sub("", page.read_text(encoding="utf-8"))
    return [(page.parent / link).resolve() for link in LINK.findall(text)]


def copy_manual(root: pathlib.Path, destination: pathlib.Path) -> None:
    """Copies the manual. Warns about links that lead nowhere in the tree; the link test reports them as errors."""
    pending = [root / "README.md", *(root / "docs").rglob("*.md")]
    seen = set()
    while pending:
        source = pending.pop()
        if source in seen:
            continue
        seen.add(source)
        if not source.exists() or not source.is_relative_to(root):
            print(f"warning: the manual links to {source}, which is not in the source tree", file=sys.stderr)
            continue
        target = destination / source.relative_to(root)
        if source.is_dir():
            target.mkdir(parents=True, exist_ok=True)
            files = [path for path in source.iterdir() if path.is_file()]
            pending.extend([source / "README.md"] if source / "README.md" in files else files)
            continue
        target.parent.mkdir(parents=True, exist_ok=True)
        shutil.copyfile(source, target)
        target.chmod(0o755 if source.stat().st_mode & 0o100 else 0o644)
        if source.suffix == ".md":
            pending.extend(linked_paths(source))


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit("usage: manual.py ROOT DESTINATION")
    copy_manual(pathlib.Path(sys.argv[1]).resolve(), pathlib.Path(sys.argv[2]))
