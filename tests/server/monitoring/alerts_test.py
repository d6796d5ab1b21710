#!/usr/bin/env -S python3 -B
"""Injects faults while a real Prometheus evaluates the shipped alerts and panels, and the metrics of etcd's mixin."""
import contextlib
import http.client
import json
import re
import resource
import socket
import subprocess
import time
import unittest
import urllib.parse

from faulty_cluster import ROOT, FaultyCluster, on_faulty_disk, pause, put, wait_for

import cluster as filestore
import wire

RULES = (ROOT / 'tools/monitoring/alerts.yaml').read_text()
PANELS = json.loads((ROOT / 'tools/monitoring/dashboard.json').read_text())['panels']
WINDOW = '8s'
DESCRIPTORS = 700


def p99(histogram, labels=''):
    return f'histogram_quantile(0.99, rate({histogram}_seconds_bucket{{{labels}}}[{WINDOW}]))'


class RulesTest(unittest.TestCase):
    def test_promtool_accepts_the_rules(self):
        subprocess.run(['promtool', 'test', 'rules', ROOT / 'tests/server/monitoring/rules_test.yaml'], check=True)

    def test_each_alert_links_to_a_section_of_the_manual(self):
        links = re.findall(r'runbook_url: \S+/manual/(\S+)#(\S+)', RULES)
        self.assertEqual(len(links), RULES.count('- alert:'))
        for page, anchor in links:
            headings = re.findall(r'^#+ (.*)', (ROOT / page).read_text(), re.MULTILINE)
            self.assertIn(anchor, [heading.lower().replace(' ', '-') for heading in headings])


class FaultsTest(unittest.TestCase):
    def start_members(self):
        cluster = self.cluster = FaultyCluster(self, ['disk'] * 3)
        key, certificate = cluster.directory / 'key', cluster.directory / 'certificate'
        subprocess.run(['openssl', 'req', '-x509', '-newkey', 'ed25519', '-nodes', '-days', '3', '-subj', '/CN=m',
                        '-keyout', key, '-out', certificate], check=True, capture_output=True)
        for member in cluster.members:
            urls = f'http://{member.host}:{member.port},https://{member.host}:{cluster.addresses.next_port()}'
            member.flags.update({'listen-client-urls': urls, 'cert-file': certificate, 'key-file': key,
                                 'zookeeper-client-address': member.host,
                                 'zookeeper-client-port': cluster.addresses.next_port(),
                                 'quota-backend-bytes': 64 << 20, 'max-client-buffer-bytes': 64 << 20})
            member.limits[resource.RLIMIT_NOFILE] = DESCRIPTORS
        cluster.start()
        self.groups = self.enterContext(contextlib.closing(filestore.Cluster(cluster.directory, 3, [])))
        self.groups.prefixes = {n: on_faulty_disk(cluster.library, self.groups.state(n)) for n in self.groups.numbers}
        self.groups.start(1, 2, 3)

    def start_prometheus(self):
        directory, addresses = self.cluster.directory, self.cluster.addresses
        # Only the durations differ from the shipped rules.
        (directory / 'rules').write_text(re.sub(r'for: \w+', 'for: 0s', RULES).replace('[5m]', f'[{WINDOW}]'))
        targets = [f'{member.host}:{member.port}' for member in self.cluster.members]
        targets += [f'{filestore.HOST}:{7420 + number}' for number in self.groups.numbers]
        (directory / 'config').write_text(json.dumps({
            'global': {'scrape_interval': '1s', 'evaluation_interval': '500ms'}, 'rule_files': ['rules'],
            'scrape_configs': [{'job_name': 'lockstep', 'static_configs': [{'targets': targets}]}]}))
        self.address = f'{addresses.host}:{addresses.next_port()}'
        process = self.enterContext(subprocess.Popen([
            'prometheus', f'--config.file={directory}/config', f'--storage.tsdb.path={directory}/series',
            f'--web.listen-address={self.address}', '--log.level=warn']))
        self.addCleanup(process.kill)
        self.await_query('sum(up) == 6')

    def query(self, text):
        with contextlib.closing(http.client.HTTPConnection(self.address)) as connection:
            try:
                connection.request('GET', '/api/v1/query?' + urllib.parse.urlencode({'query': text}))
            except ConnectionRefusedError:
                return []
            response = connection.getresponse()
            return [] if response.status == 503 else json.load(response)['data']['result']

    def await_query(self, text, provoke=lambda: time.sleep(0.2)):
        wait_for(lambda: (provoke(), self.query(text))[1], text)

    def await_alert(self, name, *provoke):
        self.await_query(f'ALERTS{{alertname="Lockstep{name}", alertstate="firing"}}', *provoke)
        self.fired.add(name)

    def check_healthy_cluster(self):
        member = self.cluster.members[0]
        self.await_query('count(count by (alertname) (ALERTS)) == 1')
        self.await_alert('CertificateExpiring')
        self.await_query('sum(etcd_server_has_leader) == 3 and min(etcd_server_leader_changes_seen_total) > 0')
        for _ in range(5):
            put(member)
        self.await_query('sum(grpc_server_handled_total{grpc_method="Put", grpc_type="unary"}) == 5')
        self.await_query('grpc_server_handled_total{grpc_method="Put", grpc_code="ResourceExhausted"} == 0')
        watch = '{grpc_service="etcdserverpb.Watch", grpc_type="bidi_stream"}'
        streams = f'sum(grpc_server_started_total{watch}) - sum(grpc_server_handled_total{watch})'
        with self.cluster.begin(member, 'watch', {'create_request': {'key': 'aw=='}}):
            self.await_query(streams + ' == 1')
        self.await_query(streams + ' == 0')
        for traffic in 'client_grpc_received', 'client_grpc_sent', 'peer_received', 'peer_sent':
            self.await_query(f'rate(etcd_network_{traffic}_bytes_total[1m]) > 0')
        self.await_query(p99('etcd_disk_backend_commit_duration') + ' > 0', lambda: put(member))
        self.await_query('process_resident_memory_bytes > 1e6')

    def break_disk(self, member):
        calls = []

        def pile_up_calls():
            calls.extend(self.cluster.begin(member) for _ in range(20))
            time.sleep(0.5)

        def abandon_calls():
            for call in [self.cluster.begin(member) for _ in range(5)]:
                time.sleep(0.1)
                call.close()

        other = next(other for other in self.cluster.members if other is not member)
        with self.cluster.disk(member, 'full'):
            self.await_alert('DiskSpaceLow')
            self.await_alert('DiskFailing', lambda: (put(other), time.sleep(0.2)))
        with self.cluster.disk(member, 'slow'), self.cluster.disk(other, 'slow'):
            self.await_query(p99('etcd_disk_wal_fsync_duration') + ' > 0.5', lambda: put(member))
            self.await_query(p99('grpc_server_handling', 'grpc_type="unary"') + ' > 0.15', lambda: put(member))
        with self.cluster.disk(member, 'stalled'), self.cluster.disk(other, 'stalled'):
            self.await_alert('BackPressure', pile_up_calls)
            self.await_alert('CallsDropped', abandon_calls)
            self.await_alert('DiskStalled')
            for call in calls:
                call.close()

    def misbehave_as_clients(self, member):
        uploads = [self.cluster.begin(member, length=2 << 20) for _ in range(100)]
        self.await_alert('MemoryShort')
        for upload in uploads:
            upload.close()

        with contextlib.ExitStack() as stack:
            for _ in range(DESCRIPTORS):
                stack.enter_context(socket.create_connection((member.host, member.port)))
            wait_for(lambda: 'not accepting new clients' in member.log(), 'the descriptors run out')
        self.await_alert('DescriptorsShort')

        def abandon_session():
            with wire.Connection((member.host, member.flags['zookeeper-client-port'])) as connection:
                connection.connect(timeout=1)
            time.sleep(0.2)

        self.await_alert('ZooKeeperSessionsExpiring', abandon_session)
        # The disk engine compresses these values to almost nothing.
        wait_for(lambda: 'space exceeded' in put(member, 'v' * 10**6).get('message', ''), 'the quota is reached')
        self.await_query('min(etcd_mvcc_db_total_size_in_bytes / etcd_server_quota_backend_bytes) > 0.95')
        self.await_query('max(etcd_mvcc_db_total_size_in_use_in_bytes / etcd_mvcc_db_total_size_in_bytes) <= 1')
        self.await_query('rate(grpc_server_handled_total{grpc_code="ResourceExhausted"}[1m]) > 0')

    def stop_processes(self, member):
        self.await_alert('EventLoopBlocked', lambda: (pause(member, 0.4), time.sleep(0.1)))
        self.await_query(p99('etcd_network_peer_round_trip_time') + ' > 0.15',
                         lambda: pause(self.cluster.follower(), 0.4))
        self.groups.stop(2, 3)
        for other in self.cluster.members:
            if other is not member:
                other.kill()
        self.cluster.begin(member, 'kv/deleterange', {'key': 'aw=='})
        self.await_alert('GroupsUnhealthy')
        self.await_alert('ZooKeeperNotServing')
        self.await_query('etcd_server_has_leader == 0')
        self.await_query(f'count(count by (To) (rate(etcd_network_peer_sent_failures_total[{WINDOW}]) > 0.01)) == 2')
        self.await_query('rate(etcd_server_proposals_failed_total[5m]) > 0')

    def test_every_alert_and_panel_shows_its_fault(self):
        self.fired = set()
        self.start_members()
        self.start_prometheus()
        self.check_healthy_cluster()
        for inject in self.break_disk, self.misbehave_as_clients, self.stop_processes:
            inject(self.cluster.follower())
        self.assertEqual(self.fired, set(re.findall(r'alert: Lockstep(\w+)', RULES)))
        for panel in PANELS:
            highest = []
            for target in panel['targets']:
                text = target['expr'].replace('$job', 'lockstep').replace('$__rate_interval', WINDOW)
                result = self.query(f'max(max_over_time(({text})[30m:500ms]))')
                self.assertTrue(result, text)
                highest.append(float(result[0]['value'][1]))
            self.assertGreater(max(highest), 0, panel['title'])


if __name__ == '__main__':
    unittest.main()
