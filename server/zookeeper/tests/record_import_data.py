"""Records the test data of server/zookeeper/files with Debian's ZooKeeper.

    /usr/bin/python3 -B server/zookeeper/tests/record_import_data.py NEW_DIRECTORY

Every server is stopped with SIGKILL. Each data set has a file `served.txt` with the nodes and sessions that ZooKeeper
served at the end. Whether a snapshot is fuzzy depends on timing, and the C++ test fails unless some of them are.
"""

import contextlib
import pathlib
import shutil
import sys
import tempfile

import migration_source as source
from ensemble import Addresses, wait_until


def open_sessions(address, name):
    """Closes one session that has ephemeral nodes, and returns another one that stays open."""
    closed, kept = source.connect([address]), source.connect([address])
    for i in range(2):
        closed.create(f"/queue/{name}-closed-{i}", ephemeral=True)
        kept.create(f"/queue/{name}-kept-", b"owner", ephemeral=True, sequence=True)
    source.disconnect(closed)
    return kept


def save(server, clients, target):
    lines = source.dump(clients[0])
    lines += sorted(f"session {session} {password.hex()}" for session, password in (c.client_id for c in clients))
    server.kill()
    for name in ("data", "log"):
        if (server.home / name).exists():
            shutil.copytree(server.home / name, target / name)
    (target / "served.txt").write_text("\n".join(lines) + "\n", encoding="utf-8")


def record_standalone(home, target, stack):
    """Runs one server three times: with the file formats of version 3.5, with gzip, and with Snappy."""
    addresses = Addresses()
    server = source.Server(home / "standalone", (addresses.host, addresses.next_port()))
    stack.callback(server.kill)
    runs = [["-Dzookeeper.digest.enabled=false", "-Dzookeeper.closeSessionTxn.enabled=false"],
            ["-Dzookeeper.snapshot.compression.method=gz"], ["-Dzookeeper.snapshot.compression.method=snappy"]]
    clients = []
    for run, options in enumerate(runs):
        server.kill()
        # Without its JIT compiler (-Xint), the JVM takes snapshots slowly enough for them to overlap with writes.
        server.start("-Xint", *options)
        server.wait()
        wait_until("the clients are back", lambda: all(client.connected for client in clients))
        if run == 0:
            clients.append(source.connect([server.address]))
            source.fill(clients[0])
        clients.append(open_sessions(server.address, f"run{run}"))
        source.churn(clients[0], run, 300)
    save(server, clients, target)


def record_ensemble(home, target, stack):
    """Runs three servers through a reconfig and two changes of leader, of which the last is followed by no write."""
    addresses = Addresses()
    client_addresses = [(addresses.host, addresses.next_port()) for _ in range(3)]
    servers, lines = source.make_ensemble(home, client_addresses, addresses.next_port)
    for server in servers:
        stack.callback(server.kill)
        server.start()
    for server in servers:
        server.wait()
    client = source.connect(client_addresses)

    def restart_leader():
        leader = next(server for server in servers if server.is_leader())
        leader.kill()
        leader.start()
        for server in [leader, *servers]:
            server.wait()
        wait_until("the client is back", lambda: client.connected)

    source.fill(client)
    client.reconfig(joining=lines[0], leaving=None, new_members=None)
    source.churn(client, 0, 200)
    restart_leader()
    source.churn(client, 1, 40)
    clients = [client, open_sessions(servers[0].address, "ensemble")]
    restart_leader()
    wait_until("the clients are back", lambda: all(each.connected for each in clients))
    save(servers[0], clients, target)


def main():
    target = pathlib.Path(sys.argv[1])
    for name, record in (("standalone", record_standalone), ("ensemble", record_ensemble)):
        with tempfile.TemporaryDirectory() as home, contextlib.ExitStack() as stack:
            record(pathlib.Path(home), target / name, stack)


if __name__ == "__main__":
    main()
