#!/usr/bin/env python3
"""Prints the results of `./run test`: each target, the slowest ones, what did not run, and `N passed, N failed`.

Usage: test_report.py TESTLOGS BAZEL_STATUS BAZEL_OPTIONS [LEFT_OUT], with Bazel's summary lines on standard input.
LEFT_OUT is a file with the labels of the tests that only `./run test --all` runs.
It exits with 0 only if some case passed and none failed.

GoogleTest reports its cases in test.xml. Any other test counts as one case. It reports skipped cases with lines of the
form `SKIPPED: REASON` or `SKIPPED N: REASON`, and prints `SKIPPED ALL` if it ran nothing.
"""

import collections
import dataclasses
import pathlib
import re
import signal
import sys
import textwrap
from xml.etree import ElementTree

SLOWEST_SHOWN = 10


@dataclasses.dataclass
class Counts:
    passed: int = 0
    failed: int = 0
    skipped: collections.Counter[str] = dataclasses.field(default_factory=collections.Counter)


def add_run(report: pathlib.Path, counts: Counts) -> None:
    """Adds the cases of one run of one shard."""
    log = report.with_name("test.log")
    output = log.read_text(encoding="utf-8", errors="replace") if log.exists() else ""
    for number, reason in re.findall(r"^SKIPPED(?: (\d+))?: (.*)$", output, re.MULTILINE):
        counts.skipped[reason] += int(number or 1)
    if re.search(r"^SKIPPED ALL$", output, re.MULTILINE):
        return
    # A test's output may contain characters that XML forbids.
    text = re.sub(r"[\x00-\x08\x0b\x0c\x0e-\x1f]", "", report.read_text(encoding="utf-8", errors="replace"))
    try:
        cases = ElementTree.fromstring(text).iter("testcase")
    except ElementTree.ParseError as error:
        print(f"{report} is not a test report: {error}")
        counts.failed += 1
        return
    for case in cases:
        skipped = case.find("skipped")
        if case.find("failure") is not None or case.find("error") is not None:
            counts.failed += 1
        elif skipped is not None:
            reason = re.sub(r"^\S+:\d+\s*", "", skipped.get("message", ""))
            counts.skipped[" ".join(reason.split()) or "no reason given"] += 1
        elif case.get("status") == "notrun":
            counts.skipped["the case is disabled"] += 1
        else:
            counts.passed += 1


def count_target(directory: pathlib.Path, status: str, is_repeated: bool) -> Counts:
    """Returns a target's cases. The reports of repeated runs have their own directories, which outlive a single run."""
    counts = Counts()
    for report in sorted(directory.rglob("test.xml")):
        if bool(re.search(r"run_\d+_of_\d+", str(report.relative_to(directory)))) == is_repeated:
            add_run(report, counts)
    if status != "PASSED":
        counts.failed = max(counts.failed, 1)
    elif counts.passed == 0 and not counts.skipped:
        counts.skipped["the target ran no case"] = 1
    return counts


def print_slowest(seconds: dict[str, float]) -> None:
    if len(seconds) > SLOWEST_SHOWN:
        print(f"The {SLOWEST_SHOWN} slowest targets, of {sum(seconds.values()):.0f} s in all:")
        for target in sorted(seconds, key=lambda target: -seconds[target])[:SLOWEST_SHOWN]:
            print(f"  {seconds[target]:5.1f} s {target}")


def print_left_out(labels: list[str]) -> None:
    """Counts the labels by top-level directory, and those of `tests` by its directories."""
    places = collections.Counter(re.sub(r"//((?:tests/)?\w*).*", r"\1", label) for label in labels)
    listed = ", ".join(f"{place}\N{NO-BREAK SPACE}({number})" for place, number in places.most_common())
    print(f"Left out: {len(labels)} slower test targets, which `./run test --all` also runs. They are in")
    print(textwrap.fill(listed, 120, initial_indent="  ", subsequent_indent="  ").replace("\N{NO-BREAK SPACE}", " "))


def main(testlogs: str, bazel_status: str, options: str, left_out: str = "") -> int:
    total = Counts()
    seconds: dict[str, float] = {}
    has_unbuilt = False
    for line in sys.stdin:
        target, result = line.strip().split(maxsplit=1)
        result = re.sub(r"^\([^)]*cached\) ", "", result)
        if result.startswith(("FAILED TO BUILD", "NO STATUS")):
            # Any report of this target is from an earlier run.
            counts = Counts(failed=1)
            has_unbuilt = True
        elif result.startswith("SKIPPED"):
            counts = Counts(skipped=collections.Counter(["Bazel skipped the target"]))
        else:
            directory = pathlib.Path(testlogs, target.removeprefix("//").replace(":", "/").lstrip("/"))
            counts = count_target(directory, result.split()[0], "--runs_per_test" in options)
        if duration := re.search(r" in ([\d.]+)s$", result):
            seconds[target] = float(duration[1])
        if "--gtest_list_tests" in options:
            counts.skipped.update(["the cases were only listed"] * counts.passed)
            counts.passed = 0
        if counts.passed + counts.failed == 0:
            result = "SKIPPED"
        print(f"{target:60} {counts.passed:5} passed {result}{' (cached)' if 'cached) ' in line else ''}")
        total.passed += counts.passed
        total.failed += counts.failed
        total.skipped += counts.skipped
    # A failure that names no test, such as a BUILD file that does not load, counts once.
    if (bazel_status == "1" and not has_unbuilt) or (bazel_status != "0" and total.failed == 0):
        total.failed += 1
    print_slowest(seconds)
    print(f"{total.skipped.total()} skipped")
    for reason, number in total.skipped.most_common():
        print(f"  {number:5} {reason}")
    if left_out:
        print_left_out(pathlib.Path(left_out).read_text(encoding="utf-8").split())
    print(f"{total.passed} passed, {total.failed} failed")
    return 0 if total.passed > 0 and total.failed == 0 else 1


if __name__ == "__main__":
    signal.signal(signal.SIGINT, signal.SIG_DFL)
    sys.exit(main(*sys.argv[1:]))
