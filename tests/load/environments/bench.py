#!/usr/bin/python3 -B
"""Compares three members of lockstepd, etcd and ZooKeeper, with default flags, in adverse environments.

The part "steady" has slow disks and long links. For each cell of its grid, it prints the time to start, and under a
steady load and again after the leader has been killed: the share of calls that succeeded within 10 s, their p99, and
the number of terms that passed. It takes about 15 minutes. The part "disturbances" strikes one member of each new
cluster, and prints the harm to calls, watches and leases. It takes about 5 minutes. Half of the calls are writes. The
environment variable LOCKSTEPD names the daemon.
"""

import argparse
import itertools
import logging
import os
import signal
import subprocess
import sys

import comparison
import steady
from disturbances import KINDS, Disturbance

SYSTEMS = ['lockstepd', 'etcd', 'zookeeper']
ROLES = ['leader', 'follower']
DISTURBANCES = 'pause:0.2,pause:0.5,pause:1,pause:2,pause:5,kill,cut:1.5,bursts:0.6,disk:15'


def numbers(text: str) -> list[float]:
    values = [float(word) for word in text.split(',')]
    if not all(0 <= value <= 60_000 for value in values):
        raise argparse.ArgumentTypeError('each number must be from 0 to 60000')
    return values


def disturbance(word: str) -> Disturbance:
    if word == 'kill':
        return Disturbance(word, 0)
    kind, _, seconds = word.partition(':')
    if kind not in KINDS or kind == 'kill' or not seconds or not 0.01 <= float(seconds) <= 600:
        raise argparse.ArgumentTypeError(f"'{word}' is not like one of {DISTURBANCES} or delay:1, "
                                         'with 0.01 to 600 seconds')
    return Disturbance(kind, float(seconds))


def disturbances(text: str) -> list[Disturbance]:
    return [disturbance(word) for word in text.split(',')]


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog='./run bench environments', description=__doc__,
                                     formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    add = parser.add_argument
    add('--only', choices=['steady', 'disturbances'],
        help='the part to run; --syncs, --links, --disturbances and --roles select theirs')
    add('--systems', nargs='+', choices=SYSTEMS, default=SYSTEMS, help='the servers to measure')
    add('--etcd', default='etcd', help="etcd's program")
    add('--syncs', type=numbers, default='1,50,300,2000', help='the milliseconds that are added to every sync')
    add('--links', type=numbers, default='0,30,150', help='the milliseconds of a round trip between members')
    add('--disturbances', type=disturbances, default=DISTURBANCES, help='the disturbances, each with its seconds')
    add('--roles', nargs='+', choices=[*ROLES, 'cluster'], default=ROLES, help='the members to disturb')
    add('--jobs', type=int, choices=range(1, 19), metavar='1..18', default=3,
        help='the number of disturbances that are played at the same time')
    arguments = parser.parse_args()
    if 'cluster' in arguments.roles and any(each.kind == 'kill' for each in arguments.disturbances):
        parser.error('nothing would survive a kill of the cluster; choose other --disturbances')
    defaults = parser.parse_args([])
    options = {'steady': ['syncs', 'links'], 'disturbances': ['disturbances', 'roles']}
    chosen = [part for part, names in options.items()
              if any(getattr(arguments, name) != getattr(defaults, name) for name in names)]
    arguments.parts = [arguments.only] if arguments.only else chosen or list(options)
    return arguments


def main() -> None:
    arguments = parse_arguments()
    for number in signal.SIGTERM, signal.SIGINT, signal.SIGHUP:
        signal.signal(number, lambda *_: sys.exit(1))
    logging.getLogger('kazoo').setLevel(logging.CRITICAL)
    names = list(dict.fromkeys(arguments.systems))
    programs = {'lockstepd': os.environ['LOCKSTEPD'], 'etcd': arguments.etcd}
    if 'etcd' in names:
        print(subprocess.run([arguments.etcd, '--version'], capture_output=True, text=True, check=True)
              .stdout.splitlines()[0])
    if 'disturbances' in arguments.parts:
        cells = list(dict.fromkeys(itertools.product(arguments.disturbances, arguments.roles)))
        comparison.run(names, programs, cells, arguments.jobs)
    if 'steady' in arguments.parts:
        steady.run(names, programs, arguments.syncs, arguments.links)


if __name__ == '__main__':
    main()
