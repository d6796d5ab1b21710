"""Runs programs and libraries that were written for ZooKeeper, while the leader of $LOCKSTEPD is killed."""

import contextlib
import itertools
import os
import shutil
import subprocess
import sys
import threading
import urllib.error
import urllib.request
from pathlib import Path

import pytest

import ensemble
from ensemble import JARS, JVM_OPTIONS, DEADLINE_SECONDS, wait_until
from export_test import export
from import_test import restore
from migration_source import Server

HERE = Path(__file__).resolve().parent
# The packages clickhouse-server and patroni are unpacked below this directory.
UNPACKED = Path(os.environ.get("UNPACKED", "/"))


@pytest.fixture
def cluster():
    with ensemble.lockstep() as started:
        yield started


class Dialogue:
    """Exchanges lines with a child process, and kills it if it hangs."""

    def __init__(self, child):
        self._child = child

    def ask(self, line, is_last):
        """Sends a line, and returns the output up to the line for which `is_last` returns true."""
        watchdog = threading.Timer(DEADLINE_SECONDS, self._child.kill)
        watchdog.start()
        try:
            print(line, file=self._child.stdin, flush=True)
            output = ""
            for received in self._child.stdout:
                output += received
                if is_last(received):
                    return output
            pytest.fail(f"the program has exited or hung after {line!r}:\n{output}")
        finally:
            watchdog.cancel()


def converse(command, **options):
    return ensemble.process(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, **options)


def run_steps(cluster, command):
    """Runs a program that performs and checks one step for each line of its input, and then prints "ok"."""
    with converse(command) as child:
        cluster.run_through_leader_kills(lambda: Dialogue(child).ask("step", lambda line: line == "ok\n"))
        child.stdin.close()
        assert child.wait(DEADLINE_SECONDS) == 0


CURATOR = ["java", *JVM_OPTIONS, "-cp", f"{JARS}/curator-recipes.jar:{JARS}/slf4j-nop.jar"]


def test_curator(cluster):
    run_steps(cluster, [*CURATOR, HERE / "CuratorRecipes.java", cluster.hosts()])


@pytest.mark.parametrize("recovery", ["restore", "force", "export"])
def test_curator_has_one_leader_after_a_recovery(recovery):
    with ensemble.lockstep(["memory"], {"zookeeper-max-session-timeout": "20s"}) as cluster, \
            converse([*CURATOR, HERE / "CuratorLatches.java", cluster.hosts(), 20_000]) as child, \
            contextlib.ExitStack() as stack:
        member = cluster.members[0]
        assert child.stdout.readline() == "ok\n"
        backup = cluster.save_backup()
        member.kill()
        if recovery == "export":
            server = Server(cluster.directory / "zk", cluster.addresses[0])
            assert export(backup, server.home / "data")[0] == 0
            stack.callback(server.kill)
            server.start()
        elif recovery == "restore":
            shutil.rmtree(member.data)
            assert restore(member, backup)[0] == 0
            member.start()
        else:
            member.flags["force-new-cluster"] = "true"
            member.start()
        assert Dialogue(child).ask("", lambda line: True) == "1\n"


def test_c_client(cluster, tmp_path):
    program = tmp_path / "c_client"
    subprocess.run(["gcc", "-Wall", "-Werror", "-DTHREADED", HERE / "c_client.c", "-lzookeeper_mt", "-o", program],
                   check=True)
    run_steps(cluster, [program, cluster.hosts()])


def zkcli(hosts, *properties):
    # Debian's class path lacks two parts of Netty that TLS needs.
    class_path = ":".join(f"{JARS}/{name}.jar" for name in ("zookeeper", "slf4j-nop", "netty-resolver", "netty-codec"))
    flags = [*JVM_OPTIONS, "-cp", class_path, *properties]
    return converse(["/usr/share/zookeeper/bin/zkCli.sh", "-timeout", "30000", "-server", hosts],
                    stderr=subprocess.STDOUT, env={**os.environ, "CLIENT_JVMFLAGS": " ".join(flags)})


def command(shell, line):
    """Returns the output of a command of zkCli.sh. The shell's version marks its end."""
    return Dialogue(shell).ask(f"{line}\nversion", lambda received: "CLI version" in received)


def test_zkcli(cluster):
    with zkcli(cluster.hosts()) as shell:
        for line, expected in [
            ("create /a one", "Created /a"), ("create -s /a/n- two", "Created /a/n-0000000000"),
            ("create -e /held", "Created /held"), ("create -c /box", "Created /box"),
            ("create -t 600000 /ttl", "Created /ttl"), ("ls /", "[a, box, held, ttl, zookeeper]"),
            ("ls -R /a", "/a/n-0000000000"), ("set -s -v 0 /a three", "dataVersion = 1"), ("get /a", "three"),
            ("set -v 0 /a four", "version No is not valid"), ("stat /a", "numChildren = 1"), ("sync /", "Sync is OK"),
            ("getAllChildrenNumber /a", "1"), ("getEphemerals", "[/held]"), ("delete /a", "Node not empty"),
            ("addauth digest ann:1", ""), ("whoami", "digest: ann"), ("setAcl /a auth::cdrwa", ""),
            ("getAcl /a", "'digest,'ann:"), ("config", "server."), ("reconfig -remove 1", "Reconfig is disabled"),
            ("setquota -n 5 /a", "Arguments are not valid"), ("addWatch /box", ""), ("removewatches /box -a", ""),
            ("deleteall /a", ""), ("ls /", "[box, held, ttl, zookeeper]"),
        ]:
            assert expected in command(shell, line), line

        def step():
            wait_until("a write succeeds", lambda: "Created" in command(shell, "create -s /step-"))
            assert "[/held]" in command(shell, "getEphemerals")

        cluster.run_through_leader_kills(step)
        shell.communicate("quit\n", DEADLINE_SECONDS)


def test_zkcli_with_tls():
    with ensemble.lockstep(["memory"], start=False) as cluster:
        tls = cluster.enable_tls()
        cluster.start_all()
        (tls / "both.pem").write_text((tls / "ann.key").read_text() + (tls / "ann.pem").read_text())
        with zkcli(cluster.secure_hosts(), "-Dzookeeper.client.secure=true",
                   "-Dzookeeper.clientCnxnSocket=org.apache.zookeeper.ClientCnxnSocketNetty",
                   f"-Dzookeeper.ssl.keyStore.location={tls}/both.pem",
                   f"-Dzookeeper.ssl.trustStore.location={tls}/ca.pem") as shell:
            assert "x509: CN=ann" in command(shell, "whoami")
            assert "Created /a" in command(shell, "create /a data auth::cdrwa")
            assert "'x509,'CN=ann" in command(shell, "getAcl /a")
            shell.communicate("quit\n", DEADLINE_SECONDS)


def test_patroni(cluster):
    sys.path.insert(0, str(UNPACKED / "usr/lib/python3/dist-packages"))
    from patroni.dcs.zookeeper import ZooKeeper, ZooKeeperError

    def leader_seen_by(node):
        try:
            leader = node.get_cluster(force=True).leader
        except ZooKeeperError:
            return None
        return leader and leader.name

    nodes = {name: ZooKeeper({"hosts": cluster.hosts(), "scope": "demo", "name": name, "ttl": 30, "retry_timeout": 10,
                              "loop_wait": 1}) for name in ("one", "two")}
    primary, replica = nodes
    assert nodes[primary].initialize(sysid="1") and not nodes[replica].initialize(sysid="2")
    assert nodes[primary].attempt_to_acquire_leader()
    positions = itertools.count(1)

    def step():
        nonlocal primary, replica
        # Patroni's primary keeps its leader lock while a member is killed, and then hands the lock to the replica.
        position = next(positions)
        for name, node in nodes.items():
            wait_until(f"{name} has registered", lambda: node.touch_member({"xlog_location": position}))
            wait_until(f"{name} sees the primary", lambda: leader_seen_by(node) == primary)
        assert not nodes[replica].attempt_to_acquire_leader()
        assert nodes[primary].update_leader(position)
        wait_until("the replica sees the position", lambda: nodes[replica].get_cluster(force=True).last_lsn == position)
        assert nodes[primary].delete_leader()
        wait_until("the replica has the lock", nodes[replica].attempt_to_acquire_leader)
        primary, replica = replica, primary

    cluster.run_through_leader_kills(step)
    for node in nodes.values():
        node._client.stop()


def test_clickhouse(cluster, tmp_path):
    port = cluster.next_port()
    nodes = "".join(f"<node><host>{host}</host><port>{port}</port></node>" for host, port in cluster.addresses)
    (tmp_path / "config.xml").write_text(f"""<yandex>
        <logger><level>information</level><log>{tmp_path}/log</log></logger><path>{tmp_path}/data/</path>
        <listen_host>{cluster.host}</listen_host><http_port>{port}</http_port>
        <tcp_port>{cluster.next_port()}</tcp_port>
        <interserver_http_host>{cluster.host}</interserver_http_host>
        <interserver_http_port>{cluster.next_port()}</interserver_http_port>
        <mark_cache_size>100000000</mark_cache_size><zookeeper>{nodes}</zookeeper>
        <profiles><default/></profiles><quotas><default/></quotas>
        <users><default><password/><networks><ip>127.0.0.0/8</ip></networks>
          <profile>default</profile><quota>default</quota></default></users></yandex>""")
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))

    def query(text):
        """Returns None if the query has failed, as it does while ClickHouse opens a new session."""
        try:
            with opener.open(f"http://{cluster.host}:{port}", text.encode(), DEADLINE_SECONDS) as response:
                return response.read().decode()
        except urllib.error.URLError as error:
            print(error.read().decode() if isinstance(error, urllib.error.HTTPError) else error)
            return None

    rows = []

    def step():
        for table in ("one", "two"):
            rows.append(len(rows))
            # Send the INSERT twice. ClickHouse deduplicates identical inserts, so the row must appear only once.
            for _ in range(2):
                wait_until("an insert succeeds", lambda: query(f"INSERT INTO {table} VALUES ({rows[-1]})") is not None)
        for table in ("one", "two"):
            wait_until(f"{table} has all rows", lambda: query(f"SELECT n FROM {table} ORDER BY n") == "".join(
                f"{row}\n" for row in rows))

    with ensemble.process([UNPACKED / "usr/sbin/clickhouse-server", f"--config-file={tmp_path}/config.xml"],
                          cwd=tmp_path, env={**os.environ, "TZ": "UTC"}):
        wait_until("ClickHouse has started", lambda: query("SELECT 1"))
        for table in ("one", "two"):
            assert query(f"CREATE TABLE {table} (n UInt64) ENGINE = ReplicatedMergeTree('/tables/t', '{table}') "
                         "ORDER BY n") is not None
        cluster.run_through_leader_kills(step)
        for table in ("one", "two"):
            wait_until(f"{table} is dropped", lambda: query(f"DROP TABLE IF EXISTS {table}") is not None)
    with ensemble.kazoo(cluster.hosts()) as client:
        client.sync("/")
        assert client.get_children("/tables") == []
