#!/usr/bin/env python3
"""Makes the runs of tlc_runs.ini whose inputs have changed, and records what TLC reports in tlc_results.txt.

It needs Java, and $TLA2TOOLS_JAR as for `./run tlc`.
"""
from __future__ import annotations

import argparse
import configparser
import dataclasses
import hashlib
import os
import pathlib
import re
import subprocess
import sys
import tempfile
from typing import Mapping

SPEC = pathlib.Path(__file__).parent
RESULTS = SPEC / "tlc_results.txt"
HEADER = "# tlc_runs.py writes this file. A line has a hash of the files that TLC read, the run, and TLC's result.\n"
KEYS = {"module", "config", "trace", "set", "replace", "with", "violates"}
KEYWORD = r"^(CONSTANT|SPECIFICATION|CONSTRAINT|INVARIANT|PROPERT|POSTCONDITION|CHECK_DEADLOCK|VIEW)(?:S|Y|IES)?\b"
# TLC exits with one of these if an invariant or a temporal property is violated.
VIOLATION_STATUSES = (12, 13)


class Failure(Exception):
    pass


@dataclasses.dataclass(frozen=True)
class Run:
    name: str
    module: str
    config: str
    files: dict[str, str]  # This maps the name of each file that TLC reads to its text.
    violates: str

    @property
    def hash(self) -> str:
        return hashlib.sha256(repr(sorted(self.files.items())).encode()).hexdigest()[:16]


def read_modules(name: str) -> dict[str, str]:
    """Returns the module and those in this directory that it extends."""
    files = {f"{name}.tla": (SPEC / f"{name}.tla").read_text()}
    for names in re.findall(r"^EXTENDS (.*)", files[f"{name}.tla"], re.MULTILINE):
        for other in names.split(", "):
            if (SPEC / f"{other}.tla").exists():
                files.update(read_modules(other))
    return files


def configure(text: str, changes: list[str], violates: str) -> str:
    """Returns the configuration with the changed lines. If `violates` is given, only that property is checked."""
    clauses: dict[str, list[str]] = {}

    def add(line: str, keyword: str) -> str:
        if match := re.match(KEYWORD, line):
            keyword, line = match[1].replace("PROPERT", "PROPERTY"), line[match.end():].strip()
        items = clauses.setdefault(keyword, [])
        if keyword == "CONSTANT" and line:
            items[:] = [item for item in items if item.split()[0] != line.split()[0]] + [line]
        else:
            items[:] = ([] if keyword == "SPECIFICATION" else items) + line.split()
        return keyword

    keyword = "CONSTANT"
    for line in text.splitlines():
        keyword = add(line.partition("\\*")[0].strip(), keyword)
    for line in changes:
        add(line, "CONSTANT")
    if violates:
        kind = next((kind for kind in ("PROPERTY", "POSTCONDITION") if violates in clauses.get(kind, [])), "INVARIANT")
        clauses.update({"INVARIANT": [], "PROPERTY": [], "POSTCONDITION": [], kind: [violates]})
    return "".join(f"{keyword} {item}\n" for keyword, items in clauses.items() for item in items)


def prepare(name: str, search: Mapping[str, str], flaw: Mapping[str, str]) -> Run:
    if unknown := {*search, *flaw} - KEYS:
        raise Failure(f"{name}: tlc_runs.ini has the unknown key {min(unknown)}.")
    config = search["config"]
    module = search.get("module", "MC" if config.startswith("MC") else config.removesuffix(".cfg"))
    files, violates = read_modules(module), flaw["violates"] if flaw else ""
    if "trace" in search:
        files["trace.ndjson"] = (SPEC / search["trace"]).read_text()
    if "replace" in flaw:
        if sum(text.count(flaw["replace"]) for text in files.values()) != 1:
            raise Failure(f"{name}: the text to replace must occur exactly once. Update it in spec/tlc_runs.ini.")
        files = {file: text.replace(flaw["replace"], flaw["with"]) for file, text in files.items()}
    changes = search.get("set", "").splitlines() + flaw.get("set", "").splitlines()
    files[f"{module}.cfg"] = configure((SPEC / config).read_text(), changes, violates)
    return Run(name, module, config, files, violates)


def read_runs() -> list[Run]:
    table = configparser.ConfigParser(delimiters=["="], interpolation=None)
    table.read_string((SPEC / "tlc_runs.ini").read_text())
    runs = [prepare(name, table[name.partition(":")[0]], dict(table[name]) if ":" in name else {})
            for name in table.sections()]
    used = {file for run in runs for file in [run.config, *run.files]}
    for path in sorted([*SPEC.glob("*.tla"), *SPEC.glob("*.cfg")]):
        if path.name not in used:
            raise Failure(f"No run reads spec/{path.name}. Add one to spec/tlc_runs.ini.")
    return runs


def run_tlc(run: Run, seconds: int) -> str:
    """Returns a description of TLC's result, which must be the expected one."""
    if not os.path.isfile(os.environ.get("TLA2TOOLS_JAR", "")):
        raise Failure("TLC is not part of Lockstep. Set TLA2TOOLS_JAR to a tla2tools.jar.")
    # With one worker, a counterexample to a safety property is a shortest one.
    command = ["java", "-XX:+UseSerialGC", "-cp", os.path.abspath(os.environ["TLA2TOOLS_JAR"]), "tlc2.TLC",
               "-workers", "1", "-noGenerateSpecTE", run.module]
    with tempfile.TemporaryDirectory() as directory:
        for file, text in run.files.items():
            pathlib.Path(directory, file).write_text(text)
        try:
            tlc = subprocess.run(command, cwd=directory, text=True, capture_output=True, timeout=seconds)
        except subprocess.TimeoutExpired:
            raise Failure(f"{run.name}: TLC did not finish in {seconds} s. Raise --seconds.") from None
    if run.violates and tlc.returncode in VIOLATION_STATUSES:
        steps = len(re.findall(r"^State \d+: <", tlc.stdout, re.MULTILINE)) - 1
        return f"violates {run.violates} after {steps} steps"
    if run.violates and (refusal := re.search(r'"REFUSED: line", (\d+)', tlc.stdout)):
        return f"violates {run.violates} at line {refusal[1]}"
    if run.violates or tlc.returncode != 0:
        raise Failure(f"{tlc.stdout}{tlc.stderr}{run.name}: expected {run.violates or 'nothing'} to be violated.")
    states = re.findall(r"^\d+ states generated, (\d+) distinct", tlc.stdout, re.MULTILINE)[-1]
    depth = re.findall(r"complete state graph search is (\d+)", tlc.stdout)[-1]
    return f"no violation in {int(states):,} states, to depth {int(depth) - 1}"


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("names", nargs="*", help="consider only these searches and their flaws")
    parser.add_argument("--check", action="store_true", help="run nothing, and fail if a result is out of date")
    parser.add_argument("--seconds", type=int, default=300, help="the time limit of each run")
    arguments = parser.parse_args()
    runs = read_runs()
    if unknown := set(arguments.names) - {run.name for run in runs if not run.violates}:
        raise Failure(f"spec/tlc_runs.ini has no search {min(unknown)}.")
    lines = {line.partition(" -> ")[0]: line for line in RESULTS.read_text().splitlines(keepends=True)}
    keys = {run.name: f"{run.hash} {run.name}" for run in runs}
    stale = [run for run in runs if keys[run.name] not in lines and
             (not arguments.names or run.name.partition(":")[0] in arguments.names)]
    if arguments.check and stale:
        raise Failure(f"TLC has not checked the present files in {len(stale)} runs, such as {stale[0].name}. "
                      "Run spec/tlc_runs.py.")
    for run in stale:
        lines[keys[run.name]] = f"{keys[run.name]} -> {run_tlc(run, arguments.seconds)}\n"
        print(lines[keys[run.name]], end="", flush=True)
        RESULTS.write_text(HEADER + "".join(lines.get(key, "") for key in keys.values()))
    return 0


if __name__ == "__main__":
    try:
        sys.exit(main())
    except Failure as failure:
        sys.exit(str(failure))
