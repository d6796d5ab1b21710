"""A TCP relay on loopback that delays the bytes between the members of one cluster, as a long or troubled link does."""

import asyncio
import contextlib
import dataclasses
import functools
import os
import pathlib
import sys
import threading
import time
from collections.abc import Callable, Coroutine, Mapping, Sequence
from typing import Any, TypeVar

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / 'support'))
from servers import Addresses  # noqa: E402

# Each direction of a connection holds at most this many pieces of 64 KiB.
PIECES_MAX = 4096

Result = TypeVar('Result')
Ports = tuple[int, int]  # These are the ports of a connection's opener and of its listener.


async def connect(host: str, port: int) -> tuple[asyncio.StreamReader, asyncio.StreamWriter]:
    """Connects, and waits up to 2 s for a listener. The caller has been accepted, so it would not retry by itself."""
    for _ in range(40):
        with contextlib.suppress(ConnectionRefusedError):
            return await asyncio.open_connection(host, port)
        await asyncio.sleep(0.05)
    raise ConnectionRefusedError


def connections_of(pid: int) -> set[Ports]:
    """Returns the local and remote port of each TCP socket of a process."""
    files = set()
    for descriptor in pathlib.Path(f'/proc/{pid}/fd').iterdir():
        with contextlib.suppress(FileNotFoundError):
            files.add(os.readlink(descriptor))
    tables = [table.read_text() for table in pathlib.Path('/proc/net').iterdir() if table.name in ('tcp', 'tcp6')]
    rows = [line.split() for table in tables for line in table.splitlines()[1:]]
    return {(int(row[1][-4:], 16), int(row[2][-4:], 16)) for row in rows if f'socket:[{row[9]}]' in files}


@dataclasses.dataclass
class Hold:
    """Describes the members whose traffic is held back, and the connections that they have opened."""

    pids: Mapping[int, int]  # This maps each of the members to its process.
    opened: set[Ports]
    release: Callable[[float], float]  # This maps the time of a piece's arrival to that of its delivery.

    def find_connections(self) -> None:
        for pid in self.pids.values():
            self.opened |= connections_of(pid)


class Relay:
    """Runs on a thread of its own. Leaving the context closes its ports and connections."""

    def __init__(self, round_trip_seconds: float, may_hold: bool = False) -> None:
        self._delay = round_trip_seconds / 2
        self._is_needed = may_hold or self._delay > 0
        self._loop = asyncio.new_event_loop()
        self._thread = threading.Thread(target=self._loop.run_forever, daemon=True)
        self._listeners: list[list[asyncio.AbstractServer]] = []
        self._hold: Hold | None = None

    def __enter__(self) -> 'Relay':
        self._thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._run(self._close())
        self._loop.call_soon_threadsafe(self._loop.stop)
        self._thread.join()
        self._loop.close()

    def route(self, host: str, ports: Sequence[int]) -> str:
        """Adds the next member. Returns a host at which `ports` lead to the same ports of `host`."""
        member = len(self._listeners)
        self._listeners.append([])
        if not self._is_needed:
            return host
        entrance = Addresses().host
        for port in ports:
            join = functools.partial(self._join, member, host, port)
            self._listeners[member].append(self._run(asyncio.start_server(join, entrance, port)))
        return entrance

    def refuse(self, member: int) -> None:
        """Closes the ports that lead to a killed member, so that they refuse connections as its own do."""
        for listener in self._listeners[member]:
            self._loop.call_soon_threadsafe(listener.close)

    def hold(self, pids: Mapping[int, int], seconds: float, release: Callable[[float], float]) -> None:
        """Holds back the traffic from and to some members, and returns after `seconds`.

        `release` maps a piece's arrival to its delivery, both in seconds since the start.
        """
        hold = Hold(pids, set(), lambda now: begin + min(release(now - begin), seconds))
        hold.find_connections()
        begin: float = time.monotonic()
        self._hold = hold
        time.sleep(seconds)
        self._hold = None

    def _run(self, work: Coroutine[Any, Any, Result]) -> Result:
        return asyncio.run_coroutine_threadsafe(work, self._loop).result()

    async def _close(self) -> None:
        for member in range(len(self._listeners)):
            self.refuse(member)
        tasks = asyncio.all_tasks() - {asyncio.current_task()}
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)

    def _due(self, member: int, ports: Ports) -> float:
        hold = self._hold
        if hold is not None and (member in hold.pids or ports in hold.opened):
            return hold.release(time.monotonic()) + self._delay
        return time.monotonic() + self._delay

    async def _join(self, member: int, host: str, port: int, reader: asyncio.StreamReader,
                    writer: asyncio.StreamWriter) -> None:
        with contextlib.closing(writer), contextlib.suppress(OSError, asyncio.CancelledError):
            if (hold := self._hold) is not None and member not in hold.pids:
                await asyncio.to_thread(hold.find_connections)
            due = functools.partial(self._due, member, (writer.get_extra_info('peername', ('', 0))[1], port))
            far = await connect(host, port)
            with contextlib.closing(far[1]):
                await asyncio.gather(carry(reader, far[1], due), carry(far[0], writer, due))


async def carry(reader: asyncio.StreamReader, writer: asyncio.StreamWriter, due: Callable[[], float]) -> None:
    """Passes on each piece, and the end of the stream, at the time that `due` returns when it arrives."""
    pieces: asyncio.Queue[tuple[float, bytes]] = asyncio.Queue(PIECES_MAX)

    async def receive() -> None:
        with contextlib.suppress(OSError):
            while data := await reader.read(1 << 16):
                await pieces.put((due(), data))
        await pieces.put((due(), b''))

    receiving = asyncio.create_task(receive())
    try:
        while True:
            when, data = await pieces.get()
            await asyncio.sleep(when - time.monotonic())
            if not data:
                return
            writer.write(data)
            await writer.drain()
    finally:
        receiving.cancel()
        writer.close()
