#!/usr/bin/env python3
"""Prints the lines of C++ in each part of parts.txt, and the words on each shelf of the manual.

Tests, comment lines, blank lines and generated pages do not count.
"""
import argparse
import pathlib
import re
from typing import NamedTuple

HERE = pathlib.Path(__file__).resolve().parent
TEST = re.compile(r"/testing/|/testdata/|_(test|benchmark|fuzzer)\.cc$|_generators\.h$")
GENERATED = re.compile(r"reference/.*|flags\.md|line-coverage\.md")


class Part(NamedTuple):
    kind: str
    name: str


def read_parts() -> dict[str, Part]:
    """Returns the part of each prefix that is counted. //tests:tidy_test validates the table."""
    parts = {}
    for line in (HERE / "parts.txt").read_text(encoding="utf-8").splitlines():
        if line and not line.startswith("#"):
            kind, name, prefixes = (cell.strip() for cell in line.split("|"))
            if kind not in ("except", "support"):
                parts.update({prefix: Part(kind, name) for prefix in prefixes.split()})
    return parts


def count_lines(root: pathlib.Path, parts: dict[str, Part]) -> dict[Part, int]:
    counts = dict.fromkeys(parts.values(), 0)
    for directory in {prefix.split("/")[0] for prefix in parts}:
        for file in (root / directory).rglob("*"):
            path = file.relative_to(root).as_posix()
            if file.suffix in (".h", ".cc") and not TEST.search(path):
                part = parts[max(filter(path.startswith, parts), key=len)]
                counts[part] += sum(line.strip()[:2] not in (b"", b"//") for line in file.read_bytes().splitlines())
    return counts


def count_words(root: pathlib.Path) -> dict[str, int]:
    """Returns the words of each shelf, as `wc -w` counts them. A page is on the shelf that links to all of it."""
    index = (HERE.parents[1] / "docs/README.md").read_text(encoding="utf-8")
    counts = {}
    for shelf in index.split("\n## ")[1:]:
        names = set(re.findall(r"\]\((\w[\w/-]*\.md)\)", shelf))
        pages = [root / "docs" / name for name in names if not GENERATED.fullmatch(name)]
        counts[shelf.splitlines()[0]] = sum(len(page.read_bytes().split()) for page in pages if page.exists())
    return counts


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("root", nargs="?", type=pathlib.Path, default=HERE.parents[1],
                        help="another copy of the source to count, such as an earlier release")
    root = parser.parse_args().root
    counts = count_lines(root, read_parts())
    total = sum(counts.values())
    if total == 0:
        parser.error(f"{root} holds no source of Lockstep; name the top directory of a copy")
    for part, lines in [*counts.items(), (Part("", "total"), total)]:
        print(f"{part.kind:<10}{part.name:<25}{lines:>8,}{100 * lines / total:>7.1f} %")
    print()
    shelves = count_words(root)
    for shelf, words in [*shelves.items(), ("total", sum(shelves.values()))]:
        print(f"{'shelf' if shelf in shelves else '':<10}{shelf:<25}{words:>8,} words")


if __name__ == "__main__":
    main()
