"""Three-member clusters of lockstepd and of Debian's ZooKeeper on loopback, for the benchmark."""

import pathlib
import socket
import sys
import time
from collections.abc import Callable, Sequence

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / 'support'))
from servers import Addresses, Failure, Server  # noqa: E402

MEMBERS = 3
CLASS_PATH = ['/usr/share/java/zookeeper.jar', '/usr/share/java/slf4j-simple.jar']
START_SECONDS = 120


class Cluster:
    """A subclass creates the members. Leaving the context kills the members."""

    name = ''

    def __init__(self, directory: str) -> None:
        self.directory = pathlib.Path(directory)
        self.directory.mkdir()
        self.addresses = Addresses()
        self.host = self.addresses.host
        self.client_ports = [self.addresses.next_port() for _ in range(MEMBERS)]
        self.members: list[Server] = []

    @property
    def processes(self):
        return [member.process for member in self.members]

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.kill()

    def start(self):
        for member in self.members:
            member.launch()

    def kill(self) -> None:
        for member in self.members:
            if member.is_running():
                member.process.kill()
        for member in self.members:
            member.kill()

    def mode(self, member):
        """Returns 'leader' or 'follower', or None if the member does not serve clients."""
        try:
            with socket.create_connection((self.host, self.client_ports[member]), timeout=10) as connection:
                connection.sendall(b'srvr')
                lines = connection.makefile().read().splitlines()
        except OSError:
            return None
        return next((line.removeprefix('Mode: ') for line in lines if line.startswith('Mode: ')), None)

    def await_leader(self):
        """Waits until all members serve clients, and returns the leader."""
        deadline = time.monotonic() + START_SECONDS
        while time.monotonic() < deadline and all(process.poll() is None for process in self.processes):
            modes = [self.mode(member) for member in range(MEMBERS)]
            if all(modes) and 'leader' in modes:
                return modes.index('leader')
            time.sleep(0.1)
        raise Failure(f'{self.name} does not serve clients\n{self.log_tails()}')

    def servers(self, first: int) -> str:
        """Returns the connect string, beginning with the member `first`."""
        return ','.join(f'{self.host}:{port}' for port in self.client_ports[first:] + self.client_ports[:first])

    def resident_megabytes(self):
        """Returns the largest resident set of a member."""
        statuses = [pathlib.Path(f'/proc/{process.pid}/status').read_text() for process in self.processes]
        return max(int(status.split('VmRSS:')[1].split()[0]) for status in statuses) * 1024 / 1e6

    def log_tails(self) -> str:
        lines = []
        for member in range(MEMBERS):
            tail = self.members[member].log().splitlines()[-5:]
            lines += [f'  member {member}: {line}' for line in tail]
        return '\n'.join(lines)


class LockstepMember(Server):
    arguments = ()

    def command(self):
        return [*super().command(), *self.arguments]


class Lockstep(Cluster):
    name = 'lockstepd'

    def __init__(self, directory: str, program: str, flags: Sequence[str]) -> None:
        super().__init__(directory)
        self.members = [LockstepMember(program, f'm{n}', self.directory, self.addresses) for n in range(MEMBERS)]
        peers = ','.join(f'{member.name}={member.peer_url}' for member in self.members)
        for member, port in zip(self.members, self.client_ports):
            member.arguments = flags
            member.flags.update({'initial-cluster': peers, 'zookeeper-client-address': self.host,
                                 'zookeeper-client-port': str(port)})


class ZooKeeperMember(Server):
    def command(self):
        return [
            self.program, '-Xmx1000m', '-Dorg.slf4j.simpleLogger.defaultLogLevel=error', '-cp', ':'.join(CLASS_PATH),
            f'-Djdk.net.hosts.file={self.data}.hosts',
            'org.apache.zookeeper.server.quorum.QuorumPeerMain', f'{self.data}.cfg'
        ]


class ZooKeeper(Cluster):
    """The settings are those of ZooKeeper's sample configuration and start script, but without a connection limit."""

    name = 'ZooKeeper'

    def __init__(self, directory: str, route: Callable[[str, Sequence[int]], str] = lambda host, ports: host) -> None:
        """`route` returns the host at which the other members reach a member's ports."""
        super().__init__(directory)
        ports = [[self.addresses.next_port(), self.addresses.next_port()] for _ in range(MEMBERS)]
        # The members must have the same configuration, so each resolves the names in it differently.
        quorum = [f'server.{n + 1}=member{n}:{ports[n][0]}:{ports[n][1]}' for n in range(MEMBERS)]
        routed = [route(self.host, own) for own in ports]
        for member in range(MEMBERS):
            hosts = [f'{self.host if n == member else routed[n]} member{n}\n' for n in range(MEMBERS)]
            (self.directory / f'{member}.hosts').write_text(''.join(hosts) + '127.0.0.1 localhost\n')
            data = self.directory / str(member)
            data.mkdir()
            (data / 'myid').write_text(f'{member + 1}\n')
            lines = [
                'tickTime=2000', 'initLimit=10', 'syncLimit=5', f'dataDir={data}', f'clientPortAddress={self.host}',
                f'clientPort={self.client_ports[member]}', 'maxClientCnxns=0', 'admin.enableServer=false', *quorum
            ]
            (self.directory / f'{member}.cfg').write_text('\n'.join(lines) + '\n')
            self.members.append(ZooKeeperMember('java', str(member), self.directory, self.addresses))
