"""Sends requests to one of the two compared systems, and describes its replies in terms that both have in common."""

import bisect
import dataclasses
import itertools
import socket
import time
from collections.abc import Sequence
from typing import Any, Optional

from edge_cases import GARBLED
from ensemble import open_session
from wire import (AUTH_FAILED, MARSHALLING_ERROR, NO_AUTH, UNIMPLEMENTED, WRITES, Acl, Address, Connection, Op, Reply,
                  Request, Stat)

CLOSED = "the connection is closed"


@dataclasses.dataclass
class Line:
    """A normalized response or event."""

    request: Optional[Request] = dataclasses.field(compare=False)
    error: int
    zxid: object
    value: Any

    def __repr__(self) -> str:
        value = f"{self.value!r:.1500}"
        return f"event {value}" if self.request is None else f"error {self.error}, zxid {self.zxid}: {value}"


def is_commit(reply: Reply) -> bool:
    """Returns true if the reply confirms a write."""
    if reply.request is None or reply.request.op not in WRITES or reply.error:
        return False
    return reply.request.op != Op.MULTI or all(op != Op.ERROR for op, _, _ in reply.value)


def sort_logins(acl: Sequence[Acl]) -> list[Acl]:
    """Sorts adjacent digest entries with equal permissions, because `auth` yields the logins in no defined order."""
    runs = itertools.groupby(acl, lambda entry: entry[0] if entry[1] == "digest" else object())
    return [entry for _, run in runs for entry in sorted(run)]


class Side:
    """The sessions on Lockstep. Each has a slot, by which the test refers to it."""

    def __init__(self, addresses: Sequence[Address]) -> None:
        self.connections: dict[int, Connection] = {}
        self._addresses = addresses
        self._session_numbers = {0: 0}
        self._commits = [0]  # These are the zxids of the successful writes.
        self._times = {0: 0}
        self._zxid = 0

    def connect(self, slot: int, server: int, resume: bool) -> list[object]:
        """Replaces the slot's connection. The result describes the handshake."""
        old = self.connections.get(slot)
        fields = {"session": old.handshake.session, "password": old.handshake.password} if old and resume else {}
        new = open_session(self._addresses[server % len(self._addresses)], zxid=self._zxid, **fields)
        handshake = new.handshake
        number = self._session_numbers.setdefault(handshake.session, len(self._session_numbers))
        result = [handshake._replace(session=number, password=len(handshake.password))]
        if fields and handshake.session:
            assert handshake.password == fields["password"]
            result += self.describe(old.exchange(Request(Op.SYNC, "/")))
        if old:
            old.close()
        self.connections[slot] = new
        if handshake.session:
            self._zxid = new.call(Op.SYNC, "/").zxid
        return result

    def exchange(self, slot: int, requests: Sequence[Request]) -> list[Optional[Reply]]:
        return self.connections[slot].exchange(*map(self._localize, requests))

    def _localize(self, request: Request) -> Request:
        """Replaces the zxid -N of a setWatches with that of the N-th last write."""
        if request.op in (Op.SET_WATCHES, Op.SET_WATCHES2) and request.zxid < 0:
            return dataclasses.replace(request, zxid=self._commits[max(request.zxid, -len(self._commits))])
        return request

    def describe(self, replies: Sequence[Optional[Reply]]) -> list[object]:
        lines: list[object] = []
        for reply in replies:
            if reply is not None and is_commit(reply):
                self._commits.append(reply.zxid)
        events: list[Line] = []
        for reply in replies:
            if reply is not None and reply.request is None:
                self._check_event(reply)
                events.append(Line(None, reply.error, None, self._value(reply.value, None)))
                continue
            # A session's ephemeral nodes are deleted in no defined order.
            is_close = reply is not None and reply.request.op == Op.CLOSE
            lines += sorted(events, key=repr) if is_close else events
            lines.append(CLOSED if reply is None else self._response(reply))
            events = []
        return lines + events

    def _check_event(self, event: Reply) -> None:
        # Since 3.9.0, an event carries the zxid of its write. The events of setWatches have none.
        assert event.zxid == -1 or isinstance(self._write_number(event.zxid), int), event

    def _write_number(self, zxid: int) -> object:
        index = bisect.bisect_left(self._commits, zxid)
        return index if self._commits[index:index + 1] == [zxid] else f"{zxid}, which belongs to no successful write"

    def _time(self, zxid: int, millis: int) -> object:
        is_plausible = self._times.get(zxid) == millis if zxid in self._times else abs(millis / 1e3 - time.time()) < 600
        self._times.setdefault(zxid, millis)
        return "ok" if is_plausible else millis

    def _value(self, value: Any, path: Optional[str]) -> Any:
        if isinstance(value, Stat):
            if path == "/zookeeper/config":
                value = value._replace(mzxid=0, mtime=0, version=0, data_length=0)
            return value._replace(
                **{name: self._write_number(getattr(value, name)) for name in ("czxid", "mzxid", "pzxid")},
                ctime=self._time(value.czxid, value.ctime), mtime=self._time(value.mzxid, value.mtime),
                owner=self._session_numbers.get(value.owner, f"the unknown session {value.owner}"))
        if isinstance(value, tuple):
            return tuple(self._value(part, path) for part in value)
        if isinstance(value, str):
            return GARBLED.sub("?", value)
        # Ignore the server list in /zookeeper/config, because a standalone ZooKeeper leaves it empty.
        return b"" if isinstance(value, bytes) and path == "/zookeeper/config" else value

    def _step(self, step: Request, result: tuple[int, int, Any]) -> tuple[int, int, Any]:
        return self._value(result, step.path)

    def _response(self, reply: Reply) -> Line:
        request, value = reply.request, reply.value
        if request.op in (Op.MULTI, Op.MULTI_READ) and not reply.error:
            value = [self._step(*pair) for pair in zip(request.steps, value)] + value[len(request.steps):]
        elif request.op == Op.GET_ACL and not reply.error:
            value = sort_logins(value[0]), self._value(value[1], request.path)
        else:
            value = self._value(value, request.path)
        zxid: object = reply.zxid
        if request.op != Op.AUTH and reply.error != UNIMPLEMENTED:
            assert reply.zxid >= self._zxid or request.op == Op.PING, f"the zxid of {reply} is below {self._zxid}"
            zxid = f"at write {bisect.bisect_right(self._commits, reply.zxid) - 1}"
            # Malformed writes are excluded, because ZooKeeper assigns them a zxid and Lockstep does not.
            if request.op in WRITES and reply.error != MARSHALLING_ERROR and reply.zxid > self._zxid:
                zxid += ", new"
            self._zxid = max(self._zxid, reply.zxid)
        return Line(request, reply.error, None if request.op == Op.PING else zxid, value)


class Lockstep(Side):
    def _step(self, step: Request, result: tuple[int, int, Any]) -> tuple[int, int, Any]:
        op, error, value = super()._step(step, result)
        # ZooKeeper 3.8.0 returns no Stat for a create2 within a multi (ZOOKEEPER-4026).
        if step.op == op == Op.CREATE2 and step.mode in range(4):
            assert value[1].czxid == value[1].mzxid == value[1].pzxid and value[1].data_length == len(step.data or b"")
            return Op.CREATE, error, value[0]
        return op, error, value


class Reference(Side):
    """The sessions on ZooKeeper 3.8.0, with two corrections that later releases have made.

    It sends one request at a time, which defines the correct result of a pipeline.
    """

    def exchange(self, slot: int, requests: Sequence[Request]) -> list[Optional[Reply]]:
        connection = self.connections[slot]
        replies: list[Optional[Reply]] = []
        for request in map(self._localize, requests):
            # Emulate later ZooKeeper releases, in which `exists` needs the READ permission (ZOOKEEPER-2590).
            if request.op == Op.EXISTS and not request.cut:
                probe = connection.exchange(Request(Op.GET_DATA, request.path))[-1]
                if probe is not None and probe.error == NO_AUTH:
                    replies.append(dataclasses.replace(probe, request=request))
                    continue
            replies += connection.exchange(request)
            if replies[-1] is None:
                break
            if request.op == Op.CLOSE or replies[-1].error in (UNIMPLEMENTED, AUTH_FAILED):
                # Wait for ZooKeeper to close the connection. If the test sent its next request sooner,
                # ZooKeeper might still answer it, and the result would depend on timing.
                connection.socket.recv(1, socket.MSG_PEEK)
            # Emulate the fix for ZOOKEEPER-4472: checkWatches ignores the watches of other connections, so it returns
            # the same error as removeWatches.
            if request.op == Op.REMOVE_WATCHES and len(replies) > 1:
                if replies[-2].request == dataclasses.replace(request, op=Op.CHECK_WATCHES):
                    replies[-2].error = replies[-1].error
        return replies
