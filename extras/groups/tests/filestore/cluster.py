"""Runs the servers and the client of examples/filestore as processes on a private loopback address."""
import contextlib
import http.client
import os
import pathlib
import random
import re
import select
import shutil
import signal
import subprocess
import sys
import tempfile
import unittest

sys.path.append(str(pathlib.Path(__file__).resolve().parents[4] / 'tests/support'))
import servers as support  # noqa: E402

SERVER = os.path.abspath(os.environ['FILESTORE_SERVER'])
CLIENT = os.path.abspath(os.environ['FILESTORE'])
HOST = support.Addresses().host
MIB = 1 << 20
# An upload has at most eight chunks in flight. This size is more than eight chunks, so an upload that has read
# this much input must have reported progress.
PREFIX_BYTES = 9 * MIB
# The timeout only keeps a failing test from hanging. It is long enough for an overloaded machine.
TIMEOUT_SECONDS = 240


def wait_for(condition, what):
    return support.wait_for(condition, what, TIMEOUT_SECONDS)


def contents(seed, size):
    return random.Random(seed).randbytes(size)


def size_of(directory):
    """Returns the size of the files below `directory`, which a server may be changing."""
    total = 0
    for parent, _, names in os.walk(directory):
        for name in names:
            try:
                total += os.stat(os.path.join(parent, name)).st_size
            except FileNotFoundError:
                pass
    return total


class Cluster:
    def __init__(self, directory, count, flags):
        self.directory, self.flags = directory, flags
        self.numbers = range(1, count + 1)
        self.servers = {}
        self.prefixes = {}  # A server's command line begins with these words.
        self.output_starts = {}
        self.clients = []
        self.started = set()

    def bulk(self, number):
        return self.directory / f'bulk{number}'

    def state(self, number):
        return self.directory / f'state{number}'

    def output(self, number):
        return self.directory / f'{number}.log'

    def server_command(self, number, *flags):
        return [SERVER, f'--bulk={self.bulk(number)}', f'--metrics={HOST}:{7420 + number}', '--gc-seconds=1',
                *self.flags, *flags, str(number), self.state(number), f'{HOST}:{7400 + number}',
                *(f'{HOST}:{7410 + n}' for n in self.numbers)]

    def start(self, *numbers):
        for number in numbers:
            if number not in self.started and not self.state(number).exists():
                subprocess.run(self.server_command(number, '--create'), check=True, timeout=TIMEOUT_SECONDS)
            self.started.add(number)
        for number in numbers:
            with open(self.output(number), 'ab') as output:
                self.output_starts[number] = output.tell()
                self.servers[number] = subprocess.Popen(
                    [*self.prefixes.get(number, []), *self.server_command(number)],
                    stdin=subprocess.DEVNULL, stdout=output, stderr=output)
        wait_for(lambda: all(map(self.is_listening, numbers)), f'servers {numbers} to start')

    def is_listening(self, number):
        assert self.servers[number].poll() is None, f'server {number} has exited'
        return b'listening for clients' in self.output(number).read_bytes()[self.output_starts[number]:]

    def stop(self, *numbers, how=signal.SIGKILL):
        """Stops servers, and fails if one had exited by itself or does not shut down cleanly."""
        servers = [self.servers.pop(number) for number in numbers]
        for server in servers:
            server.send_signal(how)
        statuses = [server.wait(TIMEOUT_SECONDS) for server in servers]
        assert set(statuses) <= {-how if how == signal.SIGKILL else 0}, f'servers {numbers} exited with {statuses}'

    def close(self):
        for process in [*self.servers.values(), *self.clients]:
            with process:
                process.kill()

    def command(self, *arguments):
        servers = ','.join(f'{HOST}:{7400 + number}' for number in self.numbers)
        return [CLIENT, f'--servers={servers}', f'--timeout={TIMEOUT_SECONDS}', *arguments]

    def call(self, *arguments, data=b''):
        return subprocess.run(self.command(*arguments), input=data, capture_output=True, timeout=2 * TIMEOUT_SECONDS)

    def must(self, *arguments, data=b''):
        result = self.call(*arguments, data=data)
        assert result.returncode == 0, (arguments, result.returncode, result.stderr)
        return result.stdout

    def spawn(self, *arguments):
        client = subprocess.Popen(self.command(*arguments), stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                  stderr=subprocess.PIPE)
        self.clients.append(client)
        return client

    def begin_put(self, name, prefix, *flags):
        """Returns a client that has stored a chunk of `prefix` on a majority, and waits for the rest of its input."""
        client = self.spawn('put', '--progress', *flags, name, '-')
        client.stdin.write(prefix)
        client.stdin.flush()
        assert select.select([client.stderr], [], [], TIMEOUT_SECONDS)[0], 'the put reports no progress'
        line = client.stderr.readline()
        assert b'MB/s' in line, line
        return client

    def names(self, prefix=''):
        return self.must('list', '--null', prefix).split(b'\0')[:-1]

    def count_objects(self):
        counts = re.findall(rb'(\d+) objects', self.must('status'))
        assert len(counts) == 4
        return sum(map(int, counts))

    def page(self, number, path):
        """Returns the status and the text of a page on a server's metrics port."""
        with contextlib.closing(http.client.HTTPConnection(HOST, 7420 + number, timeout=TIMEOUT_SECONDS)) as connection:
            connection.request('GET', path)
            response = connection.getresponse()
            return response.status, response.read().decode()

    def metric(self, number, name):
        """Returns the value for each group on a server."""
        page = self.page(number, '/metrics')[1]
        return {int(group): int(value)
                for group, value in re.findall(rf'^lockstep_{name}{{group="(\d+)"}} (\d+)$', page, re.MULTILINE)}

    def bulk_bytes(self):
        return sum(size_of(self.bulk(number)) for number in self.numbers)


class ClusterTest(unittest.TestCase):
    """Gives each test a scratch directory, and ends the processes that it has started."""

    def setUp(self):
        self.scratch = pathlib.Path(tempfile.mkdtemp(dir=os.environ.get('TEST_TMPDIR')))
        self.addCleanup(shutil.rmtree, self.scratch)
        self.cluster = None

    def make_cluster(self, count, *flags):
        cluster = Cluster(self.scratch, count, flags)
        self.addCleanup(cluster.close)
        return cluster

    def start_cluster(self, count, *flags):
        self.cluster = self.make_cluster(count, *flags)
        self.cluster.start(*self.cluster.numbers)
        for number in self.cluster.numbers:
            wait_for(lambda: min(self.cluster.metric(number, 'applied_index').values()) > 0, 'the bootstrap')
        return self.cluster

    def tearDown(self):
        # Bazel shows this output only if the test fails.
        for path in sorted(self.scratch.rglob('?.log')):
            print(f'--- {self.id()}: {path.name}', *path.read_text(errors='replace').splitlines()[-40:], sep='\n')
        if self.cluster is not None:
            self.cluster.stop(*self.cluster.servers, how=signal.SIGTERM)
