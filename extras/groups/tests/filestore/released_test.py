#!/usr/bin/env python3
"""The directories that released commits wrote open whole, and get their identities.

Each archive has a store with three servers. That of 77c0248 also has one bulk directory of another store. In that of
ef9bbf2, all groups were restarted by force on server 1 after half of the files. Never record them again.
"""
import pathlib
import shutil
import signal
import subprocess
import tarfile
import unittest

from cluster import TIMEOUT_SECONDS, Cluster, ClusterTest, contents, wait_for

ARCHIVE = pathlib.Path(__file__).parent / 'testdata/77c0248.tar.xz'
FILES = {f'file{seed}': contents(seed, 1000) for seed in range(8)}


def packs_of(directory):
    return {path.relative_to(directory): path.read_bytes() for path in directory.rglob('*.pack')}


class ReleasedTest(ClusterTest):
    def expect_others_packs_refused(self, is_migrated):
        directory = self.scratch / 'mixed'
        shutil.copytree(self.scratch / 'other/bulk1', directory / 'bulk1')
        (directory / 'state1').symlink_to(self.scratch / 'state1')
        mixed = Cluster(directory, 3, [])
        self.addCleanup(mixed.close)
        if is_migrated:
            result = subprocess.run(mixed.server_command(1), capture_output=True, timeout=TIMEOUT_SECONDS)
            self.assertNotEqual(result.returncode, 0)
            self.assertIn(b'another store', result.stderr)
        else:
            # Without identities, only the object replicas can tell, and each of them fails alone.
            mixed.start(1)
            self.assertEqual(mixed.metric(1, 'replica_failed'), {1: 0, 2: 1, 3: 1, 4: 1, 5: 1})
            self.assertIn('another store', mixed.page(1, '/health')[1])
            mixed.stop(1, how=signal.SIGTERM)
        self.assertEqual(packs_of(directory / 'bulk1'), packs_of(self.scratch / 'other/bulk1'))
        shutil.rmtree(directory)

    def test_only_its_own_bulk_data_is_adopted(self):
        with tarfile.open(ARCHIVE) as archive:
            archive.extractall(self.scratch)
        for is_migrated in False, True:
            self.expect_others_packs_refused(is_migrated)
            cluster = self.start_cluster(3)
            self.assertEqual({name: cluster.must('get', name, '-') for name in FILES}, FILES)
            wait_for(lambda: len(list(cluster.bulk(1).glob('data/*/**/tie-*'))) == 4, 'the labels of the packs')
            cluster.stop(1, 2, 3, how=signal.SIGTERM)
            self.assertTrue((cluster.bulk(1) / 'data' / next(cluster.state(1).glob('tie-*')).name).exists())

    def test_groups_that_were_restarted_by_force_go_on(self):
        with tarfile.open(ARCHIVE.with_name('ef9bbf2-forced.tar.xz')) as archive:
            archive.extractall(self.scratch)
        cluster = Cluster(self.scratch, 3, [])
        self.addCleanup(cluster.close)
        number = (cluster.state(1) / 'store').read_text().split()[-1]
        cluster.start(1)
        cluster.must('put', 'new', '-', data=b'new')
        for directory in cluster.state(1), cluster.bulk(1) / 'data':
            self.assertEqual([*directory.glob('store'), *directory.glob('tie-*')], [directory / f'tie-{number}-1'])
        self.assertEqual({name: cluster.must('get', name, '-') for name in FILES}, FILES)
        cluster.start(2, 3)
        for number in 2, 3:
            wait_for(lambda: sum(cluster.metric(number, 'replica_failed').values()) == 5, 'the former members to stop')
        self.assertEqual(cluster.must('get', 'new', '-'), b'new')


if __name__ == '__main__':
    unittest.main()
