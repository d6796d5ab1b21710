"""These loads of gRPC clients grow with the memory limit. Each raises NotServed if a client does not get its answer."""
import collections
import concurrent.futures
import pathlib
import socket
import sys
import time
from collections.abc import Callable

TESTS = pathlib.Path(__file__).resolve().parents[2]
sys.path += [str(TESTS / 'server/http'), str(TESTS / 'support')]
import servers  # noqa: E402
from clients import (  # noqa: E402
    DATA, END_STREAM, HEADERS, PING, RST_STREAM, SETTINGS, Http2, frame, grpc_message, proto)

ACK = 1
WINDOW_BYTES = 1 << 16
PATIENCE_SECONDS = 30
RANGE, WATCH = '/etcdserverpb.KV/Range', '/etcdserverpb.Watch/Watch'


class NotServed(Exception):
    """A call has ended before its client had what it wanted."""


class Link:
    """A connection that counts what each of its streams receives."""

    def __init__(self, server: servers.Server) -> None:
        self.http2 = Http2(socket.create_connection((server.host, server.port), PATIENCE_SECONDS), WINDOW_BYTES)
        self.http2.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.received: collections.Counter[int] = collections.Counter()
        self.ended: set[int] = set()
        self.paused: dict[int, int] = {}  # This maps a paused stream to the bytes that it has not acknowledged.

    def open(self, method: str, request: bytes) -> int:
        self.http2.socket.sendall(self.http2.call(method, request, end=method != WATCH))
        return int(self.http2.stream)

    def resume(self, stream: int) -> None:
        if size := self.paused.pop(stream):
            self.http2.socket.sendall(self.http2.grant(stream, size))

    def read(self) -> tuple[int, bytes]:
        """Handles one frame, and returns its stream and the data in it."""
        kind, flags, stream, payload = self.http2.read()
        if kind in (SETTINGS, PING) and not flags & ACK:
            self.http2.socket.sendall(frame(kind, ACK, 0, payload if kind == PING else b''))
        if kind == RST_STREAM or (kind == HEADERS and flags & END_STREAM):
            self.ended.add(stream)
        if kind != DATA or not payload:
            return stream, b''
        self.received[stream] += len(payload)
        if stream in self.paused:
            self.paused[stream] += len(payload)
        else:
            self.http2.socket.sendall(self.http2.grant(stream, len(payload)))
        return stream, payload

    def await_bytes(self, stream: int, size: int) -> None:
        while self.received[stream] < size:
            if stream in self.ended:
                raise NotServed(f'a call has ended after {self.received[stream]} of {size} bytes')
            self.read()


Call = tuple[Link, int]


class Clients:
    """Each client has a connection of its own, or all share one, as they do behind a proxy."""

    def __init__(self, server: servers.Server, is_shared: bool) -> None:
        self.server, self.is_shared = server, is_shared
        self.links: list[Link] = []

    def close(self) -> None:
        for link in self.links:
            link.http2.close()

    def call(self, method: str, request: bytes) -> Call:
        if not self.links or not self.is_shared:
            self.links.append(Link(self.server))
        return self.links[-1], self.links[-1].open(method, request)

    def watch(self, key: bytes) -> Call:
        link, stream = self.call(WATCH, proto(f1=proto(f1=key)))
        link.await_bytes(stream, 1)
        return link, stream

    def put(self, key: str, size: int) -> None:
        response = self.server.call('kv/put', {'key': servers.encode(key), 'value': servers.encode(bytes(size))})
        if 'header' not in response:
            raise NotServed(response['message'])

    def await_all(self, calls: list[Call], size: int) -> None:
        """Reads the connections side by side, until each call has received `size` bytes."""
        streams = collections.defaultdict(list)
        for link, stream in calls:
            streams[link].append(stream)

        def read(link: Link) -> None:
            for stream in streams[link]:
                link.await_bytes(stream, size)

        with concurrent.futures.ThreadPoolExecutor(16) as pool:
            list(pool.map(read, streams))


def many_clients(clients: Clients, limit_mib: int) -> None:
    """Six clients for each MiB hold a watch each, and all get an event."""
    watches = [clients.watch(b'config') for _ in range(6 * limit_mib)]
    clients.put('config', 1000)
    clients.await_all(watches, 1000)


def many_watches(clients: Clients, limit_mib: int) -> None:
    """Twenty clients hold 400 watches for each MiB together, and the last one gets an event."""
    batch = 100
    for client in range(20):
        link, stream = clients.watch(b'config')
        for first in range(0, 20 * limit_mib, batch):
            keys = [f'key/{client}/{first + number}' for number in range(batch)]
            link.http2.stream = stream
            link.http2.socket.sendall(link.http2.data(b''.join(grpc_message(proto(f1=proto(f1=key.encode())))
                                                               for key in keys)))
            pending, answers = b'', 0
            while answers < batch:
                pending += link.read()[1]
                if b'too many' in pending or stream in link.ended:
                    raise NotServed(f'{client * 20 * limit_mib + first} watches were admitted')
                while len(pending) >= 5 and len(pending) >= (size := 5 + int.from_bytes(pending[1:5], 'big')):
                    pending, answers = pending[size:], answers + 1
    before = link.received[stream]
    clients.put(keys[-1], 1000)
    link.await_bytes(stream, before + 1000)


def paused_watchers(clients: Clients, limit_mib: int) -> None:
    """Watchers read nothing for some seconds while they are sent twice the limit together, and then get everything."""
    puts, size = 80, 50_000
    watches = [clients.watch(b'config') for _ in range(limit_mib // 2)]
    for link, stream in watches:
        link.paused[stream] = 0
    for _ in range(puts):
        clients.put('config', size)
    clients.await_all([clients.call(RANGE, proto(f1=b'config'))], size)
    time.sleep(3)
    for link, stream in watches:
        link.resume(stream)
    clients.await_all(watches, puts * size)


def large_lists(clients: Clients, limit_mib: int) -> None:
    """Four clients list a twelfth of the limit, while a fifth has paused in the middle of that list."""
    count, size = limit_mib // 12, 1_000_000
    for number in range(count):
        clients.put(f'big/{number}', size)
    everything = proto(f1=b'big/', f2=b'big0')
    link, stream = clients.call(RANGE, everything)
    link.paused[stream] = 0
    link.await_bytes(stream, 1)
    time.sleep(3)
    clients.await_all([clients.call(RANGE, everything) for _ in range(4)], count * size)
    link.resume(stream)
    link.await_bytes(stream, count * size)


LOADS: dict[str, Callable[[Clients, int], None]] = {
    'clients': many_clients, 'watches': many_watches, 'pauses': paused_watchers, 'lists': large_lists}
