"""A ZooKeeper client at the level of frames. Unlike a client library, it also sends invalid requests."""

import base64
import collections
import dataclasses
import enum
import hashlib
import socket
import ssl
import struct
from collections.abc import Callable, Sequence
from typing import Any, Optional

Address = tuple[str, int]
# An ACL entry consists of permissions, scheme and id. None stands for a null string, buffer or list everywhere.
Acl = tuple[int, Optional[str], Optional[str]]
Stat = collections.namedtuple(
    "Stat", "czxid mzxid ctime mtime version cversion aversion owner data_length child_count pzxid")
Handshake = collections.namedtuple("Handshake", "protocol timeout session password rest")

Op = enum.IntEnum("Op", dict(
    CLOSE=-11, ERROR=-1, CREATE=1, DELETE=2, EXISTS=3, GET_DATA=4, SET_DATA=5, GET_ACL=6, SET_ACL=7, GET_CHILDREN=8,
    SYNC=9, PING=11, GET_CHILDREN2=12, CHECK=13, MULTI=14, CREATE2=15, RECONFIG=16, CHECK_WATCHES=17, REMOVE_WATCHES=18,
    CREATE_CONTAINER=19, CREATE_TTL=21, MULTI_READ=22, AUTH=100, SET_WATCHES=101, SASL=102, GET_EPHEMERALS=103,
    COUNT_CHILDREN=104, SET_WATCHES2=105, ADD_WATCH=106, WHO_AM_I=107))
CREATES = (Op.CREATE, Op.CREATE2, Op.CREATE_CONTAINER, Op.CREATE_TTL)
WRITES = (*CREATES, Op.DELETE, Op.SET_DATA, Op.SET_ACL, Op.MULTI, Op.CLOSE)

MARSHALLING_ERROR, UNIMPLEMENTED, BAD_ARGUMENTS = -5, -6, -8
NO_NODE, NO_AUTH, BAD_VERSION, AUTH_FAILED, NO_WATCHER, RECONFIG_DISABLED = -101, -102, -103, -115, -121, -123
NOT_READ_ONLY, AUTH_REQUIRED = -119, -124
CREATED, DELETED, DATA_CHANGED, CHILDREN_CHANGED = 1, 2, 3, 4
EPHEMERAL, SEQUENTIAL, CONTAINER, WITH_TTL = 1, 2, 4, 5
ANY_WATCH = 3
EVENT_XID = -1
FIXED_XIDS = {Op.PING: -2, Op.AUTH: -4, Op.SET_WATCHES: -8, Op.SET_WATCHES2: -8}
OPEN_ACL: Sequence[Acl] = ((31, "world", "anyone"),)
FRAME_BYTES_MAX = (1 << 20) - 1
# This timeout is so long that it expires only if a server hangs.
TIMEOUT_SECONDS = 60


def digest(login: str) -> str:
    """Returns the id that "user:password" has in the digest scheme."""
    return f"{login.split(':')[0]}:{base64.b64encode(hashlib.sha1(login.encode()).digest()).decode()}"


def pack_buffer(data: Optional[bytes]) -> bytes:
    return struct.pack(">i", -1) if data is None else struct.pack(">i", len(data)) + data


def pack_string(text: Optional[str]) -> bytes:
    return pack_buffer(None if text is None else text.encode(errors="surrogateescape"))


def pack_list(items: Optional[Sequence[Any]], pack: Callable[[Any], bytes]) -> bytes:
    return struct.pack(">i", -1 if items is None else len(items)) + b"".join(map(pack, items or ()))


def pack_acl(entry: Acl) -> bytes:
    return struct.pack(">i", entry[0]) + pack_string(entry[1]) + pack_string(entry[2])


def connect_request(timeout: int = 40_000, session: int = 0, password: Optional[bytes] = bytes(16), zxid: int = 0,
                    protocol: int = 0, rest: bytes = b"\0") -> bytes:
    return struct.pack(">iqiq", protocol, zxid, timeout, session) + pack_buffer(password) + rest


# These are the fields of each request, in their order on the wire.
LAYOUTS = {
    **dict.fromkeys(CREATES, "path data acl mode"),
    Op.CREATE_TTL: "path data acl mode ttl",
    **dict.fromkeys((Op.DELETE, Op.CHECK), "path version"),
    **dict.fromkeys((Op.EXISTS, Op.GET_DATA, Op.GET_CHILDREN, Op.GET_CHILDREN2), "path watch"),
    **dict.fromkeys((Op.GET_ACL, Op.SYNC, Op.GET_EPHEMERALS, Op.COUNT_CHILDREN), "path"),
    **dict.fromkeys((Op.ADD_WATCH, Op.CHECK_WATCHES, Op.REMOVE_WATCHES), "path mode"),
    **dict.fromkeys((Op.MULTI, Op.MULTI_READ), "steps"),
    **dict.fromkeys((Op.SET_WATCHES, Op.SET_WATCHES2), "zxid lists"),
    Op.SET_DATA: "path data version",
    Op.SET_ACL: "path acl version",
    Op.AUTH: "mode scheme data",
    Op.SASL: "data",
    Op.RECONFIG: "path path path zxid",
}
PACKERS: dict[str, Callable[[Any], bytes]] = {
    "path": pack_string,
    "scheme": pack_string,
    "data": pack_buffer,
    "acl": lambda acl: pack_list(acl, pack_acl),
    "mode": struct.Struct(">i").pack,
    "version": struct.Struct(">i").pack,
    "ttl": struct.Struct(">q").pack,
    "zxid": struct.Struct(">q").pack,
    "watch": struct.Struct(">B").pack,
    "lists": lambda lists: b"".join(pack_list(paths, pack_string) for paths in lists),
    "steps": lambda steps: b"".join(struct.pack(">i?i", step.op, False, -1) + step.body() for step in steps) +
    struct.pack(">i?i", -1, True, -1),
}


@dataclasses.dataclass(frozen=True, repr=False)
class Request:
    op: int
    path: Optional[str] = ""
    data: Optional[bytes] = b""
    acl: Optional[Sequence[Acl]] = OPEN_ACL
    mode: int = 0
    version: int = -1
    ttl: int = -1
    watch: int = False
    scheme: Optional[str] = "digest"
    steps: Sequence["Request"] = ()
    zxid: int = 0
    lists: Sequence[Optional[Sequence[Optional[str]]]] = ()
    cut: int = 0  # This many bytes are removed from the end of the body.
    extra: bytes = b""  # These bytes are appended to the body after `cut` is applied.

    def body(self) -> bytes:
        body = b"".join(PACKERS[name](getattr(self, name)) for name in LAYOUTS.get(self.op, "").split())
        return body[:max(0, len(body) - self.cut)] + self.extra

    def __repr__(self) -> str:
        fields = [f"{field.name}={getattr(self, field.name)!r:.1500}" for field in dataclasses.fields(self)[1:]
                  if getattr(self, field.name) != field.default]
        return f"{getattr(self.op, 'name', self.op)}({', '.join(fields)})"


@dataclasses.dataclass
class Reply:
    """A response, or a watch event if `request` is None. An event's value consists of its type, state and path."""

    request: Optional[Request]
    zxid: int
    error: int
    value: Any


class Reader:
    def __init__(self, data: bytes) -> None:
        self._data = data
        self._offset = 0

    def unpack(self, layout: str) -> tuple[Any, ...]:
        values = struct.unpack_from(layout, self._data, self._offset)
        self._offset += struct.calcsize(layout)
        return values

    def int32(self) -> int:
        return self.unpack(">i")[0]

    def buffer(self) -> Optional[bytes]:
        return None if (size := self.int32()) == -1 else self.unpack(f"{size}s")[0]

    def string(self) -> Optional[str]:
        return None if (data := self.buffer()) is None else data.decode(errors="surrogateescape")

    def items(self, read: Callable[[], Any]) -> Optional[list[Any]]:
        return None if (count := self.int32()) == -1 else [read() for _ in range(count)]

    def stat(self) -> Stat:
        return Stat(*self.unpack(">qqqqiiiqiiq"))

    def rest(self) -> bytes:
        return self._data[self._offset:]

    def result(self, op: int) -> Any:
        """Reads the body of a successful response. Lists that have no defined order are sorted."""
        if op in (Op.CREATE, Op.SYNC):
            return self.string()
        if op in CREATES:
            return self.string(), self.stat()
        if op in (Op.EXISTS, Op.SET_DATA, Op.SET_ACL):
            return self.stat()
        if op == Op.GET_DATA:
            return self.buffer(), self.stat()
        if op == Op.GET_ACL:
            return self.items(lambda: (self.int32(), self.string(), self.string())), self.stat()
        if op in (Op.GET_CHILDREN, Op.GET_EPHEMERALS):
            return sorted(self.items(self.string))
        if op == Op.GET_CHILDREN2:
            return sorted(self.items(self.string)), self.stat()
        if op in (Op.COUNT_CHILDREN, Op.ADD_WATCH, Op.ERROR):
            return self.int32()
        if op == Op.WHO_AM_I:
            return sorted(self.items(lambda: (self.string(), self.string())))
        if op == Op.SASL:
            return self.buffer()
        if op in (Op.MULTI, Op.MULTI_READ):
            # Each operation of a multi has an opcode, an error and a result. The last header only marks the end.
            steps = []
            while (header := self.unpack(">i?i")) != (-1, True, -1):
                steps.append((header[0], header[2], self.result(header[0])))
            return steps
        return None


class Connection:
    def __init__(self, address: Address, tls: Optional[ssl.SSLContext] = None) -> None:
        self.socket = socket.create_connection(address, TIMEOUT_SECONDS)
        if tls is not None:
            self.socket = tls.wrap_socket(self.socket)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.handshake: Optional[Handshake] = None
        self.events: list[tuple[int, str]] = []  # Lists the type and path of each event that `call` has seen.
        self._file = self.socket.makefile("rb")
        self._xid = 0
        self._pending: list[tuple[int, Request]] = []

    def __enter__(self) -> "Connection":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        self._file.close()
        self.socket.close()

    def send_bytes(self, data: bytes) -> None:
        try:
            self.socket.sendall(data)
        except ConnectionError:
            pass  # The next read reports that the connection is closed.

    def read_frame(self) -> Optional[bytes]:
        """Returns None if the server has closed the connection."""
        try:
            if len(prefix := self._file.read(4)) < 4:
                return None
            frame = self._file.read(size := int.from_bytes(prefix, "big"))
        except ConnectionError:
            return None
        return frame if len(frame) == size else None

    def read_handshake(self) -> Optional[Handshake]:
        if (frame := self.read_frame()) is not None:
            reader = Reader(frame)
            self.handshake = Handshake(*reader.unpack(">iiq"), reader.buffer(), reader.rest())
        return self.handshake

    def connect(self, **fields: Any) -> Optional[Handshake]:
        self.send_bytes(pack_buffer(connect_request(**fields)))
        return self.read_handshake()

    def encode(self, request: Request) -> bytes:
        """Returns the request's frame, and expects a response to it."""
        self._xid += 1
        xid = FIXED_XIDS.get(request.op, self._xid)
        self._pending.append((xid, request))
        return pack_buffer(struct.pack(">ii", xid, request.op) + request.body())

    def send(self, *requests: Request) -> None:
        self.send_bytes(b"".join(map(self.encode, requests)))

    def receive(self) -> Optional[Reply]:
        """Returns the next response or event, or None if the server has closed the connection."""
        if (frame := self.read_frame()) is None:
            return None
        reader = Reader(frame)
        xid, zxid, error = reader.unpack(">iqi")
        if xid == EVENT_XID:
            reply = Reply(None, zxid, error, (reader.int32(), reader.int32(), reader.string()))
        else:
            index = [pending for pending, _ in self._pending].index(xid)
            assert xid < 0 or all(pending < 0 for pending, _ in self._pending[:index]), f"xid {xid} is out of order"
            request = self._pending.pop(index)[1]
            has_body = not error or (request.op == Op.SASL and error in (AUTH_FAILED, AUTH_REQUIRED))
            reply = Reply(request, zxid, error, reader.result(request.op) if has_body else None)
            if error and request.op in (Op.MULTI, Op.MULTI_READ):
                return reply  # ZooKeeper may append a partial result, which clients ignore.
        assert not reader.rest(), f"{reply} is followed by {reader.rest()!r}"
        return reply

    def receive_all(self) -> list[Optional[Reply]]:
        """Returns all frames up to the last outstanding response. The list ends with None if the server has closed."""
        replies: list[Optional[Reply]] = []
        while self._pending and (not replies or replies[-1] is not None):
            replies.append(self.receive())
        return replies

    def exchange(self, *requests: Request) -> list[Optional[Reply]]:
        self.send(*requests)
        return self.receive_all()

    def call(self, op: int, path: Optional[str] = "", **fields: Any) -> Reply:
        *events, reply = self.exchange(Request(op, path, **fields))
        if reply is None:
            raise ConnectionResetError("the server has closed the connection")
        self.events += [(event.value[0], event.value[2]) for event in events]
        return reply

    def take_events(self) -> list[tuple[int, str]]:
        """Returns the new events of all writes that have completed."""
        self.call(Op.SYNC, "/")
        events, self.events = self.events, []
        return events


def four_letter_word(address: Address, word: str, timeout: float = TIMEOUT_SECONDS) -> str:
    with socket.create_connection(address, timeout) as connection, connection.makefile("rb") as file:
        connection.sendall(word.encode())
        return file.read().decode()
