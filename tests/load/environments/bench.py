#!/usr/bin/python3 -B
"""Compares three members of lockstepd, etcd and ZooKeeper, with default flags, on slow disks and long links.

For each cell of the grid, it prints the time to start, and under a steady load and again after the leader has been
killed: the share of calls that succeeded within 10 s, their p99, and the number of terms that passed. Half of the calls
are writes. The whole grid takes about 15 minutes. The environment variable LOCKSTEPD names the daemon.
"""

import argparse
import concurrent.futures
import contextlib
import logging
import math
import os
import signal
import subprocess
import sys
import tempfile
import time

import relay
import systems

SYSTEMS = ['lockstepd', 'etcd', 'zookeeper']
MEMBERS = [0, 1, 2]
CALLS_PER_SECOND = 20
START_SECONDS_MAX = 90


def numbers(text):
    values = [float(word) for word in text.split(',')]
    if not all(0 <= value <= 60_000 for value in values):
        raise argparse.ArgumentTypeError('each number must be from 0 to 60000')
    return values


def parse_arguments():
    parser = argparse.ArgumentParser(prog='./run bench environments', description=__doc__,
                                     formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    add = parser.add_argument
    add('--syncs', type=numbers, default='1,50,300,2000', help='the milliseconds that are added to every sync')
    add('--links', type=numbers, default='0,30,150', help='the milliseconds of a round trip between members')
    add('--systems', nargs='+', choices=SYSTEMS, default=SYSTEMS, help='the servers to measure')
    add('--etcd', default='etcd', help="etcd's program")
    return parser.parse_args()


def in_parallel(function, items):
    with concurrent.futures.ThreadPoolExecutor(max(1, len(items))) as pool:
        return list(pool.map(function, items))


class Subject:
    """One cluster, its clients, and a row of results for each client."""

    def __init__(self, name, cluster, client_classes):
        self.name = name
        self.cluster = cluster
        self.clients = [client_class(cluster) for client_class in client_classes]
        self.rows = [[] for _ in self.clients]
        self.alive = list(MEMBERS)

    def start(self, sync_seconds):
        begin = time.monotonic()
        for member in self.cluster.members:
            member.launch(systems.slow_disk(sync_seconds))

        def seconds_to_serve(client):
            for member in MEMBERS:
                while not client.serves(member):
                    if time.monotonic() - begin > START_SECONDS_MAX:
                        return 'never'
                    time.sleep(0.05)
            return f'{time.monotonic() - begin:.1f} s'

        for row, seconds in zip(self.rows, in_parallel(seconds_to_serve, self.clients)):
            row.append(seconds)

    def term_and_leader(self):
        term, _, member = max((*self.clients[0].status(member), member) for member in self.alive)
        return term, member

    def measure(self, seconds, kills_leader):
        term, leader = self.term_and_leader()
        if kills_leader:
            self.cluster.members[leader].process.kill()
            self.alive.remove(leader)
        results = in_parallel(lambda client: self.load(client, seconds), self.clients)
        terms = self.term_and_leader()[0] - term
        for row, latencies in zip(self.rows, results):
            served = sorted(latency for latency in latencies if latency is not None)
            p99 = f'{1000 * served[math.ceil(0.99 * len(served)) - 1]:.0f} ms' if served else '-'
            row += [f'{100 * len(served) // len(latencies)} %', p99, str(terms) if term > 0 and terms >= 0 else '-']

    def load(self, client, seconds):
        """Makes calls at a fixed rate. Returns the latency of each from when it was due, or None if it failed."""
        def call(number, due):
            is_served = client.call(self.alive[number // 2 % len(self.alive)], is_write=number % 2 == 0)
            return time.monotonic() - due if is_served else None

        begin = time.monotonic()
        calls = []
        with concurrent.futures.ThreadPoolExecutor(CALLS_PER_SECOND * (systems.DEADLINE_SECONDS + 1)) as pool:
            for number in range(round(seconds * CALLS_PER_SECOND)):
                due = begin + number / CALLS_PER_SECOND
                time.sleep(max(0, due - time.monotonic()))
                calls.append(pool.submit(call, number, due))
        return [made.result() for made in calls]


def run_cell(arguments, sync_millis, link_millis):
    programs = {'lockstepd': os.environ['LOCKSTEPD'], 'etcd': arguments.etcd}
    subjects = []
    with contextlib.ExitStack() as stack:
        directory = stack.enter_context(tempfile.TemporaryDirectory())
        links = stack.enter_context(relay.Relay(link_millis / 1000))
        for name in arguments.systems:
            subject = Subject(name, *systems.make_cluster(name, f'{directory}/{name}', links, programs))
            subjects.append(subject)
            for client in subject.clients:
                stack.callback(client.close)
            stack.enter_context(subject.cluster)

        def start(subject):
            # Three JVMs keep the CPUs busy while they start, so the others get a lead.
            time.sleep(3 if subject.name == 'zookeeper' else 0)
            subject.start(sync_millis / 1000)

        in_parallel(start, subjects)
        # The clusters get their light loads at the same time, so that all meet the same machine.
        seconds = 15 + 10 * sync_millis / 1000
        in_parallel(lambda subject: subject.measure(seconds, kills_leader=False), subjects)
        in_parallel(lambda subject: subject.measure(seconds, kills_leader=True), subjects)
    for subject in subjects:
        for name, row in zip([subject.name, "lockstepd's ZooKeeper port"], subject.rows):
            print(f'| {sync_millis:g} ms | {link_millis:g} ms | {name} | {" | ".join(row)} |', flush=True)


def main():
    arguments = parse_arguments()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    logging.getLogger('kazoo').setLevel(logging.CRITICAL)
    if 'etcd' in arguments.systems:
        print(subprocess.run([arguments.etcd, '--version'], capture_output=True, text=True, check=True)
              .stdout.splitlines()[0])
    print('| sync | round trip | system | start | served | p99 | terms | after a crash: served | p99 | terms |')
    print('|--:|--:|---|--:|--:|--:|--:|--:|--:|--:|')
    for sync_millis in arguments.syncs:
        for link_millis in arguments.links:
            run_cell(arguments, sync_millis, link_millis)


if __name__ == '__main__':
    main()
