#!/usr/bin/env -S python3 -B
"""No call can exhaust a member's memory, even if it is large and a hundred clients make it without reading.

    every_call_test.py LOCKSTEPD [unittest arguments]
"""
import concurrent.futures
import contextlib
import json
import os
import pathlib
import re
import resource
import sys
import unittest
from collections.abc import Callable, Iterator
from typing import Any

from clients import DATA, END_STREAM, HEADERS, Http2, WebSocket, grpc_message, post, proto, varint
from server import Server, b64, wait_for

ROOT = pathlib.Path(__file__).resolve().parents[3]
sys.path.append(str(ROOT / 'server/zookeeper/tests'))
from wire import CREATED, NO_NODE, Connection, Op, Request, connect_request, pack_buffer  # noqa: E402

LOCKSTEPD = os.path.abspath(sys.argv.pop(1))
# Sanitizers cannot run under a memory cap.
CAP = {} if os.environ.get('SANITIZED') else {resource.RLIMIT_DATA: 300 << 20}
CLIENTS = 100
KEYS = 37
VALUE = b'v' * 1_000_000
NAME = 'n' * 30_000
PATHS = {f'/{service}/{method}': path for path, service, method in
         re.findall(r'\{"(\S+)", "(\S+)\.(\w+)"\}', (ROOT / 'server/etcd/gateway/paths.cc').read_text())}

# The key of a field consists of its name and its number.
Message = dict[str, Any]
ALL = {'key 1': b'k', 'range_end 2': b'l'}
WATCH = {'create_request 1': {**ALL, 'start_revision 3': 1, 'prev_kv 6': True}}
LEADER = {'leader 1': {'key 2': b'e/1', 'rev 3': 2, 'lease 4': 1}}
# The requests of the other methods have no field that can be large.
REQUESTS: dict[str, Message] = {
    'Range': ALL,
    'RangeStream': ALL,
    'Put': {'key 1': b'k0', 'value 2': VALUE, 'prev_kv 4': True},
    'DeleteRange': {**ALL, 'prev_kv 3': True},
    'Txn': {'success 2': [{'request_put 2': {'key 1': b'k0', 'ignore_value 5': True}}, {'request_range 1': ALL}]},
    'Watch': WATCH,
    'LeaseTimeToLive': {'ID 1': 1, 'keys 2': True},
    'LeaseKeepAlive': {'ID 1': 1},
    'LeaseRevoke': {'ID 1': 1},
    'MemberAdd': {'peerURLs 1': [NAME], 'isLearner 2': True},
    'MemberUpdate': {'peerURLs 2': [NAME]},
    'Downgrade': {'version 2': NAME},
    **dict.fromkeys(('Authenticate', 'UserAdd', 'UserGet', 'UserDelete', 'UserChangePassword', 'UserRevokeRole',
                     'RoleAdd'), {'name 1': NAME}),
    'UserGrantRole': {'role 2': NAME},
    **dict.fromkeys(('RoleGet', 'RoleDelete'), {'role 1': NAME}),
    'RoleGrantPermission': {'name 1': NAME, 'perm 2': {'key 2': VALUE}},
    'RoleRevokePermission': {'role 1': NAME, 'key 2': VALUE},
    'Lock': {'name 1': VALUE[:100_000]},
    'Unlock': {'key 1': VALUE},
    'Campaign': {'name 1': b'c', 'value 3': VALUE[:700_000]},
    'Proclaim': {**LEADER, 'value 2': VALUE},
    **dict.fromkeys(('Leader', 'Observe'), {'name 1': b'e'}),
    'Resign': LEADER,
}


def to_json(value: Any) -> Any:
    if isinstance(value, dict):
        return {key.split()[0]: to_json(field) for key, field in value.items()}
    if isinstance(value, list):
        return list(map(to_json, value))
    return b64(value) if isinstance(value, bytes) else value


def to_protobuf(message: Message) -> bytes:
    def field(number: int, value: Any) -> bytes:
        if isinstance(value, list):
            return b''.join(field(number, element) for element in value)
        if isinstance(value, int):
            return varint(number << 3) + varint(value)
        data = to_protobuf(value) if isinstance(value, dict) else value.encode() if isinstance(value, str) else value
        return varint(number << 3 | 2) + varint(len(data)) + data

    return b''.join(field(int(key.split()[1]), value) for key, value in message.items())


class EveryCallTest(unittest.TestCase):
    def setUp(self) -> None:
        self.member = member = Server(self, LOCKSTEPD, limits=CAP)
        member.flags.update({'zookeeper-client-address': member.host, 'zookeeper-client-port': str(member.tls_port),
                             'zookeeper-max-client-connections': '0'})
        member.start()
        self.addCleanup(member.check_alive)

    def fill(self) -> None:
        self.member.call('lease/grant', ID=1, TTL=3600)
        self.member.call('election/campaign', name=b64('e'), lease=1, value=b64(VALUE[:700_000]))
        for number in range(KEYS):
            self.member.put(f'k{number}', VALUE)
        for number in range(3):
            self.member.call('kv/put', key=b64(VALUE[number:]), lease=1)
        self.member.call('auth/role/add', name=NAME)
        self.member.call('auth/role/grant', **to_json(REQUESTS['RoleGrantPermission']))

    @contextlib.contextmanager
    def clients(self, name: str, connect: Callable[[], Any], send: Callable[[Any], Any]) -> Iterator[None]:
        print(name, file=sys.stderr)
        clients = [connect() for _ in range(CLIENTS)]
        for client in clients:
            with contextlib.suppress(ConnectionError):
                send(client)
        yield
        wait_for(self.member.is_idle, f'the member has done what it can for {name}')
        self.member.call('kv/range', key=b64('small'))
        for client in clients:
            client.close()
        wait_for(self.member.is_idle, f'the member has ended the calls of {name}')

    def free_space(self) -> None:
        revision = self.member.call('kv/deleterange', key=b64('c'), range_end=b64('d'))['header']['revision']
        for alarm in self.member.call('maintenance/alarm').get('alarms', []):
            self.member.fetch('/v3/kv/compaction', json.dumps({'revision': revision}))
            self.member.call('maintenance/alarm', action='DEACTIVATE', **alarm)

    def requests(self, methods: list[str]) -> Iterator[tuple[str, Message]]:
        """Yields calls that read the history first, and calls that remove data last."""
        self.assertGreater(len(methods), 45)
        self.fill()
        for method in sorted(methods, key=lambda name: (bool(re.search('Delete|Revoke|Resign', name)),
                                                        'Watch' not in name)):
            yield method, REQUESTS.get(method.rpartition('/')[2], {})
            self.free_space()

    def test_grpc(self) -> None:
        for method, request in self.requests([*PATHS, '/etcdserverpb.KV/RangeStream']):
            data = to_protobuf(request)
            with self.clients(method, lambda: Http2(self.member.connect(), window=0),
                              lambda client: client.socket.sendall(client.call(method, data))):
                pass

    def test_json(self) -> None:
        for method, request in self.requests([*PATHS]):
            data = post('/v3' + PATHS[method], to_json(request))
            with self.clients(method, self.member.connect, lambda client: client.sendall(data)):
                pass

    def test_json_watchers_of_a_large_deletion(self) -> None:
        self.fill()
        data = post('/v3/watch', to_json({'create_request 1': {**ALL, 'prev_kv 6': True}}))
        with self.clients('watchers', self.member.connect, lambda client: client.sendall(data)):
            wait_for(self.member.is_idle, 'the watches exist')
            self.member.call('kv/deleterange', **to_json(ALL))

    def test_large_json_responses_reach_clients_that_read(self) -> None:
        self.fill()
        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            answers = list(pool.map(lambda _: self.member.fetch('/v3/kv/range', json.dumps(to_json(ALL))), range(4)))
        websocket = WebSocket(self.member.connect(), '/v3/kv/range')
        self.addCleanup(websocket.close)
        websocket.send(**to_json(ALL))
        text = websocket.read()[1]
        self.assertTrue([pair['value'] for pair in json.loads(text)['kvs']] == [b64(VALUE)] * KEYS)
        self.assertTrue(answers == [(200, text)] * 4)

    def test_requests_that_grow_when_they_are_parsed(self) -> None:
        self.fill()
        ranges = proto(f2=proto(f1=proto(f1=b'k', f2=b'l') + b'\x40\x01')) * 40
        nested = proto(f2=proto(f4=proto(f2=proto(f4=ranges)) * 40))
        for data in nested * 8, nested * 40, proto(f2=proto(f1=b'')) * 390_000:
            with self.clients('nested', lambda: Http2(self.member.connect(), window=0),
                              lambda client: client.socket.sendall(client.call('/etcdserverpb.KV/Txn', data))):
                pass
        body = '{"compare":[' + '{},' * 1_300_000 + '{}]}'
        for status, text in (self.member.fetch('/v3/kv/txn', body) for _ in range(2)):
            self.assertEqual(status, 400)
            self.assertIn(b'request is too large', text)

    def test_a_list_of_all_that_the_store_can_hold(self) -> None:
        def add_role(number: int) -> bool:
            return self.member.fetch('/v3/auth/role/add', json.dumps({'name': f'{number}{NAME}'}))[0] == 200

        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            count = sum(pool.map(add_role, range(400)))
        with self.clients('roles', self.member.connect, lambda client: client.sendall(post('/v3/auth/role/list', {}))):
            self.assertGreater(count, 250)
        self.assertEqual(len(self.member.call('auth/role/list')['roles']), count)

    def test_fast_senders_of_large_requests_stay_connected(self) -> None:
        # The comparison fails, so that the writes need no space.
        txn = to_protobuf({'compare 1': {'key 3': b'k', 'version 4': 1},
                           'success 2': {'request_put 2': {'key 1': b'k', 'value 2': VALUE[:900_000]}}})

        def send(client: Http2) -> int:
            served = 0
            for _ in range(4):
                client.socket.sendall(b''.join(client.call('/etcdserverpb.KV/Txn', txn) for _ in range(2)))
                served += client.read_to_end() + client.read_to_end()
            return served

        with concurrent.futures.ThreadPoolExecutor(60) as pool:
            self.assertGreater(sum(pool.map(send, [Http2(self.member.connect()) for _ in range(60)])), 0)

    def receive(self, clients: list[Http2], size: int) -> None:
        """Checks that each client, reading at once, gets `size` bytes before its call ends."""
        def count(client: Http2) -> int:
            received = 0
            while received < size and ((frame := client.read())[0] != HEADERS or not frame[1] & END_STREAM):
                received += len(frame[3]) if frame[0] == DATA else 0
            return min(received, size)

        with concurrent.futures.ThreadPoolExecutor(len(clients)) as pool:
            self.assertEqual(list(pool.map(count, clients)), [size] * len(clients))

    def begin(self, count: int, method: str, request: Message, end: bool = True) -> list[Http2]:
        clients = [Http2(self.member.connect()) for _ in range(count)]
        for client in clients:
            client.socket.sendall(client.call(method, to_protobuf(request), end))
        return clients

    def test_a_large_value_reaches_every_observer_and_reader(self) -> None:
        self.fill()
        for method, request in (('/v3electionpb.Election/Observe', REQUESTS['Observe']),
                                ('/v3electionpb.Election/Leader', REQUESTS['Leader']),
                                ('/etcdserverpb.KV/Range', {'key 1': b'k0'})):
            self.receive(self.begin(CLIENTS, method, request), 700_000)

    def test_a_large_revision_reaches_every_watcher(self) -> None:
        self.fill()
        revision = self.member.call('kv/deleterange', key=b64('k1'), range_end=b64('k2'))['header']['revision']
        watch = {**ALL, 'start_revision 3': int(revision), 'prev_kv 6': True}
        self.receive([client for fragment in (False, True) for client in self.begin(
            10, '/etcdserverpb.Watch/Watch', {'create_request 1': {**watch, 'fragment 8': fragment}}, end=False)],
            11 * len(VALUE))

    def test_writes_that_return_most_of_the_store(self) -> None:
        self.fill()
        put = {'request_put 2': {'key 1': b'a'}}
        # The range of the second transaction cannot be read after the write.
        for operations in [{'request_range 1': ALL}, put], [{'request_range 1': {**ALL, 'limit 3': 30}}, put]:
            clients = self.begin(CLIENTS, '/etcdserverpb.KV/Txn', {'success 2': operations})
            with concurrent.futures.ThreadPoolExecutor(CLIENTS) as pool:
                self.assertGreater(max(pool.map(Http2.read_to_end, clients)), 30 * len(VALUE))

    def test_the_disk_engines_cache_fits_the_memory(self) -> None:
        self.member.stop()
        self.member.flags['storage-engine'] = 'disk'
        self.member.start()
        self.fill()
        for _ in range(10):
            self.member.call('kv/txn', success=[{'request_put': {'key': b64(f'k{number}'), 'ignore_value': True}}
                                                for number in range(KEYS)])

    def test_the_disk_engines_threads_fit_the_memory(self) -> None:
        self.member.stop()
        self.member.flags['storage-engine'] = 'disk'
        self.member.start()
        for first in range(0, 600, 20):
            puts = [{'key': b64(f'k{number}'), 'value': b64(VALUE[:50_000])} for number in range(first, first + 20)]
            self.member.call('kv/txn', success=[{'request_put': put} for put in puts])
        clients = self.begin(20, '/etcdserverpb.KV/Range', {**ALL, 'limit 3': 100})
        with concurrent.futures.ThreadPoolExecutor(len(clients)) as pool:
            self.assertGreater(max(pool.map(Http2.read_to_end, clients)), 5_000_000)
        status = pathlib.Path(f'/proc/{self.member.process.pid}/status').read_text()
        kib = {name: int(value) for name, value in re.findall(r'(VmData|VmHWM):\s+(\d+)', status)}
        if CAP:
            self.assertLess(kib['VmData'] - kib['VmHWM'], 32 << 10)

    def test_a_watcher_that_reads_is_served_beside_many_that_do_not(self) -> None:
        self.fill()
        watcher = self.begin(1, '/etcdserverpb.Watch/Watch', {'create_request 1': {'key 1': b'small'}}, end=False)[0]
        while watcher.read()[0] != DATA:
            continue
        stuck = [Http2(self.member.connect(), window=0) for _ in range(4 * CLIENTS)]
        for client in stuck:
            client.socket.sendall(client.call('/etcdserverpb.Watch/Watch', to_protobuf(WATCH), end=False))
        wait_for(lambda: self.member.metric('lockstep_memory_waiting') and self.member.is_idle(), 'memory is short')
        for number in range(20):
            self.member.put('small', f'value {number}')
            while f'value {number}'.encode() not in watcher.read()[3]:
                continue
        # Had the events waited for evictions, most of the other watchers would be gone.
        self.assertLess(self.member.metric('lockstep_client_buffer_evictions_total'), len(stuck) // 2)

    def connect(self) -> Connection:
        connection = Connection((self.member.host, self.member.tls_port))
        connection.send_bytes(pack_buffer(connect_request()))
        return connection

    def open_session(self) -> Connection:
        def is_served() -> bool:
            with self.connect() as probe:
                return probe.read_handshake() is not None

        wait_for(is_served, 'the member opens sessions')
        connection = self.connect()
        connection.read_handshake()
        return connection

    @unittest.skipUnless(CAP, 'needs a memory cap')
    def test_memory_that_deletions_strand_counts_against_the_quota(self) -> None:
        with self.open_session() as writer:
            for size in (450, 600, 750, 900, 1100, 1500, 2000):
                batches = [[f'/{size}-{batch}-{number}' for number in range(800_000 // (size + 100))]
                           for batch in range(45)]
                for paths in batches:
                    writer.call(Op.MULTI, steps=[Request(Op.CREATE, path, VALUE[:size]) for path in paths])
                if self.member.call('maintenance/alarm').get('alarms'):
                    break
                for paths in batches:
                    del paths[::12]
                    writer.call(Op.MULTI, steps=[Request(Op.DELETE, path) for path in paths])
        self.assertIn('deletions have fragmented the memory', self.member.log())

    @unittest.skipUnless(CAP, 'needs a memory cap')
    def test_all_budgets_at_once(self) -> None:
        self.fill()
        with self.open_session() as writer:
            self.assertEqual(writer.call(Op.CREATE, '/big', data=VALUE).error, 0)
        clients: list[Any] = []

        def call(count: int, method: str, data: bytes, repeat: int = 1) -> None:
            for _ in range(count):
                with contextlib.suppress(ConnectionError):
                    clients.append(client := Http2(self.member.connect(), window=0))
                    client.socket.sendall(client.open(method) + client.data(grpc_message(data) * repeat, repeat == 1))

        def send(count: int, request: Callable[[int], Request], repeat: int) -> None:
            for _ in range(count):
                with contextlib.suppress(ConnectionError):
                    clients.append(client := self.enterContext(self.connect()))
                    if client.read_handshake():
                        client.send_bytes(b''.join(client.encode(request(number)) for number in range(repeat)))

        for number in range(18):
            self.member.put(f'z{number}', VALUE)
        call(40, '/etcdserverpb.Watch/Watch', to_protobuf({'create_request 1': {'key 1': NAME}}), 20)
        send(40, lambda number: Request(Op.EXISTS, f'/{number}{NAME}', watch=True), 40)
        for _ in range(400):
            clients.append(client := self.member.connect())
            client.sendall(post('/v3/kv/put', {'key': NAME})[:-1])
        call(20, '/etcdserverpb.KV/Txn', proto(f2=proto(f4=proto(f2=proto(f1=proto(f1=b'k0'))) * 50)) * 60)
        call(2, '/etcdserverpb.KV/Range', to_protobuf(ALL))
        send(20, lambda _: Request(Op.MULTI_READ, steps=[Request(Op.GET_DATA, '/big')] * 18), 1)
        send(CLIENTS, lambda _: Request(Op.GET_DATA, '/big'), 4)
        call(5, '/etcdserverpb.Watch/Watch', to_protobuf(WATCH), 2)
        call(5, '/etcdserverpb.KV/Txn', to_protobuf(REQUESTS['Txn']))
        call(CLIENTS, '/etcdserverpb.KV/Range', to_protobuf({'key 1': b'k0'}))
        wait_for(self.member.is_idle, 'the member has done what it can')
        used = re.findall(rb'lockstep_memory_bytes{account="\w+"} (\S+)', self.member.fetch('/metrics')[1])
        self.assertEqual(len(used), 6)
        self.assertLessEqual(sum(map(float, used)), CAP[resource.RLIMIT_DATA] - (96 << 20))
        self.member.call('kv/range', key=b64('small'))
        for client in clients:
            client.close()
        wait_for(lambda: self.member.fetch('/v3/kv/range', json.dumps(to_json(ALL)))[0] == 200, 'large reads work')

    def test_zookeeper_throttles_fast_senders_of_large_writes(self) -> None:
        def send(connection: Connection) -> list[int]:
            with connection:
                return [connection.call(Op.SET_DATA, '/none', data=VALUE).error for _ in range(3)]

        with concurrent.futures.ThreadPoolExecutor(CLIENTS) as pool:
            errors = list(pool.map(send, [self.open_session() for _ in range(CLIENTS)]))
        self.assertEqual(errors, [[NO_NODE] * 3] * CLIENTS)

    def test_large_zookeeper_reads_wait_for_room(self) -> None:
        def read(connection: Connection) -> int:
            with connection:
                return len(connection.call(Op.MULTI_READ, steps=[Request(Op.GET_DATA, '/big')] * 10).value)

        readers = [self.open_session() for _ in range(20)]
        self.assertEqual(readers[0].call(Op.CREATE, '/big', data=VALUE).error, 0)
        with concurrent.futures.ThreadPoolExecutor(len(readers)) as pool:
            self.assertEqual(list(pool.map(read, readers)), [10] * len(readers))

    def test_listings_of_a_few_long_names_wait_for_room(self) -> None:
        self.assert_listings_wait_for_room([Request(Op.GET_CHILDREN, '/big')])

    def test_listings_between_writes_wait_for_room(self) -> None:
        self.assert_listings_wait_for_room([Request(Op.SET_DATA, '/big'), Request(Op.GET_CHILDREN, '/big')] * 2)

    def assert_listings_wait_for_room(self, requests: list[Request]) -> None:
        readers = [self.enterContext(self.open_session()) for _ in range(30)]
        self.assertEqual(readers[0].call(Op.CREATE, '/big').error, 0)
        for number in range(300):
            self.assertEqual(readers[0].call(Op.CREATE, f'/big/{number}{NAME}').error, 0)
        for reader in readers:
            reader.send_bytes(b''.join(map(reader.encode, requests)))
        wait_for(self.member.is_idle, 'the member has done what it can')
        held = re.findall(rb'memory_bytes{account="responses"} (\S+)', self.member.fetch('/metrics')[1])
        if CAP:
            self.assertLess(float(held[0]), 165 << 20)  # This is three quarters of the pool, and one response more.
            self.assertEqual(self.member.metric('lockstep_client_buffer_evictions_total'), 0)

    def test_a_large_zookeeper_transaction_reaches_every_watcher(self) -> None:
        watchers = [self.enterContext(self.open_session()) for _ in range(300)]
        for watcher in watchers:
            self.assertEqual(watcher.call(Op.ADD_WATCH, '/', mode=1).error, 0)
        paths = [f'/{number}{NAME[:9000]}' for number in range(100)]
        with self.open_session() as writer:
            self.assertEqual(writer.call(Op.MULTI, steps=[Request(Op.CREATE, path) for path in paths]).error, 0)
        for watcher in watchers:
            watcher.call(Op.PING)
            self.assertTrue(watcher.events == [(CREATED, path) for path in paths])

    def test_zookeeper(self) -> None:
        with self.open_session() as writer:
            self.assertEqual(writer.call(Op.CREATE, '/big', data=VALUE).error, 0)
            for number in range(10):
                children = [Request(Op.CREATE, f'/big/{number}-{child}{NAME}') for child in range(30)]
                self.assertEqual(writer.call(Op.MULTI, steps=children).value[0][1], 0)
        paths = [f'/{number}{NAME}' for number in range(6)]
        # The creations come late, because they exhaust the quota. The largest reads then meet a full store.
        for op in [*sorted(Op, key=lambda op: 'CREATE' in op.name), Op.GET_CHILDREN, Op.MULTI_READ]:
            step = Request(Op.GET_DATA if op == Op.MULTI_READ else Op.SET_DATA, '/big', VALUE)
            request = Request(op, '/big', VALUE, mode=2 * ('CREATE' in op.name), watch=True, lists=[paths] * 5,
                              steps=[step] * (10 if op == Op.MULTI_READ else 1))
            data = writer.encode(request)
            with self.clients(op.name, self.connect,
                              lambda client: client.read_handshake() and client.send_bytes(data)):
                pass
        with self.open_session() as reader:
            self.assertEqual(reader.call(Op.EXISTS, '/big').error, 0)


if __name__ == '__main__':
    unittest.main()
