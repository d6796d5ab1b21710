#!/usr/bin/env -S python3 -B
"""WebSockets (compared with etcd), Unix sockets and process metrics.

    protocols_test.py LOCKSTEPD [unittest arguments]
"""
import json
import os
import struct
import subprocess
import sys
import time
import unittest

from clients import WebSocket
from server import TIMEOUT, Server, b64, wait_for

LOCKSTEPD = os.path.abspath(sys.argv.pop(1))


def without_ids(response):
    """Removes the fields that differ between clusters."""
    header = response.get('result', response)['header']
    for name in 'cluster_id', 'member_id', 'raft_term':
        header.pop(name, None)
    return response


class WebSocketTest(unittest.TestCase):
    def transcript(self, program):
        member = Server(self, program).start()
        watch = WebSocket(member.connect(), '/v3/watch')
        lines = [watch.status, watch.headers['sec-websocket-accept']]

        def receive(client):
            lines.append(without_ids(client.receive()))

        watch.send(create_request={'key': b64('a'), 'prev_kv': True})
        receive(watch)
        for value in 'short', 'medium' * 100, 'long' * 10000:
            member.put('a', value)
            receive(watch)
        # The client creates a second watch on the open stream, in two fragments with a ping between them.
        create = json.dumps({'create_request': {'key': b64('b' * 300)}}).encode()
        watch.socket.sendall(watch.frame(create[:9], final=False) + watch.frame(b'hello', watch.PING) +
                             watch.frame(create[9:], opcode=0))
        lines.append(watch.read())
        receive(watch)
        watch.send(cancel_request={'watch_id': 0})
        receive(watch)
        member.put('a', 'unseen')
        member.put('b' * 300, 'seen')
        receive(watch)
        watch.socket.sendall(watch.frame(struct.pack('>H', 1000), watch.CLOSE))
        lines.append(watch.read())

        member.call('lease/grant', TTL=60, ID=7)
        keepalive = WebSocket(member.connect(), '/v3/lease/keepalive')
        for _ in range(2):
            keepalive.send(ID=7)
            receive(keepalive)
        return lines

    def test_streams_match_etcd(self):
        self.assertEqual(self.transcript(LOCKSTEPD), self.transcript('etcd'))

    def test_a_unary_call_answers_and_closes(self):
        member = Server(self, LOCKSTEPD).start()
        member.put('a', bytes(1 << 20))
        for request, expected in ({'key': b64('a')}, 'kvs'), ({}, 'error'), ({'key': 1.5}, 'error'):
            client = WebSocket(member.connect(), '/v3/kv/range')
            client.send(**request)
            self.assertIn(expected, client.receive())
            self.assertEqual(client.read(), (client.CLOSE, struct.pack('>H', 1000)))

    def test_protocol_errors_close_with_their_code(self):
        member = Server(self, LOCKSTEPD).start()
        for data, code in ((b'\x81\x02{}', 1002), (WebSocket.frame(b'{}', opcode=0), 1002),
                           (WebSocket.frame(b'', opcode=3), 1002), (WebSocket.frame(bytes(126), WebSocket.PING), 1002),
                           (struct.pack('>BBQI', 0x81, 255, 1 << 63, 0), 1009)):
            client = WebSocket(member.connect(), '/v3/watch')
            client.socket.sendall(data)
            opcode, payload = client.read()
            self.assertEqual((opcode, payload[:2]), (client.CLOSE, struct.pack('>H', code)), data[:10])

    def test_tokens_and_origins(self):
        member = Server(self, LOCKSTEPD, {'bcrypt-cost': 4, 'cors': '*'}).start()
        member.call('auth/user/add', name='root', password='secret')
        member.call('auth/role/add', name='root')
        member.call('auth/user/grant', user='root', role='root')
        member.call('auth/enable')
        token = member.call('auth/authenticate', name='root', password='secret')['token']
        for head, is_allowed in (('', False), (f'Authorization: {token}\r\n', True),
                                 (f'Origin: http://a\r\nSec-WebSocket-Protocol: Bearer, {token}\r\n', True),
                                 (f'Cookie: a=b; token={token}\r\n', True),
                                 (f'Origin: http://a\r\nCookie: token={token}\r\n', False)):
            client = WebSocket(member.connect(), '/v3/watch', head)
            self.assertEqual(client.headers.get('sec-websocket-protocol'), 'Bearer' if 'Bearer' in head else None)
            client.send(create_request={'key': b64('a')})
            self.assertEqual('canceled' not in client.receive()['result'], is_allowed, head)

        member = Server(self, LOCKSTEPD, {'cors': 'http://a'}).start()
        for origin, status in ('http://a', 101), ('http://b', 403):
            self.assertEqual(WebSocket(member.connect(), '/v3/watch', f'Origin: {origin}\r\n').status, status)


class UnixSocketTest(unittest.TestCase):
    def run_in(self, member, *command):
        result = subprocess.run(command, cwd=member.directory, capture_output=True, text=True, timeout=2 * TIMEOUT,
                                env={**os.environ, 'ETCDCTL_API': '3'})
        self.assertEqual(result.returncode, 0, result.stderr)
        return result.stdout

    def etcdctl(self, member, *arguments):
        if 'auto-tls' in member.flags:
            arguments += (f'--cacert={member.flags["data-dir"]}/fixtures/client/cert.pem',)
        return self.run_in(member, 'etcdctl', '--endpoints=' + member.flags['advertise-client-urls'],
                           f'--dial-timeout={TIMEOUT}s', f'--command-timeout={TIMEOUT}s', *arguments)

    def member(self, scheme, number, cluster, directory=None):
        client, peer = f'{scheme}://localhost:{number}1', f'{scheme}://localhost:{number}2'
        flags = {'listen-client-urls': client, 'advertise-client-urls': client, 'listen-peer-urls': peer,
                 'initial-advertise-peer-urls': peer, 'listen-metrics-urls': f'unix://metrics{number}.sock',
                 'initial-cluster': ','.join(f'm{n}={scheme}://localhost:{n}2' for n in cluster)}
        if scheme == 'unixs':
            flags.update({'auto-tls': 'true', 'peer-auto-tls': 'true'})
        return Server(self, LOCKSTEPD, flags, directory=directory, name=f'm{number}')

    def test_a_cluster_runs_and_grows_on_unix_sockets(self):
        for scheme in 'unix', 'unixs':
            first = self.member(scheme, 1, [1]).start()
            self.etcdctl(first, 'put', 'k', scheme)
            self.etcdctl(first, 'member', 'add', 'm2', f'--peer-urls={scheme}://localhost:22')
            second = self.member(scheme, 2, [1, 2], first.directory)
            second.flags['initial-cluster-state'] = 'existing'
            second.start()
            wait_for(lambda: 'true' not in self.etcdctl(first, 'member', 'list'), 'the new member votes')
            self.assertEqual(self.etcdctl(second, 'get', 'k', '--print-value-only'), scheme + '\n')
            health = self.run_in(first, 'curl', '-sS', '--unix-socket', 'metrics2.sock', 'localhost/health')
            self.assertIn('"true"', health)

    def test_only_a_stale_socket_file_is_replaced(self):
        member = Server(self, LOCKSTEPD)
        path = member.directory + '/client.sock'
        member.flags['listen-client-urls'] = 'unix://' + path
        member.start().kill()
        self.assertTrue(os.path.exists(path))
        member.start()
        rival = Server(self, LOCKSTEPD, {'listen-client-urls': 'unix://' + path})
        self.assertNotEqual(rival.launch().process.wait(TIMEOUT), 0)
        self.assertIn('Address already in use', rival.log())
        self.assertIn('etcdserver', self.run_in(member, 'curl', '-sS', '--unix-socket', path, 'localhost/version'))
        member.process.terminate()
        member.process.wait(TIMEOUT)
        self.assertFalse(os.path.exists(path))
        with open(path, 'w') as file:
            file.write('data')
        self.assertNotEqual(member.launch().process.wait(TIMEOUT), 0)
        self.assertEqual(os.path.getsize(path), 4)


class MetricsTest(unittest.TestCase):
    def test_the_start_time_is_exact(self):
        before = int(time.time()) - 1
        member = Server(self, LOCKSTEPD).start()
        self.assertTrue(before <= member.metric('process_start_time_seconds') <= time.time())


if __name__ == '__main__':
    unittest.main(warnings='ignore')
