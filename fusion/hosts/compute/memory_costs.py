"""Time that guests wait for memory beside their work, because of their host's processors.

Two costs grow with the *intensity* of a guest, the share of its time for which it waits for memory
that is near (``fusion.hosts.numa.stalls``):

- **Nested page tables.** Where an address is not in the processor's buffer, the processor reads the
  tables of the guest, and for each of their addresses those of the host.
- **Cold caches.** A vCPU that changes to another processor finds nothing of its data in the caches
  there. vCPUs that are bound to processors keep theirs.

SPECjbb2005 gains 15 % from bound vCPUs, whether 2, 6 or 10 VMs run (message of commit ebce2d836c of
Xen). With the usual ``CACHE_LOSS``, that is the gain of a guest of intensity 0.3.
"""

from __future__ import annotations

from collections.abc import Sequence

import numpy as np

from fusion.arrays import Floats, Ints, some
from fusion.hosts.vm_table import VmTable
from fusion.spec import HostSpec


def most_stalls(host: HostSpec) -> float:
    """Return the most that ``MemoryCosts.stalls`` gives for a guest on ``host``."""
    return host.nested_paging_cost + _cache_loss(host)


def _cache_loss(host: HostSpec) -> float:
    return 0.0 if host.scheduler is None else host.scheduler.cache_loss


class MemoryCosts:
    """Costs on each host, relative to the time for which a guest waits for memory anyway."""

    def __init__(self, hosts: Sequence[HostSpec]) -> None:
        self._paging = np.array([host.nested_paging_cost for host in hosts])
        self._cold = np.array([_cache_loss(host) for host in hosts])
        self._any = some(self._paging + self._cold > 0)

    def __bool__(self) -> bool:
        """Whether any host has such costs."""
        return self._any

    def stalls(self, vms: VmTable, rows: Ints | slice) -> Floats:
        """Return the time that the guests in ``rows`` wait in addition, relative to their work."""
        host_row = vms.host_row[rows]
        cost = self._paging[host_row] + self._cold[host_row] * vms.moves[rows]
        waits: Floats = vms.intensity[rows] * cost
        return waits
