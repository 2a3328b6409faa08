"""VMs that hold memory on some hosts of a fleet, as they come, boot, grow and go."""

from __future__ import annotations

from typing import NamedTuple

import numpy as np

from fusion.arrays import Bools, Ints, places, same
from fusion.fleet.domains import Domains
from fusion.fleet.view import HOLDS


class Turnover(NamedTuple):
    """Changes of VMs since the last check of them ``[N]``."""

    former: Ints  # place of each at that time; any place for new ones
    new: Bools  # it has arrived, or boots
    resized: Bools  # it has other vCPUs or other memory
    first: bool  # there were none


class HostedVms:
    """Rows of the VMs on those hosts that have a ``place``, sorted by host and number."""

    def __init__(self, domains: Domains, place: Ints) -> None:
        """``place`` ``[H]`` is -1 for all other hosts."""
        self._domains = domains
        self._place = place
        self.rows: Ints = np.zeros(0, dtype=np.int64)  # of the table of VMs
        self.keys = self.boots = self.rows
        self.sizes: Ints = np.zeros((3, 0), dtype=np.int64)  # vCPUs, memory, and counted memory

    def __len__(self) -> int:
        return len(self.rows)

    def update(self) -> Turnover | None:
        """Bring the rows up to date; return the changes, if there are any."""
        vms = self._domains.vms
        rows = places((self._place[vms.host_row] >= 0) & HOLDS[vms.state])
        keys = vms.host_row[rows] << 32 | vms.number[rows]
        order = keys.argsort(kind="stable")
        self.rows = rows = rows[order]
        keys, boots = keys[order], vms.boot[rows]
        sizes = np.array([vms.vcpus[rows], vms.memory_bytes[rows], vms.counted_bytes[rows]])
        if all(map(same, (keys, boots, sizes), (self.keys, self.boots, self.sizes))):
            return None
        new = np.ones(len(rows), dtype=np.bool_)
        former, resized, first = np.zeros_like(keys), ~new, not len(self.keys)
        if not first:
            former = np.minimum(self.keys.searchsorted(keys), len(self.keys) - 1)
            new = (self.keys[former] != keys) | (self.boots[former] != boots)
            resized = ~new & (self.sizes[:, former] != sizes).any(axis=0)
        self.keys, self.boots, self.sizes = keys, boots, sizes
        return Turnover(former, new, resized, first)
