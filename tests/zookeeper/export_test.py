#!/usr/bin/env -S /usr/bin/python3 -B
"""Tests `$LOCKSTEPD export`, with the import as the reader of its files. It needs no Java."""

import os
import shutil
import subprocess
import unittest

import ensemble
import migration_source as source
from import_test import restore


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
                    client.create("/held", bytes(1_000_000), ephemeral=True)
                    client.create("/large", bytes(1_000_000))
                    for number in range(2):
                        client.create(f"/{number}/" + "n" * 600_000, ephemeral=True, makepath=True)
                    served, backup = source.dump(client), cluster.save_backup()
                    zxid = client.last_zxid + (1 << 32)
                status, output = export("/dev/stdin", data, input=backup.read_bytes())
                self.assertEqual(status, 0, output)
                self.assertRegex(output, "(?s)1 of 1 sessions cannot be resumed.*closeSessionTxn.*extendedTypesEnabled")
                self.assertEqual(sorted(path.name for path in data.rglob("*")),
                                 ["acceptedEpoch", "currentEpoch", f"snapshot.{zxid:x}", "version-2"])
                member.kill()
                shutil.rmtree(member.data)
                status, output = restore(member, data, f"--zookeeper-data-log-dir={data}")
                self.assertEqual(status, 0, output)
                cluster.start_all()
                with ensemble.kazoo(cluster.hosts()) as client:
                    self.assertEqual(source.dump(client), served)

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
