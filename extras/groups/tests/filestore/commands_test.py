#!/usr/bin/env python3
"""Tests the commands of the file store's client."""
import os
import signal
import stat
import unittest

from cluster import MIB, TIMEOUT_SECONDS, ClusterTest, contents, size_of, wait_for


class CommandsTest(ClusterTest):
    def assert_fails(self, status, message, *arguments):
        result = self.cluster.call(*arguments)
        self.assertEqual(status, result.returncode, result.stderr)
        self.assertIn(message, result.stderr)

    def test_files_and_ranges_survive_a_restart(self):
        cluster = self.start_cluster(3)
        files = {f'size/{size:08}': contents(size, size) for size in [0, 1, MIB - 1, MIB, MIB + 1, 12 * MIB + 5]}
        for name, data in files.items():
            cluster.must('put', name, '-', data=b'an earlier version')
            (self.scratch / 'source').write_bytes(data)
            cluster.must('put', name, self.scratch / 'source')
        for name in ['size', 'size0']:
            cluster.must('put', name, '-')
        cluster.stop(*cluster.numbers, how=signal.SIGTERM)
        cluster.start(*cluster.numbers)

        self.assertEqual(''.join(f'{len(data)}\t{name}\n' for name, data in files.items()).encode(),
                         cluster.must('list', 'size/'))
        for name, data in files.items():
            cluster.must('get', name, self.scratch / 'copy')
            self.assertTrue((self.scratch / 'copy').read_bytes() == data, name)
        for offset, length in [(0, 0), (7, 1), (MIB - 1, 2), (MIB, MIB), (12345, 10 * MIB), (len(data) - 3, 99),
                               (len(data), 1), (12 * MIB, 2**64 - 1)]:
            part = cluster.must('get', name, '-', f'--offset={offset}', f'--length={length}')
            self.assertTrue(part == data[offset:offset + length], (offset, length))
        self.assert_fails(1, b'offset', 'get', name, '-', f'--offset={len(data) + 1}')
        self.assertRegex(cluster.call('get', '--progress', name, '-').stderr, rb'12\.6 MB .* 100%\n$')

        # Each replica must store the file's contents in its directory for bulk data, and not in its log directory.
        piece = data[5 * MIB:5 * MIB + 4096]
        for number in cluster.numbers:
            wait_for(lambda: size_of(cluster.bulk(number)) > len(data), 'the replica to store the data')
        cluster.must('delete', 'size')
        self.assert_fails(1, b'no such file: size', 'delete', 'size')
        self.assert_fails(1, b'no such file: size', 'get', 'size', '-')
        cluster.stop(*cluster.numbers, how=signal.SIGTERM)
        for number in cluster.numbers:
            for directory, expected in [(cluster.bulk(number), True), (cluster.state(number), False)]:
                found = any(piece in path.read_bytes() for path in directory.rglob('*') if path.is_file())
                self.assertEqual(expected, found, directory)

    def test_names_may_contain_any_bytes(self):
        cluster = self.start_cluster(3)
        names = [b'../../escape', b'/', b' ', b'-', b'--help', b'a\nb', b'a\\nb', b'\x1b[2J', b'none', b'$(true) *',
                 'größe'.encode(), bytes(range(1, 256)), b'\xff' * 1024]
        for name in names:
            cluster.must('put', '--', name, '-', data=name)
        self.assertEqual(sorted(names), cluster.names())
        lines = cluster.must('list').split(b'\n')[:-1]
        self.assertEqual(len(names), len(set(lines)))
        for line in lines:
            self.assertRegex(line, rb'^\d+\t[ -~]+$')
        for name in names:
            self.assertEqual(name, cluster.must('get', '--', name, '-'))
            cluster.must('delete', '--', name)
        self.assertEqual([], cluster.names())
        self.assert_fails(1, b'no such file: \\033[2J\n', 'delete', b'\x1b[2J')
        for name in ['', 'x' * 1025]:
            self.assert_fails(1, b'1 to 1024 bytes', 'put', name, '-')

    def test_destinations_and_mistakes(self):
        cluster = self.start_cluster(3)
        directory = self.scratch / 'local'
        directory.mkdir()
        cluster.must('put', 'file', '-', data=b'new')
        (directory / 'private').write_bytes(b'old')
        (directory / 'private').chmod(0o600)
        (directory / 'link').symlink_to('private')
        cluster.must('get', 'file', directory / 'link')
        self.assertEqual(b'new', (directory / 'private').read_bytes())
        self.assertEqual(0o600, stat.S_IMODE((directory / 'private').stat().st_mode))
        os.mkfifo(directory / 'pipe')
        reader = os.open(directory / 'pipe', os.O_RDONLY | os.O_NONBLOCK)
        self.addCleanup(os.close, reader)
        cluster.must('get', 'file', directory / 'pipe')
        self.assertEqual(b'new', os.read(reader, 10))

        self.assert_fails(1, b'Is a directory', 'get', 'file', directory)
        self.assert_fails(1, b'No such file', 'get', 'file', directory / 'missing/file')
        self.assert_fails(1, b'no such file', 'get', 'missing', directory / 'missing')
        self.assert_fails(1, b'No such file', 'put', 'file', directory / 'missing')
        self.assert_fails(1, b'Is a directory', 'put', 'file', directory)
        self.assert_fails(1, b'nonsense', '--servers=nonsense', 'list')
        self.assert_fails(2, b'--offset needs a number', 'get', 'file', '-', '--offset=-1')
        self.assert_fails(2, b'unexpected flag --offset', 'put', 'file', '-', '--offset=1')
        self.assert_fails(2, b'usage', 'put', 'file')
        self.assertEqual(['link', 'pipe', 'private'], sorted(os.listdir(directory)))
        self.assertEqual(b'new', cluster.must('get', 'file', '-'))

    def test_an_interrupted_get_leaves_nothing(self):
        cluster = self.start_cluster(5)
        cluster.must('put', 'file', '-', data=b'data')
        # The file's contents are in Raft group 3, on servers 3 to 5. Stopping two of them blocks reads of the contents,
        # but not lookups of the name, which is stored on servers 1 to 3.
        cluster.stop(4, 5)
        directory = self.scratch / 'local'
        directory.mkdir()
        (directory / 'file').write_bytes(b'old')
        (directory / 'file').chmod(0o644)
        client = cluster.spawn('get', 'file', directory / 'file')
        # Wait until the client has set the mode of its temporary file. By then it has installed its signal handlers.
        wait_for(lambda: any(path.stat().st_mode & 0o040 for path in directory.glob('.filestore-*')), 'the download')
        client.terminate()
        self.assertEqual(-signal.SIGTERM, client.wait(TIMEOUT_SECONDS))
        self.assertEqual({'file': b'old'}, {path.name: path.read_bytes() for path in directory.iterdir()})


if __name__ == '__main__':
    unittest.main()
