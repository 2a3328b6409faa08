"""Division of links among flows that use several of them each: weighted max-min fairness.

Within a priority, no flow can get more without taking it from one that has no more, relative to its
weight. Priorities are served in order: the lowest number takes what it needs, and the next one
shares what is left.
"""

from __future__ import annotations

import math
from typing import NamedTuple

import numpy as np

from fusion.arrays import Floats, Ints

#: Levels that differ by less, relative to their size, are equal but for rounding.
_ROUNDING = 1e-12


class Shares(NamedTuple):
    """Rate of each flow, and the rate that its links offer it ``[N]``.

    A flow gets less than the offer only if ``most`` limits it. The offer is infinite if none of its
    links is full.
    """

    rate: Floats
    offer: Floats


def share_links(
    capacity: Floats,
    route: Ints,
    *,
    weight: Floats,
    priority: Ints | None = None,
    most: Floats | None = None,
    use: Floats | None = None,
) -> Shares:
    """Share L links with ``capacity`` ``[L]`` among N flows.

    ``route`` ``[K, N]`` has the links of each flow; L stands for none. Weights are above 0.
    ``most`` ``[N]`` limits a flow by itself. ``use`` ``[K, N]`` is what one unit of the flow takes
    of each link (1 by default): thus a link can be something else, such as a processor.

    The result is exact but for rounding. A flow without any limit gets an infinite rate.
    """
    flows, none = len(weight), len(capacity)
    left = np.append(capacity, math.inf)
    unlimited = np.isinf(left).take(route)
    pull = np.broadcast_to(weight, route.shape)
    if use is not None:
        unlimited |= use <= 0
        pull = pull * use
    route = np.where(unlimited, none, route)
    own_level = np.full(flows, math.inf) if most is None else most / weight
    classes = [] if priority is None else np.unique(priority).tolist()
    if len(classes) < 2:
        level, offer = _levels(left, route, pull, own_level)
        return Shares(weight * level, weight * offer)
    level, offer = np.empty(flows), np.empty(flows)
    for each in classes:
        rows = np.flatnonzero(priority == each)
        level[rows], offer[rows] = _levels(
            left, route.take(rows, 1), pull.take(rows, 1), own_level[rows]
        )
        left[:-1][left[:-1] <= _ROUNDING * capacity] = 0.0  # full but for rounding
    return Shares(weight * level, weight * offer)


def _levels(left: Floats, route: Ints, pull: Floats, own_level: Floats) -> tuple[Floats, Floats]:
    """Share what is ``left`` of the links among flows of one priority, and subtract their use.

    Return the level of each flow, which is its rate per weight, and the lowest one of its links.

    The level of a link is its capacity per weight. If none of its flows has a lower level
    elsewhere, the link is their bottleneck: they get its level, because the levels of other links
    can only rise while flows are settled. Each pass settles the flows of all these links, and those
    that reach their own limit. Few passes are needed, except for long chains of links of which each
    waits for the one before.
    """
    links, every_route = len(left), route
    level, full_at = np.empty(len(own_level)), np.full(links, math.inf)
    row = np.arange(len(own_level))
    while row.size:
        load = np.bincount(route.ravel(), pull.ravel(), links)
        of_link = np.divide(left, load, out=np.full(links, math.inf), where=load > 0)
        at = of_link.take(route)
        lowest = np.minimum(at.min(0, initial=math.inf), own_level)
        highest_equal = lowest * (1.0 + _ROUNDING)
        lower_elsewhere = at > highest_equal
        waits = np.zeros(links, dtype=np.bool_)
        waits[route[lower_elsewhere]] = True
        full_at = np.where(waits | (load == 0), full_at, of_link)

        settled = ~(lower_elsewhere | waits.take(route)).all(0)
        settled |= own_level <= highest_equal
        (done,), (rest,) = settled.nonzero(), (~settled).nonzero()
        final = lowest.take(done)
        level[row.take(done)] = final
        used = np.bincount(route.take(done, 1).ravel(), (pull.take(done, 1) * final).ravel(), links)
        unused = left[:-1] - used[:-1]
        left[:-1] = np.maximum(unused, 0.0)
        row, own_level = row.take(rest), own_level.take(rest)
        route, pull = route.take(rest, 1), pull.take(rest, 1)
    return level, full_at.take(every_route).min(0, initial=math.inf)
