#!/usr/bin/env -S python3 -B
"""Plays incidents on real members, and compares the report of `lockstep replay` with what their clients saw."""
import json
import os
import resource
import signal
import socket
import subprocess
import time
import unittest
import urllib.parse

from faulty_cluster import FaultyCluster, encode, put, wait_for
from servers import Server
from wire import NO_AUTH, NO_NODE, Connection, Op, Request

SECRET = 'confidential'


def lockstep(verb: str, cluster: FaultyCluster, *options: str) -> str:
    """Stops the members, and runs a verb on their recordings."""
    for member in cluster.members:
        member.stop()
    command = [os.environ['LOCKSTEP'], verb, *options, *(member.data for member in cluster.members)]
    return subprocess.check_output(command, text=True)


def headline(cluster: FaultyCluster) -> str:
    return str(json.loads(lockstep('replay', cluster, '--json').splitlines()[-1])['summary']['headline'])


def await_log(member: Server, words: str) -> None:
    wait_for(lambda: words in member.log(), f'{member} logs {words!r}')


class ReplayTest(unittest.TestCase):
    def assert_no_secret(self, cluster: FaultyCluster) -> None:
        for file in cluster.directory.rglob('*.recording'):
            for text in SECRET, encode(SECRET):
                self.assertNotIn(text.encode(), file.read_bytes())

    def test_each_refused_call_is_counted_once_wherever_it_is_refused(self) -> None:
        cluster = FaultyCluster(self, ['memory']).start()
        member = cluster.members[0]
        for path, request in (('user/add', {'name': 'root', 'password': SECRET}), ('role/add', {'name': 'root'}),
                              ('user/grant', {'user': 'root', 'role': 'root'}), ('enable', {})):
            self.assertIn('header', member.call('auth/' + path, request))
        for _ in range(20):
            self.assertEqual(put(member, SECRET, SECRET)['message'], 'etcdserver: user name is empty')
        self.assertIn('message', member.call('auth/authenticate', {'name': SECRET, 'password': SECRET}))
        with self.assertRaisesRegex(AssertionError, 'ended a watch'):
            next(member.watch({'key': encode(SECRET)}))
        statuses = [member.fetch('/v3/kv/put', f'{{"key": {SECRET}}}')[0], member.fetch('/v3/' + SECRET, '{}')[0],
                    member.fetch('/v3/kv/put', '{}', headers={'Host': SECRET})[0],
                    member.fetch('/v3/kv/put', '{}', headers={'Origin': 'https://' + SECRET})[0],
                    member.fetch('/v3/kv/put', '{}', headers={'Padding': SECRET * 2000})[0]]
        self.assertEqual(statuses, [400, 404, 421, 403, 431])
        text = headline(cluster)
        self.assertRegex(text, r'^27 of \d+ requests failed \(etcdserver: user name is empty')
        self.assertRegex(text, r'Likely causes.* refused 21 requests during [^(]*\(etcdserver: user name is empty\)')
        self.assert_no_secret(cluster)

    def test_refusals_that_are_no_errors_of_a_call_are_counted(self) -> None:
        cluster = FaultyCluster(self, ['memory']).start()
        member = cluster.members[0]
        for _ in range(3):
            revision = put(member)['header']['revision']
        self.assertIn('header', member.call('kv/compaction', {'revision': revision}))
        with self.assertRaisesRegex(AssertionError, 'ended a watch'):
            next(member.watch({'key': encode('k'), 'start_revision': 1}))
        self.assertNotIn('TTL', member.call('lease/keepalive', {'ID': 5})['result'])
        with socket.create_connection((member.host, member.port), timeout=30) as connection:
            connection.sendall(b'\x16\x03\x01')
            self.assertIn(b' 400 ', connection.recv(100))
        text = headline(cluster)
        self.assertRegex(text, r'^3 of \d+ requests failed')
        for reason in 'has been compacted', 'lease not found', 'HTTP status 400':
            self.assertIn(reason, text)

    def test_a_paused_member_does_not_vouch_for_its_clients(self) -> None:
        cluster = FaultyCluster(self).start()
        member, leader = cluster.follower(), cluster.leader()
        member.process.send_signal(signal.SIGSTOP)
        self.addCleanup(member.process.send_signal, signal.SIGCONT)
        time.sleep(5)
        member.process.send_signal(signal.SIGCONT)
        for each in leader, member:
            each.call_until_answered('kv/put', {'key': encode('k')})
        self.assertIn('A paused member sees neither', headline(cluster))

    def test_zookeepers_refusals_are_counted_and_its_ordinary_errors_are_not(self) -> None:
        cluster = FaultyCluster(self, ['memory'])
        member = cluster.members[0]
        address = (member.host, cluster.addresses.next_port())
        member.flags.update({'zookeeper-client-address': member.host, 'zookeeper-client-port': str(address[1])})
        cluster.start()
        self.assertTrue(member.settle())
        path = '/' + SECRET
        with Connection(address) as connection:
            self.assertTrue(connection.connect())
            self.assertEqual(connection.call(Op.GET_DATA, path).error, NO_NODE)
            connection.call(Op.CREATE, path, acl=[(31, 'digest', SECRET + ':x')])
            for op in Op.GET_DATA, Op.SET_DATA:
                self.assertEqual(connection.call(op, path).error, NO_AUTH)
            connection.call(Op.MULTI, steps=[Request(Op.CREATE, '/other'), Request(Op.SET_DATA, path)])
        self.assertRegex(headline(cluster), r"^3 of \d+ requests failed \(the node's ACL does not permit the request\)")
        self.assert_no_secret(cluster)

    def test_a_leader_without_file_descriptors_is_named_in_the_text_and_on_the_page(self) -> None:
        cluster = FaultyCluster(self).start()
        member = cluster.leader()
        limits = resource.prlimit(member.process.pid, resource.RLIMIT_NOFILE)
        resource.prlimit(member.process.pid, resource.RLIMIT_NOFILE, (4, limits[1]))
        call = cluster.begin(member, request={'key': encode('k')})
        await_log(member, 'not accepting new clients')
        self.enterContext(socket.create_connection((member.host, urllib.parse.urlsplit(member.peer_url).port)))
        await_log(member, 'cannot take a connection at the peer port')
        resource.prlimit(member.process.pid, resource.RLIMIT_NOFILE, limits)
        self.assertEqual(call.recv(8), b'HTTP/1.1')
        self.assertRegex(headline(cluster),
                         rf'Likely cause.*\({member.name}\) refused \d+ request.*accepted no connections.*descriptors')
        page = cluster.directory / 'incident.html'
        lockstep('view', cluster, f'--output={page}')
        for text in lockstep('replay', cluster), page.read_text():
            self.assertIn(f'({member.name}) logs a warning: not accepting new clients', text)

    def test_failing_syncs_are_named_instead_of_the_silence_that_follows(self) -> None:
        cluster = FaultyCluster(self).start()
        member, other = cluster.leader(), cluster.follower()
        put(member)
        with cluster.disk(member, 'failing'):
            cluster.begin(member)
            await_log(member, 'disk error')
            for _ in range(50):
                other.call_until_answered('kv/put', {'key': encode('k')})
                time.sleep(0.1)
            member.kill()
        text = headline(cluster)
        self.assertRegex(text, rf'the disk of member \S+ \({member.name}\) was full or failed.*Input/output')
        self.assertNotIn('down, paused or cut off', text)

    def test_calls_that_fail_while_the_recording_is_suspended_are_counted_after_it(self) -> None:
        cluster = FaultyCluster(self).start()
        member = cluster.follower()
        with cluster.disk(member, 'failing'):
            await_log(member, 'the recording is suspended')
            for _ in range(30):
                self.assertIn('message', member.call('kv/put', {}))
        wait_for(lambda: any(b'key is not provided' in file.read_bytes() for file in member.data.rglob('*.recording')),
                 'the member records the refusals')
        self.assertIn('key is not provided', headline(cluster))

    def test_a_member_that_exits_at_once_records_why(self) -> None:
        cluster = FaultyCluster(self, ['disk']).start()
        member = cluster.members[0]
        put(member)
        wait_for(lambda: any(file.stat().st_size for file in member.data.rglob('*.recording')), 'the member records')
        with cluster.disk(member, 'failing'):
            cluster.begin(member, 'maintenance/defragment', {})
            wait_for(lambda: not member.is_running(), 'the member exits')
        self.assertIn('logs an error: storage engine error', lockstep('replay', cluster))


if __name__ == '__main__':
    unittest.main()
