#!/usr/bin/env python3
"""Runs the commands in the README of examples/filestore, and tests its launcher."""
import os
import pathlib
import re
import shutil
import signal
import socket
import subprocess
import unittest

from cluster import CLIENT, HOST, SERVER, TIMEOUT_SECONDS, ClusterTest

EXAMPLE = pathlib.Path('examples/filestore').absolute()


class ReadmeTest(ClusterTest):
    def setUp(self):
        super().setUp()
        # This script stands in for `./run filestore`. It skips the build, and only calls the example's launcher.
        (self.scratch / 'run').write_text('#!/bin/sh\n[ "$1" = filestore ] && shift && exec "$LAUNCHER" "$@"\n')
        (self.scratch / 'run').chmod(0o755)
        # The test runs a copy of the launcher that listens on the test's own address.
        launcher = self.scratch / 'launcher.sh'
        launcher.write_text((EXAMPLE / 'launcher.sh').read_text().replace('127.0.0.1', HOST))
        launcher.chmod(0o755)
        self.port = 12000
        self.environment = {**os.environ, 'FILESTORE': CLIENT, 'FILESTORE_SERVER': SERVER,
                            'LAUNCHER': str(launcher), 'FILESTORE_SERVERS': f'{HOST}:{self.port + 1}'}

    def shell(self, command):
        return subprocess.run(['bash', '-c', command], cwd=self.scratch, env=self.environment, capture_output=True,
                              text=True, stdin=subprocess.DEVNULL, timeout=TIMEOUT_SECONDS)

    def launch(self, command):
        """Returns the launcher, which has a process group of its own as in a terminal, and its servers' ids."""
        launcher = subprocess.Popen(
            ['bash', '-c', f'exec {command} --port={self.port}'], cwd=self.scratch, env=self.environment, text=True,
            stdout=subprocess.PIPE, start_new_session=True,
            preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL))
        self.addCleanup(launcher.stdout.close)
        self.addCleanup(lambda: launcher.poll() is None and os.killpg(launcher.pid, signal.SIGKILL))
        ready = re.search(r'is ready.* processes ([\d ]+)\.', launcher.stdout.readline())
        self.assertIsNotNone(ready)
        return launcher, [int(pid) for pid in ready[1].split()]

    def assert_stops(self, launcher, servers):
        self.assertEqual(0, launcher.wait(TIMEOUT_SECONDS))
        self.assertEqual([], [pid for pid in servers if os.path.exists(f'/proc/{pid}')])

    def test_the_readme(self):
        blocks = dict(re.findall(r'^```(\w+)\n(.*?)^```', (EXAMPLE / 'README.md').read_text(), re.M | re.S))
        start = blocks['sh'].strip()
        launcher, servers = self.launch(start)
        self.assertEqual(5, len(servers))
        parts = re.split(r'^\$ (.*)\n', blocks['console'], flags=re.M)
        self.assertGreater(len(parts), 10)
        for command, expected in zip(parts[1::2], parts[2::2]):
            result = self.shell(command)
            self.assertEqual((0, expected), (result.returncode, result.stdout), f'{command}: {result.stderr}')
        self.assertIn('already running', self.shell(f'{start} --port={self.port}').stderr)
        os.killpg(launcher.pid, signal.SIGINT)
        self.assert_stops(launcher, servers)

        self.assertIn('belongs to 5 processes', self.shell(f'{start} --port={self.port} --processes=3').stderr)
        launcher, servers = self.launch(start)
        os.kill(servers[2], signal.SIGKILL)
        self.assertEqual(0, self.shell('./run filestore get data/numbers - | cmp numbers.txt').returncode)
        launcher.terminate()
        launcher.wait(TIMEOUT_SECONDS)
        self.assertEqual([], [pid for pid in servers if os.path.exists(f'/proc/{pid}')])

    def test_the_launcher_passes_on_its_options(self):
        launcher, servers = self.launch("./run filestore --processes=4 '--data=my state' '--bulk=my bulk'")
        self.assertEqual(4, len(servers))
        self.assertEqual(0, self.shell('echo marker | ./run filestore put file -').returncode)
        launcher.terminate()
        self.assert_stops(launcher, servers)
        self.assertEqual(['1', '2', '3', '4'], sorted(os.listdir(self.scratch / 'my bulk')))

        for number in '1234':
            shutil.rmtree(self.scratch / 'my state' / number)
        self.assertIn('holds no file store', self.shell(f"./run filestore '--data=my state' --port={self.port}").stderr)

    def test_the_launcher_reports_a_port_that_is_taken(self):
        with socket.create_server((HOST, self.port + 2)):
            result = self.shell(f'./run filestore --port={self.port}')
        self.assertEqual(1, result.returncode)
        self.assertRegex(result.stderr, f'(?s)server 2 did not start.*{self.port + 2}')
        socket.create_server((HOST, self.port + 1)).close()


if __name__ == '__main__':
    unittest.main()
