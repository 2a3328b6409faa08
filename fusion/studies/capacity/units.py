"""Needs of VMs and room of hosts in the form in which they are compared: one row each.

Every limited thing is a column: memory, reservations, the processors in each period, and others. A
rule that keeps VMs apart is one too, of which each host has 1.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace

import numpy as np

from fusion.arrays import Bools, Floats, Ints, some

#: Host of a unit that has none.
NOWHERE = -1


@dataclass(frozen=True, slots=True)
class Units:
    """Needs of N units ``[N, Q]``: VMs, or several that have to share a host.

    Each may run on the hosts ``masks[mask_of]`` (``[M, H]`` and ``[N]``); ``spare`` ones ``[H]``
    take units only after a loss. ``pair`` ``[N]`` is the column that keeps a VM and its standby
    apart, and -1 for other units. What a unit needs in the columns ``shared`` ``[Q]`` is taken from
    all hosts in its ``rack`` ``[H]``.
    """

    needs: Floats
    masks: Bools
    mask_of: Ints
    spare: Bools
    pair: Ints
    rack: Ints
    shared: Bools

    def __len__(self) -> int:
        return len(self.needs)

    def on(self, rows: Ints) -> Units:
        """Return a copy of the units with the hosts ``rows`` alone."""
        return replace(
            self, masks=self.masks[:, rows], spare=self.spare[rows], rack=self.rack[rows]
        )

    @property
    def at_launch(self) -> Units:
        """The units as a launch places them: not on spare hosts."""
        return replace(self, masks=self.masks & ~self.spare) if some(self.spare) else self

    def only(self, places: Ints) -> Units:
        """Return the units at ``places``."""
        return replace(
            self, needs=self.needs[places], mask_of=self.mask_of[places], pair=self.pair[places]
        )

    def kept_apart(self, places: Sequence[int]) -> Units:
        """Return the units with a further column, of which those at ``places`` need 1."""
        column = np.isin(np.arange(len(self)), places)
        needs = np.column_stack([self.needs, column])
        return replace(self, needs=needs, shared=np.append(self.shared, False))

    def held(self, host: Ints) -> Floats:
        """Return what each host ``[H, Q]`` needs for its units, given the host ``[N]`` of each."""
        total = np.zeros((self.masks.shape[1], self.needs.shape[1]))
        order = np.argsort(host, kind="stable")[np.count_nonzero(host == NOWHERE) :]
        if order.size:
            rows, first = np.unique(host[order], return_index=True)
            total[rows] = np.add.reduceat(self.needs[order], first, axis=0)
        if some(self.shared):
            in_racks = np.zeros((int(self.rack.max(initial=-1)) + 1, len(self.shared)))
            np.add.at(in_racks, self.rack, total)
            total[:, self.shared] = in_racks[self.rack][:, self.shared]
        return total

    def take(self, left: Floats, unit: int, host: int) -> None:
        """Take what a unit needs on ``host`` from what hosts have ``left`` ``[H, Q]``."""
        left[host] -= self.needs[unit]
        if some(self.shared):
            others = self.rack == self.rack[host]
            others[host] = False
            left[np.ix_(others, self.shared)] -= self.needs[unit, self.shared]


def scales(free: Floats) -> Floats:
    """Return for each column ``[Q]`` the reciprocal of what a host has of it on average; 0 for
    those of which none has any.
    """
    usual = np.maximum(free, 0.0).mean(axis=0) if len(free) else np.zeros(free.shape[1])
    return np.divide(1.0, usual, out=np.zeros_like(usual), where=usual > 0)


def sizes(needs: Floats, free: Floats) -> Floats:
    """Return the largest share ``[N]`` that each unit needs of anything that a host has."""
    found: Floats = (needs * scales(free)).max(axis=1, initial=0.0)
    return found
