"""The fixture of the tests in this directory: numbered members with a storage engine, and their keys and files."""
import base64
import concurrent.futures
import contextlib
import hashlib
import http.client
import json
import os
import pathlib
import random
import shutil
import sys
import tempfile
import unittest

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / 'support'))
import skips  # noqa: E402, F401
from servers import Addresses, Server, encode, wait_for  # noqa: E402

PROGRAM = os.path.abspath(os.environ['LOCKSTEPD'])
# Set EXHAUSTIVE=1 to run every case of the tests that otherwise take a seeded sample.
EXHAUSTIVE = os.environ.get('EXHAUSTIVE') == '1'
ADDRESSES = Addresses()
HOST = ADDRESSES.host
# The log retains the last 4,096 entries that precede a snapshot. After this many writes, compaction has therefore
# discarded the log's first entries.
BEYOND_THE_LOG = 4500


def sample(cases, count):
    return cases if EXHAUSTIVE else random.Random(1).sample(cases, min(count, len(cases)))


def files_below(directory):
    return sorted(path for path in directory.rglob('*') if path.is_file())


def digests(directory):
    """Returns a digest of each non-empty file below `directory`."""
    return {path: hashlib.sha1(path.read_bytes()).digest() for path in files_below(directory) if path.stat().st_size}


def peer_url(number):
    return f'http://{HOST}:{2380 + 100 * number}'


class Member(Server):
    """A member whose number determines its ports. `flags` lists further arguments, which take precedence."""

    def __init__(self, parent, number, engine, cluster, flags):
        super().__init__(PROGRAM, f'm{number}', parent, ADDRESSES)
        self.number, self.engine, self.flags = number, engine, list(flags)
        self.cluster = list(cluster or [number])
        self.directory = self.data
        self.port, self.peer_url = 2379 + 100 * number, peer_url(number)

    def __str__(self):
        return self.name

    def command(self):
        # A single member can use short timeouts. A cluster needs longer ones on a loaded machine.
        heartbeat = 10 if len(self.cluster) == 1 else 100
        return [*self.command_with({
            'data-dir': self.directory, 'storage-engine': self.engine, 'snapshot-count': 500,
            'heartbeat-interval': heartbeat, 'election-timeout': 10 * heartbeat,
            'initial-cluster': ','.join(f'm{n}={peer_url(n)}' for n in self.cluster)}), *self.flags]

    def try_start(self, wrapper=()):
        self.launch(wrapper)
        return self.settle()

    def request(self, path, body=None):
        try:
            return json.loads(self.fetch(path, body)[1])
        except (OSError, http.client.HTTPException) as error:
            return {'message': repr(error)}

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
            with contextlib.closing(self.http_connection()) as connection:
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
