"""Draws random requests. The same seed and the same answers from etcd give the same requests."""

import random
from collections.abc import Iterator

from servers import Json, encode

KEY_SPACE = 16_000
KEYS_MIN = 10_000
PUTS_PER_TXN = 120
# Leases never expire during the test, because etcd and Lockstep would not expire them at the same revision.
LEASE_TTL_SECONDS = 1_000_000
LEASE_IDS = range(1, 9)
ALL_KEYS = {"key": encode(b"\0"), "range_end": encode(b"\0")}


def key_at(index: int) -> bytes:
    """Returns a key that ascends with `index`. Some keys are long or contain 0x00 and 0xff."""
    return b"k%05d" % index + (b"", b"", b"", b"/\0", b"\xff\xff", b"/registry/pods/kube-system/name", b"")[index % 7]


class Workload:
    def __init__(self, seed: int) -> None:
        self._random = random.Random(seed)
        self._values = 0
        self._focus = 0  # Most requests pick a key near this key number, so that they touch the same keys.
        # The caller updates these two revisions from etcd's responses.
        self.revision = 1
        self.compacted = 0

    def _chance(self, probability: float) -> bool:
        return self._random.random() < probability

    def _index(self) -> int:
        if self._chance(0.02):
            self._focus = self._random.randrange(KEY_SPACE - 100)
        return self._focus + self._random.randrange(100) if self._chance(0.7) else self._random.randrange(KEY_SPACE)

    def _value(self) -> str:
        """Returns a value that no other key has, so that sorting by value has one right answer."""
        self._values += 1
        size = self._random.choices((0, 20, 300, 5000, 100_000), (300, 600, 95, 5, 0.2))[0]
        return encode(self._random.randbytes(2) + b"%d." % self._values + self._random.randbytes(size))

    def _span(self, width: int) -> Json:
        """Returns a range of about `width` keys. 0 gives a single key, and a negative width a backward range."""
        first = max(0, min(self._index(), KEY_SPACE - width))
        if width == 0:
            return {"key": encode(key_at(first))}
        end = b"\0" if first + width >= KEY_SPACE else key_at(max(0, first + width))
        return {"key": encode(key_at(first)), "range_end": encode(end)}

    def _past_revision(self) -> int:
        """Returns a revision that is mostly readable, and otherwise compacted or in the future."""
        if self._chance(0.15):
            return max(1, self._random.choice((self.compacted - 1, self.compacted, self.revision, self.revision + 5)))
        return self._random.randint(max(1, self.compacted), self.revision)

    def _lease(self) -> int:
        return self._random.choice(LEASE_IDS)

    def range(self) -> Json:
        width = self._random.choices((0, -5, 10, 150, 700, 3000, KEY_SPACE), (15, 1, 20, 25, 15, 12, 12))[0]
        request = self._span(width)
        # Most reads of a wide key range set a result limit, because JSON for thousands of keys is slow.
        if self._chance(0.97 if width > 1000 else 0.5):
            request["limit"] = self._random.choices((1, 2, 30, 200, 600, 2500), (20, 10, 40, 20, 8, 2))[0]
        if self._chance(0.6):
            request["sort_order"] = self._random.choice(("NONE", "ASCEND", "DESCEND", "DESCEND"))
            request["sort_target"] = self._random.choice(("KEY", "KEY", "VERSION", "CREATE", "MOD", "VALUE"))
        if self._chance(0.3):
            request["revision"] = self._past_revision()
        for flag, probability in (("keys_only", 0.25), ("count_only", 0.1), ("serializable", 0.15)):
            if self._chance(probability):
                request[flag] = True
        for bound in ("min_mod_revision", "max_mod_revision", "min_create_revision", "max_create_revision"):
            if self._chance(0.08):
                request[bound] = self._random.randint(1, self.revision)
        return request

    def put(self) -> Json:
        request: Json = {**self._span(0), "prev_kv": self._chance(0.4)}
        if self._chance(0.08):
            request["ignore_value"] = True
        else:
            request["value"] = self._value()
        if self._chance(0.15):
            if self._chance(0.3):
                request["ignore_lease"] = True
            else:
                request["lease"] = self._lease()
        return request

    def delete(self) -> Json:
        width = self._random.choices((0, -5, 8, 150, 5000), (50, 2, 35, 11, 2))[0]
        return {**self._span(width), "prev_kv": self._chance(0.4)}

    def _compare(self) -> Json:
        operands: tuple[tuple[str, Json], ...] = (
            ("VERSION", {"version": self._random.randrange(4)}),
            ("CREATE", {"create_revision": self._random.randint(0, self.revision)}),
            ("MOD", {"mod_revision": self._random.randint(0, self.revision)}),
            ("VALUE", {"value": encode(self._random.randbytes(1))}),
            ("LEASE", {"lease": self._random.choice((0, self._lease()))}),
        )
        target, operand = self._random.choice(operands)
        result = self._random.choice(("EQUAL", "NOT_EQUAL", "GREATER", "LESS"))
        span = self._span(self._random.choices((0, 10, 3000), (70, 25, 5))[0])
        return {**span, "target": target, "result": result, **operand}

    def txn(self, writes: bool, depth: int = 2) -> Json:
        def operation() -> Json:
            kind = self._random.choices(("range", "put", "delete", "txn"), (4, 4, 1, depth / 2))[0]
            if not writes or kind == "range":
                return {"request_range": self.range()}
            if kind == "txn":
                return {"request_txn": self.txn(writes, depth - 1)}
            return {"request_put": self.put()} if kind == "put" else {"request_delete_range": self.delete()}

        return {
            "compare": [self._compare() for _ in range(self._random.randrange(3))],
            "success": [operation() for _ in range(self._random.randrange(5))],
            "failure": [operation() for _ in range(self._random.randrange(4))],
        }

    def bulk_put(self, first: int, lease: int = 0) -> Json:
        indexes = range(first, min(KEY_SPACE, first + PUTS_PER_TXN))
        puts = [{"key": encode(key_at(index)), "value": self._value(), "lease": lease} for index in indexes]
        return {"success": [{"request_put": put} for put in puts]}

    def blocks(self) -> Iterator[tuple[int, Json]]:
        """Yields the first index and the range of each block that bulk_put fills, in random order."""
        firsts = list(range(0, KEY_SPACE, PUTS_PER_TXN))
        self._random.shuffle(firsts)
        for first in firsts:
            yield first, {"key": encode(key_at(first)), "range_end": encode(key_at(first + PUTS_PER_TXN))}

    def write(self) -> tuple[str, Json]:
        """Returns the path and the body of a request that may change the store."""
        kind = self._random.choices(
            ("put", "delete", "txn", "bulk", "grant", "revoke", "compact"), (30, 12, 35, 8, 8, 4, 2))[0]
        if kind == "put":
            return "kv/put", self.put()
        if kind == "delete":
            return "kv/deleterange", self.delete()
        if kind == "txn":
            return "kv/txn", self.txn(writes=True)
        if kind == "bulk":
            return "kv/txn", self.bulk_put(self._index(), self._lease() if self._chance(0.4) else 0)
        if kind == "grant":
            return "lease/grant", {"ID": self._lease(), "TTL": LEASE_TTL_SECONDS}
        if kind == "revoke":
            return "lease/revoke", {"ID": self._lease()}
        return "kv/compaction", {"revision": self._past_revision(), "physical": True}

    def read(self) -> tuple[str, Json]:
        """Returns the path and the body of a request that changes nothing."""
        kind = self._random.choices(("range", "txn", "lease", "leases"), (80, 14, 4, 2))[0]
        if kind == "range":
            return "kv/range", self.range()
        if kind == "txn":
            return "kv/txn", self.txn(writes=False)
        if kind == "lease":
            return "lease/timetolive", {"ID": self._lease(), "keys": True}
        return "lease/leases", {}

    def watch(self) -> tuple[Json, Json]:
        """Returns a watch that starts in the past, and a put within its range that marks the end of its events."""
        request = self._span(self._random.choice((0, 100, 1000)))
        # Start the watch after the compacted revision, because etcd 3.4 omits the deletions and previous values of
        # that revision.
        first = self._random.randint(self.compacted + 1, self.revision + 1)
        put = {"key": request["key"], "value": self._value()}
        return {**request, "start_revision": first, "prev_kv": self._chance(0.5)}, put
