#!/usr/bin/env -S /usr/bin/python3 -B
"""Tests `$LOCKSTEPD export`, with the import as the reader of its files. It needs no Java."""

import os
import shutil
import subprocess
import time
import unittest

import ensemble
import migration_source as source
from import_test import DATA, restore
from wire import EPHEMERAL, Op


def export(*arguments, **options):
    """Returns the exit status and the output of the command."""
    result = subprocess.run([os.environ["LOCKSTEPD"], "export", *arguments], stdout=subprocess.PIPE,
                            stderr=subprocess.STDOUT, check=False, timeout=ensemble.DEADLINE_SECONDS, **options)
    return result.returncode, result.stdout.decode()


class ExportTest(unittest.TestCase):
    def test_an_export_imports_as_the_same_tree(self):
        for engine, backup_format in ("memory", "etcd"), ("disk", "lockstep"):
            with self.subTest(engine), ensemble.lockstep([engine], {"backup-format": backup_format}) as cluster:
                member, data = cluster.members[0], cluster.directory / "zookeeper"
                with ensemble.kazoo(cluster.hosts()) as client:
                    source.churn(client, 1, 300)
                    source.create_extended(client, "/ttl", 3_600_000)
                    client.create("/large", bytes(1_000_000))
                with ensemble.kazoo(cluster.hosts()) as client:
                    served = source.dump(client)
                with ensemble.open_session(cluster.addresses[0]) as last:
                    zxid = last.call(Op.CLOSE).zxid + (1 << 32)
                status, output = export("/dev/stdin", data, input=cluster.save_backup().read_bytes())
                self.assertEqual(status, 0, output)
                self.assertIn("extendedTypesEnabled", output)
                self.assertNotIn("waiting", output)
                self.assertEqual(sorted(path.name for path in data.rglob("*")),
                                 ["acceptedEpoch", "currentEpoch", f"snapshot.{zxid:x}", "version-2"])
                member.kill()
                shutil.rmtree(member.data)
                status, output = restore(member, data, f"--zookeeper-data-log-dir={data}", "--skip-hash-check")
                self.assertEqual(status, 0, output)
                cluster.start_all()
                with ensemble.kazoo(cluster.hosts()) as client:
                    self.assertEqual(source.dump(client), served)

    def test_sessions_that_zookeeper_would_refuse_are_outwaited_and_left_out(self):
        with ensemble.lockstep(["memory"]) as cluster:
            member, data = cluster.members[0], cluster.directory / "zookeeper"
            with ensemble.kazoo(cluster.hosts(), timeout=8) as client:
                client.create("/lock", ephemeral=True)
                backup = cluster.save_backup()
            member.kill()
            stopped = time.monotonic()
            status, output = export(backup, data)
            self.assertEqual(status, 0, output)
            self.assertGreater(time.monotonic() - stopped, 8)
            self.assertIn("1 of 1 sessions cannot be resumed", output)
            status, output = restore(member, data, f"--zookeeper-data-log-dir={data}", "--dry-run")
            self.assertIn('"nodes":"5","ephemerals":"0","sessions":"0"', output)

    def test_sessions_that_zookeeper_opened_are_kept_beside_one_without_nodes(self):
        served = (DATA / "ensemble/served.txt").read_text(encoding="utf-8").splitlines()
        _, session, password = next(line.split() for line in served if line.startswith("session"))
        with ensemble.lockstep(["memory"], start=False) as cluster:
            restore(cluster.members[0], DATA / "ensemble/data", f"--zookeeper-data-log-dir={DATA}/ensemble/log")
            cluster.start_all()
            with ensemble.open_session(cluster.addresses[0], session=int(session),
                                       password=bytes.fromhex(password)) as resumed:
                for letter in "ab":
                    self.assertEqual(resumed.call(Op.CREATE, "/" + letter * 600_000, mode=EPHEMERAL).error, 0)
            with ensemble.open_session(cluster.addresses[0]):
                status, output = export(cluster.save_backup(), cluster.directory / "zookeeper")
            self.assertEqual(status, 0, output)
            self.assertRegex(output, r'(?s)"1 of \d+ sessions cannot be resumed.*closeSessionTxn')
            self.assertNotIn("waiting", output)

    def test_an_existing_directory_keeps_its_mode(self):
        with ensemble.lockstep(["memory"]) as cluster:
            with ensemble.open_session(cluster.addresses[0]) as connection:
                connection.call(Op.CLOSE)
            data = cluster.directory / "zookeeper"
            data.mkdir()
            data.chmod(0o755)
            status, output = export(cluster.save_backup(), data)
            self.assertEqual(status, 0, output)
            self.assertEqual([path.stat().st_mode & 0o777 for path in (data, data / "version-2")], [0o755, 0o700])

    def test_a_mistake_changes_nothing(self):
        with ensemble.lockstep(["memory"]) as cluster:
            data, used, cut = (cluster.directory / name for name in ("zookeeper", "used", "cut"))
            empty = cluster.save_backup().rename(cluster.directory / "empty")
            ensemble.open_session(cluster.addresses[0]).close()
            backup = cluster.save_backup()
            cut.write_bytes(backup.read_bytes()[:-1])
            (used / "version-2").mkdir(parents=True)
            (used / "version-2/log.1").write_text("old")
            for arguments, message in [([empty, data], "has no znodes"), ([cut, data], "cut: "), ([backup], "usage"),
                                       ([cluster.members[0].data, data], "is a directory"),
                                       ([backup, data / "version-2"], "the directory above"),
                                       ([backup, used], "move that directory away")]:
                status, output = export(*arguments)
                self.assertEqual(status, 2, output)
                self.assertIn(message, output)
                self.assertFalse(data.exists())
                self.assertEqual([path.name for path in used.rglob("*")], ["version-2", "log.1"])


if __name__ == "__main__":
    unittest.main()
