#!/usr/bin/env -S python3 -B
"""A member whose disk is full serves reads, tells writers why and recovers; defragmentation returns space.

The disks are small tmpfs mounts in a private mount namespace.
"""
import errno
import os
import subprocess
import sys

from members import MemberTest, encode, files_below, skips, wait_for
from znodes import NO_SPACE, Op, connect, resume, tree, with_zookeeper

NAMESPACE = ['unshare', '--map-root-user', '--mount']
VALUE_BYTES = 500_000
SMALL_CACHE = '--cache-bytes=16777216'


class DiskSpaceTest(MemberTest):
    def mount(self, name, megabytes):
        if 'IN_NAMESPACE' not in os.environ:
            self.skipTest('this machine offers no mount namespaces')
        disk = self.scratch / name
        disk.mkdir()
        subprocess.run(['mount', '-t', 'tmpfs', '-o', f'size={megabytes}m', 'none', disk], check=True)
        self.addCleanup(subprocess.run, ['umount', '--lazy', disk], check=True)
        return disk

    def fill_disk(self, disk):
        with open(disk / 'filler', 'ab', buffering=0) as filler, self.assertRaises(OSError) as full:
            while True:
                filler.write(bytes(1 << 20))
        self.assertEqual(full.exception.errno, errno.ENOSPC)

    def start_on(self, disk, members):
        leader = self.start_all(members)
        wait_for(lambda: len(list(disk.glob('m*/member/log/log-*'))) >= 2, 'the second log segment')
        return leader

    def write_until_refused(self, member, written):
        for _ in range(1000):
            key, value = f'large{len(written):04}', os.urandom(VALUE_BYTES)
            response = member.put(key, value)
            if 'header' not in response:
                return response
            written[key] = value
        self.fail('the full disk takes every write')

    def assert_read_only(self, member, written):
        self.assertIn('no space left', member.put('refused', 'x').get('message', ''), member.log())
        self.assertEqual(member.count(), len(written), member.log())
        self.assertEqual(member.count(serializable=True), len(written))
        last = max(written)
        self.assertEqual(member.must('kv/range', key=encode(last))['kvs'][0]['value'], encode(written[last]))
        self.assertIn('NOSPACE', member.request('/health')['reason'])

    def check_full_disk(self, engine, flags):
        disk = self.mount('disk', 400)
        member = self.member(engine, flags=flags, parent=disk)
        self.start_on(disk, [member])
        member.fill(100)
        written = member.contents()
        self.fill_disk(disk)
        self.assertIn('no space left', self.write_until_refused(member, written)['message'], member.log())
        self.assert_read_only(member, written)
        member.must('kv/deleterange', key=encode('key00000'))
        del written['key00000']
        for stop in member.kill, member.stop:
            stop()
            self.fill_disk(disk)
            member.start()
            wait_for(lambda: 'the disk is full' in member.log(), 'the member to notice the full disk')
            self.assert_read_only(member, written)
        (disk / 'filler').unlink()
        wait_for(lambda: 'header' in member.put('after', 'x'), 'writes to resume')
        written['after'] = b'x'
        self.assertEqual(member.request('/health')['health'], 'true')
        member.must('maintenance/defragment')
        member.kill()
        member.start()
        self.assertEqual(member.count(), len(written))
        for key, value in written.items():
            self.assertTrue(member.must('kv/range', key=encode(key))['kvs'][0]['value'] == encode(value), key)

    def test_a_flush_meets_the_full_disk(self):
        self.check_full_disk('disk', [SMALL_CACHE])

    def test_the_log_meets_the_full_disk(self):
        self.check_full_disk('memory', [])

    def test_the_forced_flag_can_go_on_a_full_disk(self):
        disk = self.mount('disk', 400)
        member = self.member('memory', parent=disk)
        self.start_on(disk, [member])
        member.fill(100)
        member.stop()
        member.flags = ['--force-new-cluster']
        member.start().stop()
        self.fill_disk(disk)
        self.assertFalse(member.try_start())
        self.assertIn('or remove the flag', member.log())
        member.flags = []
        member.start()
        wait_for(lambda: member.count() == 100, 'the keys')

    def test_zookeeper_clients_meet_the_full_disk(self):
        disk = self.mount('disk', 400)
        member = with_zookeeper(self.member('disk', flags=[SMALL_CACHE], parent=disk))
        self.start_on(disk, [member])
        with connect(member) as session:
            def create(number):
                return session.call(Op.CREATE, f'/large{number}', data=os.urandom(VALUE_BYTES)).error
            self.assertEqual(create(0), 0)
            self.fill_disk(disk)
            written = next(number for number in range(1, 1000) if create(number))
            # Together, these 50 refused writes are larger than the disk space that is reserved for the log.
            self.assertEqual([create(written) for _ in range(50)], [NO_SPACE] * 50)
            self.assertEqual(session.call(Op.DELETE, '/large0').error, 0)
            connect(member).close()
            (disk / 'filler').unlink()
            wait_for(lambda: create(written) == 0, 'writes to resume')
            expected = tree(session)
        self.assertEqual(len(expected), written)
        member.kill()
        with resume(member.start(), session.handshake) as resumed:
            self.assertTrue(tree(resumed) == expected)

    def test_a_leader_with_a_full_disk_hands_over(self):
        disk = self.mount('disk', 200)
        members = [self.member('disk', number, [1, 2, 3], [SMALL_CACHE], disk if number == 1 else None)
                   for number in (1, 2, 3)]
        self.start_on(disk, members)
        full = members[0]
        for member in members[1:] * 2:
            if member.leads():
                member.call('maintenance/transfer-leadership', targetID=full.id())
        wait_for(full.leads, 'the first member to lead')
        self.fill_disk(disk)
        for number in range(24):
            wait_for(lambda: 'header' in full.put(f'large{number}', os.urandom(VALUE_BYTES)), 'a write')
        self.assertFalse(full.leads())
        (disk / 'filler').unlink()
        wait_for(lambda: full.count() == 24 and full.request('/health')['health'] == 'true', 'the member to recover')

    def test_a_compaction_that_lacks_space_is_harmless(self):
        disk = self.mount('disk', 400)
        member = self.member('disk', flags=[SMALL_CACHE], parent=disk)
        self.start_on(disk, [member])
        for number in range(40):
            member.must('kv/put', key=encode(f'large{number}'), value=encode(os.urandom(VALUE_BYTES)))
        member.must('maintenance/defragment')
        self.fill_disk(disk)
        os.truncate(disk / 'filler', (disk / 'filler').stat().st_size - (2 << 20))
        self.assertIn('No space left', member.call('maintenance/defragment').get('message', ''), member.log())
        wait_for(lambda: 'header' in member.put('small', 'x'), 'a write')
        (disk / 'filler').unlink()
        wait_for(lambda: 'header' in member.call('maintenance/defragment'), 'a defragmentation')
        self.assertEqual(member.count(), 41)

    def test_defragmentation_returns_space(self):
        member = self.member('disk', flags=[SMALL_CACHE]).start()
        for number in range(40):
            member.must('kv/put', key=encode(f'large{number}'), value=encode(os.urandom(VALUE_BYTES)))
        member.must('kv/put', key=encode('small'), value=encode('x'))
        self.assertGreater(int(member.must('maintenance/status')['dbSize']), 40 * VALUE_BYTES)
        deleted = member.must('kv/deleterange', key=encode('large'), range_end=encode('largf'))
        member.must('kv/compaction', revision=deleted['header']['revision'])
        member.must('maintenance/defragment')
        self.assertLess(int(member.must('maintenance/status')['dbSize']), VALUE_BYTES)

        def bytes_of_files():
            try:
                return sum(path.stat().st_size for path in files_below(member.directory / 'keys'))
            except FileNotFoundError:
                return VALUE_BYTES
        wait_for(lambda: bytes_of_files() < VALUE_BYTES, 'the old files to be deleted')
        member.kill()
        self.assertEqual(member.start().contents(), {'small': b'x'})


if __name__ == '__main__':
    probe = [*NAMESPACE, 'mount', '-t', 'tmpfs', 'none', '/mnt']
    if 'IN_NAMESPACE' not in os.environ and subprocess.run(probe, check=False).returncode == 0:
        os.execvpe(NAMESPACE[0], [*NAMESPACE, sys.executable, '-B', *sys.argv], {**os.environ, 'IN_NAMESPACE': '1'})
    skips.main()
