"""Checks of requests to move a volume, before anything changes."""

from __future__ import annotations

from dataclasses import dataclass

from cluster.roles.vrm.inventory.records import Vm
from cluster.roles.vrm.snapshots.restoring import check_at_rest
from cluster.roles.vrm.volumes.checks import VolumeChecks
from cluster.roles.vrm.volumes.volume_log import FoundVolume
from cluster.rpc.v1.registry_pb2 import HOLD_CAUSE_SPACE
from fusion.base.names import some_of
from fusion.base.reasons import ObstacleKind, blocked_by
from fusion.errors import Refused
from fusion.spec import VolumeSpec
from fusion.storage.local_volumes import why_linked
from fusion.vms.states import VmState


@dataclass(eq=False)
class MoveChecks:
    """Each method raises ``Refused`` with a remedy."""

    checks: VolumeChecks

    def check(self, volume: FoundVolume, array: str) -> None:
        """Check that ``volume`` can move to a datastore of ``array`` now."""
        across = array != volume.spec.array
        if across and volume.vm is not None:
            self.checks.check_not_replicated(volume, volume.vm, "move to another array")
        if volume.vm is not None and volume.vm.is_copy and not across:
            self.checks.check_copy_movable(volume, volume.vm)
            return
        self.checks.check_settled(volume)
        if across and volume.members:
            names = some_of([vm.title for vm in volume.vms])
            raise Refused(
                blocked_by(
                    ObstacleKind.DISKS,
                    f"volume {volume.title} is shared, so it can't move to another array while "
                    f"attached: no single host could pause all its writes; detach it from {names} "
                    "first",
                )
            )
        if across:
            self.checks.check_without_snapshots(volume)
        for vm in volume.vms:
            self.checks.check_unclaimed(vm)
            if across or vm.state is not VmState.HIBERNATED:
                self._check_state(vm, array)
            if across:
                self.checks.check_independent(volume, vm)

    def check_without_links(self, vm: Vm, before: VolumeSpec, after: VolumeSpec) -> None:
        """Check that a move between two hosts separates no linked clone from its image."""
        links = self.checks.core.linked_clones
        if before.host and after.host and (links.is_linked(vm) or links.has_linked_clones(vm)):
            raise Refused(blocked_by(ObstacleKind.DISKS, why_linked(vm.spec)))

    def _check_state(self, vm: Vm, array: str) -> None:
        """Check that ``vm`` runs, is stopped, or is frozen only for want of space."""
        if vm.state is VmState.HIBERNATED:
            raise Refused(
                f"VM {vm.title} is hibernated, with its memory on its array; wake it first"
            )
        full = vm.state is VmState.PAUSED and vm.held == HOLD_CAUSE_SPACE
        if vm.host is None or not (full or vm.state is VmState.RUNNING):
            check_at_rest(vm, "its volumes can only be moved while it is running or stopped")
        elif vm.failing_over or vm.recovering:
            raise Refused(f"VM {vm.title} is being restarted; wait until it is running")
        else:
            self.checks.check_reaches(vm, vm.host, array)
