"""Fewest hosts of a cluster that are enough for its VMs.

Hosts may be unequal: of each number of hosts, those sets are tried that have most of what the VMs
need. Few VMs are placed by a search of all possibilities.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from functools import partial
from itertools import islice, product
from math import comb
from typing import NamedTuple

import numpy as np

from fusion.arrays import Bools, Floats, Ints, some
from fusion.studies.capacity.bisection import first
from fusion.studies.capacity.fit import can_search, fit, placed
from fusion.studies.capacity.host_sets import HostSets
from fusion.studies.capacity.survival import SurvivingSearch, survives, surviving_places
from fusion.studies.capacity.units import NOWHERE, Units, scales

#: Sets of hosts of one size that are tried, for few VMs and for many.
_TRIED, _TRIED_OF_MANY = 200, 2

#: Searches for places after which any host may fail: whether VMs are spread, and steps.
_SEARCHES = (True, 30), (False, 30), (True, 150), (False, 150)

#: Steps of the search for places on all hosts but one.
_STEPS_WITH_ONE_FREE = 300

#: Places that are tried for units of which one must survive.
_TRIED_APART = 6

#: Combinations of hosts that are examined if several may fail at once.
_MOST_LOSSES = 200


class Enough(NamedTuple):
    """Number of hosts that are enough, ``None`` if all are too few; no fewer than ``at_least`` can
    be. ``kept`` are these hosts, and ``host`` is that of each unit.
    """

    hosts: int | None
    at_least: int
    kept: Ints | None = None
    host: Ints | None = None


#: Way to decide whether a set of hosts is enough; returns the place in it of each unit.
_Way = Callable[[Ints], Ints | None]


class FewestHosts:
    """Searches the fewest hosts for ``units``, given what each has when it is empty.

    ``admits`` returns whether VMs may start if these hosts alone are on. All answers include the
    hosts ``required``. ``restarts`` returns whether HA restarts all VMs, given the hosts that are
    on, the host of each unit, and the number of losses.
    """

    def __init__(
        self,
        units: Units,
        room: Floats,
        admits: Callable[[Ints], bool] = lambda hosts: True,
        required: Sequence[int] = (),
        restarts: Callable[[Ints, Ints, int], bool] = lambda hosts, host, losses: True,
    ) -> None:
        self._units, self._room, self._admits = units, room, admits
        self._required = required
        self._restarts = restarts
        self._few = can_search(units, room)
        self._certain = True  # of all answers since the last search began
        self._least = 0  # hosts that hold all units, whether they may start there or not

    def enough(self) -> Enough:
        """Return the fewest hosts that hold all units."""
        units = self._units.at_launch

        def holds(hosts: Ints) -> Ints | None:
            found = fit(units.on(hosts), self._room[hosts])
            self._certain &= found.certain
            if found.host is not None and self._certain:
                self._least = self._least or len(hosts)
            return found.host

        return self._fewest(HostSets(self._units, self._room, 0, self._required), [holds], 0)

    def tolerating(self, losses: int, voters: int = 0, apart: Sequence[int] = ()) -> Enough:
        """Return the fewest hosts that hold them also if any ``losses`` of them fail at once; ask
        for those that are ``enough`` first. Their quorum needs so many ``voters``. One of the
        units ``apart`` must survive these losses.
        """
        sets = HostSets(self._units, self._room, losses, self._required)
        paired = bool((self._units.pair != NOWHERE).any())
        least = self._least + losses if self._few and not paired else 0
        ways = self._ways(losses, apart[: losses + 1])
        if apart:
            ways = [partial(self._parted, way, losses, apart) for way in ways]
        return self._fewest(sets, ways, max(least, voters))

    def all_hold(self, losses: int = 0) -> bool:
        """Return whether all hosts together hold all units, also if any ``losses`` of them fail."""
        hosts = np.arange(len(self._room))
        if not losses:
            return fit(self._units.at_launch, self._room).host is not None
        return any(way(hosts) is not None for way in self._ways(losses))

    def _fewest(self, sets: HostSets, ways: Sequence[_Way], least: int) -> Enough:
        """Return the size of the smallest of ``sets`` that holds in one of ``ways``."""
        most, tried = len(self._room), _TRIED if self._few else _TRIED_OF_MANY
        possible = [size for size in range(least, most + 1) if sets.of_size(size, 1)]
        self._certain = True
        chosen_for = dict[int, tuple[Ints, Ints]]()

        def holds(size: int) -> bool:
            chosen = sets.of_size(size, tried)
            for way, hosts in product(ways, chosen):
                found = way(hosts)
                if found is not None and self._admits(hosts):
                    chosen_for[size] = hosts, hosts[found]
                    return True
            return False

        if not possible:
            return Enough(None, most + 1)
        if self._few:
            found = next((size for size in possible if holds(size)), None)
        else:
            found = first(holds, possible[0], most)
        certain = self._few and self._certain
        if found is None:
            return Enough(None, most + 1 if certain else possible[0])
        return Enough(found, found if certain else possible[0], *chosen_for[found])

    # With hosts that may fail

    def _ways(self, losses: int, apart: Sequence[int] = ()) -> Sequence[_Way]:
        """Return ways to decide whether so many hosts of a set may fail, the quickest first."""
        ways: list[_Way] = [
            partial(self._with_free_hosts, losses, apart),
            partial(self._spread, losses),
        ]
        if self._few and losses == 1:
            ways += [self._search(even=even, steps=steps) for even, steps in _SEARCHES]
            ways.append(self._with_one_free)
        return ways

    def _parted(self, way: _Way, losses: int, apart: Sequence[int], hosts: Ints) -> Ints | None:
        """Return the hosts that ``way`` finds, or others if so many losses could take all units
        ``apart`` from those.
        """
        found = way(hosts)
        if found is None or len(set(found[list(apart)].tolist())) > losses:
            return found
        units, room, chosen = self._units.on(hosts), self._room[hosts], list(apart[: losses + 1])
        allowed = units.at_launch.masks[units.mask_of[chosen]]
        tried = _TRIED_APART if losses == 1 or comb(len(hosts), losses) <= _MOST_LOSSES else 0
        for rows in islice(_distinct(allowed), tried):
            first = np.full(len(units), NOWHERE)
            first[chosen] = rows
            fits = (units.held(first) <= room).all()
            if fits and (found := self._surviving(hosts, first, losses)) is not None:
                return found
        self._certain = False
        return None

    def _search(self, *, even: bool, steps: int) -> _Way:
        def holds(hosts: Ints) -> Ints | None:
            units = self._units.on(hosts)
            search = SurvivingSearch(units, self._room[hosts], steps, even=even)
            found = search.solve()
            self._certain &= found or not search.gave_up
            return search.host if found and self._is_restarted(hosts, search.host, 1) else None

        return holds

    def _with_free_hosts(self, losses: int, apart: Sequence[int], hosts: Ints) -> Ints | None:
        """Return hosts for all units that leave the largest hosts free, each of which could take
        over all units of any other. The units ``apart`` get different hosts.
        """
        units, room = self._units.on(hosts), self._room[hosts]
        if some(units.shared) or len(hosts) <= losses:
            return None
        kept_free = (room * scales(room)).sum(axis=1).argsort(kind="stable")[-losses:]
        first, in_use = units.at_launch, room.copy()
        if apart:
            first, in_use = first.kept_apart(apart), np.column_stack([room, np.ones(len(room))])
        in_use[kept_free] = 0.0
        host = placed(first, in_use, aligned=True).host
        if host is None or (units.held(host) > room[kept_free].min(axis=0)).any():
            return None
        if not units.masks[units.mask_of][:, kept_free].all():
            return None
        # HA may prefer another host to the free one, and leave that short of CPU.
        return host if losses > 1 or self._is_restarted(hosts, host, losses) else None

    def _with_one_free(self, hosts: Ints) -> Ints | None:
        """Return hosts for all units that leave one free, if any host may fail then."""
        units, room = self._units.on(hosts), self._room[hosts]
        for free in range(len(hosts)):
            in_use = room.copy()
            in_use[free] = 0.0
            host = fit(units.at_launch, in_use, _STEPS_WITH_ONE_FREE).host
            if host is None or not survives(units, host, room - units.held(host)):
                continue
            if self._is_restarted(hosts, host, 1):
                return host
        return None

    def _spread(self, losses: int, hosts: Ints) -> Ints | None:
        """Return hosts for all units from which others take those of any lost ones."""
        if losses > 1:
            self._certain = False  # no search follows
            if comb(len(hosts), losses) > _MOST_LOSSES:
                return None
        return self._surviving(hosts, np.full(len(self._units), NOWHERE), losses)

    def _surviving(self, hosts: Ints, first: Ints, losses: int) -> Ints | None:
        """Return hosts for all units that survive ``losses``. Some have their ``first`` already."""
        for found in surviving_places(self._units.on(hosts), self._room[hosts], first, losses):
            if self._is_restarted(hosts, found, losses):
                return found
        return None

    def _is_restarted(self, hosts: Ints, found: Ints, losses: int) -> bool:
        """Return whether HA finds the room that these places leave. Other places might do."""
        succeeds = self._restarts(hosts, hosts[found], losses)
        self._certain &= succeeds
        return succeeds


def _distinct(allowed: Bools) -> Iterator[tuple[int, ...]]:
    """Yield different hosts for N units, given those that each is ``allowed`` ``[N, H]``."""
    first = [np.flatnonzero(each)[: len(allowed)].tolist() for each in allowed]
    return (rows for rows in product(*first) if len(set(rows)) == len(rows))
