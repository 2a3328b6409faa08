"""Datastores for the volumes of VMs that come from elsewhere."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Mapping
from dataclasses import replace
from typing import NamedTuple

import numpy as np

from fusion.arrays import Bools
from fusion.spec import Datacenter, VmSpec, VolumeSpec
from fusion.storage.local_volumes import entry_of
from fusion.storage.used_data import densities, first_volumes, with_data_in_volumes
from fusion.studies.capacity.pools import pools_of
from fusion.studies.capacity.reserves import Reserves
from fusion.units import distinct_sizes


class Stored(NamedTuple):
    """Volumes of a VM, and by datastore the space that it takes, of which ``data_bytes`` are
    neither thick volumes nor its swap file.

    With a ``lack``, there is no room. Only if further hosts would give it to the pool ``full``, the
    VM has volumes nevertheless.
    """

    volumes: tuple[VolumeSpec, ...]
    taken_bytes: Mapping[str, int]
    data_bytes: Mapping[str, int]
    lack: str = ""
    full: str = ""

    def on_host(self, host: str) -> Stored:
        """Return the disks on the local datastores of the same names on another ``host``."""
        name_there = {
            it.datastore: f"{entry_of(it.datastore, it.host)}.{host}" for it in self.volumes
        }
        return self._replace(
            volumes=tuple(
                replace(it, datastore=name_there[it.datastore], host=host) for it in self.volumes
            ),
            taken_bytes={name_there[name]: size for name, size in self.taken_bytes.items()},
            data_bytes={name_there[name]: size for name, size in self.data_bytes.items()},
        )


class DiskSpace:
    """Space of the datastores of a datacenter, of which data may have a share ``limit``, for the
    VMs of an ``estate``.

    A volume stays on the datastore of its name where there is one with room, as arrays often stay
    when hosts are replaced. Otherwise it gets the one that is then least provisioned. Pools of
    other clusters come after the rest, and local datastores last, since they bind the VM.
    """

    def __init__(self, datacenter: Datacenter, limit: float, estate: Datacenter) -> None:
        stores = [(store, array.name) for array in datacenter.arrays for store in array.datastores]
        self._names = [store.name for store, _ in stores]
        self._arrays = [array for _, array in stores]
        self._row_of = {name: row for row, name in enumerate(self._names)}
        self._capacity = np.array([store.capacity_bytes for store, _ in stores], dtype=np.float64)
        self._pools = {pool.name: pool for pool in pools_of(datacenter, limit)}
        free_bytes = dict(Reserves(datacenter, storage=limit).free_bytes)
        for name, pool in self._pools.items():
            outcome = pool.worst()
            free_bytes[name] = pool.free_bytes(outcome) if pool.bears(outcome) else -1
        self._free = np.array([free_bytes[name] for name in self._names], dtype=np.int64)
        self._provisioned = np.zeros(len(stores))
        for volume in first_volumes(datacenter):
            self._provisioned[self._row_of[volume.datastore]] += volume.size_bytes
        self._host = np.array([store.host for store, _ in stores])
        self._local: Bools = self._host != ""
        self._pooled = np.array([name in self._pools for name in self._names])
        self._near: dict[str, Bools] = {}  # arrays, and disks in the cluster
        for cluster in datacenter.clusters:
            on = {it.name for it in datacenter.hosts if it.cluster == cluster.name and it.start}
            near = [not (store.pool and on.isdisjoint(store.pool.hosts)) for store, _ in stores]
            self._near[cluster.name] = np.array(near)
        self._density = densities(estate)

    def place(self, vm: VmSpec, cluster: str, swap_bytes: int = 0) -> Stored:
        """Return the volumes of a VM on datastores here; its swap file is beside the first."""
        before, placed = (self._free.copy(), self._provisioned.copy()), list[VolumeSpec]()
        taken, data, lack, full = Counter[str](), Counter[str](), "", ""
        near = self._near[cluster]
        may_be_local = not (vm.fault_tolerance or any(each.shared for each in vm.volumes))
        usable = ~self._local | (near & may_be_local)
        for volume in vm.volumes:
            swap = 0 if placed else swap_bytes
            own = int(volume.size_bytes * self._density.get((volume.datastore, volume.thin), 0))
            needed = swap + own + (0 if volume.thin else volume.size_bytes)
            row = self._choose(volume, needed, usable, near)
            if row is None and (near & self._pooled).any():
                row = int(np.where(near & self._pooled, self._free, -np.inf).argmax())
                pool = self._pools[self._names[row]]
                full, lack = pool.name, f"{pool.title} would be over {100 * pool.limit:g} % full"
                lack = lack if pool.bears(now := pool.worst()) else pool.trouble(now)
            elif row is None:
                most, wanted = distinct_sizes(int(self._free[usable].max(initial=0)), needed)
                self._free, self._provisioned = before
                parts = {"thick volume": not volume.thin, "data": own, "swap file": swap}
                what = " and ".join(name for name, has in parts.items() if has) or "volume"
                sizes = f"at most {most} free, {wanted} needed"
                return Stored((), {}, {}, f"no datastore has room for its {what} ({sizes})")
            name, host = self._names[row], str(self._host[row])
            self._free[row] -= needed
            self._provisioned[row] += volume.size_bytes
            taken[name] += needed
            data[name] += own
            placed.append(replace(volume, datastore=name, array=self._arrays[row], host=host))
            if host:
                usable = ~self._local | (self._host == host)
        if lack:
            self._free, self._provisioned = before
        return Stored(tuple(placed), taken, data, lack, full)

    def _choose(self, volume: VolumeSpec, needed: int, usable: Bools, near: Bools) -> int | None:
        same = self._row_of.get(volume.datastore)
        if same is not None and usable[same] and self._free[same] >= needed:
            return same
        filling = (self._provisioned + volume.size_bytes) / self._capacity
        roomy = self._free >= needed
        possible = usable & (roomy if needed else roomy | ~self._pooled)
        for wanted in (near & ~self._local, self._pooled, self._local):
            if (rows := np.flatnonzero(possible & wanted)).size:
                return int(rows[filling[rows].argmin()])
        return None


def with_data(datacenter: Datacenter, stored: Iterable[Stored]) -> Datacenter:
    """Return the datacenter with the data that VMs have brought.

    The volumes of a datastore then share its data by their sizes, as they do in any file.
    """
    more = Counter[str]()
    for each in stored:
        more.update(each.data_bytes)
    arrays = []
    for array in datacenter.arrays:
        its = (replace(it, other_bytes=it.other_bytes + more[it.name]) for it in array.datastores)
        arrays.append(replace(array, datastores=tuple(its)))
    stated = {store.name for array in arrays for store in array.datastores if store.other_bytes}
    stated.update(volume.datastore for volume in first_volumes(datacenter) if volume.data_bytes)
    return with_data_in_volumes(replace(datacenter, arrays=tuple(arrays)), stated)
