#!/usr/bin/env python3
"""Runs the commands of docs/operations/groups.md, and tests what an operator sees of damage."""
import contextlib
import os
import pathlib
import re
import signal
import subprocess
import unittest

from cluster import CLIENT, HOST, SERVER, TIMEOUT_SECONDS, ClusterTest, contents, wait_for

LOCKSTEP = os.path.abspath(os.environ['LOCKSTEP'])
PAGE = pathlib.Path('docs/operations/groups.md').absolute()
# These commands and their outputs are inserted before the page stops the restored store.
MORE = [
    # A restore fails half way on one process, and another one takes over.
    ('cp -r backups/{monday,short}; truncate -s 2M backups/short/3/chunks; lockstep groups destroy 3 --yes', ''),
    ('! lockstep groups restore 3 objects short --on=1', ''),
    ('lockstep groups list | grep "^group 3"', '...its restore on process 1 is unfinished...`remove 3 1`...\n'),
    ('lockstep groups remove 3 1; lockstep groups remove 3 1; lockstep groups restore 3 objects monday --on=2', ''),
    ('lockstep groups replicate 3; filestore --tls=tls --cluster=2 get numbers - | cmp numbers.txt', ''),
    # Process 2 has deleted a replica of group 11, so it refuses to be a founder, and strands the one on process 1.
    ('! lockstep groups restore 11 objects short --from-group=3 --on=2', ''),
    ('lockstep groups remove 11 2; ! lockstep groups create 11 objects 1,2,3', ''),
    ('lockstep groups list | grep "^group 11"', '...process 3 has no replica, which the group needs to start...\n'),
    ('lockstep groups remove 11 1 --voters=1; lockstep groups remove 11 1 --voters=1; await_health', ''),
    ('! lockstep groups replace 7 2>&1', '...has ever heard of process 7...\n'),
    ('! lockstep groups forget 7 2>&1', '...has ever heard of process 7...\n'),
    ('lockstep groups list --cert=tls/client.pem --key=tls/client.key 2>&1 || echo $?',
     "...'client' is not an administrator's\n1\n"),
    ('lockstep groups backup 3 ../outside 2>&1 | tail -n 1', '...the name of a backup has...\n'),
    ('lockstep groups backup 3 monday 2>&1 | tail -n 1', '...is not an empty directory...\n'),
    ('lockstep groups backup 3 tuesday --on=1; lockstep groups backup 1 tuesday 2>&1 | tail -n 1',
     '...a data group was saved before the names...\n'),
    ('printf X | dd of=backups/tuesday/3/chunks bs=1 seek=999999 conv=notrunc; '
     '! lockstep groups verify backups/tuesday/3', '...chunks...\n'),
    ('rm backups/tuesday/3/chunks; ! lockstep groups verify backups/tuesday/3', '...incomplete...\n'),
    ('lockstep groups restore 8 names monday --from-group=3 --on=1 2>&1 | tail -n 1', "...of the kind 'objects'...\n"),
    (': >backups/monday/3/kind; ! lockstep groups verify backups/monday/3', "...'kind' is damaged...\n"),
    ('rm backups/monday/3/kind; lockstep groups restore 8 names monday --from-group=3 --on=1 2>&1 | tail -n 1',
     '...of an object group...\n'),
    ('cp -r backups/monday/{3,8}; lockstep groups restore 8 objects monday --on=1 2>&1 | tail -n 1',
     '...a backup of group 3, not of group 8\n'),
    ('lockstep groups restore 8 objects monday --from-group=3 --on=1; lockstep groups destroy 8 --yes', ''),
    # A file is overwritten after the names are saved, and a collection runs before its data is.
    ('lockstep groups backup 1 friday; filestore --tls=tls --cluster=2 put numbers /dev/null', ''),
    ('for _ in {1..600}; do grep -q "waits for the backup friday" ?.log && break; sleep 0.1; done', ''),
    ('lockstep groups backup 3 friday; grep -ac ^999999$ backups/friday/3/chunks', '1\n'),
    ('filestore --tls=tls --cluster=2 abandon friday', ''),
    # Opening a named pipe hangs, as storage does whose server is away. The process must go on serving.
    ('mkfifo backups/monday/3/kind; ! lockstep groups --timeout=2 restore 10 objects monday --from-group=3 --on=1', ''),
    ('await_health && grep -c "^process .* replicas" list.txt', '3\n'),
    ('rm backups/monday/3/kind', ''),
    ('lockstep groups create 9 objects 1,2; lockstep groups move 9 1 3; lockstep groups remove 9 2 --voters=1', ''),
    ('lockstep groups status 9 | tail -n 1', 'group 9 (objects): voters 3, leader 3: only 1 of 3 voters...\n'),
    ('lockstep groups status 9 --voters=1 | tail -n 1', 'group 9 (objects): voters 3, leader 3: healthy\n'),
    ('lockstep groups destroy 9 --yes; lockstep groups status 9 || echo $?', '1\n'),
]
# These follow the page. The names begin anew, beside a data group that still has its object.
LOST_NAMES = [
    (f'rm -r disk?; start 1 --cluster=3 --join --gc-seconds=1; export LOCKSTEP_SERVERS={HOST}:7401', ''),
    ('lockstep groups create 1 names 1; lockstep groups create 2 objects 1', ''),
    ('lockstep groups restore 3 objects monday --on=1', ''),
    ('! lockstep groups list --voters=1 >list.txt && grep -c "group [45] is missing" list.txt', '2\n'),
    ('! lockstep groups replicate 1 2>&1', '...has a replica of group 4...\n'),
    ('lockstep groups create 4 objects 1; lockstep groups create 5 objects 1', ''),
    ('store() { filestore --tls=tls --cluster=3 "$@"; }', ''),
    ('await() { for _ in {1..1200}; do eval "$1" && return; sleep 0.1; done; false; }', ''),
    # The new file goes to the same data group. Its collection shows that the old object was passed over.
    ('store put other /dev/null; store status 3', 'group 3: 2 objects, 6888896 bytes\n'),
    ('store delete other; await "store status 3 | grep -q \' 1 objects\'"; store status 3', '...6888896 bytes\n'),
    ('store sweep; await "store status 3 | grep -q \' 0 objects\'"', ''),
    # A sweep needs no put before it.
    ('stop 1; rm -r disk1; for n in 1 2; do start "$n" --cluster=3 --join --gc-seconds=1; done', ''),
    (f'export LOCKSTEP_SERVERS={HOST}:7401,{HOST}:7402; lockstep groups create 1 names 1', ''),
    ('lockstep groups restore 2 objects monday --from-group=3 --on=1', ''),
    ('lockstep groups create 3 objects 1,2; for group in 4 5; do lockstep groups create $group objects 1; done', ''),
    ('store sweep; await "store status 2 | grep -q \' 0 objects\'"', ''),
]
# Every fourth file goes to group 3. Its survivor has lost one of them, most likely before any snapshot has it.
LOST_CHUNK = [
    ('for n in {0..4}; do echo "the contents of $n" | store put "file$n" -; done; stop 1 2', ''),
    ('sed -i "s/the contents of 4/the contents of X/" disk1/data/3-*/packs/*.pack', ''),
    ('start 1 --cluster=3 --join; lockstep groups force-restart 3 --yes; store get file0 -', 'the contents of 0\n'),
    ('! store get file4 - 2>&1', '...chunk...\n'),
    ('id=$(store list --objects file4 | cut -f 1); await "lockstep groups status 3 | grep -q ${id#3/}"', ''),
    ('store delete file4; await "lockstep groups status 3 --voters=1 >status.txt"; ! grep ${id#3/} status.txt', ''),
    ('stop 1; lockstep objects list disk1 --group=3', '3\t18\t...\n'),
]


def flip(path: pathlib.Path, offset: int) -> None:
    byte = path.read_bytes()[offset]
    with path.open('r+b') as file:
        file.seek(offset)
        file.write(bytes([byte ^ 1]))


class OperationsTest(ClusterTest):
    def test_the_manual(self) -> None:
        text = ''.join(re.findall(r'^```console\n(.*?)^```', PAGE.read_text(), re.M | re.S))
        parts = re.split(r'^\$ (.*)\n', text.replace('127.0.0.1', HOST), flags=re.M)
        steps = list(zip(parts[1::2], parts[2::2]))
        restored = steps.index(('await_health && stop 1 2 3', ''))
        steps[restored:restored] = MORE
        steps += LOST_NAMES + LOST_CHUNK
        for name, program in {'lockstep': LOCKSTEP, 'filestore': CLIENT, 'filestore_server': SERVER}.items():
            (self.scratch / name).symlink_to(program)
        script = ''.join(f'{command}\necho "== $?"\n' for command, _ in steps)
        with subprocess.Popen(['bash', '-ec', script], cwd=self.scratch, stdin=subprocess.DEVNULL,
                              stdout=subprocess.PIPE, text=True, start_new_session=True,
                              env={**os.environ, 'PATH': f'{self.scratch}:{os.environ["PATH"]}'}) as shell:
            try:
                outputs = shell.communicate(timeout=2 * TIMEOUT_SECONDS)[0].split('== 0\n')
            finally:
                with contextlib.suppress(ProcessLookupError):
                    os.killpg(shell.pid, signal.SIGKILL)
        for (command, expected), output in zip(steps, outputs):
            self.assertRegex(output, r'\A' + '.*'.join(map(re.escape, expected.split('...'))) + r'\Z', command)
        self.assertEqual([], steps[len(outputs) - 1:], 'the first of these commands has failed')

    def objects(self, *arguments: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run([LOCKSTEP, 'objects', *arguments, 'state1', '--bulk=bulk1'], cwd=self.scratch, text=True,
                              capture_output=True, timeout=TIMEOUT_SECONDS)

    def test_damage_is_repaired_or_reported(self) -> None:
        cluster = self.start_cluster(3, '--scrub-seconds=1')
        for name in ('in group 3', 'in group 4'):
            cluster.must('put', name, '-', data=contents(name, 5000))
        wait_for(lambda: all(cluster.metric(n, 'snapshot_index')[group] for n in cluster.numbers for group in (3, 4)),
                 'snapshots')
        ids = re.findall(r'^\d/(\d+)', cluster.must('list', '--objects').decode(), re.M)
        self.assertIn('another process is using', self.objects('list').stderr)

        cluster.stop(1)
        for snapshot in cluster.state(1).glob('groups/4-0/snapshots/snapshot-*'):
            flip(snapshot, snapshot.stat().st_size - 1)
        cluster.start(1)
        wait_for(lambda: cluster.metric(1, 'objects').get(4) == 1 and cluster.page(1, '/health')[0] == 200, 'a rebuild')

        cluster.stop(1, 2, 3)
        for pack in self.scratch.glob('bulk?/data/3-0/packs/*.pack'):
            flip(pack, 2500)
        cluster.start(1, 2, 3)
        report = f'group 3: no replica has intact chunks of 1 object ("{ids[0]}")'
        wait_for(lambda: report in cluster.output(1).read_text() and report in cluster.page(1, '/health')[1], report)
        self.assertEqual(503, cluster.page(1, '/health')[0])
        self.assertEqual((1, 0), (cluster.metric(1, 'lost_objects')[3], cluster.metric(1, 'healthy')[3]))

        cluster.stop(1, 2, 3)
        before = {path: path.stat().st_mtime_ns for path in self.scratch.glob('*1/**/*')}
        result = self.objects('export', '--output=saved')
        self.assertEqual(before, {path: path.stat().st_mtime_ns for path in self.scratch.glob('*1/**/*')})
        self.assertEqual(1, result.returncode)
        self.assertRegex(result.stderr, f'group 3: "{ids[0]}": .* wrong checksum')
        self.assertEqual(['4'], os.listdir(self.scratch / 'saved'))
        self.assertEqual(contents('in group 4', 5000), (self.scratch / 'saved/4' / ids[1]).read_bytes())

        for segment in cluster.state(1).glob('shared-log/*'):
            segment.unlink()
        result = self.objects('list')
        self.assertEqual((1, f'3\t5000\t{ids[0]}\n4\t5000\t{ids[1]}\n'), (result.returncode, result.stdout))


if __name__ == '__main__':
    unittest.main()
