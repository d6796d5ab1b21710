#!/usr/bin/env -S /usr/bin/python3 -B
"""Tests that no session survives a recovery that may have lost what its client saw."""

import shutil
import time
import unittest

import ensemble
from import_test import restore
from wire import Op

EPHEMERAL = 1


class RecoveryTest(unittest.TestCase):
    def open_session(self, cluster, **fields):
        return self.enterContext(ensemble.open_session(cluster.addresses[0], **fields))

    def resume(self, cluster, connection, **fields):
        """Returns the session that the server grants, or 0 if it reports the expiry."""
        old = connection.handshake
        return self.open_session(cluster, session=old.session, password=old.password, **fields).handshake.session

    def test_a_restore_ends_the_sessions(self):
        for engine, backup_format, flags in [("memory", "etcd", ["--bump-revision=1000000", "--mark-compacted"]),
                                             ("disk", "lockstep", [])]:
            with self.subTest(engine), ensemble.lockstep([engine], {"backup-format": backup_format}) as cluster:
                member = cluster.members[0]
                holder = self.open_session(cluster)
                self.assertEqual(holder.call(Op.CREATE, "/lock", mode=EPHEMERAL).error, 0)
                backup = cluster.save_backup()
                member.kill()
                shutil.rmtree(member.data)
                status, output = restore(member, backup, *flags)
                self.assertEqual(status, 0, output)
                cluster.start_all()
                self.assertEqual(self.resume(cluster, holder), 0)

    def test_a_forced_cluster_ends_the_sessions(self):
        for engine in ("memory", "disk"):
            with self.subTest(engine), ensemble.lockstep([engine], {"snapshot-count": "50"}) as cluster:
                member = cluster.members[0]
                early = self.open_session(cluster, timeout=10000)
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
                successor = self.open_session(cluster)
                # The former holder may rely on its lock for one more session timeout.
                while successor.call(Op.CREATE, "/lock", mode=EPHEMERAL).error != 0:
                    self.assertLess(time.monotonic() - killed, 200)
                    time.sleep(0.2)
                self.assertGreater(time.monotonic() - killed, 10)
                # The flag takes effect once, so a session of the new cluster survives a restart with it.
                member.kill()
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


if __name__ == "__main__":
    unittest.main()
