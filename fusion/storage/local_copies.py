"""Copies of local volumes on the other hosts of their entry, as ZFS replication makes them.

No block is sent. A copy is a hidden snapshot of the VM, whose number has its instant and its host.
"""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Iterable
from typing import NamedTuple

from fusion.spec import Datacenter, VmSpec
from fusion.storage.layers import FIRST_HIDDEN
from fusion.storage.local_volumes import entry_of, moved_to
from fusion.units import MIB, format_duration

#: Shortest interval of copies, as in Proxmox VE.
LEAST_INTERVAL_S = 60.0

#: Kind of the event on a restart from a copy.
FROM_COPY = "vm.failover.from-copy"

#: Space that copies leave free. Shares of data are rounded, so a few bytes may be left by chance.
_LEFT_FREE_BYTES = MIB

#: Number of hosts that the number of a snapshot can tell apart.
_PLACES = 1 << 16


class LocalCopy(NamedTuple):
    """Copy as of ``at_s``, on the host that has ``place`` among those with local datastores."""

    at_s: float
    place: int

    @property
    def number(self) -> int:
        return FIRST_HIDDEN + round(self.at_s * 1e3) * _PLACES + self.place

    @staticmethod
    def of(number: int) -> LocalCopy:
        at_ms, place = divmod(number - FIRST_HIDDEN, _PLACES)
        return LocalCopy(at_ms / 1e3, place)


class Replicas:
    """The VMs that a datacenter replicates: how often, and to which hosts."""

    def __init__(self, datacenter: Datacenter) -> None:
        pools = datacenter.pools.items()
        #: Interval of each replicated datastore.
        self.every_s = {name: pool.replication_s for name, pool in pools if pool.replication_s}
        self._hosts_of_entry: dict[str, list[str]] = {}
        for name, pool in pools:
            if pool.replication_s:
                self._hosts_of_entry.setdefault(entry_of(name, *pool.hosts), []).extend(pool.hosts)
        self._cluster_of = {host.name: host.cluster for host in datacenter.hosts if not host.added}

    def __bool__(self) -> bool:
        return bool(self.every_s)

    def interval_s(self, vm: VmSpec) -> float:
        """Return the time between two copies of ``vm``; 0 unless all its volumes are replicated."""
        intervals_s = [self.every_s.get(volume.datastore, 0.0) for volume in vm.volumes]
        is_replicated = all(intervals_s) and not vm.belongs_to_host
        return max(intervals_s, default=0.0) if is_replicated else 0.0

    def other_hosts(self, vm: VmSpec) -> list[str]:
        """Return the hosts of its cluster that get copies of ``vm``."""
        if not self.interval_s(vm):
            return []
        first, *others = (self._hosts_of_entry[entry] for entry in _entries_of(vm))
        common = (host for host in first if all(host in hosts for hosts in others))
        in_cluster = (host for host in common if self._cluster_of.get(host) == vm.cluster)
        return [host for host in in_cluster if host != vm.local_host]


def last_turn_s(at_s: float, every_s: float) -> float:
    """Return the last instant until ``at_s`` at which copies are due."""
    return math.floor(at_s / every_s) * every_s


def event_of_copy(title: str, host: str, lost_s: float | None) -> str:
    """Return the message on the restart of the VM ``title`` from a copy, if known with its age."""
    lost = "its latest" if lost_s is None else f"the last {format_duration(round(lost_s))} of"
    return f"VM {title} is restarting from its copy on {host}, and has lost {lost} writes"


def datastores_on(vm: VmSpec, host: str) -> list[str]:
    """Return the datastores on which ``host`` has its copy of each volume of ``vm``."""
    return [f"{entry}.{host}" for entry in _entries_of(vm)]


def copy_bytes(vm: VmSpec, host: str) -> Counter[str]:
    """Return the space that a copy of ``vm`` takes on the datastores of ``host`` at the launch."""
    space = Counter[str]()
    for volume, datastore in zip(vm.volumes, datastores_on(vm, host), strict=True):
        space[datastore] += volume.data_bytes if volume.thin else volume.size_bytes
    return space


def has_room_for_copy(more_bytes: int, free_bytes: int) -> bool:
    """Return whether a copy may grow by that much. A full datastore would freeze its own VMs."""
    return more_bytes <= 0 or more_bytes + _LEFT_FREE_BYTES <= free_bytes


def on_copy(vm: VmSpec, host: str) -> VmSpec:
    """Return ``vm`` once it uses its copy on ``host``."""
    return moved_to(vm, host, datastores_on(vm, host))


def _entries_of(vm: VmSpec) -> Iterable[str]:
    return (entry_of(volume.datastore, volume.host) for volume in vm.volumes)
