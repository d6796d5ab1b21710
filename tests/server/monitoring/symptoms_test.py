#!/usr/bin/env -S python3 -B
"""Injects faults into real members, and reads their logs, health pages and recordings as an operator would."""
import fcntl
import json
import os
import select
import signal
import subprocess
import time
import unittest

from faulty_cluster import FaultyCluster, encode, pause, put, wait_for
from wire import Connection, Op


def lines(member, message):
    entries = map(json.loads, member.log().split('\n')[:-1])
    return [entry for entry in entries if entry['msg'] == message]


def await_line(member, message, condition=lambda line: True):
    return wait_for(lambda: next(filter(condition, lines(member, message)), None), f'{member} logs {message!r}')


def errors(member):
    return ' '.join(member.call_until_answered('maintenance/status', {}).get('errors', []))


def seconds(text):
    return float(text.removesuffix('s'))


def replay(*recordings):
    output = subprocess.check_output([os.environ['LOCKSTEP'], 'replay', '--json', *recordings])
    return json.loads(output.splitlines()[-1])['summary']


class SymptomsTest(unittest.TestCase):
    def assert_replay_names(self, cluster, kind, member):
        number = member.call_until_answered('maintenance/status', {})['header']['member_id']
        for each in cluster.members:
            each.stop()
        summary = replay(*(each.data for each in cluster.members))
        self.assertEqual(summary['names'][number], member.name)
        self.assertIn((kind, number), [(cause['kind'], cause['member']) for cause in summary['causes']], summary)
        return summary['headline']

    def test_a_stalled_follower_says_so_while_it_hangs(self):
        cluster = FaultyCluster(self).start()
        member = cluster.follower()
        with cluster.disk(member, 'stalled'):
            put(cluster.leader())
            call = cluster.begin(member, 'kv/range', {'key': 'aw=='})
            await_line(member, 'slow sync', lambda line: 'unfinished-after' in line and 'disk' in line['check'])
            slow = await_line(member, 'slow request',
                              lambda line: 'unfinished-after' in line and seconds(line['log']) > 0)
            phases = [seconds(slow[name]) for name in ('waiting', 'log', 'replication', 'applying', 'sending')]
            self.assertAlmostEqual(sum(phases), seconds(slow['unfinished-after']), delta=0.01)
            self.assertEqual(slow['method'], '/etcdserverpb.KV/Range')
            wait_for(lambda: 'the disk is stalled' in errors(member), 'the status names the disk')
            self.assertEqual([member.fetch(path)[0] for path in ('/readyz/disk', '/health', '/livez')], [503, 503, 200])
            call.close()
            await_line(member, 'failed calls')
        await_line(member, 'recovered', lambda line: line['from'] == 'slow sync')
        wait_for(lambda: member.fetch('/readyz')[0] == 200 and not errors(member), 'the member is healthy again')
        self.assertRegex(self.assert_replay_names(cluster, 'stalledDisk', member), r'^\d+ of \d+ requests failed')

    def test_a_leader_with_a_hung_directory_answers_its_probes_and_hands_over(self):
        cluster = FaultyCluster(self).start()
        member, other = cluster.leader(), cluster.follower()
        with cluster.disk(member, 'hung'):
            download = member.http_connection()
            self.addCleanup(download.close)
            download.request('GET', '/recording')
            for _ in range(20):
                self.assertEqual([member.fetch(path)[0] for path in ('/livez', '/metrics')], [200, 200])
                time.sleep(0.1)
            other.call_until_answered('kv/put', {'key': 'aw==', 'value': 'dg=='})
            wait_for(lambda: member.fetch('/readyz/disk')[0] == 503, 'the member reports its disk')
        self.assertEqual(download.getresponse().status, 200)

    def test_no_read_of_a_hung_directory_stops_the_probes(self):
        cluster = FaultyCluster(self, engines=['disk']).start()
        member = cluster.leader()
        for number in range(200):
            put(member, key=f'k/{number % 150:03}', value=os.urandom(2000).hex())
        member.call('kv/compaction', {'revision': 100})
        member.call('maintenance/defragment', {})
        everything = {'key': encode('k'), 'range_end': encode('l')}
        reads = [('kv/range', everything), ('kv/range', {**everything, 'revision': 120, 'limit': 3}),
                 ('kv/range', {'key': encode('k/000'), 'revision': 120}),
                 ('kv/range', {**everything, 'count_only': True}),
                 ('kv/txn', {'success': [{'request_range': everything}]}), ('election/leader', {'name': encode('k')}),
                 ('watch', {'create_request': {**everything, 'start_revision': 120, 'prev_kv': True}}),
                 ('maintenance/hash', {}), ('maintenance/snapshot', {})]
        # A restart empties the cache.
        member.stop()
        cluster.start()
        with cluster.disk(member, 'hung'):
            calls = [cluster.begin(member, path, request) for path, request in reads]
            for _ in range(10):
                time.sleep(0.1)
                self.assertEqual(member.fetch('/metrics')[0], 200)
            self.assertEqual(select.select(calls[:1], [], [], 0)[0], [], 'the range has not needed the disk')
        for call in calls:
            self.assertEqual(call.recv(12), b'HTTP/1.1 200')

    def test_a_failure_just_before_a_clean_stop_is_reported(self):
        cluster = FaultyCluster(self).start()
        member = cluster.follower()
        for other in cluster.members:
            if other is not member:
                other.stop()
        earlier = lines(member, 'slow request')
        call = cluster.begin(member, 'kv/range', {'key': 'aw=='})
        await_line(member, 'slow request', lambda line: line not in earlier)
        call.close()
        member.stop()
        await_line(member, 'failed calls')

    def test_a_paused_member_and_its_leader_both_report_it(self):
        cluster = FaultyCluster(self).start()
        member = cluster.follower()
        pause(member, 4)
        await_line(member, 'blocked event loop')
        self.assertTrue(any(lines(other, 'late reply to heartbeats') for other in cluster.members))
        self.assert_replay_names(cluster, 'paused', member)

    def test_a_throttled_member_is_named_and_no_disk_is_blamed(self):
        cluster = FaultyCluster(self).start()
        leader, member = cluster.leader(), cluster.follower()
        for _ in range(24):
            member.send_signal(signal.SIGSTOP)
            put(leader)
            time.sleep(0.24)
            member.send_signal(signal.SIGCONT)
            time.sleep(0.01)
        self.assertIn(f'({member.name}) was throttled', self.assert_replay_names(cluster, 'throttled', member))

    def test_a_recording_that_is_saved_while_its_disk_stalls_says_that_it_ends_early(self):
        cluster = FaultyCluster(self).start()
        member, saved = cluster.follower(), cluster.directory / 'saved.recording'
        save = [os.environ['LOCKSTEP'], 'recording', 'save', f'http://{member.host}:{member.port}', f'--output={saved}']
        wait_for(lambda: subprocess.run(save).returncode == 0 and replay(saved)['names'], 'the member has recorded')
        self.assertEqual(replay(saved)['earlyEnds'], [])
        with cluster.disk(member, 'stalled'):
            wait_for(lambda: b'ends early' in subprocess.run(save, capture_output=True).stderr, 'save warns')
        self.assertIn(f'({member.name}) ends early', replay(saved)['headline'])

    def test_the_requests_of_zookeepers_clients_are_counted(self):
        cluster = FaultyCluster(self, ['memory'])
        member = cluster.members[0]
        address = (member.host, cluster.addresses.next_port())
        member.flags.update({'zookeeper-client-address': member.host, 'zookeeper-client-port': str(address[1])})
        cluster.start()

        def open_session():
            connection = self.enterContext(Connection(address))
            return connection.connect() and connection

        with wait_for(open_session, 'the member opens a session') as connection:
            for _ in range(1000):
                connection.call(Op.EXISTS, '/')
                connection.call(Op.PING, None)
        member.stop()
        self.assertRegex(replay(member.data)['headline'], r'^\w+ of 1\d\d\d requests failed')

    def test_followers_report_a_silent_leader(self):
        cluster = FaultyCluster(self).start()
        cluster.leader().kill()
        cluster.running()[0].kill()
        await_line(cluster.running()[0], 'late heartbeats')

    def test_a_member_that_drops_most_calls_is_not_ready(self):
        cluster = FaultyCluster(self, ['memory']).start()
        member = cluster.members[0]

        def is_unready():
            calls = [cluster.begin(member) for _ in range(100)]
            time.sleep(0.2)
            for call in calls:
                call.close()
            return member.fetch('/readyz/admission')[0] == 503

        with cluster.disk(member, 'stalled'):
            wait_for(is_unready, 'the readiness check fails')
            await_line(member, 'failed calls', lambda line: int(line['failed']) > 0)
        wait_for(lambda: member.fetch('/readyz')[0] == 200, 'the member is ready again')

    def test_a_log_that_nobody_reads_does_not_stop_the_member(self):
        member = FaultyCluster(self, ['memory']).members[0]
        reader, writer = os.pipe()
        os.write(writer, b'\n' * fcntl.fcntl(writer, fcntl.F_GETPIPE_SZ))
        member.process = subprocess.Popen(member.command(), stderr=writer)
        os.close(writer)
        with open(reader, 'rb') as log:
            member.revision()
            log.read1(1 << 20)
            member.stop()
            self.assertIn(b'log lines were dropped', log.read())

    def test_members_with_swapped_peer_ports_are_not_healthy(self):
        cluster = FaultyCluster(self).start()
        first, second, _ = cluster.members
        for member in cluster.members:
            put(member)
        cluster.kill_all()
        first.flags['listen-peer-urls'], second.flags['listen-peer-urls'] = second.peer_url, first.peer_url
        for member in cluster.members:
            member.launch()
        for member in first, second:
            wait_for(lambda member=member: 'has reached itself' in errors(member), 'the status names the addresses')
            wait_for(lambda member=member: b'peer_address' in member.fetch('/health')[1], 'the health check fails')


if __name__ == '__main__':
    unittest.main()
