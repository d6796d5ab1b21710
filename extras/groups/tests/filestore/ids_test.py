#!/usr/bin/env python3
"""Each founding of the names gives out ids of its own."""
import os
import shutil
import subprocess
import unittest

from cluster import HOST, ClusterTest, wait_for


def propose(*commands):
    return subprocess.check_output([os.environ['PROPOSE'], f'{HOST}:7401', *commands], text=True).splitlines()


class IdsTest(ClusterTest):
    def test_a_client_never_gets_an_id_twice(self):
        ids = []
        for _ in range(3):
            self.cluster = self.make_cluster(3)
            self.cluster.start(1, 2, 3)
            # The command waits for the first election.
            ids.append(int(propose('reserve 60000')[0]))
            self.assertEqual(propose('new', 'reserve 60000'), ['no', str(ids[-1] + 1)])
            self.cluster.stop(1, 2, 3)
            for directory in [*self.scratch.glob('state?'), *self.scratch.glob('bulk?')]:
                shutil.rmtree(directory)
        self.assertEqual(ids, sorted(set(ids)))

    def test_a_name_that_looks_like_a_command_is_left_alone(self):
        cluster = self.start_cluster(3)
        for name in 'reserve 1', 'sweep':
            cluster.must('put', name, '-')
        cluster.must('delete', 'sweep')
        self.assertEqual(cluster.names(), [b'reserve 1'])
        wait_for(lambda: cluster.count_objects() == 1, 'a garbage collection')


if __name__ == '__main__':
    unittest.main()
