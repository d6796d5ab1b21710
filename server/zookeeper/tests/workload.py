"""Generates random requests for several sessions."""

import dataclasses
import random
from collections.abc import Sequence
from typing import Any, Optional

from edge_cases import GARBLED, LONG_TTL, ODD_ACLS, ODD_PATHS, remove_watches
from ensemble import SUPER_LOGIN
from wire import ANY_WATCH, CONTAINER, CREATES, OPEN_ACL, WITH_TTL, Acl, Op, Reply, Request, Stat, digest

LOGINS = ["ann:1", "ann:1", "bob:2", "ann:wrong", SUPER_LOGIN]
PRINCIPALS = [("world", "anyone"), ("auth", ""), ("digest", digest("ann:1")), ("digest", digest("bob:2")),
              ("ip", "127.0.0.1"), ("ip", "127.0.0.0/8"), ("ip", "10.0.0.0/8"), ("x509", "CN=ann")]
# The random workload leaves three things to edge_cases.py: garbled names and null ids, for which ZooKeeper's
# result depends on its internals, and the configuration node, which a standalone ZooKeeper never writes.
RANDOM_PATHS = [path for path in ODD_PATHS if not GARBLED.search(path) and path != "/zookeeper/config"]
RANDOM_ACLS = [acl for acl in ODD_ACLS if all(name is not None or scheme == "auth" for _, scheme, name in acl or ())]
# ZooKeeper and Lockstep would delete an emptied container znode at different times. The workload therefore gives all
# containers this name, and creates no children under it.
CONTAINER_NAME = "box"


class Watches:
    """The watches that one connection may have.

    ZooKeeper 3.8.0 keeps one mode for each connection and path, so the workload never asks for a second one.
    """

    def __init__(self) -> None:
        self.one_shot: set[str] = set()
        self.persistent: set[str] = set()


class Workload:
    def __init__(self, seed: int) -> None:
        self._random = random.Random(seed)
        self._nodes: list[str] = []  # These nodes have been created recently.
        self._stats: dict[str, Stat] = {}
        self._watches: dict[int, Watches] = {}

    def _chance(self, probability: float) -> bool:
        return self._random.random() < probability

    def _pick(self, values: Sequence[Any]) -> Any:
        return self._random.choice(values)

    def forget_nodes(self) -> None:
        self._nodes.clear()
        self._stats.clear()

    def observe(self, reply: Reply) -> None:
        """Learns names and versions from the reference server's response."""
        if reply.request is None or reply.error:
            return
        if reply.request.op in CREATES:
            self._nodes = [*self._nodes[-20:], reply.value if reply.request.op == Op.CREATE else reply.value[0]]
        elif isinstance(reply.value, Stat):
            self._stats[reply.request.path] = reply.value

    def _path(self) -> str:
        if self._chance(0.04):
            return self._pick(RANDOM_PATHS)
        if self._nodes and self._chance(0.4):
            return self._pick(self._nodes)
        return "/" + "/".join(self._pick(["a", "b", "ab"]) for _ in range(self._pick([0, 1, 1, 1, 2, 2, 2, 2, 3, 3])))

    def _data(self) -> Optional[bytes]:
        return None if self._chance(0.1) else self._random.randbytes(self._pick([0, 1, 5, 5, 40, 300, 5000]))

    def _acl(self) -> Optional[Sequence[Acl]]:
        if self._chance(0.8):
            return OPEN_ACL
        if self._chance(0.1):
            return self._pick(RANDOM_ACLS)
        return [(self._pick([31, self._random.randrange(32)]), *self._pick(PRINCIPALS))
                for _ in range(self._random.randint(1, 4))]

    def _version(self, path: str, field: str = "version") -> int:
        return self._pick([-1, -1, -1, 0, 1, *[getattr(self._stats.get(path), field, 0)] * 3])

    def _create(self) -> Request:
        path, mode = self._path(), self._pick([0, 0, 0, 0, 0, 0, 1, 1, 2, 3, 4, 5, 6])
        if CONTAINER_NAME not in path and "quota" not in path and self._chance(0.15):
            path += self._pick(["/", "/n-", "-"])
        request = Request(self._pick([Op.CREATE, Op.CREATE2]), path, self._data(), self._acl(), mode)
        if mode == CONTAINER:
            parent = path.rpartition("/")[0]
            return dataclasses.replace(request, op=Op.CREATE_CONTAINER, path=f"{parent}/{CONTAINER_NAME}")
        if mode >= WITH_TTL:
            return dataclasses.replace(request, op=Op.CREATE_TTL, ttl=self._pick([LONG_TTL] * 9 + [0]))
        if self._chance(0.01):
            return dataclasses.replace(request, mode=self._pick([-1, 7, 256]))
        return request

    def _write(self, *ops: int) -> Request:
        if (op := self._pick(ops)) == Op.CREATE:
            return self._create()
        path = self._path()
        return Request(op, path, self._data() if op == Op.SET_DATA else b"", version=self._version(path))

    def _multi(self) -> Request:
        steps = [self._write(Op.CREATE, Op.SET_DATA, Op.DELETE, Op.CHECK) for _ in range(self._random.randrange(4))]
        if self._chance(0.6):
            # Use a chain of related operations, because a multi of unrelated random ones succeeds less often.
            path = self._pick(["", "/a", "/b"]) + self._pick(["/m", "/ab"])
            chain = [Request(Op.CREATE, path), Request(Op.CREATE2, f"{path}/a", mode=self._pick([0, 1])),
                     Request(Op.SET_DATA, path, self._data(), version=0), Request(Op.CHECK, path, version=1),
                     Request(Op.DELETE, f"{path}/a"), Request(Op.CREATE, f"{path}/", mode=self._pick([2, 3])),
                     Request(Op.SET_DATA, path), Request(Op.DELETE, f"{path}/0000000001"), Request(Op.DELETE, path),
                     Request(Op.CREATE, path)]
            steps = chain[:self._pick([2, 4, 7, 9, 9, 9, 10])] + steps[:self._pick([0, 0, 1])]
        return Request(Op.MULTI, steps=steps)

    def _read(self, watches: Watches) -> Request:
        path = self._path()
        op = self._pick([Op.EXISTS, Op.GET_DATA, Op.GET_CHILDREN, Op.GET_CHILDREN2] * 3 +
                        [Op.GET_ACL, Op.GET_ACL, Op.COUNT_CHILDREN, Op.GET_EPHEMERALS, Op.SYNC, Op.WHO_AM_I, Op.PING])
        if watch := path not in watches.persistent and self._chance(0.6):
            watches.one_shot.add(path)
        return Request(op, path, watch=watch)

    def _remove_watches(self, watches: Watches, path: str, mode: int) -> list[Request]:
        if mode == ANY_WATCH or path in watches.persistent:
            watches.one_shot.discard(path)
            watches.persistent.discard(path)
            return remove_watches(path)
        return remove_watches(path, mode)

    def _add_watch(self, watches: Watches) -> list[Request]:
        path = self._path()
        is_watched = path in watches.one_shot or path in watches.persistent
        removal = self._remove_watches(watches, path, ANY_WATCH) if is_watched else []
        watches.persistent.add(path)
        return [*removal, Request(Op.ADD_WATCH, path, mode=self._pick([0, 1]))]

    def _set_watches(self, watches: Watches) -> Request:
        op = self._pick([Op.SET_WATCHES, Op.SET_WATCHES2])
        lists: list[list[str]] = [[] for _ in range(3 if op == Op.SET_WATCHES else 5)]
        for _ in range(self._random.randrange(12)):
            index, path = self._random.randrange(len(lists)), self._path()
            if path not in watches.persistent and (index < 3 or path not in watches.one_shot):
                lists[index].append(path)
                (watches.one_shot if index < 3 else watches.persistent).add(path)
        return Request(op, lists=lists, zxid=-self._pick([1, 1, 2, 3, 5, 10, 30, 1000]))

    def _login(self) -> Request:
        return Request(Op.AUTH, data=self._pick(LOGINS).encode())

    def _some_requests(self, watches: Watches) -> list[Request]:
        kind = self._random.randrange(100)
        if kind < 36:
            request = self._write(*[Op.CREATE] * 4, *[Op.SET_DATA] * 2, *[Op.DELETE] * 3)
            return [dataclasses.replace(request, cut=self._random.randint(1, 30)) if self._chance(0.01) else request]
        if kind < 46:
            return [self._multi()]
        # The root keeps its ACL, because most writes would fail otherwise.
        if kind < 50 and (path := self._path()) != "/":
            return [Request(Op.SET_ACL, path, acl=self._acl(), version=self._version(path, "aversion"))]
        if kind < 87:
            return [self._read(watches)]
        if kind < 90:
            steps = [Request(self._pick([Op.GET_DATA, Op.GET_CHILDREN]), self._path(), watch=self._chance(0.5))
                     for _ in range(self._random.randrange(5))]
            return [Request(Op.MULTI_READ, steps=steps)]
        if kind < 93:
            return self._add_watch(watches)
        if kind < 98:
            return self._remove_watches(watches, self._path(), self._random.randint(1, 3))
        return [self._set_watches(watches) if kind < 99 else self._login()]

    def after_connect(self, slot: int) -> list[Request]:
        """Returns what a client sends first on a new connection."""
        self._watches[slot] = Watches()
        return [*(self._login() for _ in range(self._pick([0, 0, 1, 2]))), self._set_watches(self._watches[slot])]

    def next_requests(self, slot: int) -> list[Request]:
        """Returns requests that the session sends without waiting for responses."""
        requests = [request for _ in range(self._pick([1, 1, 1, 2, 5, 30]))
                    for request in self._some_requests(self._watches[slot])]
        return [*requests, Request(Op.CLOSE)] if self._chance(0.02) else requests
