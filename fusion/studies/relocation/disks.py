"""Datastores for the volumes of VMs that come from elsewhere."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

import numpy as np

from fusion.policy.swap_room import swap_needs, volumes_at_launch, with_swap_files
from fusion.spec import Datacenter, VolumeSpec
from fusion.storage.datastores import DatastoreUse
from fusion.studies.capacity.reserves import Reserves
from fusion.units import distinct_sizes


class DiskSpace:
    """Space of the datastores of a datacenter, of which thick volumes may have a share ``limit``.

    A volume stays on the datastore of its name where there is one with room, as arrays often stay
    when hosts are replaced. Otherwise it gets the one that is then least provisioned.
    """

    def __init__(self, datacenter: Datacenter, limit: float) -> None:
        stores = [(store, array.name) for array in datacenter.arrays for store in array.datastores]
        self._names = [store.name for store, _ in stores]
        self._arrays = [array for _, array in stores]
        self._row_of = {name: row for row, name in enumerate(self._names)}
        self._capacity = np.array([store.capacity_bytes for store, _ in stores], dtype=np.float64)
        free_bytes = Reserves(datacenter, storage=limit).free_bytes
        self._free = np.array([free_bytes[name] for name in self._names], dtype=np.int64)
        self._provisioned = np.zeros(len(stores))
        for planned in datacenter.vms:
            for volume in () if planned.created_s else planned.spec.volumes:
                self._provisioned[self._row_of[volume.datastore]] += volume.size_bytes

    def place(
        self, volumes: Sequence[VolumeSpec], swap_bytes: int = 0
    ) -> tuple[VolumeSpec, ...] | str:
        """Return the ``volumes`` of a VM on datastores here, or the reason why there is no room.

        Its swap file of ``swap_bytes`` is beside the first of them.
        """
        before, placed = (self._free.copy(), self._provisioned.copy()), list[VolumeSpec]()
        for volume in volumes:
            swap = 0 if placed else swap_bytes
            needed = swap + (0 if volume.thin else volume.size_bytes)
            row = self._choose(volume, needed)
            if row is None:
                most, wanted = distinct_sizes(max(int(self._free.max()), 0), needed)
                self._free, self._provisioned = before
                what = [*["thick volume"] * (not volume.thin), *["swap file"] * bool(swap)]
                sizes = f"at most {most} free, {wanted} needed"
                return f"no datastore has room for its {' and '.join(what)} ({sizes})"
            self._free[row] -= needed
            self._provisioned[row] += volume.size_bytes
            placed.append(replace(volume, datastore=self._names[row], array=self._arrays[row]))
        return tuple(placed)

    def _choose(self, volume: VolumeSpec, needed: int) -> int | None:
        same = self._row_of.get(volume.datastore)
        if same is not None and self._free[same] >= needed:
            return same
        filling = (self._provisioned + volume.size_bytes) / self._capacity
        if needed:
            filling[self._free < needed] = np.inf
        row = int(filling.argmin())
        return None if filling[row] == np.inf else row


def datastores(datacenter: Datacenter) -> tuple[DatastoreUse, ...]:
    """Return the use of all datastores by the volumes and swap files of VMs, the fullest first."""
    needs = swap_needs(((1, vm.spec) for vm in datacenter.vms if vm.at_launch), datacenter.clusters)
    return tuple(with_swap_files(volumes_at_launch(datacenter), needs))
