"""Clusters of lockstepd, etcd and ZooKeeper on slow disks and long links, and a client for each of their protocols."""

import contextlib
import http.client
import json
import pathlib
import re
import socket
import sys

from kazoo.client import KazooClient
from kazoo.exceptions import KazooException
from kazoo.handlers.threading import KazooTimeoutError

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / 'zookeeper'))
import clusters  # noqa: E402
from servers import Server, encode  # noqa: E402

DEADLINE_SECONDS = 10
SESSION_SECONDS = 30


def slow_disk(sync_seconds):
    """Returns a command prefix that delays every sync. A preloaded library would miss the system calls of Go."""
    # Without io_uring, lockstepd syncs through system calls. It uses pwritev2 only for synced writes.
    calls = 'fsync,fdatasync,pwritev2'
    return ['strace', '-D', '-f', '-qq', '--seccomp-bpf', '-o', '/dev/null', '-e', f'trace=io_uring_setup,{calls}',
            '-e', 'inject=io_uring_setup:error=ENOSYS', '-e', f'inject={calls}:delay_exit={round(sync_seconds * 1e6)}']


class EtcdApi:
    """Calls the JSON gateway of a cluster of lockstepd or etcd."""

    def __init__(self, cluster):
        self.cluster = cluster

    def _post(self, member, path, request, seconds=DEADLINE_SECONDS):
        server = self.cluster.members[member]
        with contextlib.closing(http.client.HTTPConnection(server.host, server.port, timeout=seconds)) as connection:
            try:
                connection.request('POST', f'/v3/{path}', json.dumps(request))
                response = connection.getresponse()
                return json.loads(response.read()) if response.status == 200 else None
            except (OSError, http.client.HTTPException):
                return None

    def serves(self, member):
        return self._post(member, 'kv/range', {'key': encode('key')}, seconds=2) is not None

    def call(self, member, is_write):
        request = {'key': encode('key'), **({'value': encode('value')} if is_write else {})}
        return self._post(member, 'kv/put' if is_write else 'kv/range', request) is not None

    def status(self, member):
        """Returns the member's term and whether it leads, or (0, False) if it does not answer."""
        status = self._post(member, 'maintenance/status', {}, seconds=2)
        if status is None:
            return 0, False
        return int(status.get('raftTerm', 0)), status.get('leader') == status['header']['member_id']

    def close(self):
        pass


class ZooKeeperApi:
    """Keeps a session on each member of a cluster of lockstepd or ZooKeeper."""

    def __init__(self, cluster):
        self.cluster = cluster
        retry = {'max_tries': -1, 'max_delay': 0.2}
        self._clients = [KazooClient(f'{cluster.host}:{port}', timeout=SESSION_SECONDS, connection_retry=retry)
                         for port in cluster.client_ports]
        for client in self._clients:
            client.start_async()

    def serves(self, member):
        return self._clients[member].connected and self.call(member, is_write=False)

    def call(self, member, is_write):
        client = self._clients[member]
        try:
            (client.set_async('/', b'value') if is_write else client.get_async('/')).get(timeout=DEADLINE_SECONDS)
        except (KazooException, KazooTimeoutError):
            return False
        return True

    def status(self, member):
        """Returns the epoch of the member's last zxid and whether it leads, or (0, False) if it does not serve."""
        try:
            with socket.create_connection((self.cluster.host, self.cluster.client_ports[member]), 2) as connection:
                connection.sendall(b'srvr')
                text = connection.makefile().read()
        except OSError:
            return 0, False
        zxid = re.search(r'Zxid: 0x(\w+)', text)
        return int(zxid[1], 16) >> 32 if zxid else 0, 'Mode: leader' in text

    def close(self):
        for client in self._clients:
            client.stop()
            client.close()


def route_peers(cluster, relay):
    """Makes the members of lockstepd or etcd reach each other through `relay`."""
    for member in cluster.members:
        port = int(member.peer_url.rpartition(':')[2])
        member.flags['initial-advertise-peer-urls'] = f'http://{relay.route(cluster.host, [port])}:{port}'
    peers = ','.join(f'{member.name}={member.flags["initial-advertise-peer-urls"]}' for member in cluster.members)
    for member in cluster.members:
        member.flags['initial-cluster'] = peers


def make_cluster(system, directory, relay, programs):
    """Returns a cluster that has not been started, and the classes of its clients. The first one reports its status."""
    if system == 'zookeeper':
        return clusters.ZooKeeper(directory, relay.route), [ZooKeeperApi]
    if system == 'lockstepd':
        cluster = clusters.Lockstep(directory, programs[system], [])
    else:
        cluster = clusters.Cluster(directory)
        cluster.members = [Server(programs[system], f'm{n}', cluster.directory, cluster.addresses)
                           for n in range(clusters.MEMBERS)]
    route_peers(cluster, relay)
    return cluster, [EtcdApi, ZooKeeperApi] if system == 'lockstepd' else [EtcdApi]
