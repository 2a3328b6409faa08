"""Checks of requests about volumes, before anything changes."""

from __future__ import annotations

from dataclasses import KW_ONLY, dataclass

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.holds import Hold
from cluster.roles.vrm.inventory.records import Host, Vm
from cluster.roles.vrm.snapshots.restoring import check_at_rest
from cluster.roles.vrm.snapshots.snapshot_log import SnapshotLog, VmSnapshot
from cluster.roles.vrm.tasks.tasks import TaskStatus
from cluster.roles.vrm.vms.migration_check import check_not_migrating, check_unprotected
from cluster.roles.vrm.vms.program_check import check_no_data
from cluster.roles.vrm.volumes.snapshot_log import VolumeSnapshotLog
from cluster.roles.vrm.volumes.volume_log import FoundVolume, VolumeLog, VolumeState
from cluster.rpc.v1.registry_pb2 import HOLD_CAUSE_SPACE
from fusion.base.names import some_of
from fusion.base.reasons import ObstacleKind, blocked_by
from fusion.errors import Refused
from fusion.programs.data import NotWithProgram
from fusion.storage.attached_volumes import MAX_VOLUMES, is_first
from fusion.vms.states import VmState


@dataclass(eq=False)
class VolumeChecks:
    """Each method raises ``Refused`` with a remedy."""

    core: Core
    _: KW_ONLY
    volumes: VolumeLog
    snapshots: SnapshotLog
    volume_snapshots: VolumeSnapshotLog

    def check_free(self, volume: FoundVolume) -> None:
        """Check that no VM has ``volume``, and that no order about it is under way."""
        if volume.state is VolumeState.ATTACHED and volume.vms:
            vms = some_of([vm.title for vm in volume.vms])
            raise Refused(f"volume {volume.title} is attached to VM {vms}; detach it first")
        if volume.state is not VolumeState.FREE:
            raise Refused(f"volume {volume.title} is {volume.state}; wait for that to finish")
        self._check_idle(str(volume.id), f"volume {volume.title}")

    def check_changeable(self, volume: FoundVolume) -> None:
        """Check that ``volume`` is free, or that the volumes of its VM can change now."""
        if volume.state is VolumeState.ATTACHED and volume.vm is not None:
            self.check_vm(volume.vm)
        elif volume.members:
            self.check_settled(volume)
            for vm in volume.members:
                if vm.state is VmState.HIBERNATED:  # it wakes with the volume as it is then
                    self.check_unclaimed(vm)
                else:
                    self.check_vm(vm)
        else:
            self.check_free(volume)

    def check_settled(self, volume: FoundVolume) -> None:
        """Check that ``volume`` exists, and that no order about it is under way."""
        creating = volume.vm is not None and volume.vm.state is VmState.CREATING
        if creating or volume.state not in (VolumeState.FREE, VolumeState.ATTACHED):
            state = VolumeState.CREATING if creating else volume.state
            raise Refused(f"volume {volume.title} is {state}; wait for that to finish")
        self._check_idle(str(volume.id), f"volume {volume.title}")

    def check_copy_movable(self, volume: FoundVolume, vm: Vm) -> None:
        """Check that a volume of a copy can move to another datastore of its array."""
        self._check_idle(str(volume.id), f"volume {volume.title}")
        with vm.holds.unbarred():
            vm.holds.check(vm.title, Hold.CHANGE)

    def check_not_replicated(self, volume: FoundVolume, vm: Vm, change: str) -> None:
        """Check that ``volume`` is in no copy for another site, which rules out the ``change``."""
        for snapshot in self._holders(volume, vm):
            for user in self.snapshots.references.users(snapshot.number):
                if user.kind == "copy":
                    raise Refused(
                        blocked_by(
                            ObstacleKind.SETTING,
                            f"volume {volume.title} of VM {vm.title} is replicated with group "
                            f"{user.name}, so it can't {change}; first run 'fusion site protect' "
                            "without the VM",
                        )
                    )

    def check_without_snapshots(self, volume: FoundVolume) -> None:
        """Check that ``volume`` has no snapshots of its own, and that no copy reads it."""
        there = self.volume_snapshots.of_volume(volume.id)
        shown = [snapshot.name for snapshot in there if not snapshot.hidden]
        if shown:
            names = some_of(shown)
            raise Refused(f"volume {volume.title} has snapshots ({names}); delete them first")
        if there:
            raise Refused(f"volume {volume.title} is being copied; wait for that to finish")

    def has_snapshots(self, vm: Vm) -> bool:
        """Return whether a volume of ``vm`` has snapshots of its own."""
        there = {snapshot.volume for snapshot in self.volume_snapshots.all()}
        own = (volume for volume in self.volumes.of_vm(vm) if not volume.spec.shared)
        return bool(there) and any(volume.id in there for volume in own)

    def check_independent(self, volume: FoundVolume, vm: Vm) -> None:
        """Check that no image and no snapshot of ``vm`` binds ``volume`` to its array."""
        if self._reads_image(volume, vm):
            raise Refused(
                blocked_by(
                    ObstacleKind.DISKS,
                    f"VM {vm.title} is a linked clone, so its volumes must stay on the same array "
                    "as their image; detach them to make them independent",
                )
            )
        holders = self._holders(volume, vm)
        if holders:
            names = some_of([each.name for each in holders])
            raise Refused(
                f"volume {volume.title} is in snapshots of VM {vm.title} ({names}), which can't "
                "leave their array; delete them first"
            )

    def _reads_image(self, volume: FoundVolume, vm: Vm) -> bool:
        """Return whether ``volume`` may read the image of a linked clone."""
        return not volume.spec.attachment and self.core.linked_clones.is_linked(vm)

    def _check_unlinkable(self, vm: Vm) -> None:
        """Check that the volumes of a linked clone can get copies of what they read."""
        why = (
            f"VM {vm.title} is a linked clone, so its volumes must first be converted to full "
            "copies"
        )
        if vm.state is not VmState.STOPPED:
            raise Refused(blocked_by(ObstacleKind.DISKS, f"{why}; stop the VM to allow that"))
        if self.snapshots.of_vm(vm) or self.has_snapshots(vm):
            raise Refused(f"{why}, but its snapshots prevent that; delete them")

    def _holders(self, volume: FoundVolume, vm: Vm) -> list[VmSnapshot]:
        """Return the snapshots of ``vm`` that have ``volume``."""
        return [each for each in self.snapshots.of_vm(vm) if each.number > volume.spec.attachment]

    def check_vm_deletable(self, vm: Vm) -> None:
        """Check that no copy reads a volume of ``vm``."""
        volumes = {volume.id: volume for volume in self.volumes.of_vm(vm) if not volume.spec.shared}
        for snapshot in self.volume_snapshots.all():
            if snapshot.copies and snapshot.volume in volumes:
                tasks = some_of([task.id for task in snapshot.copies])
                raise Refused(
                    f"volume {volumes[snapshot.volume].title} of VM {vm.title} is being copied by "
                    f"task {tasks}; wait, or cancel the task"
                )

    def check_vm(self, vm: Vm, *further: str) -> None:
        """Check that the volumes of ``vm`` can change now: it runs or is stopped, and is idle.

        A running one needs its arrays, and ``further`` ones. One that is frozen only for want of
        space counts as running.
        """
        self.check_unclaimed(vm)
        if vm.state is VmState.HIBERNATED:
            raise Refused(f"VM {vm.title} is hibernated with its current volumes; wake it first")
        lacks_space = vm.state is VmState.PAUSED and vm.held == HOLD_CAUSE_SPACE
        if (vm.state is not VmState.RUNNING and not lacks_space) or vm.host is None:
            check_at_rest(vm, "its volumes can only be changed while it is running or stopped")
        else:
            self.check_reaches(vm, vm.host, *further)

    def check_unclaimed(self, vm: Vm) -> None:
        """Check that no task has ``vm``, and that it has no standby."""
        check_not_migrating(vm, self.core.migrations)
        check_unprotected(vm)
        vm.holds.check(vm.title, Hold.CHANGE)
        self._check_idle(vm.id, f"VM {vm.title}")

    def check_reaches(self, vm: Vm, host: Host, *further: str) -> None:
        """Check that ``host`` reaches the arrays of ``vm``, and ``further`` ones."""
        if host.misses((*vm.spec.arrays, *further)):
            raise Refused(
                f"VM {vm.title} is on host {host.name}, which can't reach {some_of(host.missed)}; "
                "migrate the VM, or wait until the host can reach all arrays again"
            )

    def _check_idle(self, entity: str, title: str) -> None:
        for task in self.core.tasks.under_way():
            if task.entity == entity and task.status is TaskStatus.RUNNING:
                raise Refused(
                    f"{title} is busy with task {task.id} ({task.kind}); wait for it to finish"
                )

    def check_attachable(self, vm: Vm, array: str) -> None:
        """Check that ``vm`` can get one more volume, on ``array``."""
        self.check_vm(vm, array)
        if len(vm.spec.volumes) >= MAX_VOLUMES:
            raise Refused(f"VM {vm.title} already has the maximum of {MAX_VOLUMES} volumes")

    def check_detachable(self, volume: FoundVolume, vm: Vm, *, drop_snapshots: bool) -> None:
        """Check that ``volume`` can leave ``vm``, and the snapshots that have it."""
        self.check_not_replicated(volume, vm, "be detached")
        check_no_data(self.core, vm, volume.index, NotWithProgram.DETACH)
        first = is_first(vm.spec, volume.index)
        if first and vm.state is not VmState.STOPPED:
            raise Refused(
                f"volume {volume.title} is the system volume of VM {vm.title}, and its array "
                "decides which host owns the VM; stop the VM first"
            )
        self.check_vm(vm)
        if self._reads_image(volume, vm):
            self._check_unlinkable(vm)
        holders = self._holders(volume, vm)
        for snapshot in holders:
            users = self.snapshots.references.described(snapshot.number)
            if users:
                raise Refused(f"{snapshot.title} includes the volume and is in use by {users}")
        if holders and first:  # its array has their memory
            raise Refused(
                f"volume {volume.title} is the system volume of VM {vm.title}, and the VM's "
                "snapshots depend on it; delete them first"
            )
        if holders and not drop_snapshots:
            names = some_of([each.name for each in holders])
            raise Refused(
                f"volume {volume.title} and its earlier states would be dropped from the "
                f"snapshots that include it ({names}); delete those snapshots, or confirm with "
                f"'fusion volume detach {volume.id} --drop-snapshots'"
            )
