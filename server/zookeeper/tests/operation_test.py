#!/usr/bin/env -S /usr/bin/python3 -B
"""Tests the access flags of $LOCKSTEPD, and what clients and monitors see of a full store or a lost majority."""

import base64
import hashlib
import socket
import unittest

from kazoo.exceptions import NotReadOnlyCallError, SystemZookeeperError
from kazoo.security import make_digest_acl

import ensemble
from ensemble import open_session, wait_until
from wire import AUTH_REQUIRED, NO_AUTH, Connection, Op, Request, connect_request, four_letter_word, pack_buffer


def monitor(address):
    return dict(line.split("\t") for line in four_letter_word(address, "mntr").splitlines() if "\t" in line)


class OperationTest(unittest.TestCase):
    def start(self, **flags):
        self.cluster = self.enterContext(
            ensemble.lockstep(["memory"], {name.replace("_", "-"): value for name, value in flags.items()}))
        return self.cluster.addresses[0]

    def test_everything_before_a_half_close_is_answered(self):
        with Connection(self.start()) as client:
            # The requests exceed the limit of those in flight, and the responses exceed the socket's buffers.
            requests = [Request(Op.CREATE, "/a", data=bytes(500_000)), *[Request(Op.GET_DATA, "/a")] * 30,
                        *[Request(Op.SET_DATA, "/a", data=b"")] * 1100]
            client.send_bytes(pack_buffer(connect_request()) + b"".join(map(client.encode, requests)))
            client.socket.shutdown(socket.SHUT_WR)
            self.assertTrue(client.read_handshake().session)
            self.assertEqual([reply and reply.error for reply in client.receive_all()], [0] * len(requests))
            self.assertIsNone(client.read_frame())

    def test_kazoo_survives_a_full_store(self):
        address = self.start(quota_backend_bytes="200000")
        with ensemble.kazoo(self.cluster.hosts()) as client:
            self.assertEqual(monitor(address)["zk_lockstep_store_full"], "0")
            client.create("/large", bytes(300_000))
            wait_until("the store is full", lambda: monitor(address)["zk_lockstep_store_full"] == "1")
            self.assertEqual(four_letter_word(address, "isro"), "ro")
            self.assertIn("Store: full", four_letter_word(address, "srvr"))
            self.assertRaises(SystemZookeeperError, client.create, "/more")
            transaction = client.transaction()
            transaction.create("/more")
            self.assertIsInstance(transaction.commit()[0], SystemZookeeperError)
            acl = [make_digest_acl(f"user{number}", "secret", all=True) for number in range(5)]
            self.assertRaises(SystemZookeeperError, client.set_acls, "/large", acl)
            client.set_acls("/large", acl[:4])
            client.delete("/large")

    def test_followers_are_counted_and_the_last_member_is_read_only(self):
        with ensemble.lockstep(["memory"] * 3) as cluster:
            with ensemble.kazoo(cluster.hosts()) as client:
                client.retry(client.ensure_path, "/a")
            for count in "2", "1":
                wait_until(f"{count} followers are counted", lambda: all(
                    monitor(cluster.address(cluster.leader())).get(name) == count
                    for name in ("zk_followers", "zk_synced_followers")))
                cluster.followers()[0].kill()
            last, = cluster.running()
            wait_until("the member is read-only", lambda: four_letter_word(cluster.address(last), "isro") == "ro")
            with ensemble.kazoo(cluster.hosts(last), read_only=True) as client:
                self.assertEqual(client.client_state, "CONNECTED_RO")
                self.assertIn("a", client.get_children("/"))
                self.assertIn("peerType=0\nmembership: \n" + client.get("/zookeeper/config")[0].decode(),
                              four_letter_word(cluster.address(last), "conf"))
                self.assertRaises(NotReadOnlyCallError, client.create, "/b")
                cluster.start_all()
                wait_until("the client can write", lambda: client.client_state == "CONNECTED")
                client.retry(client.ensure_path, "/b")

    def test_a_required_login_with_another_digest_algorithm(self):
        address = self.start(zookeeper_digest_algorithm="SHA-256", zookeeper_super_digest="",
                             zookeeper_enforce_auth_schemes="digest")
        with open_session(address) as client:
            self.assertEqual(client.call(Op.CREATE, "/a").error, AUTH_REQUIRED)
            self.assertIsNone(client.read_frame())
        with open_session(address) as client:
            client.call(Op.AUTH, scheme="digest", data=b"ann:wrong")
            identity = "ann:" + base64.b64encode(hashlib.sha256(b"ann:right").digest()).decode()
            self.assertEqual(client.call(Op.CREATE, "/a", acl=[(31, "digest", identity)]).error, 0)
            self.assertEqual(client.call(Op.GET_DATA, "/a").error, NO_AUTH)
            client.call(Op.AUTH, scheme="digest", data=b"ann:right")
            self.assertEqual(client.call(Op.GET_DATA, "/a").error, 0)

    def test_acls_can_be_skipped(self):
        with open_session(self.start(zookeeper_skip_acl="true")) as client:
            self.assertEqual(client.call(Op.CREATE, "/a", acl=[(1, "sasl", "ann")]).error, 0)
            self.assertEqual([client.call(op, "/a").error for op in (Op.SET_DATA, Op.GET_DATA)], [0, 0])
            self.assertEqual([scheme for scheme, _ in client.call(Op.WHO_AM_I).value], ["ip"])

    def test_a_member_warns_if_only_one_protocol_is_protected(self):
        self.start()
        member = self.cluster.members[0]
        jaas = self.cluster.directory / "jaas.conf"
        jaas.write_text('Server { DigestLoginModule required user_ann="secret"; };')

        def restart(schemes):
            member.kill()
            member.flags.update({"zookeeper-jaas-file": str(jaas), "zookeeper-enforce-auth-schemes": schemes})
            self.cluster.start_all()

        restart("sasl")
        wait_until("the warning about etcd's API", lambda: "can back up all znodes" in member.log())
        restart("")
        self.assertNotIn("can fill the quota", member.log())
        member.call_until_answered("auth/user/add", {"name": "root", "password": "secret"})
        member.call_until_answered("auth/user/grant", {"user": "root", "role": "root"})
        member.call_until_answered("auth/enable", {})
        wait_until("the warning about the ZooKeeper port", lambda: "can fill the quota" in member.log())


if __name__ == "__main__":
    unittest.main(warnings="ignore")
