"""Three-member clusters of lockstepd and of Debian's ZooKeeper on loopback, for the benchmark."""

import os
import pathlib
import socket
import subprocess
import time

MEMBERS = 3
CLASS_PATH = ['/usr/share/java/zookeeper.jar', '/usr/share/java/slf4j-simple.jar']
START_SECONDS = 120


class Failure(Exception):
    """The benchmark cannot continue."""


def free_ports(count):
    """Returns unused ports below the range that the kernel gives to outgoing connections."""
    ports = []
    for port in range(free_ports.next, 32768):
        with socket.socket() as probe:
            try:
                probe.bind(('127.0.0.1', port))
            except OSError:
                continue
        ports.append(port)
        if len(ports) == count:
            free_ports.next = port + 1
            return ports
    raise Failure('there are no free ports')


# Each process starts its search at a different port, so that concurrent runs rarely choose the same one.
free_ports.next = 11000 + os.getpid() % 100 * 50


class Cluster:
    """A subclass gives the command of a member. Leaving the context kills the members."""

    name = ''

    def __init__(self, directory):
        self.directory = pathlib.Path(directory)
        self.directory.mkdir()
        self.client_ports = free_ports(MEMBERS)
        self.processes = []

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.kill()

    def command(self, member):
        raise NotImplementedError

    def start(self):
        for member in range(MEMBERS):
            with open(self.directory / f'{member}.log', 'ab') as log:
                self.processes.append(
                    subprocess.Popen(self.command(member), stdin=subprocess.DEVNULL, stdout=log, stderr=log))

    def kill(self):
        for process in self.processes:
            process.kill()
        for process in self.processes:
            process.wait()
        self.processes = []

    def mode(self, member):
        """Returns 'leader' or 'follower', or None if the member does not serve clients."""
        try:
            with socket.create_connection(('127.0.0.1', self.client_ports[member]), timeout=10) as connection:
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

    def servers(self, first):
        """Returns the connect string, beginning with the member `first`."""
        return ','.join(f'127.0.0.1:{port}' for port in self.client_ports[first:] + self.client_ports[:first])

    def resident_megabytes(self):
        """Returns the largest resident set of a member."""
        statuses = [pathlib.Path(f'/proc/{process.pid}/status').read_text() for process in self.processes]
        return max(int(status.split('VmRSS:')[1].split()[0]) for status in statuses) * 1024 / 1e6

    def log_tails(self):
        lines = []
        for member in range(MEMBERS):
            tail = (self.directory / f'{member}.log').read_text(errors='replace').splitlines()[-5:]
            lines += [f'  member {member}: {line}' for line in tail]
        return '\n'.join(lines)


class Lockstep(Cluster):
    name = 'lockstepd'

    def __init__(self, directory, program, flags):
        super().__init__(directory)
        self.program = program
        self.flags = flags
        self.peer_urls = [f'http://127.0.0.1:{port}' for port in free_ports(MEMBERS)]
        self.etcd_ports = free_ports(MEMBERS)

    def command(self, member):
        cluster = ','.join(f'm{number}={url}' for number, url in enumerate(self.peer_urls))
        return [
            self.program, f'--name=m{member}', f'--data-dir={self.directory}/{member}', f'--initial-cluster={cluster}',
            f'--listen-peer-urls={self.peer_urls[member]}', f'--initial-advertise-peer-urls={self.peer_urls[member]}',
            f'--listen-client-urls=http://127.0.0.1:{self.etcd_ports[member]}',
            f'--zookeeper-client-port={self.client_ports[member]}', *self.flags
        ]


class ZooKeeper(Cluster):
    """The settings are those of ZooKeeper's sample configuration and start script, but without a connection limit."""

    name = 'ZooKeeper'

    def __init__(self, directory):
        super().__init__(directory)
        quorum = [f'server.{member + 1}=127.0.0.1:{":".join(map(str, free_ports(2)))}' for member in range(MEMBERS)]
        for member in range(MEMBERS):
            data = self.directory / str(member)
            data.mkdir()
            (data / 'myid').write_text(f'{member + 1}\n')
            lines = [
                'tickTime=2000', 'initLimit=10', 'syncLimit=5', f'dataDir={data}', 'clientPortAddress=127.0.0.1',
                f'clientPort={self.client_ports[member]}', 'maxClientCnxns=0', 'admin.enableServer=false', *quorum
            ]
            (self.directory / f'{member}.cfg').write_text('\n'.join(lines) + '\n')

    def command(self, member):
        return [
            'java', '-Xmx1000m', '-Dorg.slf4j.simpleLogger.defaultLogLevel=error', '-cp', ':'.join(CLASS_PATH),
            'org.apache.zookeeper.server.quorum.QuorumPeerMain', f'{self.directory}/{member}.cfg'
        ]
