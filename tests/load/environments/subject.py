"""A Subject is one cluster under measurement, with its relay, its clients and their load."""

import concurrent.futures
import contextlib
import dataclasses
import itertools
import signal
import tempfile
import time
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from typing import TypeVar

import systems
from relay import Relay
from systems import MEMBERS, Client

START_SECONDS_MAX = 90

Item = TypeVar('Item')
Result = TypeVar('Result')


def in_parallel(function: Callable[[Item], Result], items: Collection[Item]) -> list[Result]:
    pool = concurrent.futures.ThreadPoolExecutor(max(1, len(items)))
    try:
        return list(pool.map(function, items))
    finally:
        # After a signal, the clusters must be stopped without waiting for their clients.
        pool.shutdown(wait=False)


@dataclasses.dataclass
class Call:
    member: int
    is_write: bool
    due: float
    sent: float
    end: float
    revision: int | None  # This is None if the call has failed.


class Subject:
    def __init__(self, name: str, directory: str, relay: Relay, programs: Mapping[str, str]) -> None:
        self.name = name
        self.relay = relay
        self.cluster, classes = systems.make_cluster(name, directory, relay, programs)
        self.clients = {row: client_class(self.cluster) for row, client_class in classes.items()}
        self.alive = MEMBERS
        self.is_closed = False

    def start(self, wrapper: Sequence[str]) -> list[float | None]:
        """Returns the seconds until every member has served each client, or None if that takes too long."""
        begin = time.monotonic()
        for member in self.cluster.members:
            member.launch(wrapper)

        def seconds_to_serve(client: Client) -> float | None:
            for member in MEMBERS:
                while not client.serves(member):
                    if self.is_closed or time.monotonic() - begin > START_SECONDS_MAX:
                        return None
                    time.sleep(0.05)
            return time.monotonic() - begin

        return in_parallel(seconds_to_serve, self.clients.values())

    def term_and_leader(self) -> tuple[int, int]:
        client = next(iter(self.clients.values()))
        term, _, member = max((*client.status(member), member) for member in self.alive)
        return term, member

    def pid(self, member: int) -> int:
        process = self.cluster.members[member].process
        assert process is not None
        return process.pid

    def kill(self, member: int) -> None:
        self.relay.refuse(member)
        self.cluster.members[member].send_signal(signal.SIGKILL)
        self.alive = [other for other in self.alive if other != member]

    def load(self, client: Client, rate: int, is_over: Callable[[float], bool]) -> list[Call]:
        """Makes `rate` calls per second, spread over the live members, until `is_over` holds of the seconds so far."""
        def call(member: int, is_write: bool, due: float) -> Call:
            sent = time.monotonic()
            revision = client.call(member, is_write)
            return Call(member, is_write, due, sent, time.monotonic(), revision)

        begin = time.monotonic()
        calls = []
        with concurrent.futures.ThreadPoolExecutor(rate * (systems.DEADLINE_SECONDS + 1)) as pool:
            for number in itertools.takewhile(lambda n: not self.is_closed and not is_over(n / rate),
                                              itertools.count()):
                due = begin + number / rate
                time.sleep(max(0, due - time.monotonic()))
                alive = self.alive
                calls.append(pool.submit(call, alive[number // 2 % len(alive)], number % 2 == 0, due))
        return [made.result() for made in calls]


@contextlib.contextmanager
def make_subject(name: str, relay: Relay, programs: Mapping[str, str]) -> Iterator[Subject]:
    """Yields a Subject that has not been started. Leaving the context kills its members and deletes their data."""
    with tempfile.TemporaryDirectory() as directory, relay:
        subject = Subject(name, f'{directory}/{name}', relay, programs)
        try:
            yield subject
        finally:
            subject.is_closed = True
            subject.cluster.kill()
            for client in subject.clients.values():
                client.close()
