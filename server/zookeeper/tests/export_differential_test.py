"""Starts Debian's ZooKeeper from what `$LOCKSTEPD export` writes. $SEED and $ROUNDS vary the generated trees."""

import contextlib
import os
import random
import resource
import shutil
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
from kazoo.exceptions import KazooException

import ensemble
import migration_source as source
from ensemble import open_session, wait_until
from export_test import export
from import_differential_test import draw_write
from import_test import restore
from wire import NO_NODE, OPEN_ACL, SEQUENTIAL, Op, Request, four_letter_word

FIRST_SEED = int(os.environ.get("SEED", 1))


def start_from(backup, servers, *java_options, **options):
    with ThreadPoolExecutor() as pool:
        results = list(pool.map(lambda server: export(backup, server.home / "data", **options), servers))
    for server, (status, output) in zip(servers, results):
        assert status == 0, output
        server.start(*java_options)
    for server in servers:
        server.wait()
    return output


def dump(address):
    with ensemble.kazoo("%s:%d" % address) as client:
        return source.dump(client)


@pytest.mark.parametrize("seed", range(FIRST_SEED, FIRST_SEED + int(os.environ.get("ROUNDS", 6))))
def test_generated_trees(seed):
    draw = random.Random(seed)
    flags = {"backup-format": draw.choice(["etcd", "lockstep"])}
    with ensemble.lockstep([draw.choice(["memory", "disk"])], flags) as cluster, contextlib.ExitStack() as stack:
        ours = cluster.addresses[0]
        sessions = [stack.enter_context(open_session(ours)) for _ in range(3)]
        for _ in range(draw.randrange(10, 100)):
            draw.choice(sessions).exchange(*(draw_write(draw) for _ in range(20)))
        # An export would leave their ephemeral nodes out.
        for session in sessions:
            session.call(Op.CLOSE)
        # An empty container may be deleted meanwhile.
        served = None
        while served != (served := dump(ours)):
            backup = cluster.save_backup()
        server = source.Server(cluster.directory / "zk", (cluster.host, cluster.next_port()))
        stack.callback(server.kill)
        creates = [Request(Op.CREATE, line.split()[1].rstrip("/") + "/next-", mode=SEQUENTIAL)
                   for line in served if "/zookeeper" not in line]
        replies = stack.enter_context(open_session(ours)).exchange(*creates)
        start_from(backup, [server], "-Dznode.container.checkIntervalMs=3600000")
        assert dump(server.address) == served
        with open_session(server.address, zxid=replies[-1].zxid) as theirs:
            for our, their in zip(replies, theirs.exchange(*creates)):
                assert our.error == NO_NODE or (our.error, our.value) == (their.error, their.value)


def write_until(stop, client, acknowledged):
    while not stop.wait(0.01):
        with contextlib.suppress(KazooException):
            acknowledged.append(client.create("/writes/", sequence=True))


@pytest.mark.parametrize("has_new_session", [False, True])
def test_there_and_back_under_live_clients(has_new_session):
    with ensemble.lockstep(start=False) as cluster, ThreadPoolExecutor() as pool, contextlib.ExitStack() as stack:
        servers, _ = source.make_ensemble(cluster.directory, cluster.addresses, cluster.next_port)
        stop, acknowledged, writers = threading.Event(), [], []

        def start_writer(name):
            client = source.connect(cluster.addresses)
            stack.callback(source.disconnect, client)
            stack.callback(stop.set)
            client.ensure_path("/writes")
            client.create(name, ephemeral=True)
            writers.append(pool.submit(write_until, stop, client, acknowledged))
            return client, client.client_id

        def await_writes():
            count = len(acknowledged) + 100
            wait_until("the clients write", lambda: len(acknowledged) > count)

        for server in servers:
            stack.callback(server.kill)
            server.start()
        old, old_session = start_writer("/old")
        source.fill(old)
        await_writes()
        *_, leader = stopping = sorted(servers, key=source.Server.is_leader)
        for server in stopping:
            server.kill()
        for member in cluster.members:
            assert restore(member, leader.home / "data", f"--zookeeper-data-log-dir={leader.home}/log")[0] == 0
        cluster.start_all()
        clients = [(old, old_session), *([start_writer("/new")] if has_new_session else [])]
        wait_until("the old client has reconnected", lambda: old.connected)
        source.create_extended(old, "/brief", 1000 * 20)
        await_writes()

        # These are the manual's steps.
        for member in cluster.members:
            member.stop()
            del member.flags["zookeeper-client-port"]
            member.start()
        backup = cluster.save_backup()
        cluster.kill_all()
        for files in list(cluster.directory.glob("zk*/*/version-2")):
            shutil.rmtree(files)
        assert ("sessions cannot be resumed" in start_from(backup, servers)) == has_new_session

        wait_until("the clients have reconnected", lambda: all(client.connected for client, _ in clients))
        assert all((client.client_id != session) == has_new_session for client, session in clients)
        assert not old.exists("/new") and bool(old.exists("/old")) != has_new_session
        await_writes()
        stop.set()
        for writer in writers:
            writer.result()
        old.sync("/")
        assert len(set(acknowledged)) == len(acknowledged)
        assert set(acknowledged) <= {f"/writes/{name}" for name in old.get_children("/writes")}
        old.delete("/container/child")
        wait_until("the nodes have expired", lambda: not any(map(old.exists, ["/container", "/brief"])))
        assert old.exists("/ttl")


def test_a_million_nodes_with_acls_of_their_own_need_little_memory():
    def create(number):
        return Request(Op.CREATE, f"/{number}", bytes(200), [*OPEN_ACL, (1, "digest", f"{number}:hash")])

    with ensemble.lockstep(["memory"]) as cluster, contextlib.ExitStack() as stack:
        with open_session(cluster.addresses[0]) as connection:
            for first in range(0, 1_000_000, 2000):
                connection.call(Op.MULTI, steps=[create(number) for number in range(first, first + 2000)])
            connection.call(Op.CLOSE)
        backup = cluster.save_backup()
        cluster.kill_all()
        server = source.Server(cluster.directory / "zk", cluster.addresses[0])
        stack.callback(server.kill)
        start_from(backup, [server], "-Xmx3g", "-Xms3g",
                   preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_DATA, (64 << 20, 64 << 20)))
        assert "Node count: 1000005\n" in four_letter_word(server.address, "srvr")
        with open_session(server.address) as connection:
            for number in range(0, 1_000_000, 9973):
                assert connection.call(Op.GET_ACL, f"/{number}").value[0] == create(number).acl
