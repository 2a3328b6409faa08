"""Queues of a storage: one for an array or a pool, and one for the local disks of each host."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable

from fusion.base.volume_id import VolumeId
from fusion.spec import ArraySpec
from fusion.storage.queue import QueueLoad, ServiceQueue
from fusion.storage.volumes import Volumes

#: Host of everything that is not on local disks.
NO_HOST = ""


class DiskQueues:
    """Finds the host whose disks serve an operation. Each queue has all channels of ``spec``."""

    def __init__(self, spec: ArraySpec, volumes: Volumes, up_s: float) -> None:
        self.are_local = spec.local
        self._volumes = volumes
        self._host_of = {each.name: each.host for each in spec.datastores}
        hosts = (NO_HOST, *self._host_of.values())
        self.by_host = {host: ServiceQueue(spec.channels, up_s) for host in hosts}

    def host_of_datastore(self, name: str) -> str:
        return self._host_of.get(name, NO_HOST)

    def host_of_volume(self, volume_id: VolumeId) -> str:
        volume = self._volumes.known(volume_id)
        return NO_HOST if volume is None else self.host_of_datastore(volume.datastore.name)

    def host_of_vm(self, vm_number: int) -> str:
        """Return the host of the local volumes of a VM. It runs only where all of them are."""
        volumes = self._volumes.of_vm(vm_number) if self.are_local else []
        return self.host_of_datastore(volumes[0].datastore.name) if volumes else NO_HOST

    def rows_by_host(self, vm_numbers: Iterable[int]) -> dict[str, list[int]]:
        """Return the positions in ``vm_numbers`` of the VMs that share each queue."""
        rows = defaultdict(list)
        for row, vm_number in enumerate(vm_numbers):
            rows[self.host_of_vm(vm_number)].append(row)
        return dict(rows)

    def busiest(self, now_s: float) -> ServiceQueue:
        """Return the queue with most channels in use; safe in any thread."""
        return max(self.by_host.values(), key=lambda it: it.busy(now_s) + it.background(now_s).load)

    def highest_load(self, now_s: float) -> QueueLoad:
        """Return the highest recent load of a queue. A mean would hide an overloaded host."""
        loads = (queue.load(now_s) for queue in self.by_host.values())
        return max(loads, key=lambda load: load.utilisation)
