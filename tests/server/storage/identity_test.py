#!/usr/bin/env -S python3 -B
"""A member that has forgotten its promises stops, and the directories of the releases get their identities."""
import pathlib
import re
import shutil
import tarfile
import unittest

from members import MemberTest, digests, files_below, peer_url, wait_for

TESTDATA = pathlib.Path(__file__).parent / 'testdata'


def roster_of(member):
    path = member.directory / 'member/testimonies'
    return path.read_text() if path.exists() else ''


def group_of(member):
    """Returns the group's identity that `member` has stored, or None."""
    found = re.search(r'^group ([1-9]\d*)', roster_of(member), re.MULTILINE)
    return found and found[1]


def committed_at(member, other):
    """Returns the committed index that `member` has stored as the position of `other`."""
    found = re.search(rf'^member {other.number} 0 [1-9]\d*( \d+){{3}} (\d+)', roster_of(member), re.MULTILINE)
    return int(found[2]) if found else 0


def checks_passed(member):
    return int(re.search(rb'^lockstep_state_checks_passed_total (\d+)', member.fetch('/metrics')[1], re.MULTILINE)[1])


class IdentityTest(MemberTest):
    def expect_exit(self, member, why):
        wait_for(lambda: not member.is_running(), 'the member to stop')
        self.assertIn(why, member.log())

    def test_an_older_copy_of_the_leader_stops(self):
        members = [self.member('disk', number, [1, 2, 3]) for number in (1, 2, 3)]
        leader = self.start_all(members)
        follower, other = (member for member in members if member is not leader)
        leader.kill()
        shutil.copytree(leader.directory, self.scratch / 'copy')
        leader.start()

        def leads_again():
            for member in follower, other:
                member.call('maintenance/transfer-leadership', targetID=leader.id())
            return leader.leads()
        wait_for(leads_again, 'the transfer of leadership')
        leader.fill(50)
        wait_for(lambda: committed_at(follower, leader) > 50, "the follower to store the leader's position")
        follower.kill()
        wait_for(lambda: 'header' in leader.put('paid', 'yes'), 'the last write')
        other.kill()
        leader.kill()
        shutil.rmtree(leader.directory)
        (self.scratch / 'copy').rename(leader.directory)
        follower.launch()
        leader.launch()
        wait_for(lambda: 'these files are an older copy' in leader.log(), 'the copy to be found out')
        self.assertEqual(other.start().contents()['paid'], b'yes')
        self.expect_exit(leader, 'these files are an older copy')

    def test_an_older_copy_starts_a_comparison_and_can_still_be_the_survivor(self):
        members = [self.member('disk', number, [1, 2, 3], ['--corrupt-check-time=0']) for number in (1, 2, 3)]
        leader = self.start_all(members)
        older, other = (member for member in members if member is not leader)
        leader.fill(5)
        self.assertEqual(older.count(), 5)
        older.stop()
        shutil.copytree(older.directory, self.scratch / 'copy')
        older.start()
        leader.fill(50, 'later')
        for member in leader, other:
            wait_for(lambda: committed_at(member, older) > 55, 'the position to be stored')
        older.kill()
        shutil.rmtree(older.directory)
        (self.scratch / 'copy').rename(older.directory)
        passed = checks_passed(leader)
        older.launch()
        self.expect_exit(older, 'these files are an older copy')
        wait_for(lambda: checks_passed(leader) > passed, 'a comparison of the states')
        leader.kill()
        other.kill()
        older.flags = ['--force-new-cluster']
        self.assertEqual(older.start().count(), 5)

    def test_a_copy_of_a_running_member_does_not_start(self):
        # An only voter needs nobody's vote, so no other member could keep its copy from leading.
        original = self.member('memory').start()
        self.add_member(original, 'memory', 2, [1, 2], is_learner=True)
        original.stop()
        copy = self.member('memory', 3, flags=['--name=m1'])
        shutil.copytree(original.directory, copy.directory)
        original.start()
        self.assertFalse(copy.try_start())
        self.assertIn('which already runs at', copy.log())

    def test_a_member_that_has_moved_takes_part_only_after_member_update(self):
        members = [self.member('memory', number, [1, 2, 3]) for number in (1, 2, 3)]
        self.start_all(members)
        first, second, moved = members
        update = {'ID': moved.id(), 'peerURLs': [peer_url(4)]}
        moved.stop()
        second.stop()
        moved.peer_url = peer_url(4)
        moved.launch()
        wait_for(lambda: 'member update' in moved.log(), 'the advice')
        self.assertNotIn('ready to serve', moved.log())
        second.start()
        wait_for(lambda: 'header' in first.call('cluster/member/update', **update), 'member update')
        self.assertTrue(moved.settle(), moved.log())

    def test_a_member_finds_a_leader_that_has_moved_in_its_absence(self):
        members = [self.member('memory', number, [1, 2, 3]) for number in (1, 2, 3)]
        self.start_all(members)
        first, absent, moved = members
        update = {'ID': moved.id(), 'peerURLs': [peer_url(4)]}
        absent.stop()
        wait_for(lambda: 'header' in first.call('cluster/member/update', **update), 'member update')
        moved.stop()
        moved.peer_url = peer_url(4)
        moved.start()
        wait_for(lambda: first.call('maintenance/transfer-leadership', targetID=update['ID']) and moved.leads(),
                 'the transfer of leadership')
        absent.start()

    def test_a_member_that_has_missed_a_move_forms_a_majority_with_the_moved_one(self):
        members = [self.member('memory', number, [1, 2, 3]) for number in (1, 2, 3)]
        self.start_all(members)
        first, absent, moved = members
        update = {'ID': moved.id(), 'peerURLs': [peer_url(4)]}
        absent.stop()
        wait_for(lambda: 'header' in moved.call('cluster/member/update', **update), 'member update')
        wait_for(lambda: 'header' in moved.put('after', 'the update'), 'a write')
        first.kill()
        moved.stop()
        moved.peer_url = peer_url(4)
        self.start_all([absent, moved])
        self.assertEqual(absent.contents(), {'after': b'the update'})

    def test_a_forced_start_is_refused_while_the_others_have_a_leader(self):
        members = [self.member('disk', number, [1, 2, 3]) for number in (1, 2, 3)]
        forced = self.start_all(members)
        forced.fill(5)
        # The others are still electing a successor when the forced start asks them.
        forced.kill()
        before = files_below(forced.directory), digests(forced.directory)
        forced.flags = ['--force-new-cluster']
        self.assertFalse(forced.try_start())
        self.assertIn('still has a leader', forced.log())
        self.assertEqual((files_below(forced.directory), digests(forced.directory)), before)
        next(member for member in members if member is not forced).kill()
        wait_for(lambda: not any(member.leads() for member in members), 'the last leader to step down')
        self.assertEqual(forced.start().count(), 5)

    def test_a_second_forced_start_is_refused_beside_the_first(self):
        members = [self.member('memory', number, [1, 2, 3]) for number in (1, 2, 3)]
        self.start_all(members).fill(5)
        for member in members:
            self.assertEqual(member.count(), 5)
        for member in members:
            member.kill()
            member.flags = ['--force-new-cluster']
        members[0].start()
        self.assertFalse(members[1].try_start())
        self.assertIn('still has a leader', members[1].log())

    def test_of_members_that_are_forced_together_at_most_one_starts(self):
        members = [self.member('memory', number, [1, 2, 3]) for number in (1, 2, 3)]
        self.start_all(members).fill(5)
        for member in members:
            self.assertEqual(member.count(), 5)
        for member in members:
            member.kill()
            member.flags = ['--force-new-cluster', '--election-timeout=3000']
        for member in members:
            member.launch()
        wait_for(lambda: sum(member.is_running() for member in members) <= 1, 'all but one to be refused')
        self.assertTrue(any('is starting with that flag too' in member.log() for member in members))

    def test_a_sole_founder_that_lost_its_disk_stops(self):
        founder = self.member('memory', flags=['--election-timeout=1000']).start()
        founder.fill(5)
        second = self.add_member(founder, 'memory', 2, [1, 2])
        wait_for(lambda: committed_at(second, founder), "the second member to store the founder's identity")
        founder.kill()
        shutil.rmtree(founder.directory)
        founder.launch()
        self.expect_exit(founder, 'knows this node with a different disk')
        self.assertTrue(second.is_running(), second.log())

    def test_keys_that_another_copy_of_the_log_has_written_are_refused(self):
        member = self.member('disk').start()
        log, older, newest = member.directory / 'member', self.scratch / 'older', self.scratch / 'newest'
        member.fill(5)
        member.stop()
        shutil.copytree(member.directory, older)
        member.start().fill(20)
        member.stop()
        log.rename(newest)
        shutil.rmtree(member.directory)
        older.rename(member.directory)
        member.start().put('written', 'on the copy')
        member.stop()
        shutil.rmtree(log)
        newest.rename(log)
        for member.engine in 'memory', 'disk':
            self.assertFalse(member.try_start())
            self.assertIn('another copy of member/', member.log())
        shutil.rmtree(member.directory / 'keys')
        next(member.directory.glob('tie-*')).unlink()
        self.assertEqual(member.start().count(), 20)

    def test_a_sole_member_refuses_an_older_node_directory_and_an_older_copy_on_top(self):
        member = self.member('memory').start()
        older, newest = self.scratch / 'older', self.scratch / 'newest'
        member.fill(5)
        member.stop()
        shutil.copytree(member.directory, older)
        member.start().fill(20)
        member.stop()
        shutil.copytree(member.directory, newest)

        shutil.rmtree(member.directory / 'member')
        shutil.copytree(older / 'member', member.directory / 'member')
        self.assertFalse(member.try_start())
        self.assertIn('If member/ is the newest copy', member.log())
        shutil.rmtree(member.directory / 'member')
        (member.directory / 'member.json').unlink()
        self.assertFalse(member.try_start())
        self.assertIn('member.json and member/ are missing', member.log())
        for last in older, newest:
            shutil.rmtree(member.directory)
            for copy in newest, older, last:
                shutil.copytree(copy, member.directory, dirs_exist_ok=True)
            self.assertEqual(member.try_start(), last == newest)
            self.assertTrue(last == newest or 'has the files of two copies' in member.log())
        self.assertEqual(member.count(), 20)

    def test_a_directory_of_another_cluster_with_the_same_flags_is_refused(self):
        member = self.member('memory').start()
        member.fill(600)
        member.stop()
        foreign = member.directory.rename(self.scratch / 'foreign')
        member.start().fill(610)
        member.stop()
        for part in 'member/log', 'member/snapshots':
            own = (member.directory / part).rename(self.scratch / 'own')
            (foreign / part).rename(member.directory / part)
            for member.engine, member.flags in ('disk', []), ('memory', ['--force-new-cluster']), ('memory', []):
                self.assertFalse(member.try_start())
                self.assertIn(f'{part} was last used with another copy', member.log())
            shutil.rmtree(member.directory / part)
            own.rename(member.directory / part)
        self.assertEqual(member.start().count(), 610)

    def test_a_directory_that_is_copied_over_another_is_refused(self):
        member = self.member('memory').start()
        member.stop()
        foreign = member.directory.rename(self.scratch / 'foreign')
        member.start().stop()
        shutil.copytree(foreign / 'member/log', member.directory / 'member/log', dirs_exist_ok=True)
        self.assertFalse(member.try_start())
        self.assertIn('member/log was last used with another copy', member.log())

    def test_a_new_member_does_not_start_on_a_copy_of_a_peer(self):
        first = self.member('memory').start()
        first.stop()
        second = self.member('memory', 2, [1, 2], ['--initial-cluster-state=existing'])
        shutil.copytree(first.directory, second.directory)
        self.assertFalse(second.try_start())
        self.assertIn('belongs to the member m1', second.log())
        second.cluster, second.flags = [2], []
        self.assertTrue(second.try_start(), 'a member may move to a new name and address')

    def test_a_member_stops_when_its_directory_is_deleted(self):
        member = self.member('memory').start()
        wait_for(lambda: shutil.rmtree(member.directory, ignore_errors=True) or not member.is_running(), 'the exit')
        self.assertIn('has been deleted while in use', member.log())

    def unpack_copies(self, name, numbers):
        """Returns members that 0.4.0 has started on copies of different ages. They use sockets in `scratch`."""
        with tarfile.open(TESTDATA / f'004e198-{name}.tar.xz') as archive:
            archive.extractall(self.scratch)
        cluster = ','.join(f'm{number}=unix://m{number}:1' for number in (1, 2, 3))
        members = [self.member('memory', number, [1, 2, 3], [f'--initial-cluster={cluster}']) for number in numbers]
        for member in members:
            member.peer_url = f'unix://{member.name}:1'
            member.launch(cwd=self.scratch)
        return members

    def test_a_copy_that_waited_in_release_0_4_0_stops_and_can_be_forced(self):
        [member] = self.unpack_copies('waiting', [1])
        self.expect_exit(member, 'as an earlier start has found')
        self.assertIn('--force-new-cluster', member.log())
        member.flags.append('--force-new-cluster')
        member.launch(cwd=self.scratch)
        self.assertTrue(member.settle(), member.log())
        self.assertEqual(list(member.contents()), ['m100000'])

    def test_copies_that_went_on_in_release_0_4_0_take_part_if_they_had_caught_up(self):
        caught_up, behind, newest = self.unpack_copies('excused', [1, 2, 3])
        self.expect_exit(behind, 'as an earlier start has found')
        for member in caught_up, newest:
            self.assertTrue(member.settle(), member.log())
            self.assertEqual(member.count(), 4)
        wait_for(lambda: 'format 2' in roster_of(caught_up), 'the roster to be rewritten')

    def check_migration(self, name, number, engine, keys):
        with tarfile.open(TESTDATA / f'{name}.tar.xz') as archive:
            archive.extractall(self.scratch)
        member = self.member(engine, number).start()
        self.assertEqual(member.count(), keys)
        group = wait_for(lambda: group_of(member), "the group's identity")
        member.kill()
        self.assertEqual(member.start().count(), keys)
        member.stop()
        self.assertEqual(group_of(member), group)
        return member

    def test_a_founder_of_the_second_release(self):
        self.check_migration('3eb15a3-memory', 1, 'memory', 5000)

    def test_a_later_member_of_the_second_release(self):
        self.check_migration('3eb15a3-checkpoint', 2, 'disk', 5000)

    def test_a_founder_of_the_third_release(self):
        self.check_migration('77c0248-founder', 1, 'memory', 20)

    def test_a_later_member_of_the_third_release_keeps_the_positions(self):
        member = self.check_migration('77c0248-joiner', 2, 'disk', 20)
        self.assertIn('member 1 0 0 0 3 36 36', roster_of(member))

    def test_a_restore_of_the_fourth_release_that_has_never_started(self):
        self.check_migration('ef9bbf2-restored', 1, 'disk', 20)


if __name__ == '__main__':
    unittest.main()
