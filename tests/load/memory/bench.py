#!/usr/bin/env -S python3 -B
"""./run bench memory: plays ordinary loads on one lockstepd under a memory limit, and on etcd without one."""
import argparse
import os
import pathlib
import resource
import sys
import tempfile

from loads import LOADS, Clients, NotServed

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / 'support'))
import servers  # noqa: E402

MIB = 1 << 20


def measure(program: str, load: str, limit_mib: int, is_shared: bool, is_limited: bool) -> tuple[bool, str]:
    """Returns whether a new server has served the load, and a cell of the table."""
    with tempfile.TemporaryDirectory() as directory:
        server = servers.Server(program, 'm', pathlib.Path(directory), servers.Addresses())
        server.limits = {resource.RLIMIT_DATA: limit_mib * MIB} if is_limited else {}
        clients = Clients(server, is_shared)
        try:
            server.start()
            LOADS[load](clients, limit_mib)
            return True, f'served in {server.peak_memory_bytes() // MIB} MiB'
        except (NotServed, OSError, servers.Failure) as error:
            return False, f'NOT SERVED: {str(error)[:60]}'
        finally:
            clients.close()
            server.kill()


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('--etcd', default='etcd', help='the program to compare with')
    parser.add_argument('--loads', nargs='+', choices=LOADS, default=list(LOADS))
    parser.add_argument('--limits', nargs='+', type=int, default=[256, 512], metavar='MIB')
    arguments = parser.parse_args()
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    print('| load | limit | connections | lockstepd | etcd, without a limit |\n|---|---|---|---|---|')
    failures = 0
    for load in arguments.loads:
        for limit in arguments.limits:
            for is_shared in False, True:
                is_served, ours = measure(os.environ['LOCKSTEPD'], load, limit, is_shared, is_limited=True)
                theirs = measure(arguments.etcd, load, limit, is_shared, is_limited=False)[1]
                failures += not is_served
                print(f'| {load} | {limit} MiB | {"one" if is_shared else "own"} | {ours} | {theirs} |', flush=True)
    return 1 if failures else 0


if __name__ == '__main__':
    sys.exit(main())
