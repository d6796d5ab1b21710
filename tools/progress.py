#!/usr/bin/env python3
"""Says how long a Bazel command will take, and shows how much of it remains.

Usage: progress.py PLAN BAZEL_BIN EVENTS, with Bazel's output on standard input.

PLAN has the rules that the command needs, as `bazel query --output=xml` prints them, or is empty. EVENTS is the
command's --build_event_text_file. Bazel's own total is not shown, because it grows until the end of a build. On a
terminal, one line changes in place; elsewhere, a line is printed every 30 seconds.
"""

import dataclasses
import os
import pathlib
import re
import select
import shutil
import signal
import sys
import time
from xml.etree import ElementTree

# These are the mean CPU seconds on a fast machine. They only weigh the kinds of work against each other and give the
# first estimate; the estimate then follows the measured speed.
SECONDS_PER_UNIT = 8.0
SECONDS_PER_TEST = {"small": 1.0, "medium": 7.0, "large": 20.0, "enormous": 60.0}
# The first estimate counts as much as this many seconds of measurement.
SECONDS_OF_PRIOR = 60.0


@dataclasses.dataclass
class Plan:
    units: dict[pathlib.Path, int]  # Maps the object directory of each C++ rule to its number of translation units.
    tests: dict[str, float]  # Maps the label of each test to its CPU seconds.

    def missing_units(self) -> int:
        """Returns the number of units without an object file. Units that need only a rebuild are not among them."""
        return sum(max(0, count - len(list(directory.rglob("*.o")))) for directory, count in self.units.items())


def read_plan(path: pathlib.Path, bazel_bin: pathlib.Path) -> Plan:
    plan = Plan({}, {})
    try:
        rules = list(ElementTree.parse(path).iter("rule"))
    except (OSError, ElementTree.ParseError):
        return plan  # The query has failed, and the command itself will say why.
    for rule in rules:
        label, kind = rule.get("name", ""), rule.get("class", "")
        package, name = label.removeprefix("//").split(":", maxsplit=1)
        sources = [source.get("value", "") for source in rule.findall("list[@name='srcs']/label")]
        count = sum(source.endswith(".cc") for source in sources)
        if kind.startswith("cc_") and count > 0:
            plan.units[bazel_bin / package / "_objs" / name] = count
        if kind.endswith("_test"):
            size = rule.find("string[@name='size']")
            plan.tests[label] = SECONDS_PER_TEST["medium" if size is None else size.get("value", "medium")]
    return plan


def finished_tests(events: pathlib.Path) -> set[str]:
    text = events.read_text(encoding="utf-8", errors="replace") if events.exists() else ""
    return set(re.findall(r'^id \{\n  test_summary \{\n    label: "(.*)"', text, re.MULTILINE))


def minutes(seconds: float) -> int:
    return max(1, round(seconds / 60))


class Progress:
    def __init__(self, plan: Plan, cpus: int) -> None:
        self.plan = plan
        self.cpus = cpus
        self.units = plan.missing_units()
        self.total = self.seconds_for(self.units, set())

    def seconds_for(self, units: int, finished: set[str]) -> float:
        """Returns how long a fast machine takes for `units` units and all tests except those in `finished`."""
        tests = sum(seconds for label, seconds in self.plan.tests.items() if label not in finished)
        return (units * SECONDS_PER_UNIT + tests) / self.cpus

    def announcement(self) -> str:
        """Returns the estimate for a first build, or nothing if hardly any unit is new."""
        if self.units * SECONDS_PER_UNIT / self.cpus < 30:
            return ""
        tests = f" and running {len(self.plan.tests)} test targets" if self.plan.tests else ""
        return (f"Compiling {self.units} units{tests} takes about {minutes(self.total)} min on {self.cpus} fast "
                f"{'core' if self.cpus == 1 else 'cores'}, or up to twice that on slow ones, unless they are cached.")

    def line(self, elapsed: float, finished: set[str], action: str) -> str:
        missing = min(self.units, self.plan.missing_units())
        parts = [f"{self.units - missing} of {self.units} units compiled"] if self.units > 0 else []
        if self.plan.tests:
            parts.append(f"{len(finished & self.plan.tests.keys())} of {len(self.plan.tests)} test targets done")
        if self.announcement():
            left = self.seconds_for(missing, finished)
            slowness = (elapsed + SECONDS_OF_PRIOR) / (self.total - left + SECONDS_OF_PRIOR)
            parts.append(f"about {minutes(left * slowness)} min left")
        elif action:
            parts.append(action)
        return f"  {int(elapsed) // 60}:{int(elapsed) % 60:02} " + ", ".join(parts)


def main(plan: str, bazel_bin: str, events: str) -> None:
    # After Ctrl-C, Bazel's last words must still be read.
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    progress = Progress(read_plan(pathlib.Path(plan), pathlib.Path(bazel_bin)), len(os.sched_getaffinity(0)))
    if announcement := progress.announcement():
        print(announcement, file=sys.stderr)
    is_terminal = sys.stderr.isatty()
    interval = 2 if is_terminal else 30
    start = shown = time.monotonic()
    action = ""
    while True:
        if select.select([sys.stdin], [], [], 1)[0]:
            output = os.read(sys.stdin.fileno(), 1 << 16)
            if not output:
                break
            actions = re.findall(r"^\[[\d,]+ / [\d,]+\] (?:.* tests.*?; )?([A-Z][^;\n]*)",
                                 output.decode(errors="replace"), re.MULTILINE)
            action = actions[-1] if actions else action
        if time.monotonic() - shown >= interval:
            shown = time.monotonic()
            line = progress.line(shown - start, finished_tests(pathlib.Path(events)), action)
            width = shutil.get_terminal_size().columns - 1
            print(f"\r\033[K{line[:width]}" if is_terminal else f"{line}\n", end="", file=sys.stderr, flush=True)
    if is_terminal:
        print("\r\033[K", end="", file=sys.stderr)


if __name__ == "__main__":
    main(*sys.argv[1:])
