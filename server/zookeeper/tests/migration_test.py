"""Migrates three servers of Debian's ZooKeeper to three members of $LOCKSTEPD, while clients keep running."""

import contextlib
import queue

from kazoo.protocol.states import KazooState

import ensemble
import migration_source as source
from ensemble import DEADLINE_SECONDS, open_session, wait_until
from import_test import restore
from wire import EPHEMERAL, Op, four_letter_word


def quorum_metrics(address):
    return {line for line in four_letter_word(address, "mntr").splitlines()
            if line.split("\t")[0] in ensemble.QUORUM_METRICS}


def test_nodes_and_sessions_survive_a_migration():
    with ensemble.lockstep(start=False) as cluster, contextlib.ExitStack() as stack:
        # The Lockstep members later take over the client addresses of these ZooKeeper servers.
        servers, _ = source.make_ensemble(cluster.directory, cluster.addresses, cluster.next_port)
        for server in servers:
            stack.callback(server.kill)
            server.start("-Dzookeeper.4lw.commands.whitelist=*")
        for server in servers:
            server.wait()
        client = source.connect(cluster.addresses)
        stack.callback(source.disconnect, client)
        source.fill(client)
        source.churn(client, 0, 1500)
        client.create("/held", b"by the client", ephemeral=True)
        session, states, values = client.client_id, [], queue.Queue()
        client.add_listener(states.append)
        client.DataWatch("/empty", lambda data, _: values.put(data))
        assert values.get(timeout=DEADLINE_SECONDS) == b""
        with open_session(cluster.addresses[0], timeout=30_000) as abandoned:
            assert abandoned.call(Op.CREATE, "/abandoned", mode=EPHEMERAL).error == 0
        for address in cluster.addresses:
            with open_session(address) as connection:
                connection.call(Op.SYNC, "/")
        served = source.dump(client)
        metrics = quorum_metrics(next(filter(source.Server.is_leader, servers)).address)

        # Each Lockstep member imports the files of the ZooKeeper server that it replaces. Their snapshots differ.
        for server in sorted(servers, key=source.Server.is_leader):
            server.kill()
        for server, member in zip(servers, cluster.members):
            status, output = restore(member, server.home / "data", f"--zookeeper-data-log-dir={server.home}/log")
            print(output)
            assert status == 0 and "digests" not in output
        cluster.start_all()

        wait_until("the client has reconnected", lambda: client.connected)
        wait_until(f"mntr has {metrics}", lambda: quorum_metrics(cluster.address(cluster.leader())) == metrics)
        assert client.client_id == session and KazooState.LOST not in states
        assert source.dump(client) == served
        for member in cluster.members:
            with ensemble.kazoo(cluster.hosts(member), auth_data=[("digest", ensemble.SUPER_LOGIN)]) as other:
                assert source.dump(other) == served
        assert client.set("/empty", b"after").mzxid >> 32 > client.exists("/held").czxid >> 32
        assert values.get(timeout=DEADLINE_SECONDS) == b"after"

        wait_until("the session without a client has expired", lambda: not client.exists("/abandoned"))
        cluster.kill_all()
        cluster.start_all()
        wait_until("the client has reconnected", lambda: client.connected)
        assert client.retry(client.exists, "/held").ephemeralOwner == session[0]
