"""Returns of VMs to snapshots. A VM that gets its memory back runs on from the same instant."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import KW_ONLY, dataclass
from functools import partial

from cluster.roles.vrm.agents.array_client import ArrayClient, HomeArrayClient
from cluster.roles.vrm.agents.client import AgentClient
from cluster.roles.vrm.agents.stale_copies import StaleCopies
from cluster.roles.vrm.availability.fencing import Fencing
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.hibernation.orders import Hibernation
from cluster.roles.vrm.inventory.holds import Hold
from cluster.roles.vrm.inventory.records import Vm
from cluster.roles.vrm.snapshots.clients import SnapshotArrays
from cluster.roles.vrm.snapshots.orders import RESTORE, SnapshotOrders
from cluster.roles.vrm.snapshots.snapshot_log import SnapshotLog, SnapshotState, VmSnapshot
from cluster.roles.vrm.tasks.tasks import Task, TaskStatus
from cluster.roles.vrm.vms.migration_check import check_not_migrating, check_unprotected
from cluster.roles.vrm.vms.sharing_check import NotForMembers, check_no_member
from cluster.rpc.v1 import common_pb2
from fusion.base.reasons import caused_by
from fusion.errors import FusionError, Refused
from fusion.policy.memory_snapshots import changed_hardware
from fusion.programs.data import DataStep
from fusion.vms.states import VmState

#: Second word of the mode of a task whose VM has its memory back and only has to wake.
_WAKES = "wakes"

#: States of a VM that can be returned to a snapshot with its memory.
_RESTORABLE = (VmState.RUNNING, VmState.PAUSED, VmState.STOPPED, VmState.HIBERNATED)


@dataclass(eq=False)
class SnapshotRestores:
    """Returns VMs to snapshots.

    A restore with memory ends the VM's present copy. It makes the VM a hibernated one, whose image
    is the memory of the snapshot, and wakes it.
    """

    core: Core
    _: KW_ONLY
    log: SnapshotLog
    orders: SnapshotOrders
    arrays: SnapshotArrays
    locks: ArrayClient
    home_arrays: HomeArrayClient
    agents: AgentClient
    copies: StaleCopies
    hibernation: Hibernation
    retry_s: float

    def __post_init__(self) -> None:
        self._fencing = Fencing(self.core, arrays=self.locks, retry_s=self.retry_s)

    # Checks

    def check(self, snapshot: VmSnapshot, *, memory: bool) -> None:
        """Raise ``Refused`` if the VM cannot return to ``snapshot`` now."""
        vm = snapshot.vm
        check_no_member(vm, NotForMembers.SNAPSHOT)
        check_not_migrating(vm, self.core.migrations)
        vm.holds.check(vm.title, Hold.CHANGE)
        if vm.has_lost_volume:
            raise Refused(
                f"VM {vm.title} can't be restored: {vm.unserved}, along with its snapshots"
            )
        if not memory:
            check_at_rest(vm, "stop it first, because only its disks would be restored")
            return
        if vm.state not in _RESTORABLE:
            raise Refused(f"VM {vm.title} is {vm.state}; wait until it is running or stopped")
        if vm.failing_over or vm.recovering or vm.operation is not None:
            raise Refused(f"VM {vm.title} is about to change state; wait until it has")
        check_unprotected(vm)
        other = ", ".join(changed_hardware(vm.spec, snapshot.spec or vm.spec))
        if other:
            raise Refused(
                f"VM {vm.title} no longer has the settings that the memory in snapshot "
                f"{snapshot.name} requires: {other}; change them back, or restore only the disks "
                f"('fusion vm snapshot restore {vm.name} {snapshot.name} --without-memory')"
            )

    # The procedure

    async def restore(self, snapshot: VmSnapshot, task: Task, *, memory: bool) -> None:
        """Begin a restore if all arrays have their pieces; from then on it is only finished."""
        vm, reason = snapshot.vm, await self._missing(snapshot, memory=memory)
        vm.holds.drop(task)
        try:
            self.check(snapshot, memory=memory)
        except Refused as refusal:  # it has changed meanwhile
            reason = reason or str(refusal)
        if reason:
            self.core.outcomes.fail(
                task, caused_by(f"VM {vm.title} was not changed: {reason}", reason), vm
            )
            with suppress(FusionError):
                await self._follow_data(snapshot, DataStep.GIVE_UP)
            return
        host = vm.host
        self._begin(snapshot, task, memory=memory)
        is_off = host is None
        if host is not None:
            with suppress(FusionError):  # then it discards the copy when it returns
                state = (await self.agents.stop(host, vm, common_pb2.STOP_MODE_FORCE)).state
                is_off = state is VmState.STOPPED
            self.copies.discard(host)
        await self.finish(snapshot, task, is_off=is_off)

    async def _missing(self, snapshot: VmSnapshot, *, memory: bool) -> str:
        """Return which part of ``snapshot`` cannot be read, if there is one."""
        vm = snapshot.vm
        try:
            for array in snapshot.arrays:
                use = (await self.arrays.uses(array, vm.number)).get(snapshot.number)
                if use is None:
                    return f"storage {array} doesn't have any of the snapshot's data"
                if memory and array == vm.spec.arrays[0] and not use.memory:
                    return f"storage {array} is missing some of its memory"
            await self._follow_data(snapshot, DataStep.PREPARE)
        except FusionError as failure:
            return str(failure)
        return ""

    async def _follow_data(self, snapshot: VmSnapshot, step: DataStep) -> None:
        await self.core.program_data.carry_out(snapshot.data_order(step))

    def _begin(self, snapshot: VmSnapshot, task: Task, *, memory: bool) -> None:
        """Take the VM from its host or its image, and store the epochs of the restore."""
        vm = snapshot.vm
        vm.holds.take(task, Hold.PLACE)
        with self.core.store.transaction():
            if vm.host is not None:
                self.copies.mark(vm.host, vm)  # reports that are under way still have it
            self.core.inventory.vm_states.take_down(vm)
            image_epoch = self.core.inventory.epochs.reserve_epochs(vm)[0] if memory else 0
            self.log.begin_restore(snapshot, image_epoch)

    async def finish(self, snapshot: VmSnapshot, task: Task, *, is_off: bool = False) -> None:
        """Return all volumes once no copy can write, and then give the VM its memory.

        If the VM ``is_off`` for certain, no guest is left that could use a lease.
        """
        vm = snapshot.vm
        home, image_epoch = vm.spec.arrays[0], self.log.image_epoch(vm.number)
        read_epoch = partial(self.home_arrays.epoch, vm)
        if not image_epoch or await self.orders.insist(snapshot, home, read_epoch) != image_epoch:
            if is_off:
                await self._fencing.bar(vm)
            else:
                await self._fencing.fence(vm)
            restore_data = partial(self._follow_data, snapshot, DataStep.RESTORE)
            await self.orders.insist(snapshot, home, restore_data)
            for array in snapshot.arrays:
                epoch = image_epoch if array == home else 0
                await self.orders.insist(
                    snapshot, array, partial(self.arrays.revert, array, snapshot, epoch)
                )
        if not image_epoch:
            with self.core.store.transaction():
                self.log.set_state(snapshot, SnapshotState.READY)
                text = f"VM {vm.title} was restored to snapshot {snapshot.name}"
                self.core.outcomes.succeed(task, text, vm)
            vm.holds.drop(task)
            return
        await self.orders.insist(snapshot, home, partial(self._hand_over, snapshot, image_epoch))
        with self.core.store.transaction():
            self.log.set_state(snapshot, SnapshotState.READY)
            self.core.inventory.vm_states.hibernate(vm, image_epoch, snapshot.cpu_generation)
            self.core.tasks.set_mode(task, f"{snapshot.number} {_WAKES}")
        vm.holds.drop(task)
        await self.wake(snapshot, task)

    async def wake(self, snapshot: VmSnapshot, task: Task) -> None:
        """Wake the VM from the memory of ``snapshot``, and end ``task``."""
        vm, request_id = snapshot.vm, f"wake for {task.id}"
        wake, reason = self.core.tasks.of_request(request_id), ""
        try:
            wake = wake or self.hibernation.wake(vm, request_id)
            await self.core.tasks.wait_until_ended(wake)
            reason = "" if wake.status is TaskStatus.SUCCEEDED else wake.reason
        except FusionError as refusal:
            reason = str(refusal)
        if reason:
            why = f"VM {vm.title} was restored to snapshot {snapshot.name}, but failed to wake"
            self.core.outcomes.fail(task, caused_by(f"{why}: {reason}", reason), vm)
        else:
            text = f"VM {vm.title} resumed from snapshot {snapshot.name}"
            self.core.outcomes.succeed(task, text, vm)

    async def _hand_over(self, snapshot: VmSnapshot, image_epoch: int) -> None:
        """Have the home array make the memory valid. Raises ``FusionError`` until it has."""
        vm = snapshot.vm
        reply = await self.home_arrays.hand_over(vm, snapshot.epoch, image_epoch)
        if not reply.granted:
            raise Refused(
                f"VM {vm.title} is at epoch {reply.epoch} on its array, and has no memory image "
                "there"
            )


def has_memory_back(kind: str, mode: str) -> bool:
    """Return whether a task is a restore that has given its VM the memory of the snapshot."""
    return kind == RESTORE and mode.endswith(_WAKES)


def check_at_rest(vm: Vm, hint: str) -> None:
    """Raise ``Refused`` unless ``vm`` is stopped, and nothing is about to start it."""
    if vm.state is not VmState.STOPPED:
        raise Refused(f"VM {vm.title} is {vm.state}; {hint}")
    if vm.failing_over or vm.recovering or vm.operation is not None or vm.host is not None:
        raise Refused(f"VM {vm.title} may be about to start; wait until it is running or stopped")
