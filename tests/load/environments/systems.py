"""Clusters of lockstepd, etcd and ZooKeeper behind a relay, and a client for each of their protocols."""

import contextlib
import http.client
import json
import pathlib
import re
import socket
import sys
from collections.abc import Mapping

from kazoo.client import KazooClient
from kazoo.exceptions import KazooException
from kazoo.handlers.threading import KazooTimeoutError

from relay import Relay

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / 'zookeeper'))
import clusters  # noqa: E402
from servers import Json, Server, encode  # noqa: E402

MEMBERS = [0, 1, 2]
DEADLINE_SECONDS = 10
SESSION_SECONDS = 30
KEY = 'key'
KAZOO_ERRORS = (KazooException, KazooTimeoutError)


class EtcdApi:
    """Calls the JSON gateway of a cluster of lockstepd or etcd."""

    def __init__(self, cluster: clusters.Cluster) -> None:
        self.cluster = cluster

    def connection(self, member: int, seconds: float | None) -> http.client.HTTPConnection:
        server = self.cluster.members[member]
        return http.client.HTTPConnection(server.host, server.port, timeout=seconds)

    def post(self, member: int, path: str, request: Json, seconds: float = DEADLINE_SECONDS) -> Json | None:
        with contextlib.closing(self.connection(member, seconds)) as connection:
            try:
                connection.request('POST', f'/v3/{path}', json.dumps(request))
                response = connection.getresponse()
                return dict(json.loads(response.readline())) if response.status == 200 else None
            except (OSError, http.client.HTTPException, json.JSONDecodeError):
                return None

    def serves(self, member: int) -> bool:
        return self.post(member, 'kv/range', {'key': encode(KEY)}, seconds=2) is not None

    def call(self, member: int, is_write: bool) -> int | None:
        """Returns the revision that the call has written or read, or None if it has failed."""
        request = {'key': encode(KEY), **({'value': encode('value')} if is_write else {})}
        response = self.post(member, 'kv/put' if is_write else 'kv/range', request)
        return None if response is None else int(response['header']['revision'])

    def status(self, member: int) -> tuple[int, bool]:
        """Returns the member's term and whether it leads, or (0, False) if it does not answer."""
        status = self.post(member, 'maintenance/status', {}, seconds=2)
        if status is None:
            return 0, False
        return int(status.get('raftTerm', 0)), status.get('leader') == status['header']['member_id']

    def close(self) -> None:
        pass


def open_session(servers: str, seconds: float) -> KazooClient:
    """Returns a client that has begun to connect to the first of `servers`, and turns to the next if that fails."""
    client = KazooClient(servers, timeout=seconds, randomize_hosts=False,
                         connection_retry={'max_tries': -1, 'max_delay': 0.2})
    client.start_async()
    return client


class ZooKeeperApi:
    """Keeps a session on each member of a cluster of lockstepd or ZooKeeper."""

    def __init__(self, cluster: clusters.Cluster) -> None:
        self.cluster = cluster
        self.sessions = [open_session(f'{cluster.host}:{port}', SESSION_SECONDS) for port in cluster.client_ports]

    def serves(self, member: int) -> bool:
        return self.sessions[member].connected and self.call(member, is_write=False) is not None

    def call(self, member: int, is_write: bool) -> int | None:
        """Returns the zxid that the call has written or read, or None if it has failed."""
        session = self.sessions[member]
        try:
            if is_write:
                return int(session.set_async('/', b'value').get(timeout=DEADLINE_SECONDS).mzxid)
            return int(session.get_async('/').get(timeout=DEADLINE_SECONDS)[1].mzxid)
        except KAZOO_ERRORS:
            return None

    def status(self, member: int) -> tuple[int, bool]:
        """Returns the epoch of the member's last zxid and whether it leads, or (0, False) if it does not serve."""
        try:
            with socket.create_connection((self.cluster.host, self.cluster.client_ports[member]), 2) as connection:
                connection.sendall(b'srvr')
                text = connection.makefile().read()
        except OSError:
            return 0, False
        zxid = re.search(r'Zxid: 0x(\w+)', text)
        return int(zxid[1], 16) >> 32 if zxid else 0, 'Mode: leader' in text

    def close(self) -> None:
        for session in self.sessions:
            session.stop()
            session.close()


Client = EtcdApi | ZooKeeperApi


def route_peers(cluster: clusters.Cluster, relay: Relay) -> None:
    """Makes the members of lockstepd or etcd reach each other through `relay`."""
    for member in cluster.members:
        port = int(member.peer_url.rpartition(':')[2])
        member.flags['initial-advertise-peer-urls'] = f'http://{relay.route(cluster.host, [port])}:{port}'
    peers = ','.join(f'{member.name}={member.flags["initial-advertise-peer-urls"]}' for member in cluster.members)
    for member in cluster.members:
        member.flags['initial-cluster'] = peers


def make_cluster(system: str, directory: str, relay: Relay,
                 programs: Mapping[str, str]) -> tuple[clusters.Cluster, dict[str, type[Client]]]:
    """Returns a cluster that has not been started, and the class of each of its clients, by the name of its row."""
    cluster: clusters.Cluster
    if system == 'zookeeper':
        return clusters.ZooKeeper(directory, relay.route), {system: ZooKeeperApi}
    if system == 'lockstepd':
        cluster = clusters.Lockstep(directory, programs[system], [])
        route_peers(cluster, relay)
        return cluster, {system: EtcdApi, "lockstepd's ZooKeeper port": ZooKeeperApi}
    cluster = clusters.Cluster(directory)
    cluster.members = [Server(programs[system], f'm{n}', cluster.directory, cluster.addresses) for n in MEMBERS]
    route_peers(cluster, relay)
    return cluster, {system: EtcdApi}
