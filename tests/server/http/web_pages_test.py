#!/usr/bin/env -S python3 -B
"""Sends every HTTP port of a member the requests that a browser makes for a web page.

    web_pages_test.py LOCKSTEPD [unittest arguments]
"""
import json
import os
import subprocess
import sys
import unittest

from clients import WebSocket
from server import TIMEOUT, Server, b64

LOCKSTEPD = os.path.abspath(sys.argv.pop(1))
PAGE = 'https://page.example'


class WebPagesTest(unittest.TestCase):
    def start(self, **flags):
        member = self.member = Server(self, LOCKSTEPD, flags)
        admin_port = member.tls_port + 1
        member.flags.update({'zookeeper-client-address': member.host, 'zookeeper-client-port': str(member.tls_port),
                             'zookeeper-admin-urls': f'http://{member.host}:{admin_port}',
                             'advertise-client-urls': f'{member.url},http://advertised.example:1'})
        member.start().put('key', 'value')
        self.pages = {member.port: '/version', member.metrics_port: '/metrics', member.peer_port: '/members',
                      admin_port: '/commands/ruok'}

    def curl(self, port, path, *arguments):
        """Returns the statuses that HTTP/1.1 and HTTP/2 give."""
        return {int(subprocess.check_output(
            ['curl', '-s', '--noproxy', '*', '-o', os.devnull, '-w', '%{http_code}', version, *arguments,
             f'http://{self.member.host}:{port}{path}'], timeout=TIMEOUT))
            for version in ('--http1.1', '--http2-prior-knowledge')}

    def expect(self, header, status):
        """Checks the status of each port's page and of a deletion, and that only a success deletes."""
        for port, path in self.pages.items():
            self.assertEqual(self.curl(port, path, '-H', header), {status}, (header, path))
        key = {'key': b64('key')}
        self.member.put('key', 'value')
        self.assertEqual(self.curl(self.member.port, '/v3/kv/deleterange', '-H', header, '-d', json.dumps(key)),
                         {status}, header)
        self.assertEqual('kvs' in self.member.call('kv/range', **key), status != 200, header)
        if header.startswith('Origin'):
            socket = WebSocket(self.member.connect(), '/v3/watch', header + '\r\n')
            self.assertEqual(socket.status, 101 if status == 200 else status, header)

    def test_no_page_is_served_by_default(self):
        self.start()
        for origin in PAGE, 'null', self.member.url:
            self.expect(f'Origin: {origin}', 403)
        self.expect('Host: page.example:2379', 421)
        for host in 'localhost:1', '[::1]:1', 'advertised.example:1':
            self.expect(f'Host: {host}', 200)

    def test_only_what_is_listed_is_served(self):
        self.start(**{'cors': 'https://ui.example', 'host-whitelist': 'proxy.example'})
        self.expect(f'Origin: {PAGE}', 403)
        self.expect('Host: page.example', 421)
        self.expect('Origin: https://ui.example', 200)
        self.expect('Host: proxy.example', 200)

    def test_a_star_lists_everything(self):
        self.start(**{'cors': '*', 'host-whitelist': '*'})
        self.expect(f'Origin: {PAGE}', 200)
        self.expect('Host: page.example', 200)


if __name__ == '__main__':
    unittest.main(warnings='ignore')
