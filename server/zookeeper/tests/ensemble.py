"""Starts lockstepd with its ZooKeeper port, and Debian's ZooKeeper as a reference. Both listen only on loopback."""

import contextlib
import http.client
import json
import logging
import os
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from typing import Any, Optional

from kazoo.client import KazooClient

from wire import Address, Connection, digest, four_letter_word

TESTS = Path(__file__).resolve().parents[3] / "tests"
sys.path.append(str(TESTS / "support"))
from servers import DEADLINE_SECONDS, Addresses, Cluster, Failure, Server, wait_until  # noqa: E402

# kazoo's tests expect this password.
SUPER_LOGIN = "super:test"
JARS = Path("/usr/share/java")
# These options minimize the CPU time of a short-lived JVM.
JVM_OPTIONS = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xmx512m"]
# The leader of an ensemble has these lines in `mntr`, and a standalone server does not.
QUORUM_METRICS = ("zk_quorum_size", "zk_peer_state", "zk_learners", "zk_synced_followers", "zk_synced_observers",
                  "zk_synced_non_voting_followers", "zk_pending_syncs")

# kazoo would otherwise print a warning for every attempt to reconnect.
logging.getLogger("kazoo").addHandler(logging.NullHandler())


def open_session(address: Address, **fields: Any) -> Connection:
    """Connects and sends a connect request, repeatedly until the server answers it."""
    connections: list[Connection] = []

    def attempt() -> bool:
        with contextlib.suppress(ConnectionRefusedError):
            connection = Connection(address)
            if connection.connect(**fields) is None:
                connection.close()
            else:
                connections.append(connection)
        return bool(connections)

    wait_until(f"{address} answers a connect request", attempt)
    return connections[0]


@contextlib.contextmanager
def kazoo(hosts: str, timeout: float = 40, **options: Any) -> Iterator[KazooClient]:
    retry = {"max_tries": -1, "max_delay": 0.5, "deadline": DEADLINE_SECONDS}
    client = KazooClient(hosts, timeout, connection_retry=retry, command_retry=retry, **options)
    client.start(DEADLINE_SECONDS)
    try:
        yield client
    finally:
        client.stop()
        client.close()


def admin_command(address: Address, name: str) -> Any:
    with contextlib.closing(http.client.HTTPConnection(*address, timeout=DEADLINE_SECONDS)) as connection:
        connection.request("GET", f"/commands/{name}")
        return json.load(connection.getresponse())


def is_serving(address: Address) -> bool:
    try:
        # A ZooKeeper that is still starting may never close the connection.
        return "Mode: " in four_letter_word(address, "srvr", timeout=2)
    except (ConnectionError, TimeoutError):
        return False


class Ensemble(Cluster):
    """A cluster of lockstepd whose members serve ZooKeeper's protocol."""

    def __init__(self, directory: Path, engines: Sequence[str], flags: dict[str, str]) -> None:
        addresses = Addresses()
        super().__init__(os.path.abspath(os.environ["LOCKSTEPD"]), directory, addresses, engines)
        self.directory = directory
        self.host = addresses.host
        self.next_port = addresses.next_port
        for member in self.members:
            member.flags.update({
                "zookeeper-client-port": str(addresses.next_port()),
                "zookeeper-client-address": self.host,
                "zookeeper-4lw-commands-whitelist": "*",
                "zookeeper-super-digest": digest(SUPER_LOGIN),
                "snapshot-count": "2000",
                # These are etcd's default timeouts, which prevent needless elections on a loaded machine.
                "heartbeat-interval": "100",
                "election-timeout": "1000",
                **flags,
            })

    def address(self, member: Server) -> Address:
        return self.host, int(member.flags["zookeeper-client-port"])

    @property
    def addresses(self) -> list[Address]:
        return [self.address(member) for member in self.members]

    def hosts(self, *members: Server) -> str:
        """Returns the connection string for `members`, or for all members."""
        return ",".join("%s:%d" % self.address(member) for member in members or self.members)

    def start_all(self) -> None:
        super().start_all()
        wait_until("all members serve ZooKeeper clients", lambda: all(map(is_serving, self.addresses)))

    def followers(self) -> list[Server]:
        leader = self.leader()
        return [member for member in self.running() if member is not leader]

    def run_through_leader_kills(self, step: Callable[[], object], kills: int = 3) -> None:
        """Calls `step` before the first kill, at once after each kill, and after the last member has restarted."""
        step()
        for _ in range(kills):
            self.leader().kill()
            step()
            self.start_all()
        step()

    def enable_tls(self) -> Path:
        """Adds TLS ports. Returns a directory with ca.pem, and NAME.pem and NAME.key for ann and bob."""
        directory = self.directory / "tls"
        script = 'source "$0"; make_authority "$1"; make_certificate "$1" server "IP:$2"; for name in ann bob; do ' \
                 'make_certificate "$1" "$name"; done'
        subprocess.run(["bash", "-ec", script, TESTS / "server/etcdctl/certificates.sh", directory, self.host],
                       check=True)
        for member in self.members:
            member.flags.update({
                "zookeeper-secure-client-port": str(self.next_port()), "cert-file": f"{directory}/server.pem",
                "key-file": f"{directory}/server.key", "trusted-ca-file": f"{directory}/ca.pem"})
        return directory

    def save_backup(self) -> Path:
        leader, backup = self.leader(), self.directory / "backup"
        subprocess.run(["etcdctl", f"--endpoints={leader.host}:{leader.port}", "--dial-timeout=60s", "snapshot", "save",
                        backup], env={**os.environ, "ETCDCTL_API": "3"}, check=True)
        return backup

    def secure_hosts(self) -> str:
        return ",".join(f"{self.host}:{member.flags['zookeeper-secure-client-port']}" for member in self.members)

    def transfer_leadership(self, target: Server) -> None:
        member_id = target.call_until_answered("maintenance/status", {})["header"]["member_id"]

        def attempt() -> bool:
            if (leader := self.leader()) is not target:
                leader.call("maintenance/transfer-leadership", {"targetID": member_id})
            return leader is target

        wait_until(f"{target} is the leader", attempt)


@contextlib.contextmanager
def lockstep(engines: Sequence[str] = ("memory", "disk", "memory"), flags: Optional[dict[str, str]] = None,
             start: bool = True) -> Iterator[Ensemble]:
    """Runs the program $LOCKSTEPD once for each of `engines`. Fails at the end if a member has exited by itself."""
    with tempfile.TemporaryDirectory(prefix="lockstep-zookeeper-", dir=os.environ.get("TEST_TMPDIR")) as directory:
        ensemble = Ensemble(Path(directory), engines, flags or {})
        try:
            if start:
                ensemble.start_all()
            yield ensemble
            for member in ensemble.members:
                member.check_alive()
        finally:
            ensemble.kill_all()


@contextlib.contextmanager
def process(command: Sequence[object], **options: Any) -> Iterator[subprocess.Popen]:
    """Runs a command in the background, and kills it at the end."""
    with subprocess.Popen(list(map(str, command)), **options) as child:
        try:
            yield child
        finally:
            child.kill()


@contextlib.contextmanager
def zookeeper(*properties: str) -> Iterator[Address]:
    """Runs a standalone server of Debian's ZooKeeper."""
    addresses = Addresses()
    address = addresses.host, addresses.next_port()
    with tempfile.TemporaryDirectory(prefix="zookeeper-") as directory:
        config = Path(directory, "zoo.cfg")
        config.write_text(f"tickTime=2000\ndataDir={directory}\nclientPortAddress={address[0]}\n"
                          f"clientPort={address[1]}\nadmin.enableServer=false\nmaxClientCnxns=0\nforceSync=no\n"
                          "4lw.commands.whitelist=*\nextendedTypesEnabled=true\n"
                          "authProvider.x509=org.apache.zookeeper.server.auth.X509AuthenticationProvider\n"
                          f"DigestAuthenticationProvider.superDigest={digest(SUPER_LOGIN)}\n")
        command = ["java", *JVM_OPTIONS, "-Dfile.encoding=UTF-8", *(f"-D{each}" for each in properties),
                   "-cp", f"{JARS}/zookeeper.jar:{JARS}/slf4j-nop.jar",
                   "org.apache.zookeeper.server.ZooKeeperServerMain", config]
        with process(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as java:
            wait_until("ZooKeeper has started", lambda: java.poll() is not None or is_serving(address))
            if java.poll() is not None:
                raise Failure(f"ZooKeeper exited with status {java.returncode}")
            yield address
