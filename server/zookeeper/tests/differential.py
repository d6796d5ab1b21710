#!/usr/bin/env -S /usr/bin/python3 -B
"""Sends the same requests to Debian's ZooKeeper and to three members of $LOCKSTEPD, and compares every frame."""

import argparse
import collections
import itertools
import random
import signal
import sys
from collections.abc import Sequence
from typing import Optional

import edge_cases
import ensemble
from sides import CLOSED, Line, Lockstep, Reference, Side
from wire import WRITES, Op, Request
from workload import Workload

SESSIONS = 4
STEPS_PER_ROUND = 250
SYNC = Request(Op.SYNC, "/")


class Diverged(Exception):
    """The states of the two systems may differ, so further differences would be meaningless."""


def has_failed(line: object) -> bool:
    return isinstance(line, Line) and (line.error != 0 or (
        line.request is not None and line.request.op == Op.MULTI and any(op == Op.ERROR for op, _, _ in line.value)))


def is_harmless(expected: object, actual: object) -> bool:
    """Returns true if the two different responses leave the two trees equal."""
    if not (isinstance(expected, Line) and isinstance(actual, Line) and expected.request and actual.request):
        return False
    return expected.request.op not in WRITES or (has_failed(expected) and has_failed(actual))


class Run:
    def __init__(self, seed: int, reference: Side, lockstep: Side) -> None:
        self._reference = reference
        self._lockstep = lockstep
        self._workload = Workload(seed)
        self._random = random.Random(f"schedule {seed}")
        self.counts: collections.Counter[str] = collections.Counter()

    def _compare(self, context: object, expected: Sequence[object], actual: Sequence[object]) -> None:
        for theirs, ours in itertools.zip_longest(expected, actual):
            if isinstance(theirs, Line):
                self.counts["events" if theirs.request is None else "errors" if has_failed(theirs) else "results"] += 1
            if theirs != ours:
                self.counts["differences"] += 1
                request = getattr(theirs, "request", None) or getattr(ours, "request", None)
                print(f"{request or context}\n  ZooKeeper: {theirs}\n  Lockstep:  {ours}", flush=True)
                if not is_harmless(theirs, ours):
                    raise Diverged(f"{context}\n  ZooKeeper: {expected}\n  Lockstep:  {actual}")

    def _connect(self, slot: int, resume: bool) -> None:
        server = self._random.randrange(3)
        expected = self._reference.connect(slot, server, resume)
        self._compare(f"connect with resume={resume}", expected, self._lockstep.connect(slot, server, resume))
        self.counts["connects"] += 1
        if expected[0].session == 0:
            self._connect(slot, resume=False)

    def _send(self, slot: int, requests: Sequence[Request]) -> list[object]:
        """Compares the replies to `requests`, and the events that they cause in every session."""
        replies = self._reference.exchange(slot, requests)
        for reply in filter(None, replies):
            self._workload.observe(reply)
        expected = self._reference.describe(replies)
        self._compare(requests, expected, self._lockstep.describe(self._lockstep.exchange(slot, requests)))
        is_closed = expected[-1] == CLOSED
        for other in self._reference.connections:
            if (other == slot and not is_closed) or (other != slot and any(r.op in WRITES for r in requests)):
                theirs, ours = (side.describe(side.exchange(other, [SYNC]))
                                for side in (self._reference, self._lockstep))
                if requests[-1].op == Op.CLOSE:
                    theirs, ours = sorted(theirs, key=repr), sorted(ours, key=repr)
                self._compare(f"session {other} after session {slot} has sent {requests}", theirs, ours)
                is_closed = is_closed or CLOSED in theirs
        return [*expected, CLOSED] if is_closed else expected

    def _delete_children(self, slot: int, path: str) -> None:
        for name in self._send(slot, [Request(Op.GET_CHILDREN, path)])[-1].value:
            child = f"{path.rstrip('/')}/{name}"
            self._send(slot, [Request(Op.GET_DATA, child), Request(Op.GET_ACL, child)])
            self._delete_children(slot, child)
            self._send(slot, [Request(Op.DELETE, child)])

    def _compare_and_clear_trees(self) -> None:
        self._connect(0, resume=True)
        self._send(0, [Request(Op.AUTH, data=ensemble.SUPER_LOGIN.encode())])
        self._delete_children(0, "/")
        self._send(0, [Request(Op.SET_ACL, path) for path in ("/zookeeper", "/zookeeper/quota")])
        self._workload.forget_nodes()

    def run_edge_cases(self, groups: Sequence[str]) -> None:
        for group in edge_cases.GROUPS:
            if group.__name__ in groups:
                self._connect(0, resume=False)
                for requests in itertools.chain([edge_cases.fixture()], group()):
                    if self._send(0, requests)[-1] == CLOSED:
                        self._connect(0, resume=True)
                self._compare_and_clear_trees()
                self._send(0, [Request(Op.CLOSE)])

    def _reconnect(self, slot: int) -> None:
        self._connect(slot, resume=True)
        self._send(slot, self._workload.after_connect(slot))

    def run_round(self) -> None:
        for slot in range(SESSIONS):
            self._reconnect(slot)
        for _ in range(STEPS_PER_ROUND):
            slot = self._random.randrange(SESSIONS)
            if self._send(slot, self._workload.next_requests(slot))[-1] == CLOSED or self._random.random() < 0.04:
                self._reconnect(slot)
        self._compare_and_clear_trees()


def compare(reference: Side, lockstep: Side, seed: int, rounds: int, groups: Optional[Sequence[str]] = None) -> bool:
    """Returns true if the systems agree. Both must be new. Prints each difference."""
    run = Run(seed, reference, lockstep)
    try:
        run.run_edge_cases([group.__name__ for group in edge_cases.GROUPS] if groups is None else groups)
        for _ in range(rounds):
            run.run_round()
    except Diverged as context:
        print(f"The comparison has stopped at {str(context):.20000}")
    finally:
        for connection in (*reference.connections.values(), *lockstep.connections.values()):
            connection.close()
        print(f"seed {seed}: " + ", ".join(f"{count} {name}" for name, count in sorted(run.counts.items())))
    return not run.counts["differences"]


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seed", type=int, default=random.SystemRandom().randrange(1 << 32))
    parser.add_argument("--rounds", type=int, default=20, help=f"random rounds of {STEPS_PER_ROUND} steps")
    parser.add_argument("--edge-cases", nargs="*", choices=[group.__name__ for group in edge_cases.GROUPS],
                        help="the groups of edge cases that precede the rounds; all by default")
    arguments = parser.parse_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    with ensemble.zookeeper() as reference, ensemble.lockstep() as cluster:
        return 0 if compare(Reference([reference]), Lockstep(cluster.addresses), arguments.seed, arguments.rounds,
                            arguments.edge_cases) else 1


if __name__ == "__main__":
    sys.exit(main())
