#!/usr/bin/env python3
"""Finds two primaries in the masters of examples/standby, which run without their fencing token.

It searches fixed seeds, shrinks the failing run, tells what happened in it, and draws it as a page.
The environment variable STANDBY_FUZZ names the example's simulator.
"""

import argparse
import dataclasses
import json
import os
import pathlib
import re
import shlex
import subprocess
import sys
import tempfile

SEEDS = 1000
SHRINK_SECONDS = 3


@dataclasses.dataclass
class Event:
    seconds: float
    lane: str  # This is the name of a master, or "journal".
    kind: str
    text: str
    stops_clock: bool  # A process that is frozen with its clock may check its lease after the pause.


def simulate(status: int, *arguments: str, is_fenced: bool = False) -> str:
    """Runs the simulator, and returns its output. Exits if it does not end with `status`."""
    environment = {name: value for name, value in os.environ.items() if name != "UNFENCED"}
    result = subprocess.run([os.environ["STANDBY_FUZZ"], *arguments], capture_output=True, text=True, check=False,
                            env=environment if is_fenced else {**environment, "UNFENCED": "1"})
    if result.returncode != status:
        sys.exit(f"{result.stdout[-2000:]}{result.stderr}demo: `{arguments[0]}` ended with status {result.returncode} "
                 f"instead of {status}; has examples/standby been changed?")
    return result.stdout


def read_events(trace: str) -> list[Event]:
    records = [json.loads(line) for line in simulate(1, "replay", "--json", trace).splitlines()]
    faults = [record["fault"] for record in records if "fault" in record]
    frozen = {fault.get("timeMicros") for fault in faults if fault["name"] == "suspend"}
    return [Event(row.get("timeMicros", 0) / 1e6, row.get("lane", ""), row.get("kind", ""), row["text"],
                  row.get("timeMicros") in frozen) for record in records if (row := record.get("activity"))]


def tell(events: list[Event]) -> list[tuple[float, str]]:
    """Returns the times and sentences of a run that ends when one master overwrites another's entry.

    Returns an empty list if the entry is that master's own, from an earlier time as the primary.
    """
    entries = [(event, match[1], match[2]) for event in events
               if event.lane == "journal" and (match := re.fullmatch(r"(\d+): create /(.*)/\d+", event.text))]
    overwrite, position, old = entries[-1]
    lost, _, new = [entry for entry in entries[:-1] if entry[1] == position][-1]
    if old == new:
        return []

    def last(lane: str, pattern: str, before: float) -> Event:
        return [event for event in events
                if event.lane == lane and event.seconds <= before and re.fullmatch(pattern, event.text)][-1]

    # The late write can also be the one that is lost, so the primaries are ordered by their elections.
    elections = {name: last(name, r"holds primary with token \d+", write.seconds)
                 for name, write in [(old, overwrite), (new, lost)]}
    first, second = sorted(elections, key=lambda name: elections[name].seconds)
    call = last(first, rf"journal\.Write {position}", overwrite.seconds)
    pauses = [event for event in events if event.lane == first and event.text in ("paused", "short of CPU")
              and elections[first].seconds <= event.seconds <= elections[second].seconds]
    steps = [(elections[first].seconds, f"{first} wins the election, and becomes the primary.")]
    wakes = [event.seconds for event in events if event.lane == first and event.text == "paused: over"]
    if call.seconds <= elections[second].seconds:
        steps.append((call.seconds, f"{first} sends a write, which is held up on its way."))
    elif pauses and pauses[-1].text == "paused" and call.seconds in wakes and not pauses[-1].stops_clock:
        steps += [(pauses[-1].seconds, f"{first} has checked that it is still the primary. Then it is paused."),
                  (call.seconds, f"{first} wakes up, and sends the write that it was about to make.")]
    else:
        steps += [(pause.seconds, f"{first} is {pause.text}.") for pause in pauses[-1:]]
        steps.append((call.seconds, f"{first} still acts as the primary, and sends a write."))
    steps += [(elections[second].seconds, f"The lease of {first} has expired, and {second} becomes the primary."),
              (lost.seconds, f"The journal stores entry {position} of {new}."),
              (overwrite.seconds, f"The journal overwrites it with entry {position} of {old}: a write is lost.")]
    return sorted(steps, key=lambda step: step[0])


def main() -> None:
    parser = argparse.ArgumentParser(prog="./run demo", description=__doc__, allow_abbrev=False)
    parser.add_argument("--output", metavar="DIR", type=pathlib.Path, default=pathlib.Path(".build/demo"),
                        help="the directory for the traces and the page (default: %(default)s)")
    output = parser.parse_args().output
    try:
        output.mkdir(parents=True, exist_ok=True)
        tempfile.TemporaryFile(dir=output).close()
    except OSError as error:
        parser.error(f"cannot use --output={output}: {error.strerror}")
    print(f"Simulating three masters under faults, for up to {SEEDS:,} seeds...", file=sys.stderr)
    small = output.absolute() / "two-primaries"
    start = 1
    while True:
        campaign = json.loads(simulate(1, "fuzz", f"--start-seed={start}", f"--seeds={SEEDS + 1 - start}", "--json",
                                       f"--output={output}"))
        failure = campaign["failures"][0]["smallest"]
        print(f"Seed {failure['seed']} violates {campaign['failures'][0]['property']}. Shrinking it...",
              file=sys.stderr)
        simulate(0, "shrink", failure["trace"], f"--seconds={SHRINK_SECONDS}", f"--output={small}")
        if story := tell(read_events(f"{small}.trace")):
            break
        print("In that run, a master overwrites its own entry. Looking for one with two...", file=sys.stderr)
        os.remove(failure["trace"])
        start = int(failure["seed"]) + 1
    pathlib.Path(f"{small}.story").write_text("".join(f"{seconds:.6f} {text}\n" for seconds, text in story))
    simulate(0, "view", f"{small}.trace", f"--story={small}.story", f"--output={small}.html")
    simulate(0, "fuzz", f"--start-seed={failure['seed']}", "--seeds=1", f"--output={output}", is_fenced=True)
    print("Three masters elect a primary, which checks its lease before each write to a shared journal.")
    print("\n".join(f"  {seconds:6.3f} s  {text}" for seconds, text in story))
    print("No check in a master can close this gap. With a fencing token, the same seed passes (docs/tutorial.md).")
    print(f"Page:   {small}.html")
    print(f"Replay: UNFENCED=1 {shlex.join([os.environ['STANDBY_FUZZ'], 'replay', f'{small}.trace'])}")


if __name__ == "__main__":
    try:
        main()
    except KeyboardInterrupt:
        sys.exit(130)
