#!/usr/bin/env python3
"""Tests the file store with damaged data, crashed clients and a full disk."""
import os
import shutil
import signal
import subprocess
import unittest

from cluster import MIB, PREFIX_BYTES, TIMEOUT_SECONDS, ClusterTest, contents, wait_for


def find(directory, piece):
    """Returns the path and offset of a copy of `piece` below `directory`, or None."""
    for parent, _, names in os.walk(directory):
        for path in (os.path.join(parent, name) for name in names):
            try:
                with open(path, 'rb') as file:
                    if (offset := file.read().find(piece)) >= 0:
                        return path, offset
            except FileNotFoundError:
                pass
    return None


def piece_of(data, chunk):
    return data[chunk * MIB + 1000:chunk * MIB + 1100]


class FaultsTest(ClusterTest):
    def wait_for_snapshots(self):
        """Waits until no server would replay the first file, which is in group 3, from its log after a restart."""
        cluster = self.cluster
        last = max(cluster.metric(number, 'commit_index')[3] for number in cluster.numbers)
        for number in cluster.numbers:
            wait_for(lambda: cluster.metric(number, 'snapshot_index')[3] >= last, 'a snapshot')

    def damage(self, pieces):
        """Changes a byte of one piece on each server, while all are stopped."""
        cluster = self.cluster
        for number, piece in zip(cluster.numbers, pieces):
            wait_for(lambda: find(cluster.bulk(number), piece), f'server {number} to store the data')
        cluster.stop(*cluster.numbers, how=signal.SIGTERM)
        for number, piece in zip(cluster.numbers, pieces):
            path, offset = find(cluster.bulk(number), piece)
            with open(path, 'r+b') as file:
                file.seek(offset)
                file.write(bytes([piece[0] ^ 1]))
            self.assertIsNone(find(cluster.bulk(number), piece))
        cluster.start(*cluster.numbers)

    def test_the_scrub_repairs_chunks_that_nobody_reads(self):
        cluster = self.start_cluster(3, '--scrub-seconds=1')
        data = contents(1, 4 * MIB)
        cluster.must('put', 'file', '-', data=data)
        self.wait_for_snapshots()
        pieces = [piece_of(data, chunk) for chunk in range(3)]
        self.damage(pieces)
        for number, piece in zip(cluster.numbers, pieces):
            wait_for(lambda: find(cluster.bulk(number), piece), f'server {number} to repair its chunk')
        self.assertTrue(cluster.must('get', 'file', '-') == data)

    def test_a_get_never_returns_damaged_data(self):
        cluster = self.start_cluster(3)
        data = contents(2, 5 * MIB)
        cluster.must('put', 'file', '-', data=data)
        self.damage([piece_of(data, chunk) for chunk in range(3)])
        self.assertTrue(cluster.must('get', 'file', '-') == data)

        self.wait_for_snapshots()
        self.damage([piece_of(data, 3)] * 3)
        directory = self.scratch / 'local'
        directory.mkdir()
        (directory / 'file').write_bytes(b'old')
        result = cluster.call('get', 'file', directory / 'file')
        self.assertEqual(1, result.returncode)
        self.assertRegex(result.stderr, b'intact|damaged')
        self.assertEqual({'file': b'old'}, {path.name: path.read_bytes() for path in directory.iterdir()})
        self.assertTrue(cluster.must('get', 'file', '-', f'--length={3 * MIB}') == data[:3 * MIB])

    def test_space_returns_after_overwrites_deletes_and_crashed_clients(self):
        cluster = self.start_cluster(3, '--upload-seconds=15')
        cluster.must('put', 'replaced', '-', data=contents(1, 3 * MIB))
        cluster.must('put', 'deleted', '-', data=contents(2, 3 * MIB))
        cluster.begin_put('abandoned', contents(3, PREFIX_BYTES)).kill()
        self.assertGreater(cluster.bulk_bytes(), 12 * MIB)
        cluster.must('put', 'replaced', '-', data=b'small')
        cluster.must('delete', 'deleted')
        wait_for(lambda: cluster.count_objects() == 1 and cluster.bulk_bytes() < MIB, 'the space to return')
        self.assertEqual([b'replaced'], cluster.names())
        self.assertEqual(b'small', cluster.must('get', 'replaced', '-'))

    def test_a_crash_between_the_data_and_the_name_leaks_nothing(self):
        cluster = self.start_cluster(5)
        client = cluster.begin_put('file', contents(1, PREFIX_BYTES), '--lease=2')
        # Stop the servers that store the file names. The file's contents go to Raft group 3, which keeps a majority on
        # servers 4 and 5.
        cluster.stop(1, 2, 3)
        client.stdin.close()
        wait_for(lambda: b'group 3: 1 objects' in cluster.call('status', '3').stdout, 'the data to commit')
        client.kill()
        client.wait(TIMEOUT_SECONDS)
        cluster.start(1, 2, 3)
        wait_for(lambda: cluster.count_objects() == 0 and cluster.bulk_bytes() < MIB, 'the space to return')
        self.assertEqual([], cluster.names())

    def test_a_client_that_was_paused_too_long_publishes_nothing(self):
        cluster = self.start_cluster(3)
        cluster.must('put', 'file', '-', data=b'old')
        paused = cluster.begin_put('file', contents(1, PREFIX_BYTES), '--lease=1')
        paused.send_signal(signal.SIGSTOP)
        # The paused put's lease must expire, although a renewal may still be in flight. Each round waits for one
        # garbage collection, and garbage collections are a second apart.
        for _ in range(5):
            cluster.must('put', 'garbage', '-')
            cluster.must('delete', 'garbage')
            wait_for(lambda: cluster.count_objects() == 1, 'a garbage collection')
        paused.send_signal(signal.SIGCONT)
        self.assertIn(b'the reservation expired', paused.communicate(timeout=TIMEOUT_SECONDS)[1])
        self.assertEqual(1, paused.returncode)
        wait_for(lambda: cluster.count_objects() == 1, 'the object without a name to be collected')
        self.assertEqual(b'old', cluster.must('get', 'file', '-'))

    def test_a_lost_group_is_not_created_anew(self):
        cluster = self.start_cluster(5)
        cluster.must('put', 'file', '-', data=b'kept')
        # These servers have all replicas of the names.
        cluster.stop(1, 2, 3)
        for number in 1, 2, 3:
            shutil.rmtree(cluster.state(number))
            shutil.rmtree(cluster.bulk(number))
        (cluster.state(2) / 'lost+found').mkdir(parents=True)
        for number in 1, 2, 3:
            result = subprocess.run(cluster.server_command(number), capture_output=True, timeout=TIMEOUT_SECONDS)
            self.assertEqual(1, result.returncode)
            self.assertRegex(result.stderr, b'holds no file store.*--incarnation.*restore')
        self.assertFalse(cluster.state(1).exists())

        # Once the directories are in use, a start without flags creates nothing either.
        for cluster.flags in ['--join'], []:
            cluster.start(1, 2, 3)
            self.assertEqual([{}] * 3, [cluster.metric(number, 'applied_index') for number in (1, 2, 3)])
            cluster.stop(1, 2, 3)

    def test_a_full_disk_refuses_puts_and_loses_nothing(self):
        cluster = self.start_cluster(3)
        data = contents(1, 2 * MIB)
        for name in ['kept', 'deleted']:
            cluster.must('put', name, '-', data=data)
        cluster.stop(*cluster.numbers, how=signal.SIGTERM)
        cluster.flags = [f'--min-free-mib={2**32 - 1}']
        cluster.start(*cluster.numbers)
        result = wait_for(lambda: (put := cluster.call('put', 'new', '-', data=data)).returncode and put, 'a refusal')
        self.assertRegex(result.stderr, b'disk.*full')
        self.assertTrue(cluster.must('get', 'kept', '-') == data)
        cluster.must('delete', 'deleted')
        wait_for(lambda: cluster.count_objects() == len(cluster.names()), 'a garbage collection')


if __name__ == '__main__':
    unittest.main()
