"""Checks of requests to attach and detach shared volumes, before anything changes."""

from __future__ import annotations

from dataclasses import KW_ONLY, dataclass

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Vm
from cluster.roles.vrm.vms.sharing_check import NotForMembers, check_no_member
from cluster.roles.vrm.volumes.checks import VolumeChecks
from cluster.roles.vrm.volumes.procedure import ATTACH, DETACH
from cluster.roles.vrm.volumes.volume_log import FoundVolume, VolumeLog, VolumeState
from fusion.base.names import some_of
from fusion.base.reasons import ObstacleKind, blocked_by
from fusion.errors import InvalidInput, Refused
from fusion.storage.attached_volumes import MAX_VOLUMES, is_first
from fusion.storage.shared_volumes import MAX_MEMBERS
from fusion.vms.states import VmState

_FIRST = "the first volume's array decides which host owns the VM"


@dataclass(eq=False)
class SharingChecks:
    """Each method raises ``Refused`` with a remedy. Orders for different VMs may overlap."""

    core: Core
    _: KW_ONLY
    log: VolumeLog
    checks: VolumeChecks

    def __post_init__(self) -> None:
        self.core.hooks.check_standby.follow(lambda vm: check_no_member(vm, NotForMembers.STANDBY))

    def check_joinable(self, volume: FoundVolume, vm: Vm, *, launching: bool) -> None:
        """Check that a shared volume can be attached to one more VM."""
        self._check_ready(volume, vm)
        if vm in volume.members:
            raise Refused(f"volume {volume.title} is already attached to VM {vm.title}")
        if len(volume.members) + len(self.log.moving_shares(volume.id)) >= MAX_MEMBERS:
            raise Refused(
                f"volume {volume.title} is already attached to the maximum of {MAX_MEMBERS} VMs"
            )
        if not vm.spec.volumes:
            raise Refused(
                f"volume {volume.title} is shared, so it cannot be the first volume of VM "
                f"{vm.title}: {_FIRST}; attach another one first"
            )
        if vm.spec.fault_tolerance is not None:
            raise Refused(
                blocked_by(
                    ObstacleKind.SETTING,
                    f"VM {vm.title} is protected by a standby, and a takeover would repeat writes "
                    f"that may conflict by then; run 'fusion vm unprotect {vm.name}' first",
                )
            )
        self.core.hooks.check_member(vm)
        # After a restart of the VRM, the VMs of a launch count as about to start.
        waits = launching and vm.state is VmState.STOPPED and vm.holds.free
        if not waits or len(vm.spec.volumes) >= MAX_VOLUMES:
            self.checks.check_attachable(vm, volume.spec.array)

    def leaving_vm(self, volume: FoundVolume, vm: Vm | None) -> Vm:
        """Return the VM that can lose a shared volume now: ``vm``, or else the only one."""
        if vm is None and len(volume.members) > 1:
            names = some_of([each.name for each in volume.members])
            raise InvalidInput(
                f"vm: volume {volume.title} is shared by {names}; specify one of them"
            )
        if vm is None and not volume.members:
            raise Refused(f"volume {volume.title} is {volume.state}, so there is nothing to detach")
        vm = vm or volume.members[0]
        self._check_ready(volume, vm)
        self.log.member(volume, vm)
        self.checks.check_vm(vm)
        return vm

    def check_keeps_first(self, volume: FoundVolume, vm: Vm) -> None:
        """Check that no shared volume becomes the first one of ``vm`` if ``volume`` leaves."""
        rest = vm.spec.volumes[1:] if is_first(vm.spec, volume.index) else ()
        if rest and rest[0].shared:
            raise Refused(
                f"shared volume {rest[0].name or rest[0].id} would become the first volume of VM "
                f"{vm.title}, and {_FIRST}; detach the shared volume first"
            )

    def _check_ready(self, volume: FoundVolume, vm: Vm) -> None:
        """Check that the volume exists, and that only attachments to other VMs are changing."""
        moving = self.log.get(volume.id, vm.number)
        if moving is not None:
            raise Refused(
                f"volume {volume.title} is {moving.state} on VM {vm.title}; wait for that to finish"
            )
        if volume.state in (VolumeState.CREATING, VolumeState.DELETING):
            raise Refused(f"volume {volume.title} is {volume.state}; wait for that to finish")
        for task in self.core.tasks.under_way():
            if task.entity == str(volume.id) and task.kind not in (ATTACH, DETACH):
                busy = f"volume {volume.title} is busy with task {task.id} ({task.kind})"
                raise Refused(f"{busy}; wait for it to finish")
