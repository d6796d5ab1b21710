#!/usr/bin/env python3
"""./run coverage: reports, per directory, the share of production code that the simulator executes.

The libraries in the chosen directories are built with gcov instrumentation, in a separate Bazel output base. Each stack
then runs fresh seeds for an equal share of the time. Short replays and small exhaustive searches follow, because only
they print and fingerprint a core's steps. A library that the simulator does not link counts as not executed.
"""

import argparse
import collections
import concurrent.futures
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parent.parent
OUTPUT = ROOT / ".build" / "coverage"
PAGE = ROOT / "docs" / "line-coverage.md"
OUTPUT_BASE = pathlib.Path.home() / ".cache" / "lockstep-bazel-coverage"
SIMULATOR = "//cli:lockstep"
SHIPPED = ["base", "core", "extras/groups", "kvsm", "runtime", "server"]
# These simulator directories are instrumented too, because the linker keeps only one copy of an inline function from a
# shipped header, and that copy may come from them. Their own lines are not counted.
INLINE_CALLERS = ["sim/careless", "sim/explore", "server/sim/member", "extras/groups/sim", "sim/process"]
STACKS = ["core", "full", "service", "member", "multi"]
REPLAYS = ["traces/scenarios/*.scenario", "tests/raft/scenarios/*.scenario", "traces/golden/*.trace"]
SEARCHES = {
    "explore-elections": "--terms=3 --elections=3 --entries=1",
    "explore-changes": "--leader=1 --elections=1 --entries=0 --transfers=1 --changes=1 --target=remove:2",
}
# These directories hold tests, simulated stacks and reference models, which no shipped program runs.
NOT_SHIPPED = re.compile(r"(^|/)(testing|tests|sim)/|^kvsm/(znodes/)?model/|^runtime/memory/")
# The simulator replaces this code, so simulated runs never execute it. docs/coverage.md says which tests cover it.
BELOW_SEAMS = ["runtime/posix", "runtime/node", "server/embed", "server/lockstepd", "server/member/posix",
               "extras/groups/node"]
FILES_BELOW_SEAMS = ("client/client.", "extras/groups/client/objects/object_client.",
                     "server/telemetry/process_metrics.")
# Bazel makes the compiler record paths below this directory.
SANDBOX_PREFIX = pathlib.PurePath("/proc/self/cwd")

# For each source file, this type maps the number of each executable line to whether that line was executed.
Lines = dict[str, dict[int, bool]]


def bazel(*arguments: str) -> str:
    """Runs Bazel in the coverage output base and returns its standard output."""
    command = ["bazel", f"--output_base={OUTPUT_BASE}", *arguments]
    return subprocess.run(command, cwd=ROOT, check=True, stdout=subprocess.PIPE, text=True).stdout


def build(folders: list[str]) -> tuple[pathlib.Path, list[pathlib.Path]]:
    """Builds the simulator and the libraries in `folders`. Returns Bazel's execution root and the compiler's notes."""
    packages = " + ".join(f"//{folder}/..." for folder in folders)
    unwanted = f"attr(testonly, 1, {packages}) + attr(tags, manual, {packages})"
    unwanted += "".join(f" + //{folder}/..." for folder in BELOW_SEAMS)
    libraries = bazel("query", f"kind(cc_library, {packages}) except ({unwanted})").split()
    instrumented = ",".join(f"^//{folder}[/:]" for folder in folders)
    # Bazel's own coverage mode would recompile the whole simulator too. The compiler's .gcno files are not declared
    # outputs, so the compiler runs outside the sandbox, and the instrumented objects stay out of the disk cache.
    options = [f"--per_file_copt={instrumented},-\\.pb\\.cc$@--coverage", "--linkopt=--coverage", "--symlink_prefix=/",
               "--spawn_strategy=local", "--noremote_upload_local_results"]
    bazel("build", *options, SIMULATOR, *libraries)
    actions = bazel("aquery", *options, f"mnemonic(CppCompile, set({' '.join(libraries)}))")
    execution_root = pathlib.Path(bazel("info", "execution_root").strip())
    bazel("shutdown")
    stems = re.findall(r"Outputs: .*?(bazel-out\S+)\.o\b", actions)
    return execution_root, [execution_root / f"{stem}.gcno" for stem in stems if not stem.endswith(".pb")]


def simulate(execution_root: pathlib.Path, stacks: list[str], minutes: float) -> bool:
    """Runs a campaign of each stack, the replays and the searches. Returns false if one of them fails."""
    program = next(execution_root.glob("bazel-out/*-opt/bin/cli/lockstep"))
    counters = {"GCOV_PREFIX": str(OUTPUT / "counters"), "GCOV_PREFIX_STRIP": str(len(SANDBOX_PREFIX.parts) - 1)}
    # The coverage counters are not atomic, so each process uses one thread.
    runs = {stack: ["fuzz", f"--stack={stack}", f"--minutes={minutes / len(stacks)}", "--jobs=1"] for stack in stacks}
    for path in (path for pattern in REPLAYS for path in ROOT.glob(pattern)):
        runs[path.name] = ["replay", "--verbose", str(path)]
    for name, bounds in SEARCHES.items():
        runs[name] = ["explore", "--nodes=2", "--in-flight=2", "--jobs=1", *bounds.split()]

    def run(name: str) -> bool:
        log = OUTPUT / f"{name}.log"
        command = [str(program), *runs[name]]
        with log.open("w") as out:
            result = subprocess.run(command, cwd=OUTPUT, env=os.environ | counters, stdout=out, stderr=out)
        if result.returncode != 0:
            print(f"coverage: {name} exited with status {result.returncode}; see {log}", file=sys.stderr)
        return result.returncode == 0

    print(f"Simulating; the summaries go to {OUTPUT}", file=sys.stderr)
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        return all(list(pool.map(run, runs)))


def read_object(execution_root: pathlib.Path, notes: pathlib.Path) -> list[tuple[str, int, bool]]:
    """Returns the file, the number and the state of every line in one object file."""
    # gcov expects the compiler's .gcno files next to the .gcda files that hold the counters.
    copy = OUTPUT / "counters" / notes.relative_to(execution_root)
    copy.parent.mkdir(parents=True, exist_ok=True)
    shutil.copyfile(notes, copy)
    report = subprocess.run(["gcov", "--json-format", "--stdout", copy], check=True, capture_output=True).stdout
    return [
        (os.path.normpath(file["file"]), line["line_number"], line["count"] > 0)
        for file in json.loads(report)["files"]
        for line in file["lines"]
    ]


def collect(execution_root: pathlib.Path, objects: list[pathlib.Path], folders: list[str]) -> Lines:
    """Merges the results of all object files. A line in a header counts once."""
    prefixes = tuple(f"{folder}/" for folder in folders)
    lines: dict[str, set[int]] = collections.defaultdict(set)
    executed_lines = set()
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        for notes, results in zip(objects, pool.map(lambda notes: read_object(execution_root, notes), objects)):
            is_shipped = not any(f"/bin/{folder}/" in str(notes) for folder in INLINE_CALLERS)
            for path, number, executed in results:
                is_excluded = path.startswith((*BELOW_SEAMS, *FILES_BELOW_SEAMS)) or NOT_SHIPPED.search(path)
                if is_shipped and path.startswith(prefixes) and not is_excluded:
                    lines[path].add(number)
                if executed:
                    executed_lines.add((path, number))
    return {path: {number: (path, number) in executed_lines for number in numbers} for path, numbers in lines.items()}


def report(lines: Lines) -> dict[str, list[bool]]:
    """Prints and returns the table of folders, and writes the lines that were not executed to a file."""
    by_folder: dict[str, list[bool]] = collections.defaultdict(list)
    missed_path = OUTPUT / "not-executed.txt"
    with missed_path.open("w") as missed:
        for path, states in sorted(lines.items()):
            by_folder[os.path.dirname(path)].extend(states.values())
            missed.writelines(f"{path}:{number}\n" for number, executed in sorted(states.items()) if not executed)
    print(f"{'folder':<28}{'lines':>8}{'executed':>10}")
    for folder, executed in sorted(by_folder.items()):
        print(f"{folder:<28}{len(executed):>8}{sum(executed) / len(executed):>10.1%}")
    print(f"The lines that were not executed are listed in {missed_path}")
    return by_folder


def page(by_folder: dict[str, list[bool]], minutes: float) -> str:
    """Returns the table as a page of the manual."""
    rows = "".join(f"| `{folder}` | {len(executed):,} | {100 * sum(executed) / len(executed):.1f} % |\n"
                   for folder, executed in sorted(by_folder.items()))
    return ("# Line coverage\n\n`./run coverage` writes this file; [Coverage](coverage.md) has the method. "
            "Directories without a row were not measured.\n\n"
            f"Stacks: {', '.join(STACKS)}. Minutes of simulation: {minutes:g}.\n\n"
            f"| directory | lines | executed |\n|---|--:|--:|\n{rows}")


def main() -> int:
    parser = argparse.ArgumentParser(prog="./run coverage", description=__doc__)
    parser.add_argument("folders", nargs="*", metavar="DIR", default=SHIPPED, help="default: " + " ".join(SHIPPED))
    parser.add_argument("--minutes", type=float, default=10, help="the total simulation time (default: 10)")
    parser.add_argument("--stack", action="append", choices=STACKS, help="may be repeated (default: all stacks)")
    arguments = parser.parse_args()
    folders = [folder.rstrip("/") for folder in arguments.folders]
    for folder in folders:
        if folder.split("/")[0] not in SHIPPED or not (ROOT / folder).is_dir():
            parser.error(f"{folder} is not a folder of shipped code; choose one in {', '.join(SHIPPED)}")
    if arguments.minutes <= 0:
        parser.error("--minutes must be positive")

    shutil.rmtree(OUTPUT, ignore_errors=True)
    OUTPUT.mkdir(parents=True)
    try:
        execution_root, notes = build(folders + INLINE_CALLERS)
        passed = simulate(execution_root, arguments.stack or STACKS, arguments.minutes)
        by_folder = report(collect(execution_root, notes, folders))
        if passed and folders == SHIPPED and not arguments.stack:
            PAGE.write_text(page(by_folder, arguments.minutes))
    except subprocess.CalledProcessError as error:
        sys.exit(f"coverage: {error.cmd[0]} exited with status {error.returncode}\n{(error.stderr or b'').decode()}")
    return 0 if passed else 1


if __name__ == "__main__":
    sys.exit(main())
