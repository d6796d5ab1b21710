#!/usr/bin/env -S python3 -B
"""Sends the same random requests to etcd and to a cluster of lockstepd under faults, and compares every answer."""

import argparse
import collections
import contextlib
import http.client
import json
import random
import shutil
import signal
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Optional

sys.path.append(str(Path(__file__).resolve().parents[2] / "support"))
from answers import comparable, first_difference, for_etcd, without_tie_order  # noqa: E402
from servers import Addresses, Cluster, Failure, Json, Server, encode, is_indefinite  # noqa: E402
from workload import ALL_KEYS, KEYS_MIN, PUTS_PER_TXN, Workload  # noqa: E402

ATTEMPTS_MAX = 20
# These requests take effect without creating a revision. If one of them is retried after it was applied, the retry
# fails with the error listed here.
ERRORS_OF_REPEATS = {
    "lease/grant": "etcdserver: lease already exists",
    "lease/revoke": "etcdserver: requested lease not found",
    "kv/compaction": "etcdserver: mvcc: required revision has been compacted",
}


class Run:
    def __init__(self, seed: int, etcd: Server, cluster: Cluster) -> None:
        self._etcd = etcd
        self._cluster = cluster
        self._workload = Workload(seed)
        self._random = random.Random(f"schedule {seed}")
        self.counts: collections.Counter[str] = collections.Counter()

    def _pick(self, members: list[Server]) -> Server:
        return members[int(self._random.random() * len(members))]

    # ---- Requests.

    def _ask_etcd(self, path: str, request: Json) -> Json:
        response = self._etcd.call(path, for_etcd(request))
        if is_indefinite(response):
            raise Failure(f"etcd itself failed: {response}")
        self.counts["requests"] += 1
        self.counts["refused by both"] += "code" in response
        return comparable(path, response)

    def _expect(self, request: Json, expected: object, actual: object, member: Server, reference: Server) -> None:
        if (difference := first_difference(expected, actual)) is not None:
            raise Failure(f"{member} differs from {reference} at revision {self._workload.revision}\n"
                          f"request: {json.dumps(request)[:2000]}\n{difference}")

    def _expect_as_etcd(self, request: Json, expected: Json, actual: Json, member: Server) -> None:
        self._expect(request, without_tie_order(request, expected), without_tie_order(request, actual), member,
                     self._etcd)

    def read(self, path: str, request: Json) -> None:
        """Compares every running member with etcd, and the members with each other."""
        expected = self._ask_etcd(path, request)
        first: Optional[tuple[Server, Json]] = None
        for member in self._cluster.running():
            if path != "kv/range" or request.get("serializable"):
                member.revision()  # Let the member catch up, because it may answer from its local state.
            actual = comparable(path, member.call_until_answered(path, request))
            self._expect_as_etcd(request, expected, actual, member)
            first = first or (member, actual)
            self._expect(request, first[1], actual, member, first[0])

    def write(self, path: str, request: Json, meanwhile: Callable[[], None] = lambda: None) -> None:
        """Applies a request exactly once to each system. `meanwhile` runs while lockstepd works on it."""
        before = self._workload.revision
        expected = self._ask_etcd(path, request)
        after = self._workload.revision = self._etcd.revision()
        if path == "kv/compaction" and "code" not in expected:
            self._workload.compacted = request["revision"]
        member = self._pick(self._cluster.running())
        if path == "kv/txn":
            member.revision()  # Let the member catch up, because it answers locally if all ranges are serializable.
        for attempt in range(ATTEMPTS_MAX):
            actual = member.call(path, request, meanwhile) if attempt == 0 else member.call(path, request)
            if not is_indefinite(actual):
                if attempt == 0 or actual.get("message", "") != ERRORS_OF_REPEATS.get(path):
                    self._expect_as_etcd(request, expected, comparable(path, actual), member)
                return
            self.counts["writes with unknown outcome"] += 1
            # The write's outcome is unknown. A later write through the same member resolves it, because the original
            # write is applied either before the later one or never.
            member = member if member.is_started else self._cluster.running()[0]
            barrier = member.call_until_answered("kv/deleterange", {"key": encode(b"no such key")})
            revision = int(barrier.get("header", {}).get("revision", -1))
            if revision not in (before, after):
                raise Failure(f"after {path}, {member} answers {barrier}; the revision must be {before} or {after}")
            if revision != before:
                return
        raise Failure(f"{member} gave no definite answer to {path} in {ATTEMPTS_MAX} attempts")

    def watch(self) -> None:
        request, last_put = self._workload.watch()
        self.write("kv/put", last_put)

        def events_of(server: Server) -> list[Json]:
            events = []
            for event in server.watch(request):
                events.append(event)
                if int(event["kv"]["mod_revision"]) == self._workload.revision:
                    return events
            raise Failure(f"{server} closed a watch after {len(events)} events")

        expected = events_of(self._etcd)
        self.counts["watched events"] += len(expected)
        for member in self._cluster.running():
            member.revision()
            self._expect(request, expected, events_of(member), member, self._etcd)

    def refill(self) -> None:
        """Puts keys until there are comfortably more than KEYS_MIN."""
        def count(span: Json) -> int:
            return int(self._etcd.call_until_answered("kv/range", {**span, "count_only": True}).get("count", 0))

        keys = count(ALL_KEYS)
        if keys >= KEYS_MIN:
            return
        for first, span in self._workload.blocks():
            if (present := count(span)) < PUTS_PER_TXN * 0.9:
                self.write("kv/txn", self._workload.bulk_put(first))
                keys += PUTS_PER_TXN - present
            if keys > KEYS_MIN * 1.2:
                return

    def requests(self, count: int) -> None:
        for index in range(count):
            if index % 20 == 0:
                self.refill()
            draw = self._random.random()
            if draw < 0.02:
                self.watch()
            elif draw < 0.55:
                self.read(*self._workload.read())
            else:
                self.write(*self._workload.write())

    def compare_stores(self) -> None:
        self.read("kv/range", ALL_KEYS)
        self.read("lease/leases", {})
        members = self._cluster.running()
        hashes = [comparable("", member.call_until_answered("maintenance/hash", {})) for member in members]
        for member, actual in zip(members, hashes):
            self._expect({}, hashes[0], actual, member, members[0])

    # ---- Each of the following fault injections expects all members to be running when it begins.

    def _during_write(self, fault: Callable[[], None]) -> None:
        delay = self._random.uniform(0, 0.004)

        def meanwhile() -> None:
            time.sleep(delay)
            fault()

        self.write(*self._workload.write(), meanwhile)

    def kill_leader(self) -> None:
        self._during_write(self._cluster.leader().kill)
        self.requests(30)

    def kill_any_member(self) -> None:
        self._during_write(self._pick(self._cluster.members).kill)
        self.requests(30)

    def kill_all_members(self) -> None:
        def restart() -> None:
            self._cluster.kill_all()
            self._cluster.start_all()

        self._during_write(restart)

    def switch_engine(self) -> None:
        engines = [member.flags["storage-engine"] for member in self._cluster.members]
        # Pick a member whose storage engine another member also uses, so that both engines stay in use.
        member = self._pick([m for m, engine in zip(self._cluster.members, engines) if engines.count(engine) > 1])
        self._during_write(member.kill)
        self.requests(self._random.choice((0, 30)))
        member.flags["storage-engine"] = "memory" if member.flags["storage-engine"] == "disk" else "disk"
        member.launch()
        self._maybe_interrupt(member)

    def replace_member(self) -> None:
        self._maybe_interrupt(self._cluster.replace(self._pick(self._cluster.members), self._random.random() < 0.5))

    def _maybe_interrupt(self, member: Server) -> None:
        """Sometimes kills a member that is still starting."""
        if self._random.random() < 0.4:
            time.sleep(self._random.uniform(0, 0.3))
            member.check_alive()
            member.kill()

    def round(self) -> None:
        """Injects each kind of fault once, with requests in between, and then compares the whole stores."""
        faults = [self.kill_leader, self.kill_any_member, self.kill_all_members, self.switch_engine,
                  self.replace_member]
        self._random.shuffle(faults)
        for fault in faults:
            self.requests(60)
            self.counts[fault.__name__.replace("_", " ")] += 1
            fault()
            self._cluster.start_all()
        self.requests(60)
        self.compare_stores()


@contextlib.contextmanager
def systems(lockstepd: str, etcd_program: str, directory: Path) -> Iterator[tuple[Server, Cluster]]:
    addresses = Addresses()
    etcd = Server(etcd_program, "etcd", directory, addresses)
    etcd.flags["unsafe-no-fsync"] = "true"  # etcd is never killed.
    cluster = Cluster(lockstepd, directory, addresses, ("memory", "disk", "disk"))
    try:
        etcd.launch()
        cluster.start_all()
        etcd.revision()
        yield etcd, cluster
    finally:
        cluster.kill_all()
        etcd.kill()


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("lockstepd", help="the program to test")
    parser.add_argument("--etcd", default="etcd", help="the program to compare with")
    parser.add_argument("--seed", type=int, default=random.SystemRandom().randrange(1 << 32), help="default: a new one")
    parser.add_argument("--minutes", type=float, default=0, help="repeat rounds for this long; default: one round")
    arguments = parser.parse_args()
    for program in (arguments.lockstepd, arguments.etcd):
        if shutil.which(program) is None:
            parser.error(f"{program} is not an executable program")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))

    directory = Path(tempfile.mkdtemp(prefix="lockstep-differential."))
    print(f"seed {arguments.seed}, data and logs in {directory}", flush=True)
    start = time.monotonic()
    try:
        with systems(arguments.lockstepd, arguments.etcd, directory) as (etcd, cluster):
            run = Run(arguments.seed, etcd, cluster)
            while True:
                run.round()
                seconds = time.monotonic() - start
                print(f"{seconds:.0f} s:", ", ".join(f"{n} {what}" for what, n in run.counts.items()), flush=True)
                if seconds >= arguments.minutes * 60:
                    break
    except (Failure, OSError, http.client.HTTPException) as failure:
        print(f"FAILED: {failure}\n--seed={arguments.seed} repeats the requests and faults, but not their timing")
        return 1
    shutil.rmtree(directory)
    print("no difference")
    return 0


if __name__ == "__main__":
    sys.exit(main())
