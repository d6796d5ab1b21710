"""Plays each disturbance on every system at the same time, and prints where a peer does less harm than lockstepd."""

import itertools
import math
import multiprocessing
import multiprocessing.connection
import multiprocessing.synchronize
import os
import sys
from collections.abc import Mapping, Sequence

from disturbances import TOLERANCE_SECONDS, Disturbance, Harm, play

PEERS = {'lockstepd': 'etcd', "lockstepd's ZooKeeper port": 'zookeeper'}
COLUMNS = ['failed calls: survivors', 'disturbed member', 'cancelled watches', 'lost leases', 'latest expiry',
           'elections', 'longest wait: call', 'event']

Cell = tuple[Disturbance, str]


def play_in_child(name: str, programs: Mapping[str, str], cell: Cell, started: multiprocessing.synchronize.Barrier,
                  results: multiprocessing.connection.Connection) -> None:
    # Only the parent ends this process, so that no second signal interrupts the removal of the cluster.
    os.setpgid(0, 0)
    results.send(play(name, programs, *cell, started.wait))


def play_together(names: Sequence[str], programs: Mapping[str, str],
                  cells: Sequence[Cell]) -> dict[Cell, dict[str, Harm]]:
    """Gives each cluster a process for its clients. No measurement begins before all clusters have started."""
    context = multiprocessing.get_context('fork')
    started = context.Barrier(len(cells) * len(names))
    children = []
    pending = {}
    harms: dict[Cell, dict[str, Harm]] = {cell: {} for cell in cells}
    try:
        for cell, name in itertools.product(cells, names):
            receiver, sender = context.Pipe(duplex=False)
            children.append(context.Process(target=play_in_child, args=(name, programs, cell, started, sender)))
            children[-1].start()
            sender.close()
            pending[receiver] = cell, name
        while pending:
            for ready in multiprocessing.connection.wait(list(pending)):
                assert isinstance(ready, multiprocessing.connection.Connection)
                cell, name = pending.pop(ready)
                try:
                    harms[cell].update(ready.recv())
                except EOFError:
                    sys.exit(f'bench: {cell[0]} on a {cell[1]} of {name} could not be played; see above')
    finally:
        # After a failure, the children stop their clusters. Otherwise they have already done so.
        for child in children:
            child.terminate()
        for child in children:
            child.join()
    return harms


def is_worse(ours: float, theirs: float) -> bool:
    return ours > theirs + (TOLERANCE_SECONDS if isinstance(ours, float) else 0)


def text_of(figure: float) -> str:
    return str(figure) if isinstance(figure, int) else 'never' if math.isinf(figure) else f'{figure:.1f} s'


def print_cell(cell: Cell, harms: Mapping[str, Harm]) -> None:
    for row in itertools.chain.from_iterable(PEERS.items()):
        if row in harms:
            peer = harms.get(PEERS.get(row, row), harms[row])
            texts = [f'**{text_of(ours)}**' if is_worse(ours, theirs) else text_of(ours)
                     for ours, theirs in zip(harms[row], peer)]
            print(f'| {cell[0]} | {cell[1]} | {row} | {" | ".join(texts)} |', flush=True)


def run(names: Sequence[str], programs: Mapping[str, str], cells: Sequence[Cell], jobs: int) -> None:
    print(f'\n| disturbance | of a | system | {" | ".join(COLUMNS)} |')
    print('|---|---|---|' + '--:|' * len(COLUMNS), flush=True)
    failed = compared = worse = 0
    for first in range(0, len(cells), jobs):
        for cell, harms in play_together(names, programs, cells[first:first + jobs]).items():
            print_cell(cell, harms)
            for ours, peer in PEERS.items():
                failed += harms[ours].failed_at_survivors if ours in harms else 0
                if ours in harms and peer in harms:
                    compared += 1
                    worse += any(map(is_worse, harms[ours], harms[peer]))
    if 'lockstepd' in names:
        print(f"\nlockstepd's surviving members failed {failed} calls. A peer did less harm in {worse} of {compared} "
              'comparisons; those figures are bold.')
