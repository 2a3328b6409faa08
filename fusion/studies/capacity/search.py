"""Search for hosts for a few units that tries all possibilities, up to a number of steps."""

from __future__ import annotations

from collections.abc import Iterator

import numpy as np

from fusion.arrays import Bools, Floats, Ints, some
from fusion.studies.capacity.units import NOWHERE, Units, scales, sizes


class Search:
    """Places the units with the fewest possible hosts first, and examines each state once.

    ``host`` has the host of each unit once ``solve`` has returned true.
    """

    def __init__(self, units: Units, free: Floats, most_steps: int) -> None:
        self._units, self._allowed = units, units.masks[units.mask_of]
        self._size, self._scale = sizes(units.needs, free), scales(free)
        alike = units.masks if not some(units.shared) else np.vstack([units.masks, units.rack])
        _, kind = np.unique(alike, axis=1, return_inverse=True)
        self._kind = kind.reshape(-1)  # hosts on which the same units may run
        self._left, self._steps_left = free.copy(), most_steps
        self._failed: set[tuple[object, ...]] = set()
        self.host: Ints = np.full(len(units), NOWHERE)

    @property
    def gave_up(self) -> bool:
        """Return whether it ended before it had tried everything."""
        return self._steps_left <= 0

    def solve(self) -> bool:
        """Return whether a host was found for each unit that has none."""
        waiting = np.flatnonzero(self.host == NOWHERE)
        if not len(waiting):
            return True
        if self.gave_up:
            return False
        self._steps_left -= 1
        left, needs = self._left, self._units.needs[waiting]
        fits = (left >= needs[:, None, :]).all(axis=2) & self._allowed[waiting]
        count = fits.sum(axis=1)
        useful = fits.any(axis=0)
        if not count.all() or (left[useful].sum(axis=0) < needs.sum(axis=0)).any():
            return False
        state = self._state(waiting)
        if state in self._failed:
            return False
        place = int(np.lexsort((-self._size[waiting], count))[0])
        for host in self._choices(fits[place], needs[place]):
            if self._place(int(waiting[place]), host):
                return True
        self._failed.add(state)
        return False

    def _place(self, unit: int, host: int) -> bool:
        """Return whether all is solved with ``unit`` on ``host``; if not, take it back."""
        before = self._left.copy()
        self._units.take(self._left, unit, host)
        self.host[unit] = host
        if self._holds(host) and self.solve():
            return True
        self._left, self.host[unit] = before, NOWHERE
        return False

    def _holds(self, changed: int) -> bool:
        """Return whether further conditions can still be met after a change on a host."""
        return True

    def _choices(self, fits: Bools, need: Floats) -> Iterator[int]:
        """Yield the hosts that a unit ``fits``, the fullest first, and one of equal ones."""
        rows = np.flatnonzero(fits)
        tried = set[object]()
        for host in rows[np.argsort(self._room(rows, need), kind="stable")].tolist():
            state = self._state_of(host)
            if state not in tried:
                tried.add(state)
                yield host

    def _room(self, rows: Ints, need: Floats) -> Floats:
        found: Floats = ((self._left[rows] - need) * self._scale).sum(axis=1)
        return found

    def _state_of(self, host: int) -> tuple[int, object]:
        return int(self._kind[host]), self._left[host].tobytes()

    def _state(self, waiting: Ints) -> tuple[object, ...]:
        hosts = sorted(map(self._state_of, range(len(self._left))))
        return waiting.tobytes(), *hosts
