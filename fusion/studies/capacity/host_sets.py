"""Sets of hosts that may be enough for VMs, by their size, those with most room first."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import product
from math import prod

import numpy as np

from fusion.arrays import Bools, Floats, Ints, some
from fusion.base.repeatable import dot
from fusion.studies.capacity.units import Units

#: Sets that are compared. Where there are more, hosts are added in one order.
_MOST_SETS = 4_000


class HostSets:
    """Sets of hosts that have together what ``units`` need.

    They have that also without any ``losses`` of them. Hosts that are equal replace each other.
    All sets include the hosts ``required``.
    """

    def __init__(
        self, units: Units, room: Floats, losses: int = 0, required: Sequence[int] = ()
    ) -> None:
        self._needed = units.needs.sum(axis=0)
        if not losses:
            room = np.where(units.spare[:, None], 0.0, room)
        alike = np.column_stack([room, units.masks.T, units.spare])
        if some(units.shared):
            alike = np.column_stack([alike, units.rack])
        self._required = list(required)
        is_required = np.isin(np.arange(len(room)), self._required)
        if required:
            alike = np.column_stack([alike, is_required])
        _, first, kind = np.unique(alike, axis=0, return_index=True, return_inverse=True)
        self._rows = [np.flatnonzero(kind.reshape(-1) == each) for each in range(len(first))]
        self._room, self._losses = room, 0 if (units.pair >= 0).any() else losses
        least = np.array([int(is_required[rows].sum()) for rows in self._rows], dtype=np.int64)
        count = [int((~is_required[rows]).sum()) for rows in self._rows]
        self._order: Ints | None = None
        if prod(each + 1 for each in count) > _MOST_SETS:
            self._order = self._by_cover()
            return
        numbers = least + np.array(list(product(*(range(each + 1) for each in count))), np.int64)
        shares = self._shares(numbers, room[first])
        order = np.argsort(-shares, kind="stable")
        suffices = shares[order] >= 1
        order = order[suffices]
        self._numbers = numbers[order]
        self._size: Ints = self._numbers.sum(axis=1)

    def of_size(self, size: int, most: int) -> Sequence[Ints]:
        """Return up to ``most`` sets of so many hosts."""
        if size < len(self._required):
            return []
        if self._order is not None:
            chosen = self._order[:size]
            left = np.sort(self._room[chosen], axis=0)[: max(size - self._losses, 0)]
            total = left.sum(axis=0)
            return [np.sort(chosen)] if (total >= self._needed).all() else []
        return [
            np.sort(np.concatenate([rows[:n] for rows, n in zip(self._rows, each, strict=True)]))
            for each in self._numbers[self._size == size][:most].tolist()
        ]

    def _shares(self, numbers: Ints, room: Floats) -> Floats:
        """Return for each set ``[S]``, given its number of hosts of each kind, the least share of a
        need that it has.
        """
        total = dot(numbers, room)
        for column in range(room.shape[1]) if self._losses else ():
            order = np.argsort(-room[:, column], kind="stable")
            number, has = numbers[:, order], room[order, column]
            before = np.cumsum(number, axis=1) - number
            total[:, column] -= dot(np.clip(self._losses - before, 0, number), has)
        needed = self._needed > 0
        shares: Floats = (total[:, needed] / self._needed[needed]).min(axis=1, initial=np.inf)
        return shares

    def _by_cover(self) -> Ints:
        """Return all hosts, each time that with most of what those before it lack."""
        needed = np.maximum(self._needed, 1e-9)
        share, lacking = self._room / needed, np.ones(len(needed))
        waiting: Bools = np.ones(len(share), dtype=np.bool_)
        order = []
        for place in range(len(share)):
            if not (lacking > 0).any():
                lacking = np.ones(len(needed))  # enough together: go on in the same way
            value = np.minimum(share, lacking).sum(axis=1)
            row = int(np.where(waiting, value, -1.0).argmax())
            if place < len(self._required):
                row = self._required[place]
            order.append(row)
            waiting[row] = False
            remaining = lacking - share[row]
            lacking = np.maximum(remaining, 0.0)
        return np.array(order, dtype=np.int64)
