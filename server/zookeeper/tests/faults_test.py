"""Tests sessions in real time while clients and members are killed or paused. These tests need a quiet machine."""

import contextlib
import signal
import subprocess
import sys
import time

import pytest

import ensemble
import pipelines
from ensemble import open_session, wait_until
from wire import CONTAINER, DELETED, EPHEMERAL, NO_NODE, WITH_TTL, Connection, Op, Request

TIMEOUT_SECONDS = 4


@pytest.fixture
def cluster():
    with ensemble.lockstep() as started:
        yield started


@contextlib.contextmanager
def paused(*members):
    for member in members:
        member.send_signal(signal.SIGSTOP)
    try:
        yield
    finally:
        for member in members:
            member.send_signal(signal.SIGCONT)


def wait_for_deletion(witness, path):
    witness.call(Op.SYNC, "/")
    assert witness.call(Op.EXISTS, path, watch=True).error == 0
    wait_until(f"{path} is deleted", lambda: (DELETED, path) in witness.take_events())


def hold_ephemeral(address):
    """Returns a session that owns /held, and the time at which it sent its last request."""
    holder = open_session(address, timeout=TIMEOUT_SECONDS * 1000)
    sent = time.monotonic()
    assert holder.call(Op.CREATE, "/held", mode=EPHEMERAL).error == 0
    return holder, sent


def resume(address, connection):
    return open_session(address, session=connection.handshake.session, password=connection.handshake.password)


def test_session_of_a_killed_client_expires(cluster):
    program = ("import sys, kazoo.client; zk = kazoo.client.KazooClient(sys.argv[1], timeout=4); zk.start(60); "
               "print(zk.create('/held', ephemeral=True), flush=True); input()")
    with open_session(cluster.addresses[0]) as witness:
        with ensemble.process([sys.executable, "-c", program, cluster.hosts()], stdin=subprocess.PIPE,
                              stdout=subprocess.PIPE) as client:
            assert client.stdout.readline() == b"/held\n"
            time.sleep(2 * TIMEOUT_SECONDS)
        wait_for_deletion(witness, "/held")


def test_silent_session_expires_after_its_timeout(cluster):
    holder, sent = hold_ephemeral(cluster.addresses[0])
    wait_for_deletion(open_session(cluster.addresses[1]), "/held")
    assert TIMEOUT_SECONDS <= time.monotonic() - sent < TIMEOUT_SECONDS + 4
    assert holder.read_frame() is None
    assert resume(cluster.addresses[2], holder).handshake[1:3] == (0, 0)


def test_reads_on_a_follower_keep_a_session_alive(cluster):
    holder, sent = hold_ephemeral(cluster.address(cluster.followers()[0]))
    while time.monotonic() - sent < 2.5 * TIMEOUT_SECONDS:
        time.sleep(1)
        assert holder.call(Op.EXISTS, "/held").error == 0


@pytest.mark.parametrize("role", ["leader", "follower"])
def test_session_of_a_killed_member_expires_unless_it_is_resumed(cluster, role):
    other, follower = cluster.followers()
    victim = cluster.leader() if role == "leader" else follower
    mover = open_session(cluster.address(victim), timeout=10_000)
    mover.call(Op.CREATE, "/moved", mode=EPHEMERAL)
    _, sent = hold_ephemeral(cluster.address(victim))
    victim.kill()
    mover = resume(cluster.address(other), mover)
    wait_for_deletion(mover, "/held")
    assert time.monotonic() - sent >= TIMEOUT_SECONDS
    while time.monotonic() - sent < 18:
        time.sleep(1)
        assert mover.call(Op.EXISTS, "/moved").value.owner == mover.handshake.session


def test_sessions_survive_an_outage_that_exceeds_their_timeout(cluster):
    holder, _ = hold_ephemeral(cluster.addresses[0])
    cluster.kill_all()
    time.sleep(2 * TIMEOUT_SECONDS)
    cluster.start_all()
    assert resume(cluster.addresses[1], holder).call(Op.GET_EPHEMERALS, "/").value == ["/held"]


@pytest.mark.parametrize("role", ["leader", "follower"])
def test_cut_off_member_closes_its_connections(cluster, role):
    member = cluster.leader() if role == "leader" else cluster.followers()[0]
    address = cluster.address(member)
    idle, pinging = open_session(address), open_session(address)
    with paused(*(other for other in cluster.members if other is not member)):
        began = time.monotonic()
        wait_until("the connection is closed", lambda: pinging.exchange(Request(Op.PING))[-1] is None)
        assert idle.read_frame() is None
        assert Connection(address).connect() is None
        assert not ensemble.is_serving(address)
        assert time.monotonic() - began < 15
    assert resume(address, idle).handshake.session == idle.handshake.session


@pytest.mark.parametrize("role", ["leader", "follower"])
def test_paused_member_does_not_answer_an_expired_session(cluster, role):
    other, follower = cluster.followers()
    member = cluster.leader() if role == "leader" else follower
    holder, _ = hold_ephemeral(cluster.address(member))
    with paused(member):
        other.revision()
        wait_for_deletion(open_session(cluster.address(other)), "/held")
        holder.send(Request(Op.PING), Request(Op.EXISTS, "/held"))
    assert holder.receive_all() == [None]


def test_pipelines_keep_their_order_and_connections_through_transfers(cluster):
    assert [pipeline.reconnects for pipeline in pipelines.run_during_transfers(cluster, 30)] == [0, 0, 0]


def test_pipelines_keep_their_order_and_connections_through_an_election(cluster):
    def kill():
        time.sleep(0.5)
        cluster.leader().kill()

    addresses = [cluster.address(member) for member in cluster.followers()]
    assert [pipeline.reconnects for pipeline in pipelines.run_during(addresses, kill)] == [0, 0]


def test_pipelines_keep_their_order_through_leader_kills(cluster):
    found = pipelines.run_during(cluster.addresses, lambda: cluster.run_through_leader_kills(lambda: time.sleep(0.5)))
    assert sum(pipeline.reconnects for pipeline in found) > 0


def test_container_and_ttl_nodes_are_removed(cluster):
    client = open_session(cluster.addresses[0])
    began = time.monotonic()
    for path in ("/unused", "/emptied"):
        client.call(Op.CREATE_CONTAINER, path, mode=CONTAINER)
    for path in ("/parent", "/leaf"):
        client.call(Op.CREATE_TTL, path, mode=WITH_TTL, ttl=3000)
    for path in ("/emptied/child", "/parent/child"):
        client.call(Op.CREATE, path)
    client.call(Op.DELETE, "/emptied/child")
    wait_for_deletion(client, "/leaf")
    assert time.monotonic() - began >= 3
    wait_until("the container is deleted", lambda: client.call(Op.EXISTS, "/emptied").error == NO_NODE)
    assert client.call(Op.GET_CHILDREN, "/").value == ["parent", "unused", "zookeeper"]
