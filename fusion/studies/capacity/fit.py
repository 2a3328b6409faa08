"""Decision whether VMs fit on hosts: the one on which all answers about capacity rest.

Units with the largest needs are placed first, each on the host that has most left of what it needs
most, or on the fullest host. Where both ways fail for few units, all possibilities are searched.
"""

from __future__ import annotations

from typing import NamedTuple

import numpy as np

from fusion.arrays import Floats, Ints, every, some
from fusion.base.repeatable import dot
from fusion.studies.capacity.search import Search
from fusion.studies.capacity.units import NOWHERE, Units, scales, sizes

#: Units and hosts for which all possibilities are searched, and steps of such a search.
MOST_SEARCHED, MOST_SEARCHED_HOSTS = 48, 16
MOST_STEPS = 2_000


class Fit(NamedTuple):
    """Host of each unit, None if they do not all fit; a ``certain`` answer was proven."""

    host: Ints | None
    certain: bool = True


def fit(
    units: Units, free: Floats, most_steps: int = MOST_STEPS, *, aligned_first: bool = True
) -> Fit:
    """Return whether ``units`` fit, given what hosts have left ``[H, Q]``.

    ``aligned_first`` is the way of ``placed`` that is tried first.
    """
    if not len(units):
        return Fit(np.zeros(0, dtype=np.int64))
    if not len(free) or some(free.clip(min=0).sum(axis=0) < units.needs.sum(axis=0)):
        return Fit(None)
    for aligned in (aligned_first, not aligned_first):
        found = placed(units, free, aligned=aligned)
        if found.host is not None or found.certain:
            return found
    if not can_search(units, free):
        return Fit(None, certain=False)
    search = Search(units, free, most_steps)
    if search.solve():
        return Fit(search.host)
    return Fit(None, certain=not search.gave_up)


def can_search(units: Units, free: Floats) -> bool:
    """Return whether these are few enough to try all possibilities."""
    return len(units) <= MOST_SEARCHED and len(free) <= MOST_SEARCHED_HOSTS


def placed(units: Units, free: Floats, *, aligned: bool) -> Fit:
    """Return the host of each unit, chosen one after the other; None if one finds no host.

    If ``aligned``, the host is chosen that has most left of what the unit needs most, so that
    nothing is used up long before the rest; otherwise the fullest host, which takes as many equal
    units as fit.
    """
    left = free.copy(order="F")  # comparisons of all hosts take half of the time
    host, scale = np.full(len(units), NOWHERE), scales(left)
    weights = -units.needs * scale**2 if aligned else np.broadcast_to(scale, units.needs.shape)
    closed = None if every(units.masks) else ~units.masks
    has_shared = some(units.shared)
    order = np.argsort(-sizes(units.needs, left), kind="stable")
    alike = np.ones(len(order), dtype=np.int64) if aligned or has_shared else _alike(units, order)
    number = 0
    while number < len(order):
        unit, count = int(order[number]), int(alike[number])
        need = units.needs[unit]
        rank = dot(left, weights[unit])
        if closed is not None:
            rank[closed[units.mask_of[unit]]] = np.inf
        row = int(rank.argmin())
        if not every(left[row] >= need):  # it usually fits there, which is quickly found out
            rank[~(left >= need).all(axis=1)] = np.inf
            row = int(rank.argmin())
        if rank[row] == np.inf:
            return Fit(None, certain=_exceed(units.needs[order[: number + 1]], free))
        if has_shared:
            units.take(left, unit, row)
        elif count == 1:
            left[row] -= need
        else:
            wanted = need > 0
            most = (left[row, wanted] / need[wanted]).min(initial=count)
            count = max(int(most), 1)
            left[row] -= count * need
        host[order[number : number + count]] = row
        number += count
    return Fit(host)


def _alike(units: Units, order: Ints) -> Ints:
    """Return for each place in ``order`` how many equal units there are from there on."""
    needs, masks = units.needs[order], units.mask_of[order]
    differs = (needs[1:] != needs[:-1]).any(axis=1) | (masks[1:] != masks[:-1])
    ends = np.append(np.flatnonzero(differs) + 1, len(order))
    places = np.arange(len(order))
    found: Ints = ends[ends.searchsorted(places, "right")] - places
    return found


def _exceed(needs: Floats, free: Floats) -> bool:
    """Return whether units need more than those hosts have that can take the smallest of them."""
    useful = free[(free >= needs.min(axis=0)).all(axis=1)]
    return some(useful.sum(axis=0) < needs.sum(axis=0))
