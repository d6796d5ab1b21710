#!/usr/bin/env -S /usr/bin/python3 -B
"""Tests `$LOCKSTEPD restore` with files that ZooKeeper 3.8.0 wrote. It needs no Java."""

import os
import shutil
import subprocess
import unittest
from pathlib import Path

import ensemble
import migration_source as source

DATA = Path(__file__).resolve().parents[1] / "files/testdata"


def restore(member, path, *flags):
    """Returns the exit status and the output of the command."""
    command = [os.environ["LOCKSTEPD"], "restore", path, *flags, f"--name={member.name}", f"--data-dir={member.data}",
               f"--initial-cluster={member.flags['initial-cluster']}",
               f"--initial-advertise-peer-urls={member.peer_url}"]
    result = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False,
                            timeout=ensemble.DEADLINE_SECONDS)
    return result.returncode, result.stdout


class ImportTest(unittest.TestCase):
    def test_a_cluster_serves_the_nodes_and_sessions_of_zookeeper(self):
        served = (DATA / "ensemble/served.txt").read_text(encoding="utf-8").splitlines()
        with ensemble.lockstep(start=False) as cluster:
            for member, suffix in zip(cluster.members, ("", "/", "/version-2")):
                status, output = restore(member, f"{DATA}/ensemble/data{suffix}",
                                         f"--zookeeper-data-log-dir={DATA}/ensemble/log{suffix}")
                self.assertEqual(status, 0, output)
                self.assertIn("the scheme 'sasl'", output)
                self.assertNotIn("--bump-revision", output)
                self.assertIn('"new-zxid":"0x300000000","nodes":"46","ephemerals":"2","sessions":"2"', output)
            cluster.start_all()
            for _, session, password in (line.split() for line in served if line.startswith("session")):
                resumed = self.enterContext(ensemble.open_session(
                    cluster.addresses[0], session=int(session), password=bytes.fromhex(password), zxid=3 << 32))
                self.assertEqual(resumed.handshake.session, int(session))
            with ensemble.kazoo(cluster.hosts(), auth_data=[("digest", ensemble.SUPER_LOGIN)]) as client:
                self.assertEqual(source.dump(client), [line for line in served if line.startswith("node")])
                path, stat = client.create("/queue/item-", sequence=True, include_data=True)
                self.assertEqual((path, stat.czxid >> 32), ("/queue/item-0000000008", 3))

    def test_sessions_do_not_continue_after_an_import_that_may_lack_writes(self):
        served = (DATA / "ensemble/served.txt").read_text(encoding="utf-8").splitlines()
        _, session, password = next(line.split() for line in served if line.startswith("session"))
        for arguments in [[DATA / "ensemble/data/version-2/snapshot.200000002"],
                          [DATA / "ensemble/data", f"--zookeeper-data-log-dir={DATA}/ensemble/log",
                           "--skip-hash-check"]]:
            with ensemble.lockstep(["memory"], start=False) as cluster:
                status, output = restore(cluster.members[0], *arguments)
                self.assertEqual(status, 0, output)
                self.assertIn("the sessions cannot be resumed", output)
                cluster.start_all()
                with ensemble.open_session(cluster.addresses[0], session=int(session),
                                           password=bytes.fromhex(password)) as resumed:
                    self.assertEqual(resumed.handshake.session, 0)

    def test_a_gap_fails_the_import_unless_it_is_accepted(self):
        with ensemble.lockstep(["memory"], start=False) as cluster:
            member = cluster.members[0]
            lost = shutil.ignore_patterns("log.10000005d", "snapshot.200000002")
            files = shutil.copytree(DATA / "ensemble", cluster.directory / "zookeeper", ignore=lost)
            arguments = [files / "data", f"--zookeeper-data-log-dir={files}/log"]
            self.assertIn("needs --skip-hash-check", restore(member, *arguments, "--dry-run")[1])
            status, output = restore(member, *arguments)
            self.assertNotEqual(status, 0, output)
            self.assertRegex(output, "(?s)are missing.*accept the loss with --skip-hash-check")
            status, output = restore(member, *arguments, "--skip-hash-check")
            self.assertEqual(status, 0, output)
            self.assertGreater(int(output.split('"revision":"')[1].split('"')[0]), 10**15)

    def test_a_dry_run_reports_what_the_import_reports(self):
        with ensemble.lockstep(["memory"], start=False) as cluster:
            member, config = cluster.members[0], cluster.directory / "zoo.cfg"
            config.write_text(f"dynamicConfigFile={config}.dynamic\nforceSync=no\ndataLogDir=/log\n")
            Path(f"{config}.dynamic").write_text("server.1=a:2888:3888;2181\n")
            jaas = cluster.directory / "jaas.conf"
            jaas.write_text('Server { DigestLoginModule required user_super="secret"; };')
            _, output = restore(member, DATA / "standalone/data", "--dry-run", f"--zookeeper-jaas-file={jaas}")
            self.assertIn("'super' has no special rights", output)
            flags = ["--zookeeper-digest-algorithm=SHA-256", "--zookeeper-max-session-timeout=5s",
                     "--quota-backend-bytes=1000"]
            for dry_run in ["--dry-run"], []:
                self.assertFalse(member.data.exists())
                status, output = restore(member, DATA / "standalone/data", f"--zookeeper-config={config}", *flags,
                                         *dry_run)
                self.assertEqual(status, 0, output)
                self.assertNotIn("has no effect", output)
                for text in [*(flag.split("=")[0] + " " for flag in flags), "set --zookeeper-jaas-file",
                             "--zookeeper-client-port=2181\n", "# forceSync has no flag", "names a dataLogDir"]:
                    self.assertIn(text, output)

    def test_snapshots_that_are_no_files_are_skipped(self):
        with ensemble.lockstep(["memory"], start=False) as cluster:
            data = cluster.directory / "zookeeper"
            (data / "snapshot.fff1").mkdir(parents=True)
            (data / "snapshot.fff2").symlink_to("gone")
            status, output = restore(cluster.members[0], data, f"--zookeeper-data-log-dir={DATA}/standalone/data",
                                     "--skip-hash-check")
            self.assertEqual(status, 0, output)
            self.assertRegex(output, "(?s)snapshot.fff2.*snapshot.fff1.*the whole log was replayed")

    def test_mistakes_and_damage_leave_no_directory(self):
        with ensemble.lockstep(["memory"], start=False) as cluster:
            member = cluster.members[0]
            damaged = shutil.copytree(DATA / "ensemble/log", cluster.directory / "log", copy_function=shutil.copyfile)
            with open(damaged / "version-2/log.200000002", "r+b") as log:
                log.seek(40)
                log.write(b"damage")
            snapshot = DATA / "standalone/data/version-2/snapshot.361.snappy"
            for arguments, message in [
                    ([DATA / "ensemble/data"], "Give ZooKeeper's dataLogDir as --zookeeper-data-log-dir"),
                    ([DATA / "ensemble/data", f"--zookeeper-data-log-dir={damaged}"], "log.200000002, offset 16: "),
                    ([DATA / "ensemble/data", f"--zookeeper-data-log-dir={damaged}/typo"], "typo"),
                    ([snapshot, f"--zookeeper-data-log-dir={damaged}"], "needs ZooKeeper's dataDir"),
                    ([DATA], "not a data directory of etcd")]:
                status, output = restore(member, *arguments)
                self.assertNotEqual(status, 0, output)
                self.assertIn(message, output)
                self.assertEqual([path.name for path in member.data.rglob("*") if path.is_file()], ["restore.state"])

            status, output = restore(member, snapshot)
            self.assertEqual(status, 0, output)
            self.assertIn("lacks all later writes", output)
            cluster.start_all()
            with ensemble.kazoo(cluster.hosts()) as client:
                self.assertEqual(client.get("/multi0")[0], b"second")


if __name__ == "__main__":
    unittest.main()
