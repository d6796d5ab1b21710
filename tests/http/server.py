"""Starts a single member of lockstepd or etcd on loopback for the tests in this directory."""
import base64
import http.client
import json
import os
import resource
import shutil
import socket
import subprocess
import tempfile
import time

TIMEOUT = 120  # The timeout is in seconds. It is generous because tests share the machine.


def b64(data):
    return base64.b64encode(data if isinstance(data, bytes) else data.encode()).decode()


def wait_for(condition, what):
    deadline = time.monotonic() + TIMEOUT
    while not (result := condition()):
        if time.monotonic() > deadline:
            raise AssertionError(f'timed out waiting until {what}')
        time.sleep(0.05)
    return result


def free_ports(host, count):
    sockets = [socket.create_server((host, 0)) for _ in range(count)]
    ports = [s.getsockname()[1] for s in sockets]
    for s in sockets:
        s.close()
    return ports


class Server:
    """A member that `test` stops when it ends. `limits` maps RLIMIT_* constants to hard limits."""

    def __init__(self, test, program, flags=(), limits=None, directory=None, name='m'):
        self.test, self.program, self.limits = test, program, limits or {}
        if directory is None:
            directory = tempfile.mkdtemp()
            test.addCleanup(shutil.rmtree, directory)
        self.directory = directory
        # Each process has its own loopback address, so nobody else takes the ports before the member does.
        self.host = f'127.77.{os.getpid() // 250 % 250}.{os.getpid() % 250 + 1}'
        self.port, self.peer_port, self.metrics_port, self.tls_port = free_ports(self.host, 4)
        self.url = f'http://{self.host}:{self.port}'
        peer = f'http://{self.host}:{self.peer_port}'
        self.flags = {
            'name': name, 'data-dir': f'{directory}/{name}',
            'listen-client-urls': self.url, 'advertise-client-urls': self.url,
            'listen-peer-urls': peer, 'initial-advertise-peer-urls': peer, 'initial-cluster': f'{name}={peer}',
            'listen-metrics-urls': f'http://{self.host}:{self.metrics_port}', **dict(flags)}
        self.log_path = f'{directory}/{name}.log'
        self.process = None
        test.addCleanup(self.kill)

    def spawn(self):
        def set_limits():
            for kind, limit in {resource.RLIMIT_CORE: 0, **self.limits}.items():
                resource.setrlimit(kind, (limit, limit))

        with open(self.log_path, 'w') as log:
            self.process = subprocess.Popen(
                [self.program] + [f'--{flag}={value}' for flag, value in self.flags.items()],
                stdout=log, stderr=log, cwd=self.directory, preexec_fn=set_limits,
                env={**os.environ, 'ETCD_UNSUPPORTED_ARCH': os.uname().machine})
        return self

    def await_ready(self):
        wait_for(lambda: self.assert_alive() or 'ready to serve client requests' in self.log(), 'the member is ready')
        return self

    def start(self):
        return self.spawn().await_ready()

    def kill(self):
        if self.process is not None:
            self.process.kill()
            self.process.wait()

    def log(self):
        with open(self.log_path, errors='replace') as log:
            return log.read()

    def assert_alive(self):
        assert self.process.poll() is None, f'the member exited with {self.process.returncode}: {self.log()[-500:]}'

    def is_idle(self):
        """Returns true if the member's main thread is asleep, rather than running or runnable, in five samples."""
        for _ in range(5):
            self.assert_alive()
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

    def request(self, path, body=None, port=None, headers=None):
        connection = http.client.HTTPConnection(self.host, port or self.port, timeout=TIMEOUT)
        try:
            connection.request('GET' if body is None else 'POST', path, body, headers or {})
            response = connection.getresponse()
            return response.status, response.read()
        finally:
            connection.close()

    def call(self, path, token=None, **request):
        status, body = self.request('/v3/' + path, json.dumps(request), headers=token and {'Authorization': token})
        assert status == 200, f'{path}: {status} {body[:300]}'
        return json.loads(body)

    def put(self, key, value, token=None):
        return self.call('kv/put', token, key=b64(key), value=b64(value))

    def metric(self, name):
        lines = self.request('/metrics', port=self.metrics_port)[1].decode().splitlines()
        values = [float(line.split()[1]) for line in lines if line.startswith(name + ' ')]
        assert values, f'there is no metric {name}'
        return values[0]
