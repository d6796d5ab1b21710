#!/usr/bin/env -S python3 -B
"""A Node, a MultiNode and the file store export the metrics of the shipped alerts, and those follow the faults."""
import contextlib
import http.client
import os
import pathlib
import re
import subprocess
import tempfile
import unittest

from faulty_cluster import ROOT, build_faulty_disk, fault_on, on_faulty_disk, pause, wait_for

import cluster as filestore

RULES = (ROOT / 'tools/monitoring/alerts.yaml').read_text()
# These alerts watch parts that only the key-value server has. A new alert must be listed here, or work everywhere.
OF_LOCKSTEPD = {'BackPressure', 'CallsDropped', 'ZooKeeperNotServing', 'ZooKeeperSessionsExpiring'}


class EmbeddedTest(unittest.TestCase):
    def setUp(self):
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.data = self.directory / 'state1'
        self.library = build_faulty_disk(self.directory)
        signed = ['-CA', 'ca.pem', '-CAkey', 'ca.key', '-addext', 'basicConstraints=CA:FALSE']
        for name in 'ca', 'lockstep-node-1', 'lockstep-node-2', 'lockstep-node-3':
            subprocess.run(['openssl', 'req', '-x509', '-newkey', 'ed25519', '-nodes', '-subj', f'/CN={name}',
                            '-keyout', f'{name}.key', '-out', f'{name}.pem', *(signed if name != 'ca' else [])],
                           cwd=self.directory, check=True, capture_output=True)

    def scrape(self):
        """Returns the largest sample of each metric."""
        samples = {}
        with contextlib.closing(http.client.HTTPConnection(filestore.HOST, 7421)) as connection:
            with contextlib.suppress(ConnectionRefusedError):
                connection.request('GET', '/metrics')
                page = connection.getresponse().read().decode()
                for name, value in re.findall(r'^(\w+)(?:{.*})? (\S+)$', page, re.MULTILINE):
                    samples[name] = max(samples.get(name, 0), float(value))
        return samples

    def await_metric(self, name, condition):
        wait_for(lambda: condition(self.scrape().get(f'lockstep_{name}', -1)), name)

    def check(self, process):
        self.await_metric('healthy', lambda value: value == 1)
        samples = self.scrape()
        alerts = re.findall(r'alert: Lockstep(\w+)\s+expr: (.*?)\n +for:', RULES, re.DOTALL)
        self.assertEqual(len(alerts), RULES.count('- alert:'))
        for alert, expression in alerts:
            needs = [set(re.findall(r'lockstep_\w+', part)) for part in re.split(r'\sor\s', expression)]
            self.assertEqual(any(names <= samples.keys() for names in needs), alert not in OF_LOCKSTEPD, alert)

        self.assertEqual(samples['lockstep_disk_free_bytes'], samples['lockstep_disk_size_bytes'])
        with fault_on(self.data, 'stalled'):
            self.await_metric('open_sync_seconds', lambda value: value > 5)
        self.await_metric('open_sync_seconds', lambda value: value == 0)
        blocked = self.scrape()['lockstep_loop_blocked_seconds_total']
        pause(process, 1)
        self.await_metric('loop_blocked_seconds_total', lambda value: value > blocked + 0.5)
        with fault_on(self.data, 'full'):
            self.await_metric('disk_free_bytes', lambda value: value == 0)
            self.await_metric('storage_failing', lambda value: value == 1)

    def check_program(self, kind):
        process = self.enterContext(subprocess.Popen([
            *on_faulty_disk(self.library, self.data), os.environ['EMBEDDED_SERVER'], kind, self.data, filestore.HOST,
            f'{filestore.HOST}:7421', self.directory]))
        self.addCleanup(process.kill)
        self.check(process)

    def test_a_node(self):
        self.check_program('node')

    def test_a_multi_node(self):
        self.check_program('multi')

    def test_the_file_store(self):
        store = self.enterContext(contextlib.closing(filestore.Cluster(self.directory, 3, [f'--tls={self.directory}'])))
        store.prefixes[1] = on_faulty_disk(self.library, self.data)
        store.start(1, 2, 3)
        self.assertIn('\nlockstep_disk_free_bytes{disk="bulk"} ', store.page(1, '/metrics')[1])
        self.check(store.servers[1])


if __name__ == '__main__':
    unittest.main()
