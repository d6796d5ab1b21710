#!/usr/bin/env -S python3 -B
"""etcd's runbooks work, and the commands that `lockstepd inspect` prints bring a cluster back."""
import os
import re
import shlex
import shutil
import subprocess
import unittest

from members import HOST, PROGRAM, MemberTest, digests, wait_for

THREE = [1, 2, 3]


def etcdctl(member, *arguments):
    return subprocess.run(['etcdctl', f'--endpoints={HOST}:{member.port}', '--command-timeout=60s', *arguments],
                          capture_output=True, text=True)


def copy(source, destination):
    # A running member may rename a file that cp has listed.
    if all(subprocess.run(['cp', '-aT', source, destination], check=False).returncode for _ in range(5)):
        raise OSError(f'cannot copy {source}')


def stored_roster(member):
    return (member.directory / 'member/testimonies').read_text()


def committed_on(member):
    """Returns the entry that all members have committed, according to the roster that `member` has stored."""
    return min(map(int, re.findall(r'^member .* (\d+)$', stored_roster(member), re.MULTILINE)))


def runs_seen_by(member):
    """Returns the number of the last run of each other member, according to the roster that `member` has stored."""
    return list(map(int, re.findall(r'^sighting \d+ (\d+) ', stored_roster(member), re.MULTILINE)))


class RecoveryTest(MemberTest):
    def cluster(self):
        members = [self.member(engine, n, THREE) for n, engine in zip(THREE, ('disk', 'memory', 'disk'))]
        self.start_all(members).fill(10)
        return members

    def inspect(self, members):
        def files():
            return [({path: path.stat().st_mtime_ns for path in member.directory.rglob('*')}, digests(member.directory))
                    for member in members if not member.is_running()]
        before = files()
        result = subprocess.run([PROGRAM, 'inspect', *(member.directory for member in members)],
                                capture_output=True, text=True)
        self.assertEqual(files(), before)
        self.assertEqual(result.returncode, int('would not start' in result.stdout), result)
        return result.stdout

    def follow(self, advice, members):
        """Runs the commands in `advice`, and nothing else."""
        for line in (line for line in advice.splitlines() if line.startswith('    ')):
            words = shlex.split(line)
            if words[0] == 'lockstepd':
                member = next(member for member in members if f'--name={member.name}' in words)
                member.flags = words[2:]
                member.launch()
            elif words[0] == 'etcdctl':
                running = [member for member in members if member.is_running()]
                self.assertTrue(all(member.settle() for member in running), advice)
                environments = [{**os.environ, 'ETCDCTL_ENDPOINTS': f'{HOST}:{member.port}'} for member in running]
                wait_for(lambda: any(subprocess.call(line, shell=True, env=each) == 0 for each in environments), line)
                # No step may take the quorum away.
                wait_for(lambda: any(etcdctl(member, 'del', 'none').returncode == 0 for member in running), 'a write')
            else:
                subprocess.run(words, check=True)

    def assert_serve(self, members, count):
        for member in members:
            self.assertTrue(member.settle(), member.log())
            wait_for(lambda: member.count() == count, f'{count} keys on {member}')

    def restore(self, member, directory):
        flags = [flag for flag in member.command() if flag.startswith(('--name', '--initial-'))]
        subprocess.run([PROGRAM, 'snapshot', 'restore', self.scratch / 'backup', f'--data-dir={directory}', *flags],
                       check=True)

    def test_file_backups_that_were_taken_one_after_another(self):
        members = self.cluster()
        for member in members:
            member.fill(1, member.name)
            member.stop()
            copy(member.directory, self.scratch / f'{member}.copy')
            member.start().fill(1, f'after {member}')
        for member in members:
            member.stop()
        self.assertNotIn('--force-new-cluster', self.inspect(members))
        for member in members:
            shutil.rmtree(member.directory)
            (self.scratch / f'{member}.copy').rename(member.directory)
        advice = self.inspect(members)
        self.assertIn('--force-new-cluster', advice)
        for member in members:
            member.launch()
        for member in members[:2]:
            wait_for(lambda: not member.is_running(), 'the older copy to stop')
            self.assertIn('these files are an older copy', member.log())
        for member in members:
            wait_for(lambda: '--force-new-cluster' in member.log(), 'the advice')
        members[2].stop()
        self.follow(advice, members)
        self.assert_serve(members, 15)

    def test_a_failed_snapshot_fails_the_defragmentation_and_the_health_check(self):
        member = self.member('memory').start()
        member.fill(10)
        obstacle = member.directory / 'member/snapshots/taking.part'
        obstacle.mkdir()
        self.assertIn('defragmentation failed', member.call('maintenance/defragment').get('message', ''))
        member.fill(1, 'later')
        self.assertEqual(member.fetch('/health')[0], 503)
        obstacle.rmdir()
        wait_for(lambda: member.fetch('/health')[0] == 200, 'the member to repeat its snapshot')
        member.must('maintenance/defragment')

    def test_no_member_starts_empty_after_a_failed_restore(self):
        member = self.member('memory').start()
        member.fill(10)
        backup = self.scratch / 'backup'
        self.assertEqual(etcdctl(member, 'snapshot', 'save', backup).returncode, 0)
        member.stop()
        before = digests(member.directory)
        mistakes = [[self.scratch / 'missing'], [], [backup, '--no-such-flag=1'], [backup, '--bump-revision=x'],
                    [backup, '--mark-compacted'], [backup, '--initial-cluster=other=http://127.0.0.1:1'],
                    [backup, '--log-level=loud'], [backup, '--bump-revision'], [backup, '--name'],
                    [backup, f'--config-file={self.scratch}/missing']]

        def fail(mistake):
            self.assertEqual(subprocess.call([PROGRAM, 'restore', *mistake, f'--data-dir={member.directory}']), 2)
        for mistake in mistakes:
            fail(mistake)
        self.assertEqual(digests(member.directory), before)
        self.assert_serve([member.start()], 10)
        for mistake in mistakes:
            with self.subTest(mistake):
                member.stop()
                shutil.rmtree(member.directory, ignore_errors=True)
                fail(mistake)
                self.assertFalse(member.try_start())
                self.assertIn("Run 'lockstepd restore' again", self.inspect([member]))
        self.restore(member, member.directory)
        self.assert_serve([member.start()], 10)

    def test_no_restore_deletes_a_member_that_was_put_back(self):
        member = self.member('disk').start()
        member.fill(10)
        self.assertEqual(etcdctl(member, 'snapshot', 'save', self.scratch / 'backup').returncode, 0)
        member.fill(1, 'later')
        member.stop()
        (member.directory / 'member').rename(self.scratch / 'old')
        restore = [PROGRAM, 'restore', '--data-dir', member.directory]
        self.assertEqual(subprocess.call([*restore, self.scratch / 'missing']), 2)
        (self.scratch / 'old').rename(member.directory / 'member')
        self.assertEqual(subprocess.call([*restore, self.scratch / 'backup']), 2)
        self.assertFalse(member.try_start())
        self.assertIn('delete the file restore.state', member.log())
        (member.directory / 'restore.state').unlink()
        self.assertFalse(member.try_start())
        self.assertIn('move the contents of', member.log())
        for path in (member.directory / 'stale-1').iterdir():
            path.rename(member.directory / path.name)
        self.assert_serve([member.start()], 11)

    def test_two_of_three_restored_members_say_how_to_go_on(self):
        members = self.cluster()
        self.assertEqual(etcdctl(members[0], 'snapshot', 'save', self.scratch / 'backup').returncode, 0)
        for member in members:
            member.kill()
        del members[2]
        for cluster in THREE, [1, 2]:
            for member in members:
                member.kill()
                shutil.rmtree(member.directory)
                member.cluster = cluster
                self.restore(member, member.directory)
                member.launch()
            if cluster == THREE:
                wait_for(lambda: 'with an --initial-cluster that lacks it' in members[0].log(), 'the advice')
        self.assert_serve(members, 10)

    def test_a_wiped_member_of_a_restored_cluster_says_how_to_replace_it(self):
        members = self.cluster()
        self.assertEqual(etcdctl(members[0], 'snapshot', 'save', self.scratch / 'backup').returncode, 0)
        for member in members:
            member.kill()
            shutil.rmtree(member.directory)
            self.restore(member, member.directory)
        self.start_all(members)
        wiped = members[2]
        wiped.kill()
        shutil.rmtree(wiped.directory)
        wiped.launch()
        wait_for(lambda: 'remove it from the cluster and add it again' in wiped.log(), 'the advice')

    def test_a_higher_term_does_not_make_an_older_copy_the_newest(self):
        members = self.cluster()
        for member in members:
            member.stop()
            copy(member.directory, self.scratch / f'{member}.copy')
        self.start_all(members).fill(30)
        self.assert_serve(members, 30)
        wait_for(lambda: committed_on(members[0]) > 40, 'the roster to have all writes')
        for member in members:
            member.stop()
        for member in members[1:]:
            shutil.rmtree(member.directory)
            (self.scratch / f'{member}.copy').rename(member.directory)
        for _ in range(2):
            self.start_all(members[1:]).fill(1, 'another history')
            for member in members[1:]:
                member.stop()
        advice = self.inspect(members)
        self.assertIn('has a different history', advice)
        self.follow(advice, members)
        self.assert_serve(members, 30)

    def test_inspect_warns_of_the_last_write_of_a_copy_that_has_stopped_the_others(self):
        members = self.cluster()
        self.assert_serve(members, 10)
        for member in members:
            member.stop()
            copy(member.directory, self.scratch / f'{member}.copy')
        leader = self.start_all(members)
        # A member stores what it knows of the others up to a second late, and can stop only those that it has stored.
        wait_for(lambda: runs_seen_by(members[0]) == [2, 2], 'the roster to have the second runs')
        leader.fill(1, 'only in the newest copy')
        self.assert_serve(members, 11)
        for member in members:
            member.kill()
        for member in members[1:]:
            shutil.rmtree(member.directory)
            (self.scratch / f'{member}.copy').rename(member.directory)
        self.start_all(members[1:]).fill(30, 'another history')
        members[0].launch()
        wait_for(lambda: not any(member.is_running() for member in members[1:]), 'the older copies to stop')
        members[0].kill()
        self.assertIn('has a different history', self.inspect(members))

    def test_inspect_agrees_with_a_start_on_each_damaged_text_file(self):
        member = self.member('memory').start()
        member.fill(10)
        member.stop()
        copy(member.directory, self.scratch / 'copy')
        for path in [path for path in (member.directory / 'member').iterdir() if path.is_file()]:
            with self.subTest(path.name):
                shutil.rmtree(member.directory)
                copy(self.scratch / 'copy', member.directory)
                path.write_bytes(b'?' + path.read_bytes()[1:])
                would_start = 'would not start' not in self.inspect([member])
                starts = member.try_start()
                member.kill()
                self.assertEqual(would_start, starts)

    def test_a_copy_without_empty_files_would_start(self):
        member = self.member('memory').start()
        member.fill(10)
        member.stop()
        subprocess.run(['find', member.directory, '-empty', '-delete'], check=True)
        self.assertNotIn('would not start', self.inspect([member]))
        self.assert_serve([member.start()], 10)

    def test_a_cluster_is_forced_from_a_copy_of_member_alone(self):
        members = self.cluster()
        self.assert_serve(members, 10)
        for member in members:
            member.stop()
        survivor = members[1]
        survivor.flags = ['--force-new-cluster']
        (survivor.directory / 'member.json').unlink()
        self.assertFalse(survivor.try_start())
        subprocess.run(['find', survivor.directory, '-maxdepth', '1', '-type', 'f', '-delete'], check=True)
        self.assert_serve([survivor.start()], 10)
        self.assertIn(survivor.name, etcdctl(survivor, 'member', 'list').stdout)

    def test_the_advice_has_the_name_that_a_forced_start_gave(self):
        member = self.member('memory').start()
        member.stop()
        member.flags = ['--force-new-cluster', '--name=renamed']
        member.start().stop()
        self.assertIn('--name=renamed', self.inspect([member]))

    def test_a_restore_can_be_undone(self):
        member = self.member('disk').start()
        self.assertEqual(etcdctl(member, 'snapshot', 'save', self.scratch / 'backup').returncode, 0)
        member.fill(10)
        member.stop()
        (member.directory / 'member').rename(self.scratch / 'saved')
        self.restore(member, member.directory)
        member.start().stop()
        shutil.rmtree(member.directory / 'member')
        (self.scratch / 'saved').rename(member.directory / 'member')
        self.assertIn('stale-1 into it', self.inspect([member]))
        subprocess.run('rm -rf member.json keys has-* tie-*; mv stale-1/* .', shell=True, cwd=member.directory)
        self.assert_serve([member.start()], 10)

    def test_a_damaged_minority_is_replaced(self):
        members = self.cluster()
        members[2].stop()
        (members[2].directory / 'keys/CURRENT').unlink()
        self.assertFalse(members[2].try_start())
        self.assertIn('lockstepd inspect', members[2].log())
        advice = self.inspect(members)
        self.assertNotIn('--force-new-cluster', advice)
        self.follow(advice, members)
        self.assert_serve(members, 10)
        self.assertTrue((members[2].directory / 'stale-1/keys').is_dir())

    def test_founders_that_have_run_on_empty_disks_are_no_majority(self):
        members = self.cluster()
        self.assert_serve(members, 10)
        for member in members:
            member.stop()
        for member in members[1:]:
            shutil.rmtree(member.directory)
            member.launch()
            wait_for((member.directory / 'member/identity').exists, 'the empty founder to have files')
            member.kill()
        self.follow(self.inspect(members), members)
        self.assert_serve(members, 10)

    def test_nothing_is_moved_unless_the_member_was_added_anew(self):
        member = self.cluster()[2]
        member.stop()
        (member.directory / 'member').rename(self.scratch / 'saved')
        member.flags = ['--initial-cluster-state=existing']
        self.assertFalse(member.try_start())
        (self.scratch / 'saved').rename(member.directory / 'member')
        self.assert_serve([member.start()], 10)

    def test_only_the_restored_node_directory_is_moved(self):
        members = self.cluster()
        self.assertEqual(etcdctl(members[0], 'snapshot', 'save', self.scratch / 'backup').returncode, 0)
        for restored in members, members[:1]:
            members[0].fill(1, 'later')
            for member in members:
                member.stop()
            for member in restored:
                member.cluster = THREE[:len(restored)]
                shutil.rmtree(member.directory / 'member')
                if member.number == 3:
                    self.restore(member, member.directory)
                else:
                    self.restore(member, member.directory / 'tmp')
                    (member.directory / 'tmp/member').rename(member.directory / 'member')
                    (member.directory / 'tmp').rmdir()
            self.assertIn('holds a restore', self.inspect(restored))
            self.start_all(restored)
            self.assert_serve(restored, 10)

    def test_a_restore_that_is_copied_onto_a_member_deletes_nothing(self):
        member = self.member('disk').start()
        member.fill(10)
        self.assertEqual(etcdctl(member, 'snapshot', 'save', self.scratch / 'backup').returncode, 0)
        member.stop()
        member.cluster = THREE
        self.restore(member, self.scratch / 'restored')
        copy(self.scratch / 'restored', member.directory)
        before = digests(member.directory)
        self.assertFalse(member.try_start())
        self.assertEqual(digests(member.directory), before)

    def test_an_archive_that_has_read_the_log_first(self):
        for number, engine in enumerate(('memory', 'disk'), 1):
            member = self.member(engine, number).start()
            member.fill(5)
            copy(member.directory / 'member/log', self.scratch / engine)
            member.fill(20)
            member.stop()
            copy(self.scratch / engine, member.directory / 'member/log')
            self.assertIn('would not start', self.inspect([member]))
            self.assertFalse(member.try_start())
            self.follow(self.inspect([member]), [member])
            self.assert_serve([member], {'memory': 5, 'disk': 20}[engine])

    def test_a_second_copy_that_was_interrupted_is_refused(self):
        member = self.member('memory').start()
        member.stop()
        copy(member.directory, self.scratch / 'copy')
        member.start().fill(5)
        member.stop()
        shutil.rmtree(member.directory / 'member/log')
        copy(member.directory, self.scratch / 'copy')
        member.directory = self.scratch / 'copy'
        self.assertFalse(member.try_start())
        self.assertIn('is older than member/', member.log())


if __name__ == '__main__':
    unittest.main()
