"""The fixture of the tests in this directory: a single member with a metrics port, and raw connections to it."""
import json
import pathlib
import socket
import sys
import tempfile
import time

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / 'support'))
import servers  # noqa: E402
import skips  # noqa: E402
from servers import DEADLINE_SECONDS as TIMEOUT, encode as b64, wait_for  # noqa: E402

__all__ = ['TIMEOUT', 'Server', 'b64', 'skips', 'wait_for']


class Server(servers.Server):
    """A member that `test` stops when it ends. `limits` maps RLIMIT_* constants to hard limits."""

    def __init__(self, test, program, flags=(), limits=None, directory=None, name='m'):
        self.test = test
        self.directory = directory or test.enterContext(tempfile.TemporaryDirectory())
        addresses = servers.Addresses()
        super().__init__(program, name, pathlib.Path(self.directory), addresses)
        self.peer_port = int(self.peer_url.rpartition(':')[2])
        self.metrics_port, self.tls_port = addresses.next_port(), addresses.next_port()
        self.url = f'http://{self.host}:{self.port}'
        self.limits = limits or {}
        self.flags.update({'data-dir': str(self.data), 'listen-client-urls': self.url,
                           'listen-metrics-urls': f'http://{self.host}:{self.metrics_port}', **dict(flags)})
        test.addCleanup(self.kill)

    def launch(self, wrapper=()):
        # The paths of Unix sockets are relative to the member's directory.
        super().launch(wrapper, cwd=self.directory)
        return self

    def is_idle(self):
        """Returns true if the member's main thread is asleep, rather than running or runnable, in five samples."""
        for _ in range(5):
            self.check_alive()
            with open(f'/proc/{self.process.pid}/stat') as stat:
                if stat.read().rsplit(')', 1)[1].split()[0] != 'S':
                    return False
            time.sleep(0.01)
        return True

    def connect(self, port=None):
        """Returns a socket that is closed when the test ends."""
        connection = socket.create_connection((self.host, port or self.port), TIMEOUT)
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.test.addCleanup(connection.close)
        return connection

    def call(self, path, token=None, **request):
        status, body = self.fetch('/v3/' + path, json.dumps(request), headers=token and {'Authorization': token})
        assert status == 200, f'{path}: {status} {body[:300]}'
        return json.loads(body)

    def put(self, key, value, token=None):
        return self.call('kv/put', token, key=b64(key), value=b64(value))

    def metric(self, name):
        lines = self.fetch('/metrics', port=self.metrics_port)[1].decode().splitlines()
        values = [float(line.split()[1]) for line in lines if line.startswith(name + ' ')]
        assert values, f'there is no metric {name}'
        return values[0]
