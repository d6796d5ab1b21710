"""Compares $LOCKSTEPD with Debian's ZooKeeper: requests, handshakes, framing and four-letter words."""

import random
import re
import socket
import struct

import pytest

import differential
import ensemble
from ensemble import open_session
from sides import Lockstep, Reference
from wire import (EPHEMERAL, FRAME_BYTES_MAX, Connection, Op, Request, connect_request, four_letter_word, pack_buffer)


@pytest.fixture(scope="module")
def systems():
    with ensemble.zookeeper() as reference, ensemble.lockstep() as cluster:
        yield reference, cluster


def assert_same(systems, observe):
    reference, cluster = systems
    assert observe(cluster.addresses[0]) == observe(reference)


def state(connection):
    """Returns the error of a read, or "closed"."""
    reply = connection.exchange(Request(Op.EXISTS, "/"))[-1]
    return "closed" if reply is None else reply.error


def describe(connection, *known):
    """Describes the handshake. The session and its password are compared with those of the `known` handshakes."""
    if (handshake := connection.handshake) is None:
        return "closed without a response"
    sessions, passwords = [0, *(other.session for other in known)], [bytes(16), *(other.password for other in known)]
    return (handshake.protocol, handshake.timeout, [handshake.session == other for other in sessions],
            len(handshake.password), [handshake.password == other for other in passwords], handshake.rest,
            state(connection))


# This test must run first, because it needs both systems' znode trees in their initial state.
def test_requests(systems):
    reference, cluster = systems
    seed = random.SystemRandom().randrange(1 << 32)
    assert differential.compare(Reference([reference]), Lockstep(cluster.addresses), seed, rounds=20)


@pytest.mark.parametrize("fields", [
    {}, {"rest": b""}, {"rest": b"\1"}, {"rest": b"\2"}, {"rest": b"\0more"}, {"protocol": 1}, {"protocol": -1},
    *({"timeout": timeout} for timeout in (-1 << 31, -1, 0, 3999, 4000, 4001, 40_001, (1 << 31) - 1)),
    *({"password": password} for password in (None, b"", b"short", bytes(100))),
    {"zxid": -1}, {"zxid": 1 << 60}, {"zxid": 1 << 60, "session": 77}, {"session": 77}, {"session": -1},
    {"session": 77, "rest": b""}, {"session": 77, "password": None},
], ids=repr)
def test_connect(systems, fields):
    def observe(address):
        with Connection(address) as connection:
            connection.connect(**fields)
            return describe(connection)

    assert_same(systems, observe)


@pytest.mark.parametrize("is_closed", [False, True])
@pytest.mark.parametrize("fields", [
    {}, {"rest": b""}, {"timeout": 10_000}, {"timeout": 1}, {"zxid": 1 << 60},
    *({"password": password} for password in (None, b"", bytes(16), bytes(17))),
], ids=repr)
def test_resume(systems, fields, is_closed):
    def observe(address):
        with open_session(address, timeout=30_000) as first:
            first.call(Op.CLOSE if is_closed else Op.PING)
        own = {"session": first.handshake.session, "password": first.handshake.password}
        with Connection(address) as second, Connection(address) as third:
            second.connect(**{**own, **fields})
            result = describe(second, first.handshake)
            third.connect(**own)
            return result, describe(third, first.handshake), state(second)

    assert_same(systems, observe)


BAD_FRAMES = [struct.pack(">i", -1), struct.pack(">i", FRAME_BYTES_MAX + 1), b"GET ", b"what", b"RUOK",
              *(pack_buffer(bytes(size)) for size in (0, 1, 4, 7))]


@pytest.mark.parametrize("frame", [*BAD_FRAMES, *(pack_buffer(connect_request()[:size]) for size in (24, 28, 43))],
                         ids=repr)
def test_bad_first_frame(systems, frame):
    def observe(address):
        with Connection(address) as connection:
            connection.send_bytes(frame)
            return connection.read_frame()

    assert_same(systems, observe)


@pytest.mark.parametrize("frame", [*BAD_FRAMES, b"ruok"], ids=repr)
def test_bad_frame_leaves_the_session_alive(systems, frame):
    def observe(address):
        with open_session(address) as first, Connection(address) as second:
            first.send_bytes(frame)
            result = first.read_frame()
            second.connect(session=first.handshake.session, password=first.handshake.password)
            return result, describe(second, first.handshake)

    assert_same(systems, observe)


@pytest.mark.parametrize("chunk_bytes", [1, 3, 1000])
def test_requests_follow_the_connect_request_at_once(systems, chunk_bytes):
    def observe(address):
        with Connection(address) as connection:
            requests = [Request(Op.CREATE, "/early", mode=EPHEMERAL), Request(Op.EXISTS, "/early"), Request(Op.CLOSE)]
            data = pack_buffer(connect_request()) + b"".join(map(connection.encode, requests))
            for start in range(0, len(data), chunk_bytes):
                connection.send_bytes(data[start:start + chunk_bytes])
            return connection.read_handshake().timeout, [reply and reply.error for reply in connection.receive_all()]

    assert_same(systems, observe)


def test_any_xid_is_accepted(systems):
    def observe(address):
        with open_session(address) as connection:
            echoed = []
            for xid in (5, 5, 3, 0, -1, -2, -4, -8, -77, (1 << 31) - 1, -1 << 31):
                for request in (Request(Op.EXISTS, "/"), Request(Op.DELETE, "/missing"), Request(Op.PING),
                                Request(Op.AUTH, data=b"ann:1"), Request(Op.SET_WATCHES, lists=[[]] * 3)):
                    connection.send_bytes(pack_buffer(struct.pack(">ii", xid, request.op) + request.body()))
                    echoed.append(struct.unpack_from(">i8xi", connection.read_frame()))
            return echoed

    assert_same(systems, observe)


def test_write_after_close_has_no_effect(systems):
    def observe(address):
        with open_session(address) as connection, open_session(address) as witness:
            connection.exchange(Request(Op.CLOSE), Request(Op.CREATE, "/late"))
            witness.call(Op.SYNC, "/")
            return witness.call(Op.EXISTS, "/late").error

    assert_same(systems, observe)


def shapes(text):
    """Returns the lines of `text`, without the numbers and names that differ between servers."""
    for pattern, replacement in [(r"(version\W+)3\.\d\.\d-.*, built on .*", r"\1V"), ("leader|follower", "standalone"),
                                 (r"0x[0-9a-f]+", "HEX"), (r"lop=\w+", "lop=OP"), (r"(?<!\w)-?\d[\d.]*", "N"),
                                 (r"(Dir=|Address=).*", r"\1")]:
        text = re.sub(pattern, replacement, text)
    return set(text.splitlines(keepends=True))


@pytest.mark.parametrize("word", "ruok isro srvr stat cons crst srst wchs wchc wchp mntr conf envi dump".split())
def test_four_letter_word(systems, word):
    def observe(address):
        with open_session(address) as connection:
            connection.call(Op.CREATE, "/watched", mode=EPHEMERAL)
            connection.call(Op.GET_DATA, "/watched", watch=True)
            output = four_letter_word(address, word)
            connection.call(Op.CLOSE)
            return shapes(output)

    # Only the leader has all lines of mntr.
    address = systems[1].address(systems[1].leader()) if word == "mntr" else systems[1].addresses[0]
    theirs, ours = observe(systems[0]), observe(address)
    if word in ("mntr", "conf", "envi", "dump"):
        # Lockstep omits the lines about ZooKeeper's internals. A standalone ZooKeeper does not list global sessions.
        own = {"lockstep.version=N\n", "Global Sessions(N):\n", "HEX\tNms\n", "clientPortAddress=\n"}
        # Nor has it the lines about an ensemble, which migration_test.py compares.
        names = "\n".join(("zk_lockstep_", "zk_followers", "peerType", "membership", "server.", "version=",
                           *ensemble.QUORUM_METRICS))
        prefixes = tuple(name.strip() for name in shapes(names))
        own |= {line for line in ours if line.startswith(prefixes)}
        assert ours & theirs and ours - theirs <= own
    else:
        assert ours == theirs


def test_node_count(systems):
    def observe(address):
        with open_session(address) as connection:
            # Sessions of earlier tests may expire between the two counts.
            while True:
                before = connection.call(Op.COUNT_CHILDREN, "/")
                count = int(re.search(r"Node count: (\d+)", four_letter_word(address, "srvr"))[1])
                if connection.call(Op.COUNT_CHILDREN, "/").zxid == before.zxid:
                    return count - before.value

    assert_same(systems, observe)


def test_sasl_without_a_jaas_file(systems):
    def observe(address):
        with open_session(address) as connection:
            reply = connection.call(Op.SASL)
            return reply.error, reply.value, state(connection)

    assert_same(systems, observe)


def test_a_password_that_is_not_utf8_has_its_identity_of_zookeeper(systems):
    def acl_of(address, login):
        with open_session(address) as connection:
            connection.call(Op.AUTH, data=login)
            connection.call(Op.CREATE, "/own", acl=[(31, "auth", "")], mode=EPHEMERAL)
            acl, _ = connection.call(Op.GET_ACL, "/own").value
            connection.call(Op.CLOSE)
            return acl

    draw, alphabet = random.Random(1), bytes.fromhex("41 80 8f 90 9f a0 bf c1 c2 e0 e4 ed f0 f1 f4 f5")
    for _ in range(200):
        login = b"a:" + bytes(draw.choices(alphabet, k=100))
        assert acl_of(systems[0], login)[0] in acl_of(systems[1].addresses[0], login), login


def test_four_letter_word_from_netcat(systems):
    def observe(address):
        with socket.create_connection(address) as connection:
            connection.sendall(b"ruok\n")
            connection.shutdown(socket.SHUT_WR)
            return connection.recv(100)

    assert_same(systems, observe)
