"""Memory that storage on the disks of hosts typically takes, where a file sets none aside.

The model gives storage no memory of its own: that is what ``dom0`` is for. docs/features/pools.md
has the sources of these values.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable
from typing import NamedTuple

from fusion.settings.unknowns import Unknown, UnknownKind
from fusion.spec import NO_DOM0, ArraySpec, Dom0, HostSpec
from fusion.storage.pool_spec import PoolKind, PoolSpec
from fusion.units import GIB, TIB

_OSD_MEMORY_BYTES = 8 * GIB
#: Files have no single disks, so the number of OSDs is estimated from the raw space of a host.
_OSD_DISK_BYTES = 2 * TIB
_LEAST_OSDS = 4


class TypicalMemory(NamedTuple):
    """Clause for users, and the upper end of its range on one host."""

    clause: str
    most_bytes: int


def typical_memory(pool: PoolSpec, *, is_local: bool) -> TypicalMemory | None:
    """Return what ``pool`` takes on each of its hosts; None for plain local disks."""
    if is_local:
        zfs = TypicalMemory("the ZFS cache typically uses up to 16 GiB of memory", 16 * GIB)
        return zfs if pool.replication_s else None
    if pool.kind is PoolKind.CEPH:
        osds = max(round(pool.disk_bytes / _OSD_DISK_BYTES), _LEAST_OSDS)
        clause = "Ceph typically uses 4 to 8 GiB of memory per OSD"
        return TypicalMemory(clause, osds * _OSD_MEMORY_BYTES)
    product = "vSAN" if pool.kind is PoolKind.VSAN else "a pool"
    return TypicalMemory(f"{product} typically uses 15 to 50 GiB of memory per host", 50 * GIB)


def states_memory(dom0_bytes: int) -> bool:
    """Return whether a Dom0 of this size was chosen for its host, and so can include storage."""
    return dom0_bytes not in (NO_DOM0.memory_bytes, Dom0().memory_bytes)


def uncounted_storage_memory(
    hosts: Iterable[HostSpec], arrays: Iterable[ArraySpec], accounted_for: Collection[str] = ()
) -> list[Unknown]:
    """Return a fact for each host whose storage gets no memory, unless it is ``accounted_for``."""
    without_dom0 = {host.name for host in hosts if not states_memory(host.dom0.memory_bytes)}
    without_dom0.difference_update(accounted_for)
    return [
        Unknown(UnknownKind.STORAGE_MEMORY, host, typical.clause, memory_bytes=typical.most_bytes)
        for array in arrays
        for store in array.datastores
        if store.pool and (typical := typical_memory(store.pool, is_local=bool(store.host)))
        for host in store.pool.hosts
        if host in without_dom0
    ]
