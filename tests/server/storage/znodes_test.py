#!/usr/bin/env -S python3 -B
"""Znodes survive restarts, engine switches, new members, backups and recovery. Sessions survive the first three."""
import json
import re
import shutil
import subprocess
import unittest

from members import BEYOND_THE_LOG, HOST, PROGRAM, MemberTest, peer_url, wait_for
from znodes import EPHEMERAL, NO_SPACE, Op, Request, connect, resume, srvr, tree, try_connect, with_zookeeper

NODES = 200


def persistent(nodes):
    return {path: value for path, value in nodes.items() if path != '/ephemeral'}


class ZnodesTest(MemberTest):
    def start(self, engine, **options):
        return with_zookeeper(self.member(engine, **options)).start()

    def fill(self, member, **fields):
        """Creates znodes, one of them ephemeral. Returns their session's handshake, and the tree."""
        with connect(member, **fields) as session:
            requests = [Request(Op.CREATE, f'/node{number}', data=bytes(number)) for number in range(NODES)]
            replies = session.exchange(*requests, Request(Op.CREATE, '/ephemeral', mode=EPHEMERAL))
            self.assertEqual([reply.error for reply in replies], [0] * (NODES + 1))
            return session.handshake, tree(session)

    def assert_tree(self, member, handshake, expected):
        with resume(member, handshake) as session:
            self.assertEqual(tree(session), expected)

    def assert_has_ended(self, member, handshake, **fields):
        with self.assertRaisesRegex(AssertionError, 'the session has ended'):
            resume(member, handshake, **fields)

    def etcdctl(self, member, *arguments):
        subprocess.run(['etcdctl', f'--endpoints=http://{HOST}:{member.port}', '--command-timeout=90s', *arguments],
                       check=True, capture_output=True, cwd=self.scratch)

    def test_restarts_and_engine_switches(self):
        member = self.start('memory')
        identity = member.directory / 'member.json'
        self.assertIn('cluster_id', json.loads(identity.read_text()))
        handshake, expected = self.fill(member)
        # A member that holds znodes deliberately omits `cluster_id` from its identity file. Release 0.1.0
        # requires that field, so it refuses to open the data directory.
        self.assertNotIn('cluster_id', json.loads(identity.read_text()))
        for engine in 'memory', 'disk', 'disk', 'memory', 'disk':
            member.kill()
            member.engine = engine
            with resume(member.start(), handshake) as session:
                self.assertEqual(tree(session), expected, engine)
                session.call(Op.SET_DATA, '/node0', data=engine.encode())
                expected = tree(session)
        refusal = member.call('maintenance/downgrade', action='ENABLE', version='5')
        self.assertIn('holds ZooKeeper data', refusal['message'])

    def test_new_members_get_the_znodes_and_one_goes_on_alone(self):
        first = self.start('disk', flags=['--election-timeout=1000'])
        handshake, expected = self.fill(first)
        first.fill(BEYOND_THE_LOG + 500)
        # The first learner is sent a RocksDB checkpoint, and the second a full snapshot.
        for number, engine in (2, 'disk'), (3, 'memory'):
            request = {'peerURLs': [peer_url(number)], 'isLearner': True}
            wait_for(lambda: 'header' in first.call('cluster/member/add', **request), 'member add')
            new = self.start(engine, number=number, cluster=range(1, number + 1),
                             flags=['--initial-cluster-state=existing'])
            with resume(new, handshake) as session:
                self.assertEqual(tree(session), expected)
                self.assertIn('Mode: observer', srvr(new))
                config = session.call(Op.GET_DATA, '/zookeeper/config').value[0].decode()
                self.assertIn(f'server.{number}={peer_url(number).removeprefix("http://")}:0:observer\n', config)
            wait_for(lambda: 'header' in first.call('cluster/member/promote', ID=new.id()), 'member promote')
            if number == 2:
                survivor = new
        self.assertTrue((survivor.directory / 'keys/state-1/CURRENT').exists())
        self.assertNotIn('alarms', first.must('maintenance/alarm'))

        # The forced cluster admits clients once this session has expired.
        resume(survivor, handshake, timeout=6000).close()
        for member in first, new, survivor:
            member.kill()
        survivor.flags.append('--force-new-cluster')
        with connect(survivor.start()) as session:
            self.assert_has_ended(survivor, handshake)
            self.assertEqual(tree(session), persistent(expected))
            self.assertEqual(session.call(Op.GET_DATA, '/zookeeper/config').value[0].count(b'server.'), 1)

    def test_copies_from_different_moments_need_a_forced_start_which_ends_the_sessions(self):
        members = [with_zookeeper(self.member('memory', number, [1, 2])) for number in (1, 2)]
        self.fill(self.start_all(members))
        older, newer = members
        older.stop()
        shutil.copytree(older.directory, self.scratch / 'copy')
        older.start().fill(1)
        roster = newer.directory / 'member/testimonies'
        wait_for(lambda: re.search(r'^sighting \d+ 2 ', roster.read_text(), re.MULTILINE), 'the second run to be seen')
        for member in members:
            member.kill()
        shutil.rmtree(older.directory)
        (self.scratch / 'copy').rename(older.directory)
        advice = subprocess.run([PROGRAM, 'inspect', older.directory, newer.directory], capture_output=True, text=True)
        self.assertIn('--force-new-cluster', advice.stdout)
        for member in members:
            member.launch()
        wait_for(lambda: not older.is_running(), 'the older copy to stop')
        self.assertIn('these files are an older copy', older.log())

    def test_a_copy_of_a_member_that_ran_with_the_forced_flag_ends_the_sessions_again(self):
        member = self.start('disk')
        with connect(member) as session:
            session.call(Op.CREATE, '/kept')
        member.flags += ['--force-new-cluster', '--election-timeout=1000']
        for _ in range(2):
            member.stop()
            former = session.handshake
            with connect(member.start()) as session:
                self.assert_has_ended(member, former)
                self.assertIn('/kept', tree(session))
        member.stop()
        shutil.copytree(member.directory, self.scratch / 'copy')

        # Once the cluster has grown, neither the flag nor that copy may split it.
        other = self.add_member(member.start(), 'memory', 2, [1, 2])
        with connect(member) as session:
            other.fill(1)
        member.stop()
        resume(member.start(), session.handshake).close()
        other.fill(1)
        member.stop()
        shutil.rmtree(member.directory)
        (self.scratch / 'copy').rename(member.directory)
        member.launch()
        wait_for(lambda: not member.is_running(), 'the older copy to stop')

    def check_backup(self, form, engine):
        member = self.start(engine, flags=[f'--backup-format={form}'])
        # A restored cluster admits clients once this session has expired.
        handshake, expected = self.fill(member, timeout=6000)
        self.etcdctl(member, 'snapshot', 'save', 'backup')
        with connect(member) as session:
            seen = [session.call(Op.SET_DATA, '/node0', data=b'lost').zxid for _ in range(50)][-1]

        def restore(*flags):
            member.kill()
            shutil.rmtree(member.directory)
            subprocess.run([PROGRAM, 'restore', self.scratch / 'backup', '--name=m1', f'--data-dir={member.directory}',
                            f'--initial-cluster=m1={peer_url(1)}', f'--initial-advertise-peer-urls={peer_url(1)}',
                            *flags], check=True, capture_output=True)
            connect(member.start()).close()

        restore('--keep-revision')
        self.assert_has_ended(member, handshake, zxid=seen)
        self.assertIsNone(try_connect(member, zxid=seen))
        restore()
        self.assert_has_ended(member, handshake, zxid=seen)
        with connect(member, zxid=seen) as session:
            self.assertEqual(tree(session), persistent(expected))
        return member

    def test_a_backup_in_etcds_form(self):
        member = self.check_backup('etcd', 'disk')
        # etcd's tools verify the backup file, and ignore the znodes in it.
        self.etcdctl(member, 'snapshot', 'status', 'backup')
        self.etcdctl(member, 'snapshot', 'restore', 'backup', '--data-dir=etcd')

    def test_a_backup_in_locksteps_form(self):
        self.check_backup('lockstep', 'memory')

    def test_the_quota(self):
        member = self.start('memory', flags=['--quota-backend-bytes=100000'])
        with connect(member) as session:
            self.assertEqual(session.call(Op.CREATE, '/large', data=bytes(200_000)).error, 0)
            self.assertGreater(int(member.must('maintenance/status')['dbSize']), 200_000)
            alarm = wait_for(lambda: member.must('maintenance/alarm').get('alarms'), 'the alarm')[0]
            self.assertEqual(session.call(Op.CREATE, '/small').error, NO_SPACE)
            self.assertEqual(session.call(Op.DELETE, '/large').error, 0)
            member.must('maintenance/alarm', action='DEACTIVATE', **alarm)
            self.assertEqual(session.call(Op.CREATE, '/small').error, 0)

    def test_a_downgrade_leaves_no_newer_version_to_replay(self):
        member = self.start('memory', flags=['--max-learners=2'])
        wait_for(lambda: 'header' in member.call('maintenance/downgrade', action='ENABLE', version='5'), 'a downgrade')
        wait_for(lambda: 'the cluster is downgraded' in member.log(), 'the report in the log')
        self.assertRegex(member.fetch('/metrics')[1], rb'lockstep_snapshot_index [1-9]')
        with connect(member) as session:
            self.assertEqual(session.call(Op.CREATE, '/a').error, 0)

    def test_the_corrupt_alarm_closes_the_port(self):
        member = self.start('memory')
        with connect(member) as session:
            member.must('maintenance/alarm', action='ACTIVATE', alarm='CORRUPT')
            self.assertIsNone(session.receive())
        self.assertIn('not currently serving', srvr(member))
        self.assertIsNone(try_connect(member))
        member.must('maintenance/alarm', action='DEACTIVATE', alarm='CORRUPT')
        connect(member).close()


if __name__ == '__main__':
    unittest.main()
