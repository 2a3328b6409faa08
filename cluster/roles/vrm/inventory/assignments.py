"""Assignment of VMs to hosts."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from cluster.roles.vrm.inventory.columns import NOWHERE, HostFigures, VmFigures
from cluster.roles.vrm.inventory.epochs import VmEpochs
from cluster.roles.vrm.inventory.hooks import Hooks
from cluster.roles.vrm.inventory.records import Host, Vm
from cluster.roles.vrm.inventory.revisions import Revisions
from cluster.roles.vrm.inventory.tables import InventoryTables
from fusion.spec import ClusterSpec, VmSpec
from fusion.vms.states import VmState


@dataclass(eq=False, kw_only=True)
class VmAssignments:
    """Records the host of each VM, and keeps the committed resources of hosts equal to that."""

    tables: InventoryTables
    clusters: Mapping[str, ClusterSpec]
    revisions: Revisions
    epochs: VmEpochs
    host_figures: HostFigures
    vm_figures: VmFigures
    hooks: Hooks

    def restore(self, vms: Sequence[Vm]) -> None:
        """Count VMs that were read from the store on their hosts."""
        held = [(vm.host.row, vm) for vm in vms if vm.host is not None]
        host_rows = [row for row, _ in held]
        self.vm_figures.host_row[[vm.number for _, vm in held]] = host_rows
        self.host_figures.commit_all(host_rows, [vm.spec for _, vm in held])

    def assign(self, vm: Vm, host: Host) -> None:
        """Assign a VM to ``host`` to start there, at a new epoch that is durable at once."""
        cpu = self.clusters[host.spec.cluster].cpu_baseline or host.spec.cpu_generation
        self.tables.write_vm(
            vm, host=host.name, epoch=vm.next_epoch, cpu_unsure=False, started_cpu=cpu
        )
        self.epochs.set_stored(vm, vm.next_epoch)
        vm.cpu_unsure, vm.started_cpu = False, cpu
        self._put(vm, host)

    def adopt(self, vm: Vm, host: Host) -> None:
        """Record that ``host`` was found to have the VM at its current epoch."""
        self.tables.write_vm(vm, host=host.name)
        self._put(vm, host)
        if vm.state is VmState.HIBERNATED:
            self.hooks.found_awake(vm)

    def hand_over(self, vm: Vm, host: Host, epoch: int) -> None:
        """Record that the array gave the VM to ``host``, at a reserved epoch."""
        self.tables.write_vm(vm, host=host.name, epoch=epoch)
        self.epochs.set_stored(vm, epoch)
        if vm.host is host:
            self.revisions.count(host)
        else:
            self._put(vm, host)

    def expect(self, vm: Vm, host: Host, reserved: VmSpec | None = None) -> None:
        """Reserve the resources of a VM that migrates to ``host``, or has its standby there, until
        ``drop_expected``. ``reserved`` is its specification there, if that differs.
        """
        self.host_figures.expect(host.row, reserved or vm.spec)
        self.revisions.count(host)

    def drop_expected(self, vm: Vm, host: Host, reserved: VmSpec | None = None) -> None:
        """Release them; ``reserved`` is the specification if it may have changed since."""
        self.host_figures.expect(host.row, reserved or vm.spec, times=-1)
        self.revisions.count(host)

    def release(self, vm: Vm) -> None:
        """Record that no host holds the VM."""
        if vm.host is None:
            return
        vm.last_host = vm.host.name
        self.tables.write_vm(vm, host="", last_host=vm.last_host)
        self.host_figures.commit(vm.host.row, vm.spec, times=-1)
        self.revisions.count(vm.host)
        vm.host = None
        self.vm_figures.host_row[vm.number] = NOWHERE

    def _put(self, vm: Vm, host: Host) -> None:
        if vm.host is not None:
            self.host_figures.commit(vm.host.row, vm.spec, times=-1)
            self.revisions.count(vm.host)
        vm.host = host
        self.vm_figures.host_row[vm.number] = host.row
        self.host_figures.commit(host.row, vm.spec)
        self.revisions.count(host)
        self.hooks.vm_placed(vm)
