"""Hosts for VMs that arrive in a cluster, whose own VMs stay where they are."""

from __future__ import annotations

from collections.abc import Iterator
from math import ceil

import numpy as np

from fusion.arrays import Bools, Floats, Ints, places, some
from fusion.base.repeatable import dot
from fusion.studies.capacity.bisection import first
from fusion.studies.capacity.fit import can_search, fit
from fusion.studies.capacity.restarts import Restarts
from fusion.studies.capacity.survival import SurvivingSearch, survives, surviving_places
from fusion.studies.capacity.table import Table
from fusion.studies.capacity.units import NOWHERE, Units, scales, sizes

#: Searches of few units for places after which any host may fail: steps, and whether to spread.
_SEARCHES = (30, True), (30, False), (300, True), (300, False)

#: Further hosts that are tried beyond the fewest that could be enough.
_MOST_FURTHER = 40


def find_places(known: Table, host: Ints, wave: Ints) -> tuple[Ints, bool]:
    """Return a host for each unit, and whether any one host may fail then.

    Units with a ``host`` ``[N]`` keep it. If not all others fit, those of the first ``wave``
    ``[N]`` go first, and the rest is ``NOWHERE``. What is larger than any host changes nothing for
    the others.
    """
    units, room = known.units, known.room
    for found in _surviving(units, room, host):
        if Restarts(known, found).succeed():
            return found, True
    waiting, left = places(host == NOWHERE), room - units.held(host)
    moving = units.only(waiting).at_launch
    chosen, found = fit(moving, left).host, host.copy()
    if chosen is None:
        others = places(~too_large(units, room, host))
        if len(others) < len(units):
            found[others], may_fail = find_places(known.only(others), host[others], wave[others])
            return found, may_fail
        chosen = _as_many_as_fit(moving, left, wave[waiting])
    found[waiting] = chosen
    return found, False


def too_large(units: Units, room: Floats, host: Ints) -> Bools:
    """Return the units ``[N]`` without a ``host`` that none could have, even if it were empty."""
    found: Bools = host == NOWHERE
    masks = units.at_launch.masks
    if len(room):  # nearly all fit on the largest host
        largest = int((room * scales(room)).sum(axis=1).argmax())
        fits = (room[largest] >= units.needs).all(axis=1)
        found &= ~(fits & masks[units.mask_of, largest])
    for unit in places(found).tolist():
        roomy = (room >= units.needs[unit]).all(axis=1)
        found[unit] = not some(roomy & masks[units.mask_of[unit]])
    found |= (units.pair != NOWHERE) & np.isin(units.pair, units.pair[found])
    return found


def further_hosts(units: Units, room: Floats, host: Ints, like: int, *, spare: bool) -> int | None:
    """Return how many more hosts like the one at ``like`` make all units fit, with a ``spare`` also
    if any one fails; None if no number does. Units that are too large for any host are left out.
    """
    others = places(~too_large(units, room, host))
    units, host = units.only(others), host[others]
    needed, own = units.needs.sum(axis=0), room[like]
    total = room.sum(axis=0) - (room.max(axis=0) if spare else 0.0)
    useful = (needed > total) & ~units.shared
    if (own[useful] <= 0).any():
        return None
    least = max(1, ceil(((needed - total)[useful] / own[useful]).max(initial=0.0) - 1e-6))

    def holds(count: int) -> bool:
        rows = np.concatenate([np.arange(len(room)), np.full(count, like)])
        more, free = units.on(rows), room[rows]
        if spare:
            return next(_surviving(more, free, host), None) is not None
        waiting = places(host == NOWHERE)
        return fit(more.only(waiting).at_launch, (free - more.held(host))).host is not None

    return first(holds, least, least + _MOST_FURTHER)


def _surviving(units: Units, room: Floats, host: Ints) -> Iterator[Ints]:
    """Yield hosts for the units that leave room for those of any one host."""
    if not len(room):
        return
    yield from surviving_places(units, room, host)
    left = room - units.held(host)
    if not can_search(units, room) or (left < 0).any():
        return
    for steps, even in _SEARCHES:
        search = SurvivingSearch(units, left, steps, even=even)
        search.host = host.copy()
        if search.solve() and survives(units, search.host, room - units.held(search.host)):
            yield search.host


def _as_many_as_fit(units: Units, free: Floats, wave: Ints) -> Ints:
    """Return the host of each unit, chosen one after the other, the largest of a wave first."""
    left, scale = free.copy(), scales(free)
    host = np.full(len(units), NOWHERE)
    for unit in np.lexsort((-sizes(units.needs, free), wave)).tolist():
        need = units.needs[unit]
        fits = units.masks[units.mask_of[unit]] & (left >= need).all(axis=1)
        if fits.any():
            host[unit] = row = int(np.where(fits, dot(left, need * scale**2), -np.inf).argmax())
            units.take(left, unit, row)
    for pair in np.unique(units.pair[host == NOWHERE]):  # no VM without its standby
        if pair != NOWHERE:
            host[units.pair == pair] = NOWHERE
    return host
