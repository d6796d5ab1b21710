#!/usr/bin/env python3
"""Kills servers with SIGKILL during uploads, and checks that no acknowledged change is lost.

The environment variable KILLS sets the number of kills, and SEED the workload.
"""
import concurrent.futures
import os
import random
import threading
import unittest

from cluster import MIB, PREFIX_BYTES, TIMEOUT_SECONDS, ClusterTest, contents, wait_for

KILLS = int(os.environ.get('KILLS', 4))
SEED = int(os.environ.get('SEED', 1))
WRITERS = 3
CHANGES_PER_KILL_MAX = 6  # The limit bounds the disk space that each writer uses.


class Writer:
    """Changes files of its own. A version of a file is the arguments of `contents`, or None if it is deleted."""

    def __init__(self, cluster, prefix):
        self.cluster, self.prefix = cluster, prefix
        self.random = random.Random(f'{SEED} {prefix}')
        self.acknowledged = {}
        self.uncertain = {}  # Holds the changes that failed but may still take effect.
        self.succeeded = 0

    def new_version(self, size):
        return self.random.getrandbits(64), size

    def record(self, name, version, succeeded):
        self.uncertain.setdefault(name, [])
        self.acknowledged.setdefault(name, None)
        if succeeded:
            self.acknowledged[name] = version
            self.succeeded += 1
        else:
            self.uncertain[name].append(version)

    def change_until(self, stop):
        for _ in range(CHANGES_PER_KILL_MAX):
            present = [name for name, version in self.acknowledged.items() if version is not None]
            action = self.random.choice(['create'] * 4 + ['overwrite', 'delete']) if present else 'create'
            name = f'{self.prefix}/{len(self.acknowledged)}' if action == 'create' else self.random.choice(present)
            if action == 'delete':
                version, result = None, self.cluster.call('delete', name)
            else:
                version = self.new_version(self.random.randrange(self.random.choice([10_000, 8 * MIB])))
                result = self.cluster.call('put', name, '-', data=contents(*version))
            if result.returncode != 0:
                print(action, name, 'failed:', result.stderr)
            assert result.returncode in (0, 1), result.returncode
            self.record(name, version, result.returncode == 0)
            if stop.is_set():
                break

    def verify(self):
        """Returns the number of bytes read."""
        listed = {name.decode() for name in self.cluster.names(self.prefix + '/')}
        assert listed <= set(self.acknowledged), listed
        total = 0
        for name, version in self.acknowledged.items():
            data = self.cluster.must('get', name, '-') if name in listed else None
            allowed = [version, *self.uncertain[name]]
            assert any(data == (each and contents(*each)) for each in allowed), f'{name} is none of {allowed}'
            total += len(data or b'')
        return total


class KillsTest(ClusterTest):
    def test_kills_during_uploads_lose_no_acknowledged_file(self):
        cluster = self.start_cluster(5)
        own, *others = writers = [Writer(cluster, str(number)) for number in range(WRITERS + 1)]
        for kill in range(KILLS):
            stop = threading.Event()
            with concurrent.futures.ThreadPoolExecutor(WRITERS) as pool:
                running = [pool.submit(writer.change_until, stop) for writer in others]
                # This upload is certain to be in progress during the kill, because it has not received all of its
                # input.
                name, version = f'{own.prefix}/{kill}', own.new_version(16 * MIB)
                data = contents(*version)
                client = cluster.begin_put(name, data[:PREFIX_BYTES])
                cut = own.random.randrange(PREFIX_BYTES, len(data))
                client.stdin.write(data[PREFIX_BYTES:cut])
                victims = own.random.sample(cluster.numbers, [1, 1, 2, 5][kill % 4])
                cluster.stop(*victims)
                # If only one server was killed, it stays down, and the others must finish the upload without it.
                if len(victims) > 1:
                    cluster.start(*victims)
                errors = client.communicate(data[cut:], timeout=2 * TIMEOUT_SECONDS)[1]
                self.assertEqual(0, client.returncode, errors)
                own.record(name, version, True)
                if len(victims) == 1:
                    cluster.start(*victims)
                stop.set()
                for future in running:
                    future.result()

        cluster.stop(*cluster.numbers)
        cluster.start(*cluster.numbers)
        total = sum(writer.verify() for writer in writers)
        names = cluster.names()
        wait_for(lambda: cluster.count_objects() == len(names), 'the garbage to be collected')
        for name in names:
            cluster.must('delete', name)
        wait_for(lambda: cluster.count_objects() == 0 and cluster.bulk_bytes() < MIB, 'the space to return')
        failed = sum(len(versions) for writer in writers for versions in writer.uncertain.values())
        print(f'{KILLS} kills: {sum(writer.succeeded for writer in writers)} changes were acknowledged and {failed}',
              f'failed; {len(names)} files with {total} bytes were intact, and their space returned')


if __name__ == '__main__':
    unittest.main()
