#!/usr/bin/env -S python3 -B
"""Members that stop with a backlog, or restart with another engine, beside a stale peer, or on a release's files."""
import json
import pathlib
import signal
import tarfile
import time
import timeit
import unittest

from members import BEYOND_THE_LOG, MemberTest, encode, wait_for

TESTDATA = pathlib.Path(__file__).parent / 'testdata'
RELEASED_CONTENTS = {f'key{number:05}': f'value {number}'.encode() for number in range(BEYOND_THE_LOG + 500)}


class RestartTest(MemberTest):
    def test_a_leader_answers_its_committed_writes_before_it_stops(self):
        member = self.member('memory').start()
        for batch in range(300):
            member.must('kv/txn', success=[{'request_put': {'key': encode(f'key{batch}.{n}')}} for n in range(100)])
        scan = {'key': encode('key'), 'range_end': encode('kez'), 'result': 'GREATER', 'target': 'VERSION'}
        costly = json.dumps({'compare': [scan] * 100, 'success': [{'request_put': {'key': encode('done')}}]})

        def committed():
            return int(member.must('maintenance/status')['raftIndex'])
        # The backlog should outlast the half second that other calls get, but not a request's timeout.
        seconds = min(timeit.repeat(lambda: member.request('/v3/kv/txn', costly), number=1))
        connections = [member.http_connection() for _ in range(min(100, 1 + int(1.5 / seconds)))]
        last = committed() + len(connections)
        for connection in connections:
            self.addCleanup(connection.close)
            connection.request('GET', '/version')
            connection.getresponse().read()
        member.process.send_signal(signal.SIGSTOP)
        for connection in connections:
            connection.request('POST', '/v3/kv/txn', costly)
        member.process.send_signal(signal.SIGCONT)
        wait_for(lambda: committed() >= last, 'the transactions to be committed')
        member.stop()
        for connection in connections:
            self.assertIs(json.load(connection.getresponse()).get('succeeded'), True)

    def test_a_member_that_switches_to_memory_during_a_transfer_catches_up(self):
        members = [self.member('disk', number, [1, 2, 3]) for number in (1, 2, 3)]
        leader = self.start_all(members)
        behind = next(member for member in members if member is not leader)
        behind.stop()
        leader.fill(BEYOND_THE_LOG + 500)
        # strace kills the member when it is about to store the first file of the leader's RocksDB checkpoint.
        first_file = behind.directory / 'member/snapshots/incoming.0.part'
        behind.launch(['strace', '-f', '-o', '/dev/null', '-P', first_file, '-e', 'inject=pwrite64:signal=KILL'])
        wait_for(lambda: not behind.is_running(), 'the transfer to begin')
        self.assertIn('a snapshot comes', behind.log())
        behind.engine = 'memory'
        behind.start()
        self.assertEqual(behind.count(serializable=True), BEYOND_THE_LOG + 500, behind.log())

    def test_a_stale_peer_does_not_make_a_new_member_exit(self):
        members = [self.member('memory', number, [1, 2, 3]) for number in (1, 2, 3)]
        leader = self.start_all(members)
        stale, other = (member for member in members if member is not leader)
        # Force a snapshot before member 4 is added. After a restart, `stale` knows only the members in that snapshot
        # until a leader contacts it.
        leader.fill(600)
        wait_for(lambda: list(stale.directory.glob('member/snapshots/snapshot-*')), 'a snapshot')
        newcomer = self.add_member(leader, 'disk', 4, [1, 2, 3, 4])
        newcomer.stop()
        for member in members:
            member.kill()
        # Only `stale` and `newcomer` run, two of four members, so there is no leader. Because `newcomer` hears
        # from no leader, it contacts the other three members in turn, one every 2 s.
        stale.launch()
        newcomer.engine = 'memory'
        newcomer.launch()
        wait_for(lambda: '"opened"' in newcomer.log(), 'the newcomer to start')
        deadline = time.monotonic() + 9
        wait_for(lambda: time.monotonic() > deadline or not newcomer.is_running(), 'a round of questions')
        self.assertTrue(newcomer.is_running(), newcomer.log())
        leader.launch()
        other.launch()
        self.assertTrue(newcomer.settle(), newcomer.log())

    def check_released(self, name, number, engines):
        with tarfile.open(TESTDATA / f'3eb15a3-{name}.tar.xz') as archive:
            archive.extractall(self.scratch)
        member = self.member(engines[0], number)
        for member.engine in engines:
            self.assertTrue(member.start().contents() == RELEASED_CONTENTS, member.engine)
            member.kill()

    def test_released_files_of_the_memory_engine(self):
        self.check_released('memory', 1, ['memory', 'disk'])

    def test_released_files_of_the_disk_engine(self):
        self.check_released('disk', 1, ['disk', 'disk', 'memory'])

    def test_released_files_with_a_received_checkpoint(self):
        self.check_released('checkpoint', 2, ['disk', 'disk', 'memory'])


if __name__ == '__main__':
    unittest.main()
