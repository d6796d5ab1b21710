#!/usr/bin/env -S python3 -B
"""A start that fails, or that is killed, loses no data."""
import collections
import fcntl
import os
import re
import shutil
import struct
import unittest

from members import BEYOND_THE_LOG, EXHAUSTIVE, HOST, MemberTest, digests, files_below, sample, wait_for

# Each kind of damage is a function from a file's size to its new size. None removes the file.
DAMAGES = {'remove': None, 'keep 200 bytes': lambda size: min(size // 2, 200)}
if EXHAUSTIVE:
    DAMAGES.update({'empty': lambda size: 0, 'halve': lambda size: size // 2,
                    'cut one byte': lambda size: max(size - 1, 0)})


def kind_of(path):
    return re.sub(r'[0-9a-f]{6,}(\.[0-9]+$)?', '#', str(path))


def is_unlocked(directory):
    """Returns True if no process holds the lock on the data directory or on the node's directory."""
    for path in directory, directory / 'member':
        descriptor = os.open(path, os.O_RDONLY)
        try:
            fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            return False
        finally:
            os.close(descriptor)
    return True


class StartTest(MemberTest):
    def filled(self, engine, count=BEYOND_THE_LOG + 500, **options):
        member = self.member(engine, **options).start()
        member.fill(count)
        return member

    def assert_serves(self, member, expected):
        self.assertTrue(member.try_start(), member.log())
        self.assertTrue(member.contents() == expected, 'the member serves other data')
        member.stop()

    def assert_start_is_harmless(self, member, expected):
        """The member either serves all data, or refuses with a reason and leaves the engine's files as they were."""
        before = digests(member.directory / 'keys')
        if member.try_start():
            self.assertTrue(member.contents() == expected, 'the member serves other data')
            member.stop()
            return
        self.assertEqual(member.process.returncode, 1, member.log())
        self.assertIn('this member cannot start', member.log())
        self.assertEqual(digests(member.directory / 'keys'), before, member.log())


class DamagedFilesTest(StartTest):
    def damage_every_file(self, member, expected, quick_pattern=''):
        """Unless the run is exhaustive, it takes one file of each kind whose path matches `quick_pattern`."""
        saved = self.scratch / 'saved'
        originals = files_below(member.directory)
        if not EXHAUSTIVE:
            originals = list({kind_of(path): path for path in reversed(originals)
                              if re.search(quick_pattern, str(path))}.values())
        for name, new_size in DAMAGES.items():
            for original in originals:
                # A successful start may have replaced `original` with a higher-numbered file. If so, damage that file.
                same_kind = [path for path in files_below(member.directory) if kind_of(path) == kind_of(original)]
                for path in [original] if original in same_kind else same_kind[-1:]:
                    if new_size is None:
                        path.rename(saved)
                    else:
                        shutil.copy(path, saved)
                        os.truncate(path, new_size(path.stat().st_size))
                    try:
                        self.assert_start_is_harmless(member, expected)
                        self.assert_start_is_harmless(member, expected)
                        saved.replace(path)
                        if path.name.startswith('tie-') and not (member.directory / 'member' / path.name).exists():
                            self.assertFalse(member.try_start(), 'a tie of an earlier start marks an older copy')
                            path.unlink()
                        self.assert_serves(member, expected)
                    except AssertionError as error:
                        raise AssertionError(f'after "{name}" of {path}') from error

    def test_every_file_of_the_memory_engine(self):
        member = self.filled('memory')
        expected = member.contents()
        member.kill()
        self.damage_every_file(member, expected)

    def test_every_file_of_the_disk_engine(self):
        member = self.filled('disk')
        expected = member.contents()
        member.kill()
        self.damage_every_file(member, expected)

    def test_every_file_of_a_member_that_received_a_checkpoint(self):
        member = self.member_from_checkpoint()
        expected = member.contents()
        member.kill()
        self.damage_every_file(member, expected, r'state-1/(CURRENT|MANIFEST)|snapshot-[^.]*$')


class FailedStartTest(StartTest):
    def test_a_log_that_is_cut_within_its_records(self):
        member = self.filled('memory', 200)
        expected = member.contents()
        member.stop()
        segment = min(member.directory.glob('member/log/log-*'))
        shutil.copy(segment, self.scratch / 'saved')
        os.truncate(segment, 8192)
        self.assert_start_is_harmless(member, expected)
        (self.scratch / 'saved').replace(segment)
        self.assert_serves(member, expected)

    def crash_after_a_write(self):
        """Returns a killed member, its segment, and an offset within the value that ends its log."""
        member = self.filled('memory', 10)
        self.assertIn('header', member.put('last', 'z' * 2000))
        member.kill()
        segment = min(member.directory.glob('member/log/log-*'))
        with segment.open('r+b') as file:
            content = file.read(1 << 20)
            value = content.index(b'z' * 2000)
            # A power loss may take the mark that follows an idle log's last batch, because it is never synced.
            for offset in range(value + 2000 & ~7, value + 2200, 8):
                if struct.unpack_from('<IB', content, offset + 8) == (1, 7):
                    os.pwrite(file.fileno(), bytes(32), offset)
        return member, segment, value + 1000

    def test_a_flipped_bit_in_the_last_write_is_refused(self):
        member, segment, offset = self.crash_after_a_write()
        with segment.open('r+b') as file:
            os.pwrite(file.fileno(), b'x', offset)
            self.assertFalse(member.try_start())
            self.assertIn(segment.name, member.log())
            os.pwrite(file.fileno(), b'z', offset)
        self.assertIn('last', member.start().contents())

    def test_a_torn_write_is_discarded_and_logged(self):
        for flags in [], ['--force-new-cluster']:
            member, segment, offset = self.crash_after_a_write()
            with segment.open('r+b') as file:
                os.pwrite(file.fileno(), bytes(512), offset & ~511)
            member.flags = flags
            self.assertEqual(len(member.start().contents()), 10)
            self.assertIn('discarded a torn write', member.log())
            member.kill()
            shutil.rmtree(member.directory)

    def test_missing_directories_and_wrong_flags(self):
        member = self.filled('disk')
        expected = member.contents()
        member.stop()
        for name in 'member.json', 'member', 'keys', 'member/log':
            for engine, flags in [('disk', []), ('memory', []), ('disk', ['--initial-cluster-state=existing']),
                                  ('disk', ['--force-new-cluster'])]:
                path = member.directory / name
                path.rename(self.scratch / 'saved')
                member.engine, member.flags = engine, flags
                self.assertFalse(member.try_start(), (name, engine, flags))
                (self.scratch / 'saved').rename(path)
            member.engine, member.flags = 'disk', []
            self.assert_serves(member, expected)

    def test_a_memory_engine_without_its_node_directory(self):
        member = self.filled('memory', 10)
        expected = member.contents()
        member.stop()
        (member.directory / 'member').rename(self.scratch / 'saved')
        self.assertFalse(member.try_start())
        self.assertIn('member/ or member/identity is missing', member.log())
        (self.scratch / 'saved').rename(member.directory / 'member')
        self.assert_serves(member, expected)

    def test_the_advice_for_a_lost_member_file_works(self):
        member = self.filled('disk', 10)
        expected = member.contents()
        member.stop()
        (member.directory / 'member.json').unlink()
        self.assertFalse(member.try_start())
        content = re.search(r'\{\\?"cluster_id.*?\[\][^}]*\}', member.log())
        self.assertIsNotNone(content, member.log())
        (member.directory / 'member.json').write_text(content[0].replace('\\', ''))
        self.assert_serves(member, expected)

    def test_a_second_process_changes_nothing(self):
        member = self.filled('disk', 10)
        intruder = self.member('memory', number=2)
        intruder.directory = member.directory
        self.assertFalse(intruder.try_start())
        self.assertIn('another process is using this directory', intruder.log())
        self.assertEqual(member.count(), 10)

    def test_a_failed_switch_keeps_the_files_of_the_disk_engine(self):
        member = self.filled('disk', 10)
        member.stop()
        before = digests(member.directory / 'keys')
        member.engine, member.flags = 'memory', [f'--listen-metrics-urls=http://{HOST}:{member.port}']
        self.assertFalse(member.try_start())
        self.assertEqual(digests(member.directory / 'keys'), before)

    def test_the_keys_of_another_cluster_are_refused(self):
        # Both clusters reach the same log position, so only the cluster identity distinguishes their states.
        ours, theirs = (self.member('disk', number=number).start() for number in (1, 2))
        for member in ours, theirs:
            member.fill(10, prefix=f'of-{member.number}-')
        expected = ours.contents()
        ours.stop()
        theirs.stop()
        (ours.directory / 'keys').rename(self.scratch / 'saved')
        (theirs.directory / 'keys').rename(ours.directory / 'keys')
        before = digests(ours.directory / 'keys')
        self.assertFalse(ours.try_start())
        self.assertIn('or in another cluster', ours.log())
        # Earlier releases wrote no tie.
        next(ours.directory.glob('keys/tie-*')).unlink()
        for ours.engine, ours.flags in ('disk', []), ('memory', []), ('disk', ['--force-new-cluster']):
            self.assertFalse(ours.try_start())
            self.assertIn('the state on disk belongs to cluster', ours.log())
            self.assertEqual(digests(ours.directory / 'keys'), before)
        shutil.rmtree(ours.directory / 'keys')
        (self.scratch / 'saved').rename(ours.directory / 'keys')
        ours.flags = []
        self.assert_serves(ours, expected)


class InjectedFaultsTest(StartTest):
    def calls_of_a_start(self, member, names):
        """Starts the member, and returns the name and ordinal of each call of its main thread on its directory."""
        trace = self.scratch / 'trace'
        self.assertTrue(member.try_start(['strace', '-y', '-o', trace, '-e', f'trace=/^({names})$']), member.log())
        lines = trace.read_text(errors='replace').splitlines()
        member.stop()
        counts, calls = collections.Counter(), []
        for line in lines:
            name = line.partition('(')[0]
            counts[name] += 1
            if str(member.directory) in line or '/proc/thread-self/fd/' in line:
                calls.append((name, counts[name]))
        self.assertTrue(calls)
        return calls

    def start_with_fault(self, member, call, fault):
        name, ordinal = call
        member.try_start(['strace', '-o', os.devnull, '-e', f'trace={name}', '-e',
                          f'inject={name}:{fault}:when={ordinal}'])
        member.kill()
        wait_for(lambda: is_unlocked(member.directory), 'the traced process to end')

    def test_failing_system_calls(self):
        member = self.member_from_checkpoint()
        expected = member.contents()
        member.stop()
        self.assert_serves(member, expected)
        probes = self.calls_of_a_start(member, 'f?access(at2?)?|getdents64')
        others = self.calls_of_a_start(member, '.*stat(at|x)?|openat|read|write|pwrite64|f(data)?sync|rename.*')
        for call in sample(probes, 5) + sample(others, 3):
            self.start_with_fault(member, call, 'error=EIO')
            self.assert_serves(member, expected)

    def test_an_engine_switch_is_atomic(self):
        member = self.filled('disk')
        expected = member.contents()
        member.stop()
        for source, target in ('disk', 'memory'), ('memory', 'disk'):
            member.engine = target
            calls = self.calls_of_a_start(member, 'rename.*|unlink.*|link.*|mkdir.*|rmdir|f(data)?sync')
            for number, call in enumerate(sample(calls, 2)):
                member.engine = source
                self.assert_serves(member, expected)
                member.engine = target
                self.start_with_fault(member, call, 'signal=KILL')
                # The next start may use either the old storage engine or the new one.
                member.engine = (source, target)[number % 2]
                self.assert_serves(member, expected)
            member.engine = target
            self.assert_serves(member, expected)


if __name__ == '__main__':
    unittest.main()
