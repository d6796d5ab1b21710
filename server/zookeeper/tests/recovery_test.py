#!/usr/bin/env -S /usr/bin/python3 -B
"""Tests that a recovery ends every session, and that no lock passes on early."""

import shutil
import time
import unittest

import ensemble
from import_test import restore
from wire import EPHEMERAL, NO_NODE, Op

TIMEOUT_SECONDS = 10
SHORT_SESSIONS = {"zookeeper-max-session-timeout": f"{TIMEOUT_SECONDS}s"}


class RecoveryTest(unittest.TestCase):
    def open_session(self, cluster, **fields):
        return self.enterContext(ensemble.open_session(cluster.addresses[0], **fields))

    def resume(self, cluster, connection, **fields):
        """Returns the session that the server grants, or 0 if it reports the expiry."""
        old = connection.handshake
        return self.open_session(cluster, session=old.session, password=old.password, **fields).handshake.session

    def restore(self, cluster, backup, *flags):
        member = cluster.members[0]
        member.kill()
        shutil.rmtree(member.data)
        status, output = restore(member, backup, *flags)
        self.assertEqual(status, 0, output)

    def assert_lock_passes_on_late(self, cluster, stopped):
        """The former holder may rely on its lock for one more session timeout."""
        with ensemble.kazoo(cluster.hosts()) as client:
            client.retry(client.create, "/lock-", ephemeral=True, sequence=True)
        self.assertGreater(time.monotonic() - stopped, TIMEOUT_SECONDS)

    def test_a_restore_ends_the_sessions(self):
        for engine, backup_format, flags in [("memory", "etcd", ["--bump-revision=1000000", "--mark-compacted"]),
                                             ("disk", "lockstep", [])]:
            with self.subTest(engine), \
                    ensemble.lockstep([engine], {"backup-format": backup_format, **SHORT_SESSIONS}) as cluster:
                holder = self.open_session(cluster)
                self.assertEqual(holder.call(Op.CREATE, "/lock", mode=EPHEMERAL).error, 0)
                self.restore(cluster, cluster.save_backup(), *flags)
                cluster.start_all()
                self.assertEqual(self.resume(cluster, holder), 0)
                self.assertEqual(self.open_session(cluster).call(Op.EXISTS, "/lock").error, NO_NODE)

    def test_a_lock_that_the_recovery_lacks_is_outwaited(self):
        for recovery in ("backup", "copy"):
            with self.subTest(recovery), ensemble.lockstep(["memory"], SHORT_SESSIONS) as cluster:
                member, copy = cluster.members[0], cluster.directory / "copy"
                self.open_session(cluster).call(Op.CLOSE)
                backup = cluster.save_backup()
                member.kill()
                shutil.copytree(member.data, copy)
                cluster.start_all()
                self.assertEqual(self.open_session(cluster).call(Op.CREATE, "/lock", mode=EPHEMERAL).error, 0)
                stopped = time.monotonic()
                if recovery == "backup":
                    self.restore(cluster, backup)
                else:
                    member.kill()
                    shutil.rmtree(member.data)
                    copy.rename(member.data)
                    member.flags["force-new-cluster"] = "true"
                cluster.start_all()
                self.assert_lock_passes_on_late(cluster, stopped)

    def test_nothing_else_waits(self):
        with ensemble.lockstep(["memory"], {"zookeeper-max-session-timeout": "1h"}) as cluster:
            member = cluster.members[0]
            unused = cluster.save_backup().rename(cluster.directory / "unused")
            self.open_session(cluster, timeout=3_600_000)
            without_nodes = cluster.save_backup().rename(cluster.directory / "without-nodes")
            self.open_session(cluster, timeout=3_600_000).call(Op.CREATE, "/lock", mode=EPHEMERAL)
            with_nodes = cluster.save_backup()
            for backup, mode in (unused, EPHEMERAL), (without_nodes, 0):
                self.restore(cluster, backup)
                cluster.start_all()
                self.assertEqual(self.open_session(cluster).call(Op.CREATE, "/node", mode=mode).error, 0)
            self.restore(cluster, with_nodes)
            member.start()
            self.assertIn("header", member.call_until_answered("kv/put", {"key": "YQ=="}))
            self.assertFalse(ensemble.is_serving(cluster.addresses[0]))

    def test_a_forced_cluster_ends_the_sessions(self):
        for engine in ("memory", "disk"):
            with self.subTest(engine), \
                    ensemble.lockstep([engine], {"snapshot-count": "50", **SHORT_SESSIONS}) as cluster:
                member = cluster.members[0]
                early = self.open_session(cluster)
                self.assertEqual(early.call(Op.CREATE, "/lock", mode=EPHEMERAL).error, 0)
                for number in range(120):
                    early.call(Op.CREATE, f"/{number}")
                late = self.open_session(cluster)
                for connection in (early, late):
                    self.assertEqual(self.resume(cluster, connection), connection.handshake.session)
                killed = time.monotonic()
                member.kill()
                member.flags["force-new-cluster"] = "true"
                cluster.start_all()
                self.assertEqual([self.resume(cluster, early), self.resume(cluster, late)], [0, 0])
                self.assertEqual(self.open_session(cluster).call(Op.EXISTS, "/lock").error, NO_NODE)
                self.assert_lock_passes_on_late(cluster, killed)
                # A restart with the flag may be that of an older copy, so no lock passes on early then either.
                holder = self.open_session(cluster)
                killed = time.monotonic()
                member.kill()
                cluster.start_all()
                self.assertEqual(self.resume(cluster, holder), 0)
                self.assert_lock_passes_on_late(cluster, killed)
                successor = self.open_session(cluster)
                member.kill()
                del member.flags["force-new-cluster"]
                cluster.start_all()
                self.assertEqual(self.resume(cluster, successor), successor.handshake.session)

    def test_a_forced_cluster_ends_the_sessions_during_a_corruption_alarm(self):
        with ensemble.lockstep(["memory"]) as cluster:
            member, alarm = cluster.members[0], {"memberID": "7", "alarm": "CORRUPT"}
            holder = self.open_session(cluster)
            member.call_until_answered("maintenance/alarm", {"action": "ACTIVATE", **alarm})
            member.kill()
            member.flags["force-new-cluster"] = "true"
            member.start()
            self.assertEqual(member.call_until_answered("maintenance/alarm", {"action": "GET"})["alarms"], [alarm])
            member.call_until_answered("maintenance/alarm", {"action": "DEACTIVATE", **alarm})
            self.assertEqual(self.resume(cluster, holder), 0)

    def test_a_start_without_the_flag_ends_the_sessions_that_a_forced_one_has_left(self):
        with ensemble.lockstep(["memory"], SHORT_SESSIONS) as cluster:
            member, alarm = cluster.members[0], {"memberID": "7", "alarm": "CORRUPT"}
            member.kill()
            member.flags["force-new-cluster"] = "true"
            cluster.start_all()
            holder = self.open_session(cluster)
            # The alarm keeps the next start from ending the sessions.
            member.call_until_answered("maintenance/alarm", {"action": "ACTIVATE", **alarm})
            killed = time.monotonic()
            member.kill()
            member.start()
            member.kill()
            del member.flags["force-new-cluster"]
            member.start()
            member.call_until_answered("maintenance/alarm", {"action": "DEACTIVATE", **alarm})
            self.assertEqual(self.resume(cluster, holder), 0)
            self.assert_lock_passes_on_late(cluster, killed)


if __name__ == "__main__":
    unittest.main()
