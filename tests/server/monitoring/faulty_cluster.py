"""The fixture of the tests in this directory: members whose disks and processes can be made to misbehave."""
import contextlib
import json
import os
import pathlib
import signal
import socket
import subprocess
import sys
import tempfile
import time

ROOT = pathlib.Path(__file__).resolve().parents[3]
sys.path.extend(str(ROOT / name) for name in ('tests/support', 'server/zookeeper/tests',
                                              'extras/groups/tests/filestore'))
import servers  # noqa: E402
from servers import encode, wait_for  # noqa: E402

__all__ = ['ROOT', 'FaultyCluster', 'build_faulty_disk', 'encode', 'fault_on', 'on_faulty_disk', 'pause', 'put',
           'wait_for']


def put(member, value='v', key='k'):
    return member.call('kv/put', {'key': encode(key), 'value': encode(value)})


def pause(member, seconds):
    member.send_signal(signal.SIGSTOP)
    time.sleep(seconds)
    member.send_signal(signal.SIGCONT)


def build_faulty_disk(directory):
    library, source = directory / 'faulty_disk.so', ROOT / 'tests/server/monitoring/faulty_disk.c'
    subprocess.run(['gcc', '-Wall', '-Werror', '-shared', '-fPIC', source, '-o', library], check=True)
    return library


def on_faulty_disk(library, data):
    """Returns the words that go before a command whose directory `data` is to have faults."""
    return ['env', f'LD_PRELOAD={library}', f'DISK_FAULT={data}',
            'ASAN_OPTIONS=verify_asan_link_order=0:' + os.environ.get('ASAN_OPTIONS', '')]


@contextlib.contextmanager
def fault_on(data, fault):
    switch = data.with_suffix('.' + fault)
    switch.touch()
    try:
        yield
    finally:
        switch.unlink()


class FaultyCluster(servers.Cluster):
    def __init__(self, test, engines=('memory',) * 3):
        self.test = test
        self.directory = pathlib.Path(test.enterContext(tempfile.TemporaryDirectory()))
        self.addresses = servers.Addresses()
        super().__init__(os.path.abspath(os.environ['LOCKSTEPD']), self.directory, self.addresses, engines)
        self.library = build_faulty_disk(self.directory)
        test.addCleanup(self.kill_all)

    def start(self):
        for member in self.members:
            member.launch(on_faulty_disk(self.library, member.data))
        self.start_all()
        return self

    def follower(self):
        leader = self.leader()
        return next(member for member in self.members if member is not leader)

    def disk(self, member, fault):
        return fault_on(member.data, fault)

    def begin(self, member, path='kv/put', request=None, length=None):
        """Sends a request, or its beginning if `length` is larger, and returns the socket without reading from it."""
        body = json.dumps({'key': encode('k'), 'value': encode('v' * 100_000)} if request is None else request)
        connection = self.test.enterContext(socket.create_connection((member.host, member.port)))
        head = f'POST /v3/{path} HTTP/1.1\r\nHost: {member.host}\r\nContent-Length: {length or len(body)}\r\n\r\n'
        connection.sendall((head + body).encode())
        return connection
