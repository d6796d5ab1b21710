"""A TCP relay on loopback that delays all bytes, as a long link does."""

import asyncio
import contextlib
import functools
import pathlib
import sys
import threading
import time

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / 'support'))
from servers import Addresses  # noqa: E402

# Each direction of a connection holds at most this many pieces of 64 KiB.
PIECES_MAX = 4096


async def connect(host, port):
    """Connects, and waits up to 2 s for a listener. The caller has been accepted, so it would not retry by itself."""
    for _ in range(40):
        with contextlib.suppress(ConnectionRefusedError):
            return await asyncio.open_connection(host, port)
        await asyncio.sleep(0.05)
    raise ConnectionRefusedError


class Relay:
    """Runs on a thread of its own. Leaving the context closes its ports and connections."""

    def __init__(self, round_trip_seconds):
        self._delay = round_trip_seconds / 2
        self._loop = asyncio.new_event_loop()
        self._thread = threading.Thread(target=self._loop.run_forever, daemon=True)
        self._servers = []

    def __enter__(self):
        self._thread.start()
        return self

    def __exit__(self, *_):
        asyncio.run_coroutine_threadsafe(self._close(), self._loop).result()
        self._loop.call_soon_threadsafe(self._loop.stop)
        self._thread.join()
        self._loop.close()

    def route(self, host, ports):
        """Returns a host at which `ports` lead to the same ports of `host`, with the delay."""
        if self._delay == 0:
            return host
        entrance = Addresses().host
        for port in ports:
            listening = asyncio.start_server(functools.partial(self._join, host, port), entrance, port)
            self._servers.append(asyncio.run_coroutine_threadsafe(listening, self._loop).result())
        return entrance

    async def _close(self):
        for server in self._servers:
            server.close()
        tasks = asyncio.all_tasks() - {asyncio.current_task()}
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)

    async def _join(self, host, port, *near):
        with contextlib.closing(near[1]), contextlib.suppress(OSError, asyncio.CancelledError):
            far = await connect(host, port)
            with contextlib.closing(far[1]):
                await asyncio.gather(self._carry(near[0], far[1]), self._carry(far[0], near[1]))

    async def _carry(self, reader, writer):
        pieces = asyncio.Queue(PIECES_MAX)

        async def receive():
            with contextlib.suppress(OSError):
                while data := await reader.read(1 << 16):
                    await pieces.put((time.monotonic() + self._delay, data))
            await pieces.put((0, b''))

        receiving = asyncio.create_task(receive())
        try:
            while (piece := await pieces.get())[1]:
                await asyncio.sleep(piece[0] - time.monotonic())
                writer.write(piece[1])
                await writer.drain()
        finally:
            receiving.cancel()
            writer.close()
