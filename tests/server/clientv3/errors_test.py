#!/usr/bin/env -S python3 -B
"""Checks the table of errors in docs/operations/memory.md with etcd's Go client and Node's etcd3. See errors.sh.

    errors_test.py LOCKSTEPD GO-CLIENT [unittest arguments]
"""
import pathlib
import subprocess
import sys
import unittest

HERE = pathlib.Path(__file__).resolve().parent
sys.path.append(str(HERE.parent / 'http'))
from server import Server, b64  # noqa: E402

LOCKSTEPD = str(pathlib.Path(sys.argv.pop(1)).resolve())
NODE = ['node', str(HERE / 'errors.js')]
CLIENTS = {'Go': [sys.argv.pop(1)], 'Node': NODE}
OUT_OF_RANGE, UNAVAILABLE, RESOURCE_EXHAUSTED = 11, 14, 8


def call(client, port_or_member, what, count=1, size=1):
    member = port_or_member
    endpoint = f'{member.host}:{member.port}' if isinstance(member, Server) else f'127.0.0.1:{member}'
    command = [*CLIENTS[client], endpoint, what, str(count), str(size)]
    return subprocess.run(command, capture_output=True, text=True, timeout=120, check=True).stdout.strip()


class ErrorsTest(unittest.TestCase):
    def writes(self, member):
        return int(member.call('kv/range', key=b64('job')).get('kvs', [{'version': 0}])[0]['version'])

    def test_which_calls_each_client_repeats(self):
        repeats = {RESOURCE_EXHAUSTED: {'Node put', 'Node list'}, OUT_OF_RANGE: set(),
                   UNAVAILABLE: {'Go list', 'Node put', 'Node list'}}
        for code, expected in repeats.items():
            repeated = set()
            for client, what in ((client, what) for client in CLIENTS for what in ('put', 'list')):
                command = [*NODE, 'mock', str(code), 'etcdserver: too many requests: why']
                with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as mock:
                    try:
                        call(client, int(mock.stdout.readline()), what)
                    finally:
                        mock.terminate()
                    if len(mock.stdout.readlines()) > 1:
                        repeated.add(f'{client} {what}')
            self.assertEqual(repeated, expected, code)

    def test_a_write_whose_response_is_too_large_takes_effect_once(self):
        member = Server(self, LOCKSTEPD, {'max-request-bytes': 100_000, 'max-response-bytes': 200_000}).start()
        for number in range(8):
            member.put(f'big/{number}', 'x' * 50_000)
        for number, client in enumerate(CLIENTS, 1):
            self.assertIn('request was applied', call(client, member, 'put-and-list'))
            self.assertEqual(self.writes(member), number)
            self.assertIn('response is too large', call(client, member, 'list'))
            self.assertEqual(member.metric('lockstep_responses_too_large_total'), 2 * number)

    def test_bursts_beyond_the_buffers_are_served(self):
        for client in CLIENTS:
            for count, size in (20_000, 10), (100, 1_000_000):
                with self.subTest(client=client, size=size):
                    member = Server(self, LOCKSTEPD, {'max-client-buffer-bytes': 16 << 20}).start()
                    self.assertEqual(call(client, member, 'put', count, size), 'ok')
                    self.assertEqual(self.writes(member), count)
                    self.assertEqual(member.metric('lockstep_client_buffer_refusals_total'), 0)
                    member.stop()


if __name__ == '__main__':
    unittest.main()
