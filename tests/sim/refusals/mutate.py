#!/usr/bin/env -S python3 -B
"""Switches off each refusal of refusals.tsv in turn, and reports whether a default campaign notices."""
import argparse
import concurrent.futures
import functools
import os
import pathlib
import re
import subprocess
import tempfile
from typing import NamedTuple

# This C++ expression records that a run has reached a refusal, and is true unless that refusal is switched off.
SWITCH = ('(std::ofstream(std::getenv("REACHED"), std::ios::app) << "{0}\\n", '
          'std::string(std::getenv("SWITCHED_OFF")) != "{0}")')


class Refusal(NamedTuple):
    name: str
    stack: str
    file: str
    text: str
    instead: str


def read_refusals() -> list[Refusal]:
    lines = pathlib.Path(__file__).with_name('refusals.tsv').read_text().splitlines()[1:]
    return [Refusal(*line.replace('\\n', '\n').split('\t')) for line in lines]


def add_switch(tree: pathlib.Path, refusal: Refusal) -> None:
    source = (tree / refusal.file).read_text()
    if source.count(refusal.text) != 1:
        raise SystemExit(f'{refusal.file} must contain {refusal.text!r} once: correct refusals.tsv')
    at = source.rindex('return ', 0, source.index(refusal.text) + len(refusal.text))
    switch = f'if (!{SWITCH.format(refusal.name)}) {{ {refusal.instead} }} else '
    (tree / refusal.file).write_text('#include <cstdlib>\n#include <fstream>\n' + source[:at] + switch + source[at:])


def run_seed(program: str, stack: str, switched_off: str, seed: int) -> tuple[str, set[str]]:
    """Returns the property that the run violates, if any, and the refusals that it reaches."""
    with tempfile.TemporaryDirectory() as scratch:
        reached = pathlib.Path(scratch, 'reached')
        reached.touch()
        command = [program, 'fuzz', f'--stack={stack}', f'--start-seed={seed}', '--seeds=1', f'--output={scratch}']
        result = subprocess.run(command, capture_output=True, text=True, errors='replace',
                                env=dict(os.environ, REACHED=str(reached), SWITCHED_OFF=switched_off))
        violated = re.search(r'^FAILED: (\w+)', result.stdout, re.MULTILINE)
        if result.returncode != 0 and violated is None:
            raise SystemExit(f'{command} has failed: {result.stderr}')
        return violated[1] if violated else '', set(reached.read_text().split())


def hunt(program: str, reached: dict[int, set[str]], refusal: Refusal) -> str:
    """Runs only the seeds that reach `refusal`, because its switch changes no other run."""
    seeds = [seed for seed, names in reached.items() if refusal.name in names]
    for seed in seeds:
        if violated := run_seed(program, refusal.stack, refusal.name, seed)[0]:
            return f'{refusal.name}: {violated} at seed {seed}'
    return f'{refusal.name}: unnoticed in the {len(seeds)} seeds that reach it'


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    step = parser.add_mutually_exclusive_group(required=True)
    step.add_argument('--patch', metavar='TREE', help='add the switches to a copy of the sources')
    step.add_argument('--program', help='run the campaigns with the lockstep of that copy')
    parser.add_argument('--seeds', type=int, default=1000)
    arguments = parser.parse_args()
    refusals = read_refusals()
    if arguments.patch:
        for refusal in refusals:
            add_switch(pathlib.Path(arguments.patch), refusal)
        return
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        for stack in sorted({refusal.stack for refusal in refusals}):
            runs = pool.map(functools.partial(run_seed, arguments.program, stack, ''), range(1, arguments.seeds + 1))
            reached = {}
            for seed, (violated, names) in enumerate(runs, 1):
                if violated:
                    print(f'{stack}: seed {seed} violates {violated} with every refusal in place', flush=True)
                else:
                    reached[seed] = names
            own = [refusal for refusal in refusals if refusal.stack == stack]
            for line in pool.map(functools.partial(hunt, arguments.program, reached), own):
                print(line, flush=True)


if __name__ == '__main__':
    main()
