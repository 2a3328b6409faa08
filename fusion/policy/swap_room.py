"""Room for swap files at the launch, which tells in advance which VMs will have none."""

from __future__ import annotations

from fusion.spec import Datacenter, VmSpec
from fusion.storage.swap_files import swap_file, why_no_room


class SwapRoom:
    """Space that the thick volumes of a datacenter leave, given to VMs as they start."""

    def __init__(self, datacenter: Datacenter) -> None:
        self._clusters = {each.name: each for each in datacenter.clusters if each.memory_overcommit}
        self._free_bytes = {
            store.name: store.capacity_bytes
            for array in datacenter.arrays
            for store in array.datastores
        }
        for planned in datacenter.vms if self._clusters else ():
            for volume in () if planned.created_s else planned.spec.volumes:
                self._free_bytes[volume.datastore] -= 0 if volume.thin else volume.size_bytes

    def take(self, vm: VmSpec) -> str:
        """Take room for the swap file of a VM; return the reason if there is none."""
        cluster = self._clusters.get(vm.cluster)
        file = swap_file(vm, cluster) if cluster is not None else None
        if file is None:
            return ""
        if file.size_bytes > self._free_bytes[file.datastore]:
            return why_no_room(file, self._free_bytes[file.datastore])
        self._free_bytes[file.datastore] -= file.size_bytes
        return ""
