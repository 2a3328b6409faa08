"""Repair of stores that do not fit together.

A store that is not flushed may lose its last commits when the machine loses its power, and each
store other ones. The VRM stores everything before it acts, so arrays are never ahead of it
otherwise. The VRM's store is brought into line with theirs; no data of an array is deleted.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field

from cluster.roles.storage.store import ArrayStore
from cluster.roles.vrm.inventory.history import UNDER_WAY
from cluster.roles.vrm.inventory.inventory import Inventory
from cluster.roles.vrm.inventory.records import Desired, Vm
from cluster.roles.vrm.tasks.store import VrmStore
from cluster.roles.vrm.tasks.tasks import OPEN
from fusion.base.volume_id import VolumeId
from fusion.storage.attached_volumes import id_of
from fusion.storage.memory_images import MemoryImageKey
from fusion.vms.states import VmState


@dataclass(slots=True)
class Findings:
    """Differences between the stores, with VMs and volumes by name.

    Stores are ``torn`` if something had to be repaired. Differences that an earlier resume has
    reported remain, and do not count for that.
    """

    torn: bool = False
    volumes_without_vm: list[str] = field(default_factory=list)
    vms_without_volume: list[str] = field(default_factory=list)
    vms_without_memory: list[str] = field(default_factory=list)


class Repair:
    """Compares the VRM's store with those of all ``arrays``, by their names."""

    def __init__(
        self, vrm: VrmStore, inventory: Inventory, arrays: Mapping[str, ArrayStore]
    ) -> None:
        self._vrm = vrm
        self._inventory = inventory
        self._arrays = arrays
        self._findings = Findings()
        self._volumes = {
            name: {VolumeId(number, disk.index) for number, disk in array.volumes()}
            for name, array in arrays.items()
        }
        # Open tasks find out by themselves how far their arrays have come.
        rows = vrm.read("SELECT entity FROM tasks WHERE status IN (?, ?)", OPEN)
        self._busy = {entity for (entity,) in rows}

    def run(self) -> Findings:
        with self._vrm.transaction():
            self._raise_epochs()
            self._raise_counters()
            self._find_volumes_without_vm()
            self._stop_vms_without_volume()
            self._stop_vms_without_memory()
        return self._findings

    def _raise_epochs(self) -> None:
        """Reserve the epochs that arrays have seen, so that none is issued twice."""
        for array in self._arrays.values():
            for number, epoch in array.epochs():
                vm = self._inventory.vms.get(number)
                if vm is not None and epoch >= vm.next_epoch:
                    self._inventory.epochs.reserve(vm, epoch + 1 - vm.next_epoch)
                    if vm.state is VmState.STOPPED:  # others get theirs when they start
                        self._inventory.epochs.note_epoch(vm, epoch)
                    self._findings.torn = True

    def _raise_counters(self) -> None:
        """Keep new VMs, volumes and snapshots from the numbers of forgotten ones."""
        numbers = [volume.number for volumes in self._volumes.values() for volume in volumes]
        numbers += [number for array in self._arrays.values() for number, _ in array.epochs()]
        snapshot = max((array.last_snapshot() for array in self._arrays.values()), default=0)
        self._findings.torn |= self._vrm.skip_numbers(max(numbers, default=0), snapshot)

    def _find_volumes_without_vm(self) -> None:
        known = {VolumeId(*row) for row in self._vrm.read("SELECT number, place FROM volumes")}
        known |= {volume for vm in self._inventory.vms.values() for _, volume in _volumes_of(vm)}
        doomed = set(self._vrm.read("SELECT array, vm_number FROM doomed_volumes"))
        for name, volumes in self._volumes.items():
            owners = self._arrays[name].attachments.owners()
            self._findings.volumes_without_vm += [
                f"{volume} on {name}"
                for volume in sorted(volumes - known)
                if (name, owners.get(volume, volume.number)) not in doomed
                and str(volume) not in self._busy
            ]

    def _stop_vms_without_volume(self) -> None:
        for vm in self._inventory.vms.values():
            lacks = any(
                volume not in self._volumes.get(array, ()) and str(volume) not in self._busy
                for array, volume in _volumes_of(vm)
            )
            if lacks and vm.state is not VmState.CREATING:
                self._findings.vms_without_volume.append(vm.name)
                if vm.desired is Desired.RUNNING or vm.state is not VmState.STOPPED:
                    self._inventory.vm_states.take_down(vm)
                    self._findings.torn = True

    def _stop_vms_without_memory(self) -> None:
        images = {key for array in self._arrays.values() for key, _ in array.images.names()}
        rows = self._vrm.read("SELECT vm_number FROM image_orders WHERE outcome = ?", (UNDER_WAY,))
        waking = {number for (number,) in rows}
        for vm in self._inventory.vms.values():
            settled = vm.state is VmState.HIBERNATED and vm.number not in waking
            lacks = MemoryImageKey(vm.number, vm.image_epoch) not in images
            if settled and lacks and vm.id not in self._busy:
                self._findings.vms_without_memory.append(vm.name)
                self._inventory.vm_states.take_down(vm)
                self._findings.torn = True


def _volumes_of(vm: Vm) -> list[tuple[str, VolumeId]]:
    """Return the volumes of a VM, each after its array."""
    return [
        (each.array, id_of(vm.number, index, each)) for index, each in vm.spec.indexed_volumes()
    ]
