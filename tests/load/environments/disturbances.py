"""Plays one disturbance on a new cluster, and measures the harm that its clients suffer."""

import concurrent.futures
import contextlib
import dataclasses
import itertools
import math
import os
import signal
import sys
import threading
import time
from collections.abc import Callable, Mapping, Sequence
from typing import NamedTuple

import disks
import holders
from relay import Relay
from subject import Call, Subject, in_parallel, make_subject
from systems import MEMBERS, Client

KINDS_OF_LINKS = ['cut', 'bursts', 'delay']
KINDS = ['pause', 'kill', 'disk', *KINDS_OF_LINKS]
START_ATTEMPTS = 2
CALLS_PER_SECOND = 18
# The abandoned leases have used half of their time when the disturbance begins.
LEAD_IN_SECONDS = holders.LEASE_SECONDS / 2
BURSTS_SECONDS = 8
DELAY_SECONDS = 12
AFTERMATH_SECONDS = 5
EXPIRY_SECONDS_MAX = 3 * holders.LEASE_SECONDS
POLL_SECONDS = 0.1
# Times that differ by no more than this count as equal.
TOLERANCE_SECONDS = 0.25
# After this message, a member of ZooKeeper may keep running without serving.
ZOOKEEPERS_FATAL_ERROR = 'Severe unrecoverable error'


def pause(pid: int, seconds: float) -> None:
    os.kill(pid, signal.SIGSTOP)
    time.sleep(seconds)
    os.kill(pid, signal.SIGCONT)


@dataclasses.dataclass(frozen=True)
class Disturbance:
    kind: str
    seconds: float

    def __str__(self) -> str:
        return self.kind if self.kind == 'kill' else f'{self.kind}:{self.seconds:g}'

    def strike(self, subject: Subject, members: Sequence[int]) -> None:
        """Returns when the disturbance is over."""
        pids = {member: subject.pid(member) for member in members}
        if self.kind == 'kill':
            in_parallel(subject.kill, members)
        elif self.kind == 'pause':
            in_parallel(lambda pid: pause(pid, self.seconds), pids.values())
        elif self.kind == 'disk':
            in_parallel(lambda pid: disks.hang(subject.cluster.directory, pid, self.seconds), pids.values())
        elif self.kind == 'delay':
            subject.relay.hold(pids, DELAY_SECONDS, lambda arrival: arrival + self.seconds)
        else:
            bursts = 1 if self.kind == 'cut' else math.ceil(BURSTS_SECONDS / self.seconds)
            subject.relay.hold(pids, bursts * self.seconds, lambda arrival: arrival + -arrival % self.seconds)


class Harm(NamedTuple):
    """The counts are integers, and the times are seconds. A time is infinite if its end was not seen."""

    failed_at_survivors: int
    failed_at_victim: int
    cancelled_watches: int
    lost_leases: int
    lease_lateness: float
    elections: int
    call_wait: float
    event_wait: float


def longest_event_wait(calls: Sequence[Call], events: Sequence[tuple[float, int]]) -> float:
    """Returns the longest time from the response to a write until an event shows that write or a later one."""
    waits = [next((arrival for arrival, revision in events if revision >= call.revision), math.inf) - call.end
             for call in calls if call.is_write and call.revision is not None]
    return max([0.0, *waits])


class Users:
    """All clients of one protocol: the load, and for each member a holder and an abandoned lease."""

    def __init__(self, subject: Subject, client: Client, stack: contextlib.ExitStack) -> None:
        self.survivors = MEMBERS
        self._client = client
        self._holders = [stack.enter_context(contextlib.closing(holders.hold(client, first))) for first in MEMBERS]
        self._due = {}
        for member in MEMBERS:
            self._due[member] = time.monotonic() + holders.LEASE_SECONDS
            holders.abandon(client, member)
        self._lateness: dict[int, float] = {}
        self._over = threading.Event()
        pool = concurrent.futures.ThreadPoolExecutor(2)
        stack.callback(pool.shutdown, wait=False)
        stack.callback(self._over.set)
        self._calls = pool.submit(subject.load, client, CALLS_PER_SECOND, lambda _: self._over.is_set())
        self._expiry = pool.submit(self._await_expiry)

    def _await_expiry(self) -> None:
        # A lease that has expired more than a second early is still seen as early.
        self._over.wait(min(self._due.values()) - 1 - time.monotonic())
        for turn in itertools.count():
            if len(self._lateness) == len(MEMBERS) or self._over.wait(POLL_SECONDS):
                return
            survivors = self.survivors
            left = holders.abandoned(self._client, survivors[turn % len(survivors)])
            for member in MEMBERS:
                if left is not None and member not in left:
                    self._lateness.setdefault(member, time.monotonic() - self._due[member])

    def finish(self, deadline: float) -> None:
        """Ends the load when the abandoned leases have expired, or at `deadline`."""
        with contextlib.suppress(TimeoutError):
            self._expiry.result(deadline - time.monotonic())
        self._over.set()

    def harm(self, begin: float, alive: Sequence[int], elections: int) -> Harm:
        # Whether a call is in flight at a member that is killed is a matter of chance.
        calls = [call for call in self._calls.result() if call.end >= begin and call.member in alive]
        if (late := max(call.sent - call.due for call in calls)) > TOLERANCE_SECONDS:
            print(f'bench: the machine is too busy, and sent a call {late:.1f} s late; lower --jobs', file=sys.stderr)
        time.sleep(1)  # The last events may still be on their way.
        at_survivors = [call for call in calls if call.member in self.survivors]
        lateness = [self._lateness.get(member, math.inf) for member in MEMBERS]
        return Harm(
            failed_at_survivors=sum(call.revision is None for call in at_survivors),
            failed_at_victim=sum(call.revision is None for call in calls if call.member not in self.survivors),
            cancelled_watches=sum(holder.is_watch_cancelled for holder in self._holders),
            lost_leases=sum(holder.is_lease_lost for holder in self._holders) + sum(late < 0 for late in lateness),
            lease_lateness=max(0.0, *lateness),
            elections=elections,
            call_wait=max(call.end - call.due for call in at_survivors),
            event_wait=max(longest_event_wait(calls, holder.events) for holder in self._holders))


def measure(subject: Subject, disturbance: Disturbance, role: str, stack: contextlib.ExitStack) -> dict[str, Harm]:
    users = {row: Users(subject, client, stack) for row, client in subject.clients.items()}
    time.sleep(LEAD_IN_SECONDS)
    term, leader = subject.term_and_leader()
    victims = {'leader': [leader], 'follower': [(leader + 1) % len(MEMBERS)], 'cluster': MEMBERS}[role]
    survivors = [member for member in MEMBERS if member not in victims] or MEMBERS
    for each in users.values():
        each.survivors = survivors
    begin = time.monotonic()
    disturbance.strike(subject, victims)
    deadline = time.monotonic() + EXPIRY_SECONDS_MAX
    time.sleep(AFTERMATH_SECONDS)
    for each in users.values():
        each.finish(deadline)
    elections = subject.term_and_leader()[0] - term
    for server in (subject.cluster.members[member] for member in survivors):
        if not server.is_running() or ZOOKEEPERS_FATAL_ERROR in server.log():
            print(f'bench: {disturbance} of a {role}: another member of {subject.name} has had a fatal error',
                  file=sys.stderr)
    return {row: each.harm(begin, subject.alive, elections) for row, each in users.items()}


def play(name: str, programs: Mapping[str, str], disturbance: Disturbance, role: str,
         await_others: Callable[[], object]) -> dict[str, Harm]:
    """Returns the harm for each protocol of the system `name`. Calls `await_others` once the cluster has started."""
    for _ in range(START_ATTEMPTS):
        # A relay's own port would not show what a member's port does, so only disturbed links have one.
        relay = Relay(0, may_hold=disturbance.kind in KINDS_OF_LINKS)
        with make_subject(name, relay, programs) as subject, contextlib.ExitStack() as stack:
            if None in subject.start(disks.hangable(subject.cluster.directory) if disturbance.kind == 'disk' else []):
                print(f'bench: {name} does not start\n{subject.cluster.log_tails()}', file=sys.stderr)
                continue
            # The first write of a JVM is slow.
            for client, member in itertools.product(subject.clients.values(), MEMBERS):
                client.call(member, is_write=True)
            await_others()
            return measure(subject, disturbance, role, stack)
    sys.exit(1)
