"""Clients that hold a watch and a lease during a disturbance, and others that abandon a lease before it.

On ZooKeeper's protocol, the lease is a session with an ephemeral znode. A holder begins at a given member, and turns to
the next one when that member fails it, as the clients' libraries do.
"""

import contextlib
import http.client
import itertools
import json
import pathlib
import sys
import threading
import time

from kazoo.client import KazooState

import systems
from servers import Json, encode, wait_for
from systems import KEY, MEMBERS, EtcdApi, ZooKeeperApi

sys.path.append(str(pathlib.Path(__file__).resolve().parents[3] / 'server/zookeeper/tests'))
import wire  # noqa: E402

LEASE_SECONDS = 10
RETRY_SECONDS = 0.1
ABANDONED = 'abandoned'
EPHEMERAL = 1


class Holder:
    def __init__(self) -> None:
        self.events: list[tuple[float, int]] = []  # This lists the arrival and the revision of each event.
        self.is_watch_cancelled = False
        self.is_lease_lost = False


class EtcdHolder(Holder):
    """Its watch requires a leader, like those of etcdctl and Kubernetes."""

    def __init__(self, api: EtcdApi, first: int) -> None:
        super().__init__()
        self._api = api
        self._members = MEMBERS[first:] + MEMBERS[:first]
        self._closed = threading.Event()
        lease = grant(api, first)
        threading.Thread(target=self._watch, args=[int(lease['header']['revision'])], daemon=True).start()
        threading.Thread(target=self._renew, args=[lease['ID']], daemon=True).start()

    def close(self) -> None:
        self._closed.set()

    def _watch(self, begin: int) -> None:
        for member in itertools.cycle(self._members):
            with contextlib.suppress(OSError, http.client.HTTPException, json.JSONDecodeError):
                self._watch_at(member, (self.events[-1][1] if self.events else begin) + 1)
            if self._closed.wait(RETRY_SECONDS):
                return

    def _watch_at(self, member: int, revision: int) -> None:
        request = {'create_request': {'key': encode(KEY), 'start_revision': revision}}
        is_created = False
        with contextlib.closing(self._api.connection(member, None)) as connection:
            connection.request('POST', '/v3/watch', json.dumps(request), {'Grpc-Metadata-Hasleader': 'true'})
            for line in connection.getresponse():
                result = json.loads(line).get('result')
                if result is None or result.get('canceled'):
                    # etcd's library resumes a watch after any other error of an unavailable member.
                    self.is_watch_cancelled |= is_created and (result is not None or b'no leader' in line)
                    return
                is_created = True
                for event in result.get('events', []):
                    self.events.append((time.monotonic(), int(event['kv']['mod_revision'])))

    def _renew(self, lease: str) -> None:
        members = itertools.cycle(self._members)
        member, deadline, pause = next(members), time.monotonic() + LEASE_SECONDS, LEASE_SECONDS / 3
        while not self.is_lease_lost and not self._closed.wait(pause):
            response = self._api.post(member, 'lease/keepalive', {'ID': lease}, max(0.01, deadline - time.monotonic()))
            if response is not None and 'result' in response:
                self.is_lease_lost = int(response['result'].get('TTL', 0)) <= 0
                deadline, pause = time.monotonic() + LEASE_SECONDS, LEASE_SECONDS / 3
            else:
                self.is_lease_lost = time.monotonic() >= deadline
                member, pause = next(members), RETRY_SECONDS


class ZooKeeperHolder(Holder):
    """Its watch is set again after each event and reconnection, so only the loss of its session cancels it."""

    def __init__(self, api: ZooKeeperApi, first: int) -> None:
        super().__init__()
        self._session = systems.open_session(api.cluster.servers(first), LEASE_SECONDS)
        wait_for(lambda: self._session.connected, f'a session at member {first}', systems.DEADLINE_SECONDS)
        self._session.add_listener(self._on_state)
        self._session.DataWatch('/', lambda _, stat: self.events.append((time.monotonic(), stat.mzxid)))

    def close(self) -> None:
        self._session.remove_listener(self._on_state)
        self._session.stop()
        self._session.close()

    def _on_state(self, state: str) -> None:
        if state == KazooState.LOST:
            self.is_watch_cancelled = self.is_lease_lost = True


def hold(client: systems.Client, first: int) -> EtcdHolder | ZooKeeperHolder:
    return EtcdHolder(client, first) if isinstance(client, EtcdApi) else ZooKeeperHolder(client, first)


def grant(api: EtcdApi, member: int) -> Json:
    if (lease := api.post(member, 'lease/grant', {'TTL': LEASE_SECONDS})) is None:
        raise RuntimeError(f'member {member} grants no lease before the disturbance')
    return lease


def abandon(client: systems.Client, member: int) -> None:
    """Takes a lease with one key through `member`, and neither renews nor ends it, like a client that crashes."""
    if isinstance(client, EtcdApi):
        request = {'key': encode(f'{ABANDONED}{member}'), 'lease': grant(client, member)['ID']}
        is_created = client.post(member, 'kv/put', request) is not None
    else:
        with wire.Connection((client.cluster.host, client.cluster.client_ports[member])) as connection:
            connection.connect(timeout=1000 * LEASE_SECONDS)
            is_created = not connection.call(wire.Op['CREATE'], f'/{ABANDONED}{member}', mode=EPHEMERAL).error
    if not is_created:
        raise RuntimeError(f'member {member} refuses a write before the disturbance')


def abandoned(client: systems.Client, member: int) -> list[int] | None:
    """Returns the members whose abandoned keys `member` still has, or None if it does not say so within a second."""
    if isinstance(client, EtcdApi):
        request = {'key': encode(ABANDONED), 'range_end': encode(f'{ABANDONED}~'), 'serializable': True}
        if (response := client.post(member, 'kv/range', request, seconds=1)) is None:
            return None
        keys = [each['key'] for each in response.get('kvs', [])]
        return [other for other in MEMBERS if encode(f'{ABANDONED}{other}') in keys]
    try:
        names = client.sessions[member].get_children_async('/').get(timeout=1)
    except systems.KAZOO_ERRORS:
        return None
    return [other for other in MEMBERS if f'{ABANDONED}{other}' in names]
