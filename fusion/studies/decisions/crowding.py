"""Hosts whose VMs can certainly not all move to others.

Of VMs above a size, no more can move than the others have room for that size. This is far cheaper
than to try it, and most hosts are crowded once a cluster is consolidated.
"""

from __future__ import annotations

import math

import numpy as np

from fusion.arrays import Bools, Floats, Ints

#: Sizes of VMs for which it is examined whether others have room.
_EXAMINED = 8

#: Allowance for rounded sums, as a share of a VM.
ROUNDING = 1e-6


class Crowding:
    """Counts the VMs on ``hosts`` ``[N]`` by their ``needs`` of one resource. Each VM is on the
    host in its ``row``, one of ``count``.
    """

    def __init__(self, needs: Floats, row: Ints, hosts: Ints, count: int) -> None:
        sizes = _sizes(needs)
        cells = sizes.searchsorted(needs, "right") * count + row  # by the sizes that they reach
        reaching = np.bincount(cells, minlength=(len(sizes) + 1) * count).reshape(-1, count)
        self._sizes, self._at_least = sizes[:, None], reaching[:0:-1, hosts].cumsum(axis=0)[::-1]

    def crowded(self, room: Floats) -> Bools:
        """Return the hosts ``[N]`` whose VMs do not fit into the ``room`` ``[N]`` of the others."""
        if room.max(initial=0.0) == math.inf:
            return np.zeros(len(room), dtype=np.bool_)
        slots = np.floor(room / self._sizes + ROUNDING)
        return np.asarray((self._at_least + slots > slots.sum(axis=1, keepdims=True)).any(axis=0))


def _sizes(needs: Floats) -> Floats:
    """Return some of the sizes that VMs have, from the smallest to the largest."""
    sizes = np.sort(needs)
    sizes = sizes[np.diff(sizes, prepend=0.0) > 0]
    places = np.linspace(0, len(sizes) - 1, min(len(sizes), _EXAMINED)).astype(np.int64)
    chosen: Floats = sizes[places]
    return chosen
