"""Movement of vCPUs between the NUMA nodes of a host, as the load of the nodes changes.

Memory stays where it is, so a VM whose vCPUs have left its node reads it over the links. It returns
as soon as there is room.
"""

from __future__ import annotations

from typing import NamedTuple

import numpy as np

from fusion.arrays import Bools, Floats, Ints

#: Part of a node's processors that stays free where vCPUs move to, so that they do not move back
#: and forth.
MARGIN = 0.1


class Move(NamedTuple):
    """Movement of the vCPUs of the VM in a place to a node."""

    place: int
    node: int


def next_move(
    demand_mhz: Floats,
    *,
    at: Ints,
    home: Ints,
    movable: Bools,
    node_mhz: Floats,
    load_mhz: Floats,
) -> Move | None:
    """Return the next movement on a host, if there is a good one.

    ``at`` is the node of the vCPUs of each VM, ``home`` that of its memory; they are -1 where there
    are several. ``node_mhz`` is the capacity of each node, and ``load_mhz`` the demand of all VMs
    there.
    """
    placed, load = at >= 0, load_mhz
    most = node_mhz * (1.0 - MARGIN)
    movable = movable & placed
    for place in np.flatnonzero(movable & (home >= 0) & (at != home)).tolist():
        if load[home[place]] + demand_mhz[place] <= node_mhz[home[place]]:
            return Move(place, int(home[place]))
    source, target = int(load.argmax()), int(load.argmin())
    excess = load[source] - node_mhz[source]
    if excess <= 0:
        return None
    there = np.flatnonzero(movable & (at == source) & (demand_mhz > 0))
    fits = there[load[target] + demand_mhz[there] <= most[target]]
    if not len(fits):
        return None
    # The smallest VM that ends the shortage, or else the largest.
    wanted = demand_mhz[fits]
    enough = fits[wanted >= excess]
    best = enough[demand_mhz[enough].argmin()] if len(enough) else fits[wanted.argmax()]
    return Move(int(best), target)
