#!/usr/bin/env -S /usr/bin/python3 -B
"""Tests $LOCKSTEPD with kazoo, and tests the main behaviours in which it deliberately differs from ZooKeeper 3.8.0."""

import queue
import socket
import ssl
import time
import unittest

from kazoo.exceptions import BadVersionError, NoAuthError, RolledBackError
from kazoo.security import make_acl

import ensemble
import pipelines
from ensemble import DEADLINE_SECONDS, open_session, wait_until
from wire import (BAD_ARGUMENTS, CHILDREN_CHANGED, CREATED, DATA_CHANGED, EPHEMERAL, NO_AUTH, NO_NODE,
                  NO_WATCHER, RECONFIG_DISABLED, Connection, Op, Request, digest, four_letter_word)

DATA_WATCH, PERSISTENT_WATCH, RECURSIVE_WATCH = 2, 4, 5


class ClusterTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(ensemble.lockstep())

    def test_pipelines_keep_their_order_through_transfers(self):
        for pipeline in pipelines.run_during_transfers(self.cluster, 4):
            self.assertGreater(pipeline.version, 0)

    def test_session_login_and_lock_survive_a_leader_kill(self):
        leader, follower = self.cluster.leader(), self.cluster.followers()[0]
        holder = self.enterContext(ensemble.kazoo(self.cluster.hosts(leader, follower), randomize_hosts=False,
                                                  auth_data=[("digest", "ann:1")]))
        other = self.enterContext(ensemble.kazoo(self.cluster.hosts(follower)))
        session = holder.client_id[0]
        holder.create("/private", b"1", [make_acl("digest", digest("ann:1"), all=True)])
        lock = holder.Lock("/lock")
        lock.acquire()
        leader.kill()
        holder.retry(holder.set, "/private", b"2")
        self.assertEqual(holder.client_id[0], session)
        self.assertRaises(NoAuthError, other.retry, other.set, "/private", b"3")
        self.assertEqual(len(other.retry(other.get_children, "/lock")), 1)
        lock.release()
        self.assertTrue(other.Lock("/lock").acquire(timeout=DEADLINE_SECONDS))
        self.cluster.start_all()

    def test_config_lists_the_members(self):
        with ensemble.kazoo(self.cluster.hosts()) as client:
            peers = [member.peer_url.removeprefix("http://").encode() for member in self.cluster.members]
            wait_until("the configuration is complete", lambda: all(
                b"=%s:0:participant\n" % peer in client.get("/zookeeper/config")[0] for peer in peers))


class MemberTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        flags = {"zookeeper-min-session-timeout": "1s", "zookeeper-4lw-commands-whitelist": "ruok,envi"}
        cls.cluster = cls.enterClassContext(ensemble.lockstep(["disk"], flags, start=False))
        cls.tls = cls.cluster.enable_tls()
        cls.cluster.start_all()
        cls.address = cls.cluster.addresses[0]

    def setUp(self):
        self.client = self.enterContext(open_session(self.address))
        self.path = f"/{self._testMethodName}"
        self.client.call(Op.CREATE, self.path)

    def test_kazoo_transaction_and_watch(self):
        client = self.enterContext(ensemble.kazoo(self.cluster.hosts() + self.path))
        self.assertGreaterEqual(client.server_version(), (3, 8))
        events = queue.SimpleQueue()
        client.get_children("/", events.put)
        for version, expected in [(7, [RolledBackError, BadVersionError]), (0, [str, bool])]:
            transaction = client.transaction()
            transaction.create("/n-", sequence=True)
            transaction.check("/", version)
            self.assertEqual([type(result) for result in transaction.commit()], expected)
        self.assertEqual(client.get_children("/"), ["n-0000000000"])
        self.assertEqual(events.get(timeout=DEADLINE_SECONDS).type, "CHILD")

    def test_restart_keeps_nodes_and_sessions(self):
        created = self.client.call(Op.CREATE2, f"{self.path}/e", data=b"kept", mode=EPHEMERAL).value
        self.cluster.kill_all()
        self.cluster.start_all()
        handshake = self.client.handshake
        with open_session(self.address, session=handshake.session, password=handshake.password) as client:
            self.assertEqual(client.call(Op.GET_DATA, created[0]).value, (b"kept", created[1]))

    def test_silent_session_expires_no_earlier_than_its_timeout(self):
        def has_created_and_expired():
            began = time.monotonic()
            with open_session(self.address, timeout=1) as silent:
                self.assertEqual(silent.handshake.timeout, 1000)
                try:
                    if silent.call(Op.CREATE, f"{self.path}/e", mode=EPHEMERAL).error:
                        return False
                except ConnectionError:
                    return False
                wait_until("the node is deleted",
                           lambda: self.client.call(Op.EXISTS, f"{self.path}/e").error == NO_NODE)
                self.assertGreaterEqual(time.monotonic() - began, 1)
                self.assertIsNone(silent.read_frame())
                return True

        # On a loaded machine, the session may expire before it has created its node.
        wait_until("a session has created its node", has_created_and_expired)

    def test_certificate_is_an_identity(self):
        ann, bob = (self.enterContext(ensemble.kazoo(
            self.cluster.secure_hosts() + self.path, use_ssl=True, ca=str(self.tls / "ca.pem"),
            certfile=str(self.tls / f"{name}.pem"), keyfile=str(self.tls / f"{name}.key"))) for name in ("ann", "bob"))
        ann.create("/private", b"secret", [make_acl("x509", "CN=ann", all=True)])
        self.assertEqual(ann.get("/private")[0], b"secret")
        self.assertRaises(NoAuthError, bob.get, "/private")
        self.assertEqual(self.client.call(Op.GET_DATA, f"{self.path}/private").error, NO_AUTH)

    def test_tls_port_needs_a_certificate(self):
        address = self.cluster.host, int(self.cluster.members[0].flags["zookeeper-secure-client-port"])
        context = ssl.create_default_context(cafile=self.tls / "ca.pem")
        with self.assertRaises((ssl.SSLError, ConnectionError)), socket.create_connection(address) as plain:
            with context.wrap_socket(plain, server_hostname=address[0], suppress_ragged_eofs=False) as secure:
                secure.sendall(b"ruok")
                secure.recv(4)

    def test_whitelist(self):
        self.assertEqual(four_letter_word(self.address, "ruok"), "imok")
        self.assertIn("not in the whitelist", four_letter_word(self.address, "dump"))

    def test_wrong_password_leaves_the_connection_open(self):
        with Connection(self.address) as intruder:
            self.assertEqual(intruder.connect(session=self.client.handshake.session).session, 0)
        self.assertEqual(self.client.call(Op.SET_DATA, self.path).error, 0)

    def test_exists_needs_the_read_permission(self):
        self.client.call(Op.SET_ACL, self.path, acl=[(30, "world", "anyone")])
        self.assertEqual(self.client.call(Op.EXISTS, self.path).error, NO_AUTH)

    def test_create2_in_a_multi_returns_a_stat(self):
        reply = self.client.call(Op.MULTI, steps=[Request(Op.CREATE2, f"{self.path}/a")])
        self.assertEqual(reply.value, [(Op.CREATE2, 0, (f"{self.path}/a", self.client.call(
            Op.EXISTS, f"{self.path}/a").value))])

    def test_event_carries_the_zxid_of_its_write(self):
        self.client.call(Op.EXISTS, self.path, watch=True)
        event, response = self.client.exchange(Request(Op.SET_DATA, self.path))
        self.assertEqual(event.zxid, response.value.mzxid)

    def test_watch_modes_on_one_path_are_independent(self):
        client, path = self.client, self.path
        for mode in (0, 1):
            client.call(Op.ADD_WATCH, path, mode=mode)
        client.call(Op.EXISTS, path, watch=True)
        client.call(Op.SET_DATA, path)
        client.call(Op.CREATE, f"{path}/a")
        self.assertEqual(client.take_events(), [(DATA_CHANGED, path), (CREATED, f"{path}/a"), (CHILDREN_CHANGED, path)])
        self.assertEqual(client.call(Op.REMOVE_WATCHES, path, mode=DATA_WATCH).error, NO_WATCHER)
        self.assertEqual(client.call(Op.REMOVE_WATCHES, path, mode=PERSISTENT_WATCH).error, 0)
        client.call(Op.CREATE, f"{path}/b")
        self.assertEqual(client.take_events(), [(CREATED, f"{path}/b")])
        self.assertEqual(client.call(Op.REMOVE_WATCHES, path, mode=RECURSIVE_WATCH).error, 0)
        client.call(Op.SET_DATA, path)
        self.assertEqual(client.take_events(), [])

    def test_unsupported_features_are_refused(self):
        self.assertEqual(self.client.call(Op.RECONFIG, None).error, RECONFIG_DISABLED)
        self.assertEqual(self.client.call(Op.CREATE, "/zookeeper/quota/a").error, BAD_ARGUMENTS)


if __name__ == "__main__":
    unittest.main(warnings="ignore")
