"""Starts lockstepd processes on a private loopback address and calls them through the JSON gateway."""
import base64
import concurrent.futures
import contextlib
import hashlib
import http.client
import json
import os
import pathlib
import random
import resource
import shutil
import signal
import subprocess
import tempfile
import time
import unittest

PROGRAM = os.path.abspath(os.environ['LOCKSTEPD'])
# Set EXHAUSTIVE=1 to run every case of the tests that otherwise take a seeded sample.
EXHAUSTIVE = os.environ.get('EXHAUSTIVE') == '1'
HOST = '127.%d.%d.%d' % tuple(random.SystemRandom().randrange(1, 255) for _ in range(3))
# The log retains the last 4,096 entries that precede a snapshot. After this many writes, compaction has therefore
# discarded the log's first entries.
BEYOND_THE_LOG = 4500


def encode(text):
    return base64.b64encode(text if isinstance(text, bytes) else text.encode()).decode()


def wait_for(condition, what, seconds=90):
    """Returns the first true result of `condition`."""
    deadline = time.monotonic() + seconds
    while not (result := condition()):
        if time.monotonic() > deadline:
            raise AssertionError(f'timed out waiting for {what}')
        time.sleep(0.01)
    return result


def sample(cases, count):
    return cases if EXHAUSTIVE else random.Random(1).sample(cases, min(count, len(cases)))


def files_below(directory):
    return sorted(path for path in directory.rglob('*') if path.is_file())


def digests(directory):
    """Returns a digest of each non-empty file below `directory`."""
    return {path: hashlib.sha1(path.read_bytes()).digest() for path in files_below(directory) if path.stat().st_size}


def peer_url(number):
    return f'http://{HOST}:{2380 + 100 * number}'


class Member:
    def __init__(self, parent, number, engine, cluster, flags):
        self.number, self.engine, self.flags = number, engine, list(flags)
        self.cluster = list(cluster or [number])
        self.directory = parent / f'm{number}'
        self.log_path = None
        self.port = 2379 + 100 * number
        self.process = None

    def launch(self, wrapper=()):
        url = f'http://{HOST}:{self.port}'
        # A single member can use short timeouts. A cluster needs longer ones on a loaded machine.
        heartbeat = 10 if len(self.cluster) == 1 else 100
        with open(self.log_path, 'wb') as log:
            self.process = subprocess.Popen(
                [*wrapper, PROGRAM, f'--name=m{self.number}', f'--data-dir={self.directory}',
                 f'--storage-engine={self.engine}', '--snapshot-count=500', f'--heartbeat-interval={heartbeat}',
                 f'--election-timeout={10 * heartbeat}', f'--listen-client-urls={url}',
                 f'--advertise-client-urls={url}', f'--listen-peer-urls={peer_url(self.number)}',
                 f'--initial-advertise-peer-urls={peer_url(self.number)}',
                 '--initial-cluster=' + ','.join(f'm{n}={peer_url(n)}' for n in self.cluster), *self.flags],
                stdout=log, stderr=log, start_new_session=True)

    def settle(self):
        """Waits until the member serves or exits, and returns True if it serves."""
        wait_for(lambda: not self.is_running() or 'ready to serve client requests' in self.log(),
                 f'{self.log_path} to report readiness')
        return self.is_running()

    def try_start(self, wrapper=()):
        self.launch(wrapper)
        return self.settle()

    def start(self):
        assert self.try_start(), self.log()
        return self

    def stop(self, how=signal.SIGTERM):
        if self.process is not None and self.is_running():
            os.killpg(self.process.pid, how)
            self.process.wait(90)

    def kill(self):
        self.stop(signal.SIGKILL)

    def is_running(self):
        return self.process.poll() is None

    def log(self):
        return self.log_path.read_text(errors='replace')

    def request(self, path, body=None):
        connection = http.client.HTTPConnection(HOST, self.port, timeout=90)
        try:
            connection.request('GET' if body is None else 'POST', path, body)
            return json.loads(connection.getresponse().read())
        except (OSError, http.client.HTTPException) as error:
            return {'message': repr(error)}
        finally:
            connection.close()

    def call(self, method, **fields):
        """Returns the response, which has a 'message' instead of a 'header' if the call fails."""
        return self.request('/v3/' + method, json.dumps(fields))

    def must(self, method, **fields):
        response = self.call(method, **fields)
        assert 'header' in response, (response, self.log())
        return response

    def put(self, key, value):
        return self.call('kv/put', key=encode(key), value=encode(value))

    def fill(self, count, prefix='key'):
        """Writes `count` keys, each in a log entry of its own."""
        writers = 32

        def put(connection, number):
            connection.request('POST', '/v3/kv/put',
                               json.dumps({'key': encode(f'{prefix}{number:05}'), 'value': encode(f'value {number}')}))
            return b'"header"' in connection.getresponse().read()

        def write(first):
            with contextlib.closing(http.client.HTTPConnection(HOST, self.port, timeout=90)) as connection:
                for number in range(first, count, writers):
                    wait_for(lambda: put(connection, number), 'a write')
        with concurrent.futures.ThreadPoolExecutor(writers) as pool:
            list(pool.map(write, range(writers)))

    def contents(self, **options):
        response = self.must('kv/range', key=encode('\0'), range_end=encode('\0'), **options)
        return {base64.b64decode(kv['key']).decode(): base64.b64decode(kv['value']) for kv in response.get('kvs', [])}

    def count(self, **options):
        """Returns the number of keys, or None if the read fails."""
        response = self.call('kv/range', key=encode('\0'), range_end=encode('\0'), count_only=True, **options)
        return int(response.get('count', 0)) if 'header' in response else None

    def id(self):
        return self.must('maintenance/status')['header']['member_id']

    def leads(self):
        status = self.call('maintenance/status')
        return 'header' in status and status.get('leader') == status['header']['member_id']


class MemberTest(unittest.TestCase):
    """Gives each test a scratch directory, and ends the members that it has made."""

    def setUp(self):
        resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
        self.scratch = pathlib.Path(tempfile.mkdtemp(dir=os.environ.get('TEST_TMPDIR')))
        self.addCleanup(shutil.rmtree, self.scratch)

    def member(self, engine, number=1, cluster=None, flags=(), parent=None):
        member = Member(parent or self.scratch, number, engine, cluster, flags)
        member.log_path = self.scratch / f'm{number}.log'
        self.addCleanup(member.kill)
        return member

    def start_all(self, members):
        for member in members:
            member.launch()
        for member in members:
            self.assertTrue(member.settle(), member.log())
        return wait_for(lambda: next((member for member in members if member.leads()), None), 'a leader')

    def add_member(self, existing, engine, number, cluster, is_learner=False):
        request = {'peerURLs': [peer_url(number)], 'isLearner': is_learner}
        wait_for(lambda: 'header' in existing.call('cluster/member/add', **request), 'member add')
        return self.member(engine, number, cluster, ['--initial-cluster-state=existing']).start()

    def member_from_checkpoint(self):
        """Returns the only member of a cluster, whose state has arrived as the files of another member."""
        first = self.member('disk', flags=['--election-timeout=1000']).start()
        first.fill(BEYOND_THE_LOG + 500)
        # The second member joins as a learner, because a voter would be sent a full snapshot instead of a checkpoint.
        second = self.add_member(first, 'disk', 2, [1, 2], is_learner=True)
        wait_for(lambda: 'header' in first.call('cluster/member/promote', ID=second.id()), 'member promote')
        leaving = first.id()
        wait_for(lambda: 'header' in second.call('cluster/member/remove', ID=leaving) or not first.is_running(),
                 'member remove')
        wait_for(lambda: not first.is_running() and second.leads(), 'the first member to leave')
        second.cluster = [2]
        self.assertTrue((second.directory / 'keys/state-1/CURRENT').exists())
        return second
