#!/usr/bin/env -S python3 -B
"""Clients that do not read or do not finish cannot exhaust a member's memory or descriptors.

    backpressure_test.py LOCKSTEPD [unittest arguments]

Each flood would need more memory than the member may have. Afterwards the member must still serve other clients.
"""
import collections
import itertools
import json
import os
import resource
import ssl
import struct
import sys
import unittest

from clients import (DATA, END_STREAM, HEADERS, PING, RST_STREAM, Http2, WebSocket, frame, grpc_message, hpack_string,
                     post, proto, read_response)
from server import Server, b64, skips, wait_for

LOCKSTEPD = os.path.abspath(sys.argv.pop(1))
MIB = 1 << 20
# Sanitizers cannot run under a memory cap.
CAP = {} if os.environ.get('SANITIZED') else {resource.RLIMIT_DATA: 300 * MIB}
RANGE, WATCH = '/etcdserverpb.KV/Range', '/etcdserverpb.Watch/Watch'
CREATE = proto(f1=proto(f1=b'k'))


class FloodTest(unittest.TestCase):
    def setUp(self):
        self.member = member = Server(self, LOCKSTEPD, {'auto-tls': 'true'}, CAP)
        member.flags['listen-client-urls'] += f',https://{member.host}:{member.tls_port}'
        member.start()
        self.ports = member.port, member.peer_port, member.metrics_port

    def tearDown(self):
        # After every test, the member must serve small requests at once. It must serve a large one as soon as it has
        # closed the stalled connections.
        member = self.member
        try:
            wait_for(member.is_idle, 'the member has done all that the test asked of it')
            for port in self.ports:
                self.assertEqual(member.fetch('/version', port=port)[0], 200)
            member.put('small', 'value')
            wait_for(self.serves_large_values, 'a large value can be written and read')
        finally:
            member.check_alive()

    def serves_large_values(self):
        request = {'key': b64('large'), 'value': b64(bytes(MIB // 2))}
        try:
            return all(self.member.fetch(path, json.dumps(request))[0] == 200
                       for path in ('/v3/kv/put', '/v3/kv/range'))
        except ConnectionError:
            return self.member.check_alive()

    def flood(self, connection, chunks):
        """Sends `chunks` until the member stops reading or closes the connection."""
        connection.settimeout(0.1)
        for chunk in map(memoryview, chunks):
            while chunk:
                try:
                    chunk = chunk[connection.send(chunk):]
                except TimeoutError:
                    if self.member.is_idle():
                        return
                except OSError:
                    return

    def connect_tls(self):
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        connection = context.wrap_socket(self.member.connect(self.member.tls_port))
        self.addCleanup(connection.close)
        return connection

    def test_pipelined_requests_that_are_never_read(self):
        for connection in [self.member.connect(port) for port in self.ports] + [self.connect_tls()]:
            self.flood(connection, itertools.repeat(b'GET /metrics HTTP/1.1\r\nHost: localhost\r\n\r\n' * 1000, 1000))

    def test_pipelined_requests_are_all_answered_in_order(self):
        self.member.put('k', 'v')
        requests = post('/v3/kv/range', {'key': b64('k')}, 'X-Padding: ' + 'x' * 500 + '\r\n')
        for connection in self.member.connect(), self.connect_tls():
            connection.sendall((requests + b'GET /none HTTP/1.1\r\nHost: localhost\r\n\r\n') * 150)
            with connection.makefile('rb') as file:
                self.assertEqual([read_response(file)[0] for _ in range(300)], [200, 404] * 150)

    def test_http2_pages_without_a_window(self):
        for port in self.ports:
            client = Http2(self.member.connect(port), window=0)
            self.flood(client.socket, [b''.join(client.open('/metrics', 'GET') for _ in range(20000))])

    def test_refused_watches_that_are_never_read(self):
        refused = grpc_message(proto(f1=proto(f1=b'b', f2=b'a')))
        for connection in self.member.connect(), self.connect_tls():
            client = Http2(connection, window=0)
            head = client.open(WATCH)
            self.flood(connection, [head] + [client.data(refused * 10000)] * 400)

    def test_refused_watches_and_pings_on_a_websocket_that_is_never_read(self):
        refused = json.dumps({'create_request': {'key': b64('b'), 'range_end': b64('a')}}).encode()
        for message in WebSocket.frame(refused), WebSocket.frame(bytes(125), WebSocket.PING):
            client = WebSocket(self.member.connect(), '/v3/watch')
            self.assertEqual(client.status, 101)
            self.flood(client.socket, itertools.repeat(message * 1000, 4000))

    def test_calls_and_pings_whose_errors_are_never_read(self):
        client = Http2(self.member.connect())
        # The first call adds a long token header to the HPACK table. The other calls refer to it with a single byte.
        first = client.open(WATCH, more=b'\x40' + hpack_string('token') + hpack_string('t' * 4000))
        calls = (b''.join(client.open(WATCH, more=b'\xbe') for _ in range(1000)) for _ in range(65))
        self.flood(client.socket, itertools.chain([first], calls))
        self.flood(Http2(self.member.connect()).socket, itertools.repeat(frame(PING, 0, 0, bytes(8)) * 1000, 1000))

    def test_unfinished_grpc_messages(self):
        unfinished = grpc_message(bytes(MIB))[:-1000]
        client = Http2(self.member.connect())
        self.flood(client.socket, (client.open(RANGE) + client.data(unfinished) for _ in range(350)))

    def test_unfinished_bodies_on_many_connections(self):
        body = bytes(3 * MIB)
        message = WebSocket.frame(body)[:-1]
        for _ in range(110):
            head = b'POST /v3/kv/put HTTP/1.1\r\nHost: localhost\r\nContent-Length: 4000000\r\n\r\n'
            self.flood(self.member.connect(), [head, body])
            self.flood(WebSocket(self.member.connect(), '/v3/watch').socket, [message])

    def test_unfinished_hellos_on_the_peer_port(self):
        for _ in range(100):
            connection = self.member.connect(self.member.peer_port)
            self.flood(connection, [struct.pack('<IB3xII', 0, 1, 4 * MIB, 0), bytes(100000)])

    def test_large_responses_that_are_never_read(self):
        self.member.put('k', bytes(MIB))
        client = Http2(self.member.connect(), window=0)
        client.socket.sendall(b''.join(client.call(RANGE, proto(f1=b'k')) for _ in range(500)))
        for _ in range(150):
            self.member.connect().sendall(post('/v3/kv/range', {'key': b64('k')}) * 10)

    def test_large_responses_all_reach_a_client_that_reads(self):
        self.member.put('k', bytes(MIB))
        client = Http2(self.member.connect())
        client.socket.sendall(b''.join(client.call(RANGE, proto(f1=b'k')) for _ in range(400)))
        sizes, ended = collections.Counter(), 0
        while ended < 400:
            kind, flags, stream, payload = client.read()
            sizes[stream] += len(payload) if kind == DATA else 0
            ended += kind == HEADERS and flags & END_STREAM
        self.assertEqual(sum(size > MIB for size in sizes.values()), 400)

    def test_watchers_that_never_read(self):
        create = {'create_request': {'key': b64('k')}}
        reader = WebSocket(self.member.connect(), '/v3/watch')
        reader.send(**create)
        reader.receive()
        client = Http2(self.member.connect(), window=0)
        for _ in range(40):
            client.socket.sendall(client.call(WATCH, CREATE, end=False))
            client.socket.sendall(client.open('/v3/watch', content_type='application/json') +
                                  client.data(json.dumps(create).encode(), end=True))
            self.member.connect().sendall(post('/v3/watch', create))
            WebSocket(self.member.connect(), '/v3/watch').send(**create)
        for _ in range(20):
            revision = self.member.put('k', bytes(MIB // 4))['header']['revision']
            self.assertEqual(reader.receive()['result']['events'][0]['kv']['mod_revision'], revision)

    def test_one_large_event_reaches_every_watcher_that_reads(self):
        client = Http2(self.member.connect())
        client.socket.sendall(b''.join(client.call(WATCH, CREATE, end=False) for _ in range(400)))
        sizes = collections.Counter()

        def read_until_each_has(size):
            waiting = set(range(1, 800, 2))
            while waiting:
                kind, flags, stream, payload = client.read()
                self.assertFalse(kind == RST_STREAM or (kind == HEADERS and flags & END_STREAM))
                sizes[stream] += len(payload) if kind == DATA else 0
                if sizes[stream] >= size:
                    waiting.discard(stream)

        read_until_each_has(1)
        self.member.put('k', bytes(MIB))
        read_until_each_has(MIB)

    def test_a_watcher_that_stays_behind_holds_only_its_lag(self):
        watches, value = 10, bytes(100000)
        client = Http2(self.member.connect(), window=65535)
        client.socket.sendall(client.open(WATCH) + client.data(grpc_message(CREATE) * watches))
        while client.read()[0] != DATA:
            pass
        received = 0
        for puts in range(1, 350):
            self.member.put('k', value)
            while received < (puts - 1) * watches * len(value):
                kind, _, stream, payload = client.read()
                if kind == DATA and payload:
                    received += len(payload)
                    client.socket.sendall(client.grant(stream, len(payload)))

    @unittest.skipUnless(CAP, 'needs a memory cap')
    def test_a_changed_memory_limit_takes_effect(self):
        member, limit = self.member, CAP[resource.RLIMIT_DATA]
        for mib in 240, 300:
            resource.prlimit(member.process.pid, resource.RLIMIT_DATA, (mib * MIB, limit))
            pool = (mib - 96) * MIB
            wait_for(lambda pool=pool: member.metric('lockstep_memory_pool_bytes') == pool, 'the pool is resized')
            self.assertEqual(member.metric('etcd_server_quota_backend_bytes'), pool // 3)

    @unittest.skipUnless(CAP, 'needs a memory cap')
    def test_a_full_member_says_that_it_displaces_clients_and_answers_probes(self):
        member, clients = self.member, []
        hoarder = WebSocket(member.connect(), '/v3/watch')
        while not member.metric('lockstep_client_buffer_refusals_total'):
            for _ in range(20):
                hoarder.send(create_request={'key': b64(bytes(500_000))})
                hoarder.receive()
        while 'a new connection needed its place' not in member.log():
            self.assertLess(len(clients), 900)
            clients.append(client := Http2(member.connect()))
            client.socket.sendall(client.call(WATCH, CREATE, end=False))
            hoarder.socket.sendall(hoarder.frame(b'', WebSocket.PONG))
        self.assertGreater(member.metric('lockstep_client_connections_closed_total{reason="no_room"}'), 0)
        self.assertIn('refused a client, because memory is short', member.log())
        probe = member.connect()
        for _ in range(5):
            Http2(member.connect())
        probe.sendall(b'GET /readyz HTTP/1.1\r\nHost: localhost\r\n\r\n')
        self.assertEqual(read_response(probe.makefile('rb'))[0], 200)

    @unittest.skipUnless(CAP, 'the limit on watches follows from the memory cap')
    def test_watches_are_refused_beyond_their_memory_limit(self):
        client = WebSocket(self.member.connect(), '/v3/watch')
        for number in range(3000):
            client.send(create_request={'key': b64(b'%060000d' % number)})
            result = client.receive()['result']
            if result.get('canceled'):
                break
        self.assertIn('--max-watch-bytes', result.get('cancel_reason', ''))
        other = WebSocket(self.member.connect(), '/v3/watch')
        other.send(create_request={'key': b64('k')})
        self.assertNotIn('canceled', other.receive()['result'])

    def test_a_call_is_cancelled_when_its_client_goes_away(self):
        member = self.member
        member.call('lock/lock', name=b64('l'), lease=member.call('lease/grant', TTL=600)['ID'])
        lock = {'name': b64('l'), 'lease': member.call('lease/grant', TTL=600, ID=7)['ID']}

        def waiters():
            return int(member.call('kv/range', key=b64('l/'), range_end=b64('l0'), count_only=True)['count']) - 1

        def http1(pipelined):
            connection = member.connect()
            connection.sendall(post('/v3/lock/lock', lock) +
                               b'GET /version HTTP/1.1\r\nHost: localhost\r\n\r\n' * pipelined)
            return connection

        def http2():
            client = Http2(member.connect())
            client.socket.sendall(client.call('/v3lockpb.Lock/Lock', proto(f1=b'l') + b'\x10\x07'))
            return client

        def websocket():
            client = WebSocket(member.connect(), '/v3/lock/lock')
            client.send(**lock)
            return client

        # A Lock call that is cancelled by a disconnect must delete its key. With http1(1500), the client has sent so
        # much that the member has stopped reading from its connection.
        for connect in lambda: http1(0), lambda: http1(1500), http2, websocket:
            client = connect()
            wait_for(lambda: waiters() == 1, 'the call waits for the lock')
            client.close()
            wait_for(lambda: waiters() == 0, 'the call is cancelled')


class DescriptorTest(unittest.TestCase):
    def test_idle_clients_leave_descriptors_for_storage_peers_and_probes(self):
        hard = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
        flags = {'storage-engine': 'disk', 'snapshot-count': 20}
        member = Server(self, LOCKSTEPD, flags, {resource.RLIMIT_NOFILE: 1024}).start()
        writer = member.connect()
        idle = [member.connect() for _ in range(1100)]
        wait_for(lambda: 'not accepting new clients' in member.log(), 'the member stops accepting clients')
        for port in member.peer_port, member.metrics_port:
            for _ in range(200):
                idle.append(member.connect(port))
                idle[-1].sendall(b'GET /version HTTP/1.1\r\nHost: localhost\r\n\r\n')
        with writer.makefile('rb') as file:
            for number in range(200):
                writer.sendall(post('/v3/kv/put', {'key': b64(str(number)), 'value': b64(os.urandom(10000))}))
                self.assertEqual(read_response(file)[0], 200)
                self.assertLessEqual(len(os.listdir(f'/proc/{member.process.pid}/fd')), 1024 - 256)
        for port in member.peer_port, member.metrics_port:
            self.assertEqual(member.fetch('/health', port=port)[0], 200)
        for connection in idle:
            connection.close()
        member.put('new', 'client')


if __name__ == '__main__':
    skips.main(warnings='ignore')
