"""Measures the systems on a grid of steadily slow disks and long links, before and after their leader is killed."""

import contextlib
import math
import time
from collections.abc import Mapping, Sequence

import disks
from relay import Relay
from subject import Subject, in_parallel, make_subject

CALLS_PER_SECOND = 20


def start(subject: Subject, sync_seconds: float) -> list[str]:
    # Three JVMs keep the CPUs busy while they start, so the others get a lead.
    time.sleep(3 if subject.name == 'zookeeper' else 0)
    return ['never' if seconds is None else f'{seconds:.1f} s' for seconds in subject.start(disks.slow(sync_seconds))]


def measure(subject: Subject, seconds: float, kills_leader: bool) -> list[str]:
    """Returns three columns for each client."""
    term, leader = subject.term_and_leader()
    if kills_leader:
        subject.kill(leader)
    results = in_parallel(lambda client: subject.load(client, CALLS_PER_SECOND, lambda passed: passed >= seconds),
                          subject.clients.values())
    terms = subject.term_and_leader()[0] - term
    rows = []
    for calls in results:
        served = sorted(call.end - call.due for call in calls if call.revision is not None)
        p99 = f'{1000 * served[math.ceil(0.99 * len(served)) - 1]:.0f} ms' if served else '-'
        rows.append(f'{100 * len(served) // len(calls)} % | {p99} | {terms if term > 0 and terms >= 0 else "-"}')
    return rows


def run_cell(names: Sequence[str], programs: Mapping[str, str], sync_millis: float, link_millis: float) -> None:
    with contextlib.ExitStack() as stack:
        subjects = [stack.enter_context(make_subject(name, Relay(link_millis / 1000), programs)) for name in names]
        starts = in_parallel(lambda subject: start(subject, sync_millis / 1000), subjects)
        # The clusters get their light loads at the same time, so that all meet the same machine.
        seconds = 15 + 10 * sync_millis / 1000
        before = in_parallel(lambda subject: measure(subject, seconds, kills_leader=False), subjects)
        after = in_parallel(lambda subject: measure(subject, seconds, kills_leader=True), subjects)
    for subject, *columns in zip(subjects, starts, before, after):
        for row in zip(subject.clients, *columns):
            print(f'| {sync_millis:g} ms | {link_millis:g} ms | {" | ".join(row)} |', flush=True)


def run(names: Sequence[str], programs: Mapping[str, str], syncs: Sequence[float], links: Sequence[float]) -> None:
    print('\n| sync | round trip | system | start | served | p99 | terms | after a crash: served | p99 | terms |')
    print('|--:|--:|---|--:|--:|--:|--:|--:|--:|--:|')
    for sync_millis in syncs:
        for link_millis in links:
            run_cell(names, programs, sync_millis, link_millis)
