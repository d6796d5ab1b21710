"""Compares `$LOCKSTEPD restore` with ZooKeeper's own recovery, on the files of servers that crash under load.

$SEED selects the requests and the faults, and $ROUNDS the length of the run.
"""

import collections
import contextlib
import os
import random
import re
import shutil
import signal
import subprocess
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import ensemble
import migration_source as source
from ensemble import JARS, JVM_OPTIONS, open_session
from import_test import restore
from wire import CONTAINER, EPHEMERAL, OPEN_ACL, SEQUENTIAL, WITH_TTL, Op, Request, four_letter_word

HERE = Path(__file__).resolve().parent
CLOSED_ACL = "world:anyone:0"
FINDINGS = ["but the log ends at", "The log lacks transaction", "snapshot is ignored", "record is incomplete",
            "are missing", "record is damaged", "out of order", "become persistent"]


def draw_write(draw, is_step=False):
    path = "".join("/" + draw.choice("abcd") for _ in range(draw.randint(1, 3)))
    data = draw.choice([None, b"", draw.randbytes(draw.randrange(2000))])
    acl = draw.choice([OPEN_ACL, [*OPEN_ACL, (1, "ip", f"10.0.0.{draw.randrange(200)}")]])
    kind = draw.randrange(9 if is_step else 15)
    if kind < 3:
        mode = EPHEMERAL | SEQUENTIAL if draw.randrange(20) == 0 else draw.choice([0, 0, 0, EPHEMERAL])
        return Request(Op.CREATE, path, data=data, acl=acl, mode=mode)
    if kind < 9:
        return Request(draw.choice([Op.DELETE, Op.DELETE, Op.SET_DATA, Op.CHECK if is_step else Op.CREATE2]), path,
                       data=data)
    if kind == 9:
        return Request(Op.SET_ACL, path, acl=acl)
    if kind == 10:
        op, mode = draw.choice([(Op.CREATE_CONTAINER, CONTAINER), (Op.CREATE_TTL, WITH_TTL)])
        return Request(op, path, data=data, acl=acl, mode=mode, ttl=3_600_000)
    return Request(Op.MULTI, steps=[draw_write(draw, True) for _ in range(draw.randint(1, 4))])


def load(address, draw, count):
    """Writes in a new session, which is either closed or left to expire."""
    with open_session(address, timeout=4000) as connection:
        for _ in range(count // 20):
            connection.exchange(*(draw_write(draw) for _ in range(20)))
        if draw.randrange(2):
            connection.send(Request(Op.CLOSE))


def copy_files(server, image):
    """Copies the files that a kill would leave at this moment."""
    server.process.send_signal(signal.SIGSTOP)
    os.waitid(os.P_PID, server.process.pid, os.WSTOPPED)
    shutil.copytree(server.home, image, ignore=shutil.ignore_patterns("output"))
    server.process.send_signal(signal.SIGCONT)
    return image


def collect_images(directory, draw, rounds):
    slow_disk, images = directory / "slow_disk.so", []
    subprocess.run(["gcc", "-Wall", "-Werror", "-shared", "-fPIC", HERE / "slow_disk.c", "-o", slow_disk], check=True)
    with ensemble.lockstep(start=False) as unused, contextlib.ExitStack() as stack, ThreadPoolExecutor() as pool:
        servers, _ = source.make_ensemble(directory, unused.addresses, unused.next_port)

        def start(server):
            if server is servers[0]:
                server.start("-Dzookeeper.forceSync=yes", environment={**os.environ, "LD_PRELOAD": str(slow_disk)})
            else:
                server.start(f"-Dzookeeper.snapshot.compression.method={draw.choice(['', 'gz'])}")

        def restart(server):
            """Kills a server and starts it again. If it cannot rejoin from its files, it starts without them."""
            server.kill()
            start(server)
            with contextlib.suppress(ensemble.Failure):
                ensemble.wait_until("ZooKeeper has restarted",
                                    lambda: server.process.poll() is not None or ensemble.is_serving(server.address))
                if server.process.poll() is None:
                    return
            server.kill()
            print(f"{server.home} did not rejoin:", (server.home / "output").read_text(errors="replace")[-3000:])
            for files in list(server.home.glob("*/version-2")):
                shutil.rmtree(files)
            start(server)

        for server in servers:
            stack.callback(server.kill)
            start(server)
        for number in range(rounds):
            for server in servers:
                server.wait()
            background = pool.submit(load, servers[1].address, random.Random(draw.random()), 1000)
            load(servers[2].address, draw, draw.randrange(100, 600))
            live = draw.choice(servers).home
            status, output = restore(unused.members[0], live / "data", f"--zookeeper-data-log-dir={live}/log",
                                     "--dry-run")
            assert status == 0, output
            images += [copy_files(server, directory / f"{number}-{server.home.name}") for server in servers]
            if number % 2 and number + 1 < rounds:
                restart(draw.choice(servers))
            background.result()
    return images


def with_loss(image, draw):
    """Returns a copy that replays a long log, in which some records are missing, blank or out of order."""
    copy = shutil.copytree(image, f"{image}-loss")
    snapshots, logs = (sorted(Path(copy).glob(f"*/version-2/{kind}.*"), key=lambda path: int(path.suffixes[0][1:], 16))
                       for kind in ("snapshot", "log"))
    for snapshot in snapshots[1:]:
        snapshot.unlink()
    for log in draw.sample(logs[-3:], min(1, len(logs))):
        content, ends = log.read_bytes(), [16]
        while size := int.from_bytes(content[ends[-1] + 8:ends[-1] + 12], "big"):
            ends.append(ends[-1] + 13 + size)
        start, middle, end = sorted(draw.choices(ends, k=3))
        replacement = draw.choice([b"", bytes(end - start), content[middle:end] + content[start:middle]])
        log.write_bytes(content[:start] + replacement + content[end:])
        if draw.randrange(4) == 0:
            log.unlink()
    return Path(copy)


def serve_import(image):
    """Returns the import's output, and the nodes and sessions that it serves before anything has expired."""
    for _ in range(5):
        with ensemble.lockstep(["memory"], {"zookeeper-skip-acl": "true"}, start=False) as cluster:
            arguments = [image / "data", f"--zookeeper-data-log-dir={image}/log"]
            status, output = restore(cluster.members[0], *arguments)
            if "accept the loss" in output:
                status, output = restore(cluster.members[0], *arguments, "--skip-hash-check", "--keep-revision")
            assert status == 0, output
            cluster.start_all()
            sessions = re.findall(r"0x\w+\t\d+ms", four_letter_word(cluster.addresses[0], "dump"))
            with ensemble.kazoo(cluster.hosts()) as client, contextlib.suppress(source.KazooException):
                nodes = source.dump(client)
                # The new /zookeeper/config and this session have taken one zxid each.
                if client.last_zxid % (1 << 32) <= 2:
                    return output, nodes, sessions
    raise AssertionError(f"{image}: sessions keep expiring before the tree has been read")


def without_lost_acls(nodes, theirs):
    """Closes the nodes whose ACL ZooKeeper's own recovery has lost. The import may still find it in the files."""
    lost = {line.split()[1] for line in theirs if f" {CLOSED_ACL} " in line}
    return [" ".join([kind, path, data, CLOSED_ACL if path in lost else acl, *stat])
            for kind, path, data, acl, *stat in map(str.split, nodes)]


def test_imports_equal_the_recovery_of_zookeeper(tmp_path):
    draw = random.Random(int(os.environ.get("SEED", 1)))
    images = collect_images(tmp_path, draw, int(os.environ.get("ROUNDS", 8)))
    images += [with_loss(image, draw) for image in images]
    # ZooKeeper's recovery may remove an empty log file, so it gets copies.
    copies = [shutil.copytree(image, image.with_suffix(".copy")) for image in images]
    subprocess.run(["java", *JVM_OPTIONS, "-Dzookeeper.extendedTypesEnabled=true", "-cp",
                    f"{JARS}/zookeeper.jar:{JARS}/slf4j-nop.jar", HERE / "Recovery.java", *copies], check=True)
    counts = collections.Counter()
    for image, copy in zip(images, copies):
        if not (copy / "recovered.txt").exists():
            continue
        theirs = sorted((copy / "recovered.txt").read_text(encoding="utf-8").splitlines())
        output, nodes, sessions = serve_import(image)
        nodes = without_lost_acls(nodes, theirs)
        assert nodes == [line for line in theirs if line.startswith("node")], f"{image}: {output}"
        if "unknown sessions" in output:
            sessions = [line for line in sessions if not line.endswith("\t40000ms")]
        assert sorted(sessions) == [line for line in theirs if not line.startswith("node")], f"{image}: {output}"
        counts.update(["compared", *(finding for finding in FINDINGS if finding in output)])
    print(dict(counts))
    assert counts["compared"] > len(images) / 2
