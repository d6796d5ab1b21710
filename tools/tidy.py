#!/usr/bin/env python3
"""Runs tidy.sh on many sources: tools/tidy.py HEADERS SOURCE...

clang-tidy spends most of its time in headers, so related sources are checked as one translation unit. If such a unit
has a finding or does not compile, it is split, and the cause is printed: rename what clashes. Only the findings in
single sources count.
"""

import bisect
import collections
import concurrent.futures
import os
import re
import subprocess
import sys
from pathlib import Path

from cc import conflicts, unity

# A unit costs about ten sources' time before its first line. A larger one is more likely to need splitting.
SOURCES_PER_UNIT = 48
UNITS = Path(".build/tidy")


def may_have_unused_using(text: str) -> bool:
    """Returns true if a using-declaration looks unused. In a joined unit, another source's use would hide that."""
    code = re.sub(r"//.*", "", text)
    return any(not re.search(rf"(?<![\w.])(?<!::){name}\b", code) for name in re.findall(r"using \S+::(\w+);", code))


def make_units(texts: dict[str, str]) -> list[list[str]]:
    """Groups the sources of each top-level folder, and keeps tests apart from the others. The largest come first."""
    groups: dict[tuple[str, bool], dict[str, str]] = collections.defaultdict(dict)
    units = []
    for path, text in texts.items():
        if may_have_unused_using(text) or conflicts.uses_namespace(path) or "void* operator new(" in text:
            units.append([path])
        else:
            groups[Path(path).parts[0], path.endswith("_test.cc")][path] = conflicts.as_aliases(text)
    for group in groups.values():
        units += unity.partition(group, -(-len(group) // SOURCES_PER_UNIT), conflicts.conflict)
    return sorted(filter(None, units), key=len, reverse=True)


def prepare(path: str, text: str) -> str:
    """Returns a source's text in a form that can share a translation unit."""
    suffix = re.sub(r"\W", "_", path)
    text = text.replace("\nint main(", f"\nint main_{suffix}(")
    if path.endswith("_fuzzer.cc"):
        text = re.sub(r"\b(FuzzSeeds|FuzzOne)\b", rf"\1_{suffix}", text)
    return unity.isolate(path, text) if path.endswith("_test.cc") else text


def split(joined: Path, unit: list[str], output: str) -> list[list[str]]:
    """Separates the sources in which `output` reports errors from the others, or else returns the halves of `unit`."""
    lines = joined.read_text(encoding="utf-8").split("\n")
    starts = [lines.index(f'#line 1 "{path}"') for path in unit]
    errors = re.findall(rf"{re.escape(joined.name)}:(\d+):\d+: error: ", output)
    suspects = {unit[bisect.bisect_left(starts, int(line)) - 1] for line in errors}
    if len(suspects) in (0, len(unit)):
        suspects = set(unit[:len(unit) // 2])
    return [[path for path in unit if path in suspects], [path for path in unit if path not in suspects]]


def check(headers: str, texts: dict[str, str], unit: list[str]) -> bool:
    """Returns true if clang-tidy finds nothing in the sources of `unit`. Prints the findings."""
    if len(unit) == 1:
        return subprocess.run(["tools/tidy.sh", headers, unit[0]]).returncode == 0
    joined = UNITS / re.sub(r"[^\w.]", "_", f"{len(unit)}_{unit[0]}")
    joined.write_text(unity.join(texts, unit), encoding="utf-8")
    result = subprocess.run(["tools/tidy.sh", headers, joined], capture_output=True, text=True, errors="replace")
    if result.returncode == 0:
        return True
    causes = list(dict.fromkeys(re.findall(r" error: (.*)", result.stdout)))[:3]
    print(f"lint: splitting {joined}, which costs time: {'; '.join(causes)}", flush=True)
    return all([check(headers, texts, part) for part in split(joined, unit, result.stdout)])


def main() -> int:
    headers, *paths = sys.argv[1:]
    texts = {path: prepare(path, Path(path).read_text(encoding="utf-8")) for path in sorted(paths)}
    UNITS.mkdir(parents=True, exist_ok=True)
    subprocess.run(["tools/tidy.sh", "--precompile"], check=True)
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        results = list(pool.map(lambda unit: check(headers, texts, unit), make_units(texts)))
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
