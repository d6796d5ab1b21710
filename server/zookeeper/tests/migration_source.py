"""Runs Debian's ZooKeeper on loopback, fills it with every kind of node, and dumps the tree that a server serves."""

import collections
import logging
import random
import subprocess

from kazoo.client import KazooClient
from kazoo.exceptions import KazooException
from kazoo.protocol import serialization
from kazoo.security import OPEN_ACL_UNSAFE, make_acl, make_digest_acl

from ensemble import JARS, JVM_OPTIONS, DEADLINE_SECONDS, SUPER_LOGIN, is_serving, wait_until
from wire import digest, four_letter_word

# Debian's zookeeper.jar does not name the libraries that its AdminServer and TLS need.
LIBRARIES = ["zookeeper", "slf4j-simple", "servlet-api", "netty-codec", "netty-transport-native-unix-common"]

# kazoo warns about every attempt to reconnect.
logging.getLogger("kazoo").setLevel(logging.ERROR)


class Server:
    """One ZooKeeper server. Its dataDir is `home`/data, and a member of an ensemble has the dataLogDir `home`/log."""

    def __init__(self, home, address, number=None, ensemble=()):
        self.home, self.address, self.process = home, address, None
        (home / "data").mkdir(parents=True)
        lines = ["tickTime=2000", "initLimit=30", "syncLimit=30", f"dataDir={home}/data", "admin.enableServer=false"]
        if number is None:
            lines += [f"clientPortAddress={address[0]}", f"clientPort={address[1]}"]
        else:
            (home / "data" / "myid").write_text(f"{number}\n")
            lines += [f"dataLogDir={home}/log", "reconfigEnabled=true", *ensemble]
        (home / "zoo.cfg").write_text("\n".join(lines) + "\n")

    def start(self, *java_options, environment=None):
        command = ["java", *JVM_OPTIONS, "-Dfile.encoding=UTF-8",
                   "-Dzookeeper.extendedTypesEnabled=true", "-Dzookeeper.preAllocSize=8", "-Dzookeeper.snapCount=150",
                   "-Dzookeeper.forceSync=no", "-Dznode.container.checkIntervalMs=300",
                   f"-Dzookeeper.DigestAuthenticationProvider.superDigest={digest(SUPER_LOGIN)}",
                   "-Dzookeeper.authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider",
                   *java_options, "-cp", ":".join(f"{JARS}/{name}.jar" for name in LIBRARIES),
                   "org.apache.zookeeper.server.quorum.QuorumPeerMain", str(self.home / "zoo.cfg")]
        with open(self.home / "output", "ab") as output:
            self.process = subprocess.Popen(command, stdout=output, stderr=output, env=environment)

    def wait(self):
        wait_until(f"ZooKeeper serves {self.address}", lambda: is_serving(self.address))

    def is_leader(self):
        return "Mode: leader" in four_letter_word(self.address, "srvr")

    def kill(self):
        if self.process is not None:
            self.process.kill()
            self.process.wait()


def make_ensemble(home, addresses, next_port):
    """Returns a server for each client address, and their server.N lines. The servers have not been started."""
    numbered = list(enumerate(addresses, 1))
    lines = [f"server.{number}={host}:{next_port()}:{next_port()};{host}:{port}" for number, (host, port) in numbered]
    return [Server(home / f"zk{number}", address, number, lines) for number, address in numbered], lines


def connect(addresses):
    client = KazooClient(",".join("%s:%d" % address for address in addresses), timeout=40,
                         auth_data=[("digest", SUPER_LOGIN)], connection_retry={"max_tries": -1, "max_delay": 0.5})
    client.start(DEADLINE_SECONDS)
    return client


def disconnect(client):
    client.stop()
    client.close()


class ExtendedCreate(collections.namedtuple("ExtendedCreate", "type path flags ttl")):
    """The requests createContainer and createTTL, which kazoo 2.8 lacks."""

    def serialize(self):
        body = serialization.Create(self.path, b"extended", OPEN_ACL_UNSAFE, self.flags).serialize()
        return body + (serialization.long_struct.pack(self.ttl) if self.ttl else b"")

    deserialize = serialization.Create2.deserialize


def create_extended(client, path, ttl_millis=0):
    """Creates a TTL node, or a container if there is no TTL."""
    result = client.handler.async_result()
    client._call(ExtendedCreate(21, path, 5, ttl_millis) if ttl_millis else ExtendedCreate(19, path, 4, 0), result)
    result.get(DEADLINE_SECONDS)


def fill(client):
    """Creates nodes of every kind, and has ZooKeeper log every type of transaction except reconfig and closeSession."""
    client.set("/", b"root")
    client.create("/null", None)
    client.create("/empty", b"", include_data=True)
    client.create("/unicode-\u00e9\u4e16", bytes(range(256)))
    client.create("/acl", acl=[make_digest_acl("user", "password", all=True), make_acl("ip", "10.0.0.0/8", read=True)])
    client.create("/acl/sasl")
    client.set_acls("/acl/sasl", [make_acl("sasl", "kafka", all=True), make_acl("world", "anyone", read=True)])
    create_extended(client, "/container")
    client.create("/container/child")
    create_extended(client, "/ttl", 30 * 365 * 86400 * 1000)
    create_extended(client, "/emptied")
    client.delete(client.create("/emptied/child"))
    wait_until("the empty container is deleted", lambda: not client.exists("/emptied"))
    client.create("/queue")
    client.create("/zookeeper/quota/queue/zookeeper_limits", b"count=1000,bytes=-1", makepath=True)
    client.create("/zookeeper/quota/queue/zookeeper_stats", b"count=0,bytes=0")
    items = [client.create("/queue/item-", b"item", sequence=True) for _ in range(4)]
    client.delete(items[1])
    for version in (0, 7):  # The multi with version 7 fails its version check.
        multi = client.transaction()
        multi.create(f"/multi{version}", b"first")
        multi.set_data(f"/multi{version}", b"second")
        multi.check("/null", version)
        multi.delete(items[version % 4])
        multi.commit()


def churn(client, seed, count):
    """Pipelines random writes below /churn, so that they are applied while ZooKeeper writes a snapshot."""
    draw = random.Random(seed)
    client.ensure_path("/churn")
    results = []
    for i in range(count):
        path = "/churn/" + "/".join(draw.choices("abcd", k=draw.choice((1, 2, 2, 3))))
        acl = [make_acl("world", "anyone", all=True), make_acl("ip", f"10.0.{seed}.{i % 7}", read=True)]
        choice = draw.randrange(10)
        if choice < 5:
            results.append(client.create_async(path, b"%d" % i, acl=acl if choice == 0 else None))
        elif choice < 7:
            results.append(client.delete_async(path))
        elif choice < 9:
            results.append(client.set_async(path, b"%d" % i))
        else:
            results.append(client.set_acls_async(path, acl))
    for result in results:
        result.wait(DEADLINE_SECONDS)
        if not result.successful() and not isinstance(result.exception, KazooException):
            raise RuntimeError(f"a write failed: {result.exception!r}")


def dump(client):
    """Returns one line for each node, sorted. /zookeeper/config is left out, because it describes the servers."""
    client.sync("/")
    lines, paths = [], ["/"]
    while paths:
        path = paths.pop()
        if path == "/zookeeper/config":
            continue
        data, stat = client.get(path)
        acl = ",".join(f"{entry.id.scheme}:{entry.id.id}:{entry.perms}" for entry in client.get_acls(path)[0])
        fields = " ".join(map(str, stat))
        lines.append(f"node {path} {'null' if data is None else 'x' + data.hex()} {acl} {fields}")
        paths += [f"{path.rstrip('/')}/{child}" for child in client.get_children(path)]
    return sorted(lines)
