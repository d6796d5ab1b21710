#!/usr/bin/python3 -B
"""Compares three lockstepd with three of Debian's ZooKeeper servers on this machine, and prints the ratios.

Both clusters listen on loopback, sync their writes to the same disk, and get the same load in turns. Measure only on an
otherwise idle machine. The environment variables LOCKSTEPD and ZOOKEEPER_LOAD name the daemon and the load generator.
"""

import argparse
import contextlib
import os
import signal
import statistics
import subprocess
import sys
import tempfile
import time

import clusters

# Each entry gives the workload, the number of clients, and the number of operations in flight on each client.
RATES = {
    'set-1': ('set', 1, 1),
    'set-64': ('set', 64, 1),
    'set-512': ('set', 512, 1),
    'set-pipelined': ('set', 6, 100),
    'sync-get': ('sync-get', 64, 1),
    'get': ('get', 64, 1),
}
PARTS = [*RATES, 'overload', 'expiry', 'memory']
SYSTEMS = ['zookeeper', 'lockstepd']


def positive(kind):
    def parse(text):
        if kind(text) <= 0:
            raise argparse.ArgumentTypeError('must be positive')
        return kind(text)

    parse.__name__ = kind.__name__
    return parse


def subset_of(names):
    def parse(text):
        if unknown := set(text.split(',')) - set(names):
            raise argparse.ArgumentTypeError(f'{", ".join(sorted(unknown))}: choose from {",".join(names)}')
        return [name for name in names if name in text.split(',')]

    return parse


def parse_arguments():
    parser = argparse.ArgumentParser(prog='./run bench zookeeper', description=__doc__,
                                     formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    add = parser.add_argument
    add('--only', type=subset_of(PARTS), default=','.join(PARTS), help='the parts to run')
    add('--systems', type=subset_of(SYSTEMS), default=','.join(SYSTEMS), help='the servers to measure')
    add('--seconds', type=positive(float), default=2, help='the duration of one turn')
    add('--turns', type=positive(int), default=3, help='the turns of each system for each rate')
    add('--warm-up', type=float, default=40, help='the seconds of load that the JVMs get first; lockstepd gets a tenth')
    add('--znodes', type=positive(int), default=1_000_000, help='the znodes of the part "memory"')
    add('--sessions', type=positive(int), default=10_000, help='the sessions of the part "expiry"')
    add('--session-timeout', type=positive(int), default=10_000, help='their timeout in milliseconds')
    add('--directory', default=tempfile.gettempdir(), help='where the data directories are created')
    add('flags', nargs='*', help='flags for lockstepd, after --')
    return parser.parse_args()


def load(cluster, workload, first=None, **options):
    """Runs the load generator, and returns its results. The first client uses `first`, by default the leader."""
    servers = cluster.servers(cluster.await_leader() if first is None else first)
    pids = ','.join(str(process.pid) for process in cluster.processes)
    command = [os.environ['ZOOKEEPER_LOAD'], workload, f'--servers={servers}', f'--pids={pids}']
    run = subprocess.run(command + [f'--{name}={value}' for name, value in options.items()], capture_output=True,
                         text=True, check=False)
    if run.returncode != 0:
        raise clusters.Failure(f'{cluster.name}: {run.stderr}{cluster.log_tails()}')
    return {name: float(value) for name, value in (field.split('=') for field in run.stdout.split())}


def print_rows(title, results, rows):
    """Prints the figures of each system's `results`. A row is a field, its label and its decimal places."""
    print(f'\n{title:<48}' + ''.join(f'{name:>12}' for name in results) + ('       ratio' if len(results) == 2 else ''))
    for field, label, places in rows:
        values = [result[field] for result in results.values()]
        ratio = f'{values[1] / values[0]:12.2f}' if len(values) == 2 and values[0] > 0 else ''
        print(f'  {label:<46}' + ''.join(f'{value:12,.{places}f}' for value in values) + ratio, flush=True)


@contextlib.contextmanager
def started(system, arguments):
    with tempfile.TemporaryDirectory(prefix='bench-zookeeper-', dir=arguments.directory) as directory:
        if system == 'zookeeper':
            cluster = clusters.ZooKeeper(f'{directory}/cluster')
        else:
            cluster = clusters.Lockstep(f'{directory}/cluster', os.environ['LOCKSTEPD'], arguments.flags)
        with cluster:
            cluster.start()
            cluster.await_leader()
            yield cluster


def warm_up(cluster, seconds):
    """Runs each rate's workload, so that the JVM has compiled its code."""
    load(cluster, 'fill', clients=6, depth=100)
    load(cluster, 'await', seconds=clusters.START_SECONDS)
    if seconds > 0:
        for workload, clients, depth in reversed(RATES.values()):
            load(cluster, workload, clients=clients, depth=depth, seconds=seconds / len(RATES))


def compare_rate(part, running, arguments):
    workload, clients, depth = RATES[part]
    turns = {cluster.name: [] for cluster in running}
    for turn in range(arguments.turns):
        for cluster in reversed(running) if turn % 2 else running:
            turns[cluster.name].append(load(cluster, workload, clients=clients, depth=depth, seconds=arguments.seconds))
    results = {}
    for name, runs in turns.items():
        operations = [run['operations'] for run in runs]
        rates = [run['rate'] for run in runs]
        results[name] = {
            'rate': statistics.fmean(rates),
            'spread': 100 * (max(rates) - min(rates)) / statistics.fmean(rates),
            'p99_ms': statistics.median(run['p99_ms'] for run in runs),
            'server_cpu_us': statistics.fmean([run['server_cpu_us'] for run in runs], operations),
            'client_cpu_us': statistics.fmean([run['client_cpu_us'] for run in runs], operations),
        }
    print_rows(f'{part}: {clients} x {depth} in flight', results, [
        ('rate', 'operations per second', 0),
        ('spread', 'range of the turns, % of the mean', 0),
        ('server_cpu_us', 'CPU of the three servers per operation, us', 1),
        ('client_cpu_us', 'CPU of the load generator per operation, us', 1),
        ('p99_ms', 'p99 latency, ms', 2),
    ])


def compare_overload(running, arguments):
    for times in (3, 10):
        results = {}
        for cluster in running:
            peak = load(cluster, 'set', clients=30, depth=30, seconds=arguments.seconds)['rate']
            leader = cluster.await_leader()
            result = load(cluster, 'overload', clients=30, depth=1000, rate=times * peak, seconds=arguments.seconds,
                          timeout=4000)
            results[cluster.name] = {**result, 'peak': peak, 'share': 100 * result['rate'] / peak,
                                     'deposed': cluster.await_leader() != leader}
        print_rows(f'overload: {times} times the peak rate', results, [
            ('peak', 'peak, operations per second', 0),
            ('share', 'answered within a second, % of the peak', 0),
            ('quiet_p99_ms', "a quiet client's p99, ms", 1),
            ('deposed', 'the leader has changed', 0),
        ])


def compare_expiry(running, arguments):
    results = {
        cluster.name: load(cluster, 'expire', clients=arguments.sessions, timeout=arguments.session_timeout)
        for cluster in running
    }
    print_rows(f'expiry: {arguments.sessions // 2:,} of {arguments.sessions:,} sessions at once', results, [
        ('ping_p99_ms', "p99 of the others' pings meanwhile, ms", 1),
        ('ping_max_ms', 'slowest of these pings, ms', 1),
        ('pings', 'number of these pings', 0),
        ('done_after_timeout_ms', 'from the timeout until all have ended, ms', 0),
        ('early', 'disconnects or deletions before the timeout', 0),
        ('lost', 'other sessions that were lost', 0),
    ])
    ours = results.get(clusters.Lockstep.name)
    if ours and (ours['early'] or ours['lost']):
        raise clusters.Failure('lockstepd has ended sessions wrongly')


def measure_memory(cluster, znodes):
    nodes = {'znodes': znodes, 'bytes': 32}
    result = load(cluster, 'fill', clients=6, depth=100, **nodes)
    load(cluster, 'await', seconds=clusters.START_SECONDS, **nodes)
    time.sleep(min(3, znodes / 100_000))  # Let a snapshot in progress finish before measuring memory.
    result['filled_mb'] = cluster.resident_megabytes()
    cluster.kill()
    start = time.monotonic()
    cluster.start()
    restart = load(cluster, 'await', first=0, seconds=clusters.START_SECONDS, **nodes)
    result.update(restart_s=restart['ready_at'] - start, restart_cpu_s=restart['server_cpu_s'],
                  restarted_mb=cluster.resident_megabytes())
    return result


def compare_memory(arguments):
    results = {}
    for system in arguments.systems:
        with started(system, arguments) as cluster:
            results[cluster.name] = measure_memory(cluster, arguments.znodes)
    print_rows(f'memory: {arguments.znodes:,} znodes of 32 bytes', results, [
        ('rate', 'creations per second, without a warm-up', 0),
        ('filled_mb', 'resident memory of the largest member, MB', 0),
        ('restarted_mb', 'the same after a restart, MB', 0),
        ('restart_s', 'restart after SIGKILL until all three read, s', 2),
        ('restart_cpu_s', 'CPU of the three servers for the restart, s', 2),
    ])


def run(arguments):
    if arguments.only != ['memory']:
        with contextlib.ExitStack() as stack:
            running = [stack.enter_context(started(system, arguments)) for system in arguments.systems]
            for cluster in running:
                print(f'warming up {cluster.name}', file=sys.stderr)
                warm_up(cluster, arguments.warm_up / (1 if isinstance(cluster, clusters.ZooKeeper) else 10))
            for part in arguments.only:
                if part in RATES:
                    compare_rate(part, running, arguments)
            if 'overload' in arguments.only:
                compare_overload(running, arguments)
            if 'expiry' in arguments.only:
                compare_expiry(running, arguments)
    if 'memory' in arguments.only:
        compare_memory(arguments)


def main():
    arguments = parse_arguments()
    if 'LOCKSTEPD' not in os.environ or 'ZOOKEEPER_LOAD' not in os.environ:
        sys.exit('bench: set LOCKSTEPD and ZOOKEEPER_LOAD, or use ./run bench zookeeper')
    if 'zookeeper' in arguments.systems and not all(map(os.path.exists, clusters.CLASS_PATH)):
        sys.exit("bench: install Debian's package zookeeper, or pass --systems=lockstepd")
    # The servers are stopped and their data is removed after SIGTERM too.
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    try:
        run(arguments)
    except clusters.Failure as failure:
        sys.exit(f'bench: {failure}')
    except KeyboardInterrupt:
        sys.exit(130)


if __name__ == '__main__':
    main()
