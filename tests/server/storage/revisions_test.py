#!/usr/bin/env -S python3 -B
"""No recovery issues a revision or a zxid again, and no backup lacks an acknowledged write."""
import shutil
import subprocess
import time
import unittest

from members import HOST, PROGRAM, MemberTest, encode, wait_for
from znodes import Op, connect, with_zookeeper

FORCE = '--force-new-cluster'
SHORT_SESSIONS = ['--zookeeper-min-session-timeout=1s', '--zookeeper-max-session-timeout=1s']


def write(member):
    """Returns the revision of a new write."""
    return int(wait_for(lambda: member.put('key', 'value').get('header'), 'a write')['revision'])


class RevisionsTest(MemberTest):
    def save(self, member):
        return subprocess.run(['etcdctl', f'--endpoints={HOST}:{member.port}', '--command-timeout=60s', 'snapshot',
                               'save', self.scratch / 'backup'], capture_output=True, text=True)

    def restore(self, member, *flags):
        member.kill()
        shutil.rmtree(member.directory, ignore_errors=True)
        own = [flag for flag in member.command() if flag.startswith(('--name', '--initial-', '--data-dir'))]
        subprocess.run([PROGRAM, 'restore', self.scratch / 'backup', *own, *flags], check=True)

    def copy_aside(self, member):
        member.kill()
        shutil.rmtree(self.scratch / 'copy', ignore_errors=True)
        shutil.copytree(member.directory, self.scratch / 'copy')

    def put_back(self, member):
        member.kill()
        shutil.rmtree(member.directory)
        shutil.copytree(self.scratch / 'copy', member.directory)

    def assert_raised(self, members, seen):
        """Checks that `members` agree on a state above the revision `seen`, and returns a new revision."""
        revision = write(members[0])
        self.assertGreater(revision, seen + 1)
        for member in members:
            self.assertEqual(member.must('kv/range', key=encode('key'))['kvs'][0]['mod_revision'], str(revision))
            self.assertIn('compacted', member.call('kv/range', key=encode('key'), revision=seen + 1)['message'])
        return revision

    def test_each_restore_of_one_backup_begins_higher(self):
        members = [self.member(engine, n, [1, 2]) for n, engine in enumerate(('memory', 'disk'), 1)]
        saved = write(self.start_all(members))
        self.assertEqual(self.save(members[0]).returncode, 0)
        seen = write(members[0])
        for _ in range(2):
            for member in members:
                self.restore(member)
            self.start_all(members)
            seen = self.assert_raised(members, seen)
        members[1].kill()
        members[0].cluster = [1]
        self.restore(members[0])
        self.assert_raised([members[0].start()], seen)
        self.restore(members[0], '--keep-revision')
        self.assertEqual(write(members[0].start()), saved + 1)

    def test_a_recovery_renews_every_lease(self):
        member = self.member('memory').start()
        lease = member.must('lease/grant', TTL=600)['ID']

        def seconds_left():
            return int(member.must('lease/timetolive', ID=lease)['TTL'])
        wait_for(lambda: seconds_left() <= 595, 'the lease to age')
        write(member)
        self.assertEqual(self.save(member).returncode, 0)
        self.restore(member)
        started = time.monotonic()
        member.start()
        self.assertGreaterEqual(seconds_left() + (time.monotonic() - started), 598)

    def test_each_forced_start_on_one_copy_begins_higher(self):
        for number, engine in enumerate(('memory', 'disk'), 1):
            member = self.member(engine, number).start()
            member.fill(20, 'kept')
            # The second copy is that of a member whose flag has stayed.
            for _ in range(2):
                self.copy_aside(member)
                seen = write(member.start())
                member.flags = [FORCE]
                for _ in range(2):
                    self.put_back(member)
                    seen = self.assert_raised([member.start()], seen)
                    self.assertEqual(member.count(), 21)
            member.kill()
            member.flags = []
            self.assertEqual(write(member.start()), seen + 1)

    def test_a_flag_that_stays_keeps_the_members_and_raises_only_an_only_voter(self):
        first = self.member('memory', flags=['--election-timeout=1000']).start()
        first.kill()
        first.flags.append(FORCE)
        second = self.add_member(first.start(), 'disk', 2, [1, 2], is_learner=True)
        seen = write(first)
        first.kill()
        first.start()
        wait_for(lambda: 'header' in first.call('cluster/member/promote', ID=second.id()), 'member promote')
        wait_for(lambda: second.count() == 1, 'the second member to serve')
        seen = self.assert_raised([first, second], seen)
        first.kill()
        self.assertEqual(first.start().must('kv/range', key=encode('key'))['header']['revision'], str(seen))

    def test_a_forced_start_that_has_failed_halfway_is_completed_without_the_flag(self):
        member = self.member('memory').start()
        self.copy_aside(member)
        seen = write(member.start())
        self.put_back(member)
        # The disk engine needs this name for the raise, which follows the conversion to the new cluster.
        obstacle = member.directory / 'keys.gone'
        obstacle.touch()
        member.engine, member.flags = 'disk', [FORCE]
        self.assertFalse(member.try_start())
        self.assertIn('continues alone', member.log())
        obstacle.unlink()
        member.flags = []
        self.assert_raised([member.start()], seen)

    def test_zxids_are_raised_too(self):
        member = with_zookeeper(self.member('memory', flags=SHORT_SESSIONS)).start()

        def create(path):
            with connect(member) as session:
                return session.call(Op.CREATE, path).zxid
        create('/kept')
        self.assertEqual(self.save(member).returncode, 0)
        self.copy_aside(member)
        member.start()
        seen = [create(f'/lost{number}') for number in range(10)][-1]
        self.put_back(member)
        member.flags.append(FORCE)
        member.start()
        forced = create('/forced')
        self.assertGreater(forced, seen)
        member.flags.remove(FORCE)
        self.restore(member)
        member.start()
        self.assertGreater(create('/restored'), forced)

    def test_a_backup_without_a_majority_is_refused_and_its_advice_works(self):
        members = [self.member(engine, n, [1, 2]) for n, engine in enumerate(('disk', 'memory'), 1)]
        survivor, other = members
        self.start_all(members)
        survivor.fill(10)
        other.kill()
        for _ in 'cut off', 'restarted':
            wait_for(lambda: 'header' in survivor.call('maintenance/status'), 'the survivor to answer')
            wait_for(lambda: FORCE in self.save(survivor).stderr, 'the refusal')
            self.assertFalse((self.scratch / 'backup').exists())
            survivor.kill()
            survivor.launch()
        survivor.kill()
        survivor.flags = [FORCE]
        self.assertEqual(self.save(survivor.start()).returncode, 0)
        restored = self.member('memory', 3)
        self.restore(restored)
        self.assertEqual(restored.start().count(), 10)


if __name__ == '__main__':
    unittest.main()
