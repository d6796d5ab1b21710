"""Checks the order of pipelined requests while the leader changes."""

import concurrent.futures
from collections.abc import Callable

from ensemble import Ensemble, open_session
from wire import SEQUENTIAL, Address, Op, Request

WINDOW = 50


class Pipeline:
    """A session whose writes succeed only if they take effect exactly once and in order."""

    def __init__(self, address: Address) -> None:
        self._address = address
        self._connection = open_session(address)
        self._path = self._connection.call(Op.CREATE, "/pipeline-", mode=SEQUENTIAL).value
        self.version = 0
        self.reconnects = 0

    def send(self) -> None:
        for version in range(self.version, self.version + WINDOW):
            self._connection.send(Request(Op.SET_DATA, self._path, version=version), Request(Op.EXISTS, self._path))

    def receive(self) -> None:
        sent = self.version + WINDOW
        for reply in self._connection.receive_all():
            if reply is None:
                self._resume(sent)
            else:
                # A pipelined read must see the write that was sent before it, and not the write that was sent after it.
                self.version += reply.request.op == Op.SET_DATA
                assert not reply.error and reply.value.version == self.version, f"expected {self.version}: {reply}"

    def _resume(self, sent: int) -> None:
        self.reconnects += 1
        self._connection.close()
        handshake = self._connection.handshake
        self._connection = open_session(self._address, session=handshake.session, password=handshake.password)
        version = self._connection.call(Op.EXISTS, self._path).value.version
        assert self.version <= version <= sent, f"{self.version} of {sent} writes were confirmed, but found {version}"
        self.version = version

    def close(self) -> None:
        self._connection.close()


def run_during(addresses: list[Address], faults: Callable[[], None]) -> list[Pipeline]:
    """Keeps a pipeline to each address busy until `faults` has returned."""
    pipelines = [Pipeline(address) for address in addresses]
    with concurrent.futures.ThreadPoolExecutor() as executor:
        future = executor.submit(faults)
        is_last = False
        while not is_last:
            is_last = future.done()
            for pipeline in pipelines:
                pipeline.send()
            for pipeline in pipelines:
                pipeline.receive()
        future.result()
    for pipeline in pipelines:
        pipeline.close()
    return pipelines


def run_during_transfers(cluster: Ensemble, transfers: int) -> list[Pipeline]:
    def transfer() -> None:
        for number in range(transfers):
            cluster.transfer_leadership(cluster.followers()[number // 2 % 2])

    return run_during(cluster.addresses, transfer)
