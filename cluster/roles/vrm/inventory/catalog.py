"""Creation, configuration and deletion of VMs."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass

from cluster.roles.vrm.inventory.columns import HostFigures, VmFigures
from cluster.roles.vrm.inventory.definitions import VmDefinitions
from cluster.roles.vrm.inventory.hooks import Hooks
from cluster.roles.vrm.inventory.records import Desired, Vm
from cluster.roles.vrm.inventory.revisions import Revisions
from cluster.roles.vrm.inventory.tables import InventoryTables
from cluster.roles.vrm.inventory.usage import Usage
from cluster.roles.vrm.inventory.vm_states import VmStates
from cluster.rpc import convert
from fusion.base.key_index import KeyIndex
from fusion.base.volume_id import VolumeId
from fusion.spec import (
    VmSpec,
)
from fusion.storage.attached_volumes import id_of
from fusion.vms.states import VmState


@dataclass(eq=False, kw_only=True)
class VmCatalog:
    """All VMs, with their indexes. Only this class adds, renames and removes them."""

    tables: InventoryTables
    revisions: Revisions
    states: VmStates
    definitions: VmDefinitions
    host_figures: HostFigures
    vm_figures: VmFigures
    usage: Usage
    hooks: Hooks
    now: Callable[[], float]

    def __post_init__(self) -> None:
        self.by_number: dict[int, Vm] = {}
        self.by_name: dict[str, Vm] = {}
        self.by_cluster = KeyIndex[str, int]()
        #: Each volume is in one of these two, depending on whether VMs can share it.
        self.by_own_volume = KeyIndex[VolumeId, int]()
        self.by_shared_volume = KeyIndex[VolumeId, int]()
        #: Shared volumes are left out.
        self.by_volume_name = KeyIndex[str, int]()

    def create(self, specs: Sequence[tuple[VmSpec, str]]) -> list[Vm]:
        """Add VMs, each with its group, in one commit: CREATING with volumes, else STOPPED."""
        now_s = self.now()
        with self.tables.store.transaction():
            last = self.tables.store.number_objects(
                len(specs), planned=all(group for _, group in specs)
            )
            first = last - len(specs) + 1
            vms = [
                Vm(
                    number,
                    spec,
                    group,
                    Desired.STOPPED,
                    VmState.CREATING if spec.volumes else VmState.STOPPED,
                    created_s=now_s,
                    last_host=spec.only_host,
                )
                for number, (spec, group) in enumerate(specs, start=first)
            ]
            self.tables.insert_vms(vms)
        self.add(vms)
        self.hooks.vms_specified(vms)
        return vms

    def create_group(self, group: str, specs: Iterable[VmSpec]) -> list[Vm]:
        """Create all VMs of ``group`` and mark it as deployed, in one commit."""
        with self.tables.store.transaction():
            self.tables.insert_deployed(group)
            return self.create([(spec, group) for spec in specs])

    def add(self, vms: Sequence[Vm]) -> None:
        """Add stored VMs to memory; they count on no host yet."""
        self.by_number.update({vm.number: vm for vm in vms})
        self.by_name.update({vm.name: vm for vm in vms})
        for vm in vms:
            self._index(vm)
        numbers = [vm.number for vm in vms]
        self.vm_figures.set_all(numbers, [vm.state for vm in vms], [vm.epoch for vm in vms])
        self.usage.reach_vm(max(numbers, default=0))
        self.revisions.total += len(vms)
        self.revisions.named += 1

    def _index(self, vm: Vm) -> None:
        number = vm.number
        listed = () if vm.deleted else vm.spec.indexed_volumes()
        volumes = {id_of(number, index, volume): volume for index, volume in listed}
        own = {key: volume.name for key, volume in volumes.items() if not volume.shared}
        self.by_cluster.put(number, () if vm.deleted else [vm.spec.cluster])
        self.by_own_volume.put(number, own)
        self.by_shared_volume.put(number, [key for key in volumes if key not in own])
        self.by_volume_name.put(number, filter(None, own.values()))

    def created(self, vms: Sequence[Vm]) -> None:
        """Record that the volumes of ``vms`` exist: they are stopped, no longer creating."""
        self.tables.write_creating(vms, creating=False)
        for vm in vms:
            self.states.set_state(vm, VmState.STOPPED)

    def keep_as_copy(self, vms: Sequence[Vm]) -> None:
        """Record that stopped ``vms`` are copies of others: they are creating until ``created``."""
        self.tables.write_creating(vms, creating=True)
        for vm in vms:
            self.states.set_state(vm, VmState.CREATING)

    def configure(self, vm: Vm, spec: VmSpec, *, unsure: bool) -> None:
        """Store a new configuration; ``unsure`` while the VM's host may have another one."""
        vm.last_host = spec.only_host or vm.last_host
        message = convert.vm_to_message(spec).SerializeToString()
        self.tables.write_vm(
            vm, name=spec.name, spec=message, cpu_unsure=unsure, last_host=vm.last_host
        )
        self.by_name[spec.name] = self.by_name.pop(vm.name)
        if vm.host is not None:
            self.host_figures.commit(vm.host.row, vm.spec, times=-1)
            self.host_figures.commit(vm.host.row, spec)
        vm.configure(spec)
        self._index(vm)
        vm.cpu_unsure = unsure
        self.revisions.total += 1
        self.revisions.configured += 1
        self.revisions.named += 1
        self.hooks.vms_specified([vm])

    def delete(self, vm: Vm) -> None:
        with self.tables.store.transaction():
            self.tables.delete_vm(vm)
            self.definitions.save(vm.number, "")
            vm.deleted = True
            del self.by_number[vm.number]
            del self.by_name[vm.name]
            self._index(vm)
            self.vm_figures.remove(vm.number)
            self.revisions.named += 1
            self.usage.remove_vm(vm.number)
            self.revisions.count(vm.host)
            self.hooks.vm_deleted(vm)
