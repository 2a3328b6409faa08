"""Changes of running VMs that their guests do not accept, and that wait for the next restart."""

from __future__ import annotations

from collections.abc import Callable, Collection, Sequence
from dataclasses import dataclass

from google.protobuf.field_mask_pb2 import FieldMask

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.holds import Hold
from cluster.roles.vrm.inventory.records import Vm
from cluster.roles.vrm.tasks.events import Severity
from cluster.roles.vrm.tasks.tasks import Task, TaskStatus
from cluster.roles.vrm.vms.merged_spec import merged_spec
from cluster.rpc.v1 import common_pb2, vrm_pb2
from fusion.errors import FusionError
from fusion.spec import VmSpec
from fusion.vms.states import VmState

#: Changes a VM at once: the VM, new values, and the mask of the changed fields.
Reconfigure = Callable[[Vm, common_pb2.VmSpec, FieldMask], Task]


@dataclass(eq=False)
class RestartChanges:
    """One change for each VM, in the store until the VM has it.

    A stopped VM changes at once. A guest that boots again on its host takes any change, and the
    change waits on if the host refuses it, for example for lack of room.
    """

    core: Core
    reconfigure: Reconfigure

    def __post_init__(self) -> None:
        self._waiting = set[int]()  # numbers of the VMs
        for number, order in self.core.store.read("SELECT vm_number, change FROM restart_changes"):
            if number in self.core.inventory.vms:
                vm = self.core.inventory.vms[number]
                vm.at_restart = vrm_pb2.ReconfigureVmOrder.FromString(order)
                self._waiting.add(number)
        self.core.hooks.settings_due.follow(self.apply)

    def __len__(self) -> int:
        return len(self._waiting & self.core.inventory.vms.keys())

    def add(self, vm: Vm, values: common_pb2.VmSpec, fields: Sequence[str]) -> None:
        """Let ``fields`` of ``vm`` have their new ``values`` after the next restart."""
        mask, former = FieldMask(paths=fields), vm.at_restart
        order = vrm_pb2.ReconfigureVmOrder()
        if former is not None:
            order.CopyFrom(former)
        mask.MergeMessage(values, order.spec, True, True)
        order.mask.Union(mask, order.mask)
        self._write(vm, order)

    def drop(self, vm: Vm, fields: Sequence[str]) -> None:
        """Forget the changes of ``fields``: a later request has changed them."""
        if vm.at_restart is None:
            return
        left = [path for path in vm.at_restart.mask.paths if path not in fields]
        order = vrm_pb2.ReconfigureVmOrder(spec=vm.at_restart.spec, mask=FieldMask(paths=left))
        self._write(vm, order if left else None)

    def spec_after(
        self, vm: Vm, spec: VmSpec | None = None, dropped: Collection[str] = ()
    ) -> VmSpec:
        """Return the specification of ``vm`` after its next restart.

        With ``spec``, it has that one until then, and the changes of ``dropped`` fields are void.
        """
        now = vm.spec if spec is None else spec
        if vm.at_restart is None:
            return now
        left = [path for path in vm.at_restart.mask.paths if path not in dropped]
        return merged_spec(now, vm.at_restart.spec, FieldMask(paths=left))

    def apply(self, vm: Vm) -> None:
        """Apply the change of a VM that has stopped, or whose guest boots.

        A guest that is about to go on from an image needs the size that its memory has.
        """
        if vm.at_restart is None or vm.holds.holder(Hold.PLACE) is not None:
            return
        if vm.state is not VmState.STOPPED:
            self.core.spawn(self._apply_on_host(vm, vm.at_restart))
            return
        with self.core.store.transaction():
            self.core.inventory.catalog.configure(vm, self.spec_after(vm), unsure=False)
            self._write(vm, None)

    async def _apply_on_host(self, vm: Vm, order: vrm_pb2.ReconfigureVmOrder) -> None:
        try:
            task = self.reconfigure(vm, order.spec, order.mask)
        except FusionError as refusal:
            why = str(refusal).removesuffix(", or add --at-restart")
            text = (
                f"VM {vm.title} is restarting without its new settings, which remain pending: {why}"
            )
            self.core.events.emit_about(vm, Severity.WARNING, "vm.reconfigure", text)
            return
        await self.core.tasks.wait_until_ended(task)
        if task.status is TaskStatus.SUCCEEDED and vm.at_restart is order:
            self._write(vm, None)

    def _write(self, vm: Vm, order: vrm_pb2.ReconfigureVmOrder | None) -> None:
        vm.at_restart = order
        if order is None:
            self._waiting.discard(vm.number)
            self.core.store.write("DELETE FROM restart_changes WHERE vm_number = ?", (vm.number,))
        else:
            self._waiting.add(vm.number)
            self.core.store.write(
                "INSERT OR REPLACE INTO restart_changes VALUES (?, ?)",
                (vm.number, order.SerializeToString()),
            )
