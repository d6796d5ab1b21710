#!/usr/bin/env -S python3 -B
"""Checks that small requests for huge responses kill no member that runs under a memory cap.

Usage: memory_cap_test.py LOCKSTEPD [unittest arguments]
"""

import concurrent.futures
import contextlib
import http.client
import json
import os
import resource
import sys
import tempfile
import time
import unittest
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[2] / "support"))
import skips  # noqa: E402
from servers import DEADLINE_SECONDS, Addresses, Cluster, Json, Server, encode  # noqa: E402

CAP_BYTES = 640 << 20
LIMIT_BYTES = (CAP_BYTES - (96 << 20)) // 2  # A response may take this much, less half of the data.
SLACK_BYTES = 40 << 20  # Caches and buffers may add this much to a member's peak memory.
KEYS = 200
VALUE_BYTES = 100_000
OUT_OF_RANGE = 11
DATA = {"key": encode(b"k"), "range_end": encode(b"l")}
PUT = {"request_put": {"key": encode(b"a")}}
READ = {"request_range": DATA}
SORTED_READ = {"request_range": {**DATA, "sort_target": "VALUE", "sort_order": "DESCEND"}}


@unittest.skipIf(os.environ.get("SANITIZED"), "a sanitizer's shadow memory does not fit under any cap")
class MemoryCapTest(unittest.TestCase):
    program = ""

    def start(self, engines: tuple[str, ...], flags: dict[str, str]) -> None:
        """Starts a cluster that holds 20 MB."""
        directory = self.enterContext(tempfile.TemporaryDirectory())
        self.cluster = Cluster(self.program, Path(directory), Addresses(), engines)
        self.addCleanup(self.cluster.kill_all)
        for member in self.cluster.members:
            member.limits[resource.RLIMIT_DATA] = CAP_BYTES
            # Without snapshots, a restart replays the whole log. The long election timeout prevents leader changes.
            member.flags.update({"snapshot-count": "100000", "election-timeout": "3000", **flags})
        self.cluster.start_all()
        self.leader = self.cluster.leader()
        self.followers = [member for member in self.cluster.members if member is not self.leader]
        for index in range(KEYS):
            put = {"key": encode(b"k%03d" % index), "value": encode(os.urandom(VALUE_BYTES))}
            self.assertIn("header", self.leader.call_until_answered("kv/put", put))

    def assert_refused(self, response: Json, text: str) -> None:
        self.assertEqual(response.get("code"), OUT_OF_RANGE, str(response)[:300])
        self.assertIn(text, response["message"])

    def assert_applied(self, member: Server, path: str, request: Json, effect: str) -> None:
        revision = member.revision() + 1
        self.assert_refused(member.call(path, request), f"{effect} and left the store at revision {revision};")
        self.assertEqual([member.revision() for member in self.cluster.members], [revision] * len(self.cluster.members))

    def test_transactions_for_gigabytes(self) -> None:
        self.start(("memory", "disk", "memory"), {})
        nested = {"request_txn": {"success": [READ] * 60}}
        # The followers must have caught up. Otherwise loading the data would add to their peak memory.
        self.assertEqual({member.revision() for member in self.cluster.members}, {self.leader.revision()})
        before = [member.peak_memory_bytes() for member in self.followers]
        cases: list[list[Json]] = [[READ] * 127, [nested] * 60, [SORTED_READ] * 127]
        for reads in cases:
            self.assert_applied(self.leader, "kv/txn", {"success": [PUT, *reads]}, "ran its success operations")
        for member, peak in zip(self.followers, before):
            self.assertLess(member.peak_memory_bytes() - peak, SLACK_BYTES, f"{member} has built a response")
        # The member that receives a transaction may execute its range reads locally (kvsm/deferred_ranges.h), so its
        # memory may grow by up to the limit on the size of one response.
        for member, peak in zip(self.followers, before):
            self.assert_applied(member, "kv/txn", {"success": [PUT, *cases[2]]}, "ran its success operations")
            self.assertLess(member.peak_memory_bytes() - peak, LIMIT_BYTES + SLACK_BYTES, f"{member} exceeds the limit")
        for member in self.cluster.members:
            self.assert_refused(member.call("kv/txn", {"success": [READ] * 128}), "response is too large")
        revision = self.leader.revision()
        self.cluster.kill_all()
        self.cluster.start_all()
        self.assertEqual([member.revision() for member in self.cluster.members], [revision] * 3)

    def test_responses_within_the_limit_arrive(self) -> None:
        self.start(("disk",), {})
        results = self.leader.call("kv/txn", {"success": [PUT, READ, SORTED_READ, READ, READ]})["responses"]
        self.assertEqual([len(result["response_range"]["kvs"]) for result in results[1:]], [KEYS] * 4)

    def test_concurrent_reads_share_the_memory(self) -> None:
        self.start(("memory",), {})

        def read_all(_: int) -> int:
            # On a busy machine the readers stall. The member may then drop a response or close the connection.
            deadline = time.monotonic() + DEADLINE_SECONDS
            while time.monotonic() < deadline:
                with contextlib.closing(self.leader.http_connection()) as connection:
                    connection.request("POST", "/v3/kv/range", json.dumps(DATA))
                    with contextlib.suppress(ConnectionResetError, http.client.IncompleteRead):
                        response = connection.getresponse()
                        if response.status not in (429, 503):
                            self.assertEqual(response.status, 200)
                            return sum(len(chunk) for chunk in iter(lambda: response.read(1 << 20), b""))
                time.sleep(0.5)
            return 0

        # Together, the 36 responses are larger than the member's memory cap.
        with concurrent.futures.ThreadPoolExecutor(36) as pool:
            self.assertGreater(min(pool.map(read_all, range(36))), KEYS * VALUE_BYTES)

    def test_ranges_and_deletions_past_a_given_limit(self) -> None:
        self.start(("disk", "memory", "disk"), {"max-response-bytes": "5000000"})
        for member in self.cluster.members:
            for request in (DATA, SORTED_READ["request_range"]):
                self.assert_refused(member.call("kv/range", request), "more than 5000000 bytes")
                self.assertEqual(len(member.call("kv/range", {**request, "limit": 10})["kvs"]), 10)
        self.assert_applied(self.followers[0], "kv/deleterange", {**DATA, "prev_kv": True}, f"{KEYS} keys were deleted")


if __name__ == "__main__":
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    MemoryCapTest.program = sys.argv.pop(1)
    skips.main()
