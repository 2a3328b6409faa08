"""Orders about snapshots of VMs: each is stored first, and finished or undone after a restart.

Arrays compare epochs, so that no order can damage a VM that runs: a piece is taken only at the
epoch of the order, and volumes return to a snapshot only at an epoch that no host has.
"""

from __future__ import annotations

from dataclasses import KW_ONLY, dataclass

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.holds import Hold
from cluster.roles.vrm.inventory.records import Host, Vm
from cluster.roles.vrm.snapshots.clients import SnapshotArrays
from cluster.roles.vrm.snapshots.orders import CREATE, DELETE, RESTORE, SnapshotOrders
from cluster.roles.vrm.snapshots.references import ImageUser
from cluster.roles.vrm.snapshots.restoring import SnapshotRestores, check_at_rest, has_memory_back
from cluster.roles.vrm.snapshots.snapshot_log import SnapshotLog, SnapshotState, VmSnapshot
from cluster.roles.vrm.snapshots.taking import SnapshotTaking
from cluster.roles.vrm.tasks.events import Severity
from cluster.roles.vrm.tasks.kinds import RESTARTED
from cluster.roles.vrm.tasks.tasks import Task
from cluster.roles.vrm.vms.migration_check import check_not_migrating, check_unprotected
from cluster.roles.vrm.vms.sharing_check import NotForMembers, check_no_member
from fusion.base.reasons import ObstacleKind, blocked_by, caused_by
from fusion.errors import FusionError, InvalidInput, Refused
from fusion.policy.memory_snapshots import check_size, should_be_idle
from fusion.vms.rules import check_snapshot_name
from fusion.vms.states import VmState

#: Kind of events with advice for the time in which memory is stored.
ADVICE = "vm.snapshot-advice"


@dataclass(eq=False)
class VmSnapshots:
    """Creates, restores and deletes snapshots, with one order per VM at a time."""

    core: Core
    _: KW_ONLY
    log: SnapshotLog
    orders: SnapshotOrders
    taking: SnapshotTaking
    restores: SnapshotRestores
    arrays: SnapshotArrays

    def __post_init__(self) -> None:
        for kind in (CREATE, RESTORE, DELETE):
            self.core.kinds.register(kind, self._resume, self.cancel)

    # Requests

    def create(
        self, vm: Vm, name: str, request_id: str, *, memory: bool = False, consistent: bool = False
    ) -> Task:
        """Take a snapshot of a running or stopped VM. Raises ``InvalidInput`` and ``Refused``.

        With ``memory``, the VM has to run. Before a ``consistent`` one, the guest writes to its
        volumes what it has in memory only; that is left out with memory, and if the VM is stopped.
        """
        check_snapshot_name(name)
        if self.log.named(vm, name) is not None:
            raise InvalidInput(
                f"name: VM {vm.title} already has a snapshot named {name}; choose another name"
            )
        host = self._check_source(vm, memory=memory)
        flushes = consistent and host is not None and not memory
        with self.core.store.transaction():
            snapshot = self.log.add(vm, name, memory=memory, consistent=flushes)
            task = self.orders.open(CREATE, snapshot, request_id)
        if host is not None:
            vm.holds.take(task, Hold.CHANGE)
            self.core.tasks.unlock(task)
            if memory and should_be_idle(vm.spec):
                text = (
                    f"VM {vm.title} should be idle during the snapshot, because it has "
                    f"{len(vm.spec.vnics)} NICs"
                )
                self.core.events.emit_about(vm, Severity.INFO, ADVICE, text, task=task)
        self.core.spawn(self._create(snapshot, task, host))
        return task

    async def take_hidden(
        self, vm: Vm, user: ImageUser, *, memory: bool = False, task: Task | None = None
    ) -> VmSnapshot:
        """Take a snapshot that operators do not see, with a reference by ``user``.

        It lasts until ``release`` for its last user. Raises ``Refused``, with no snapshot then.
        The VM does not migrate or change meanwhile, if ``task`` is that of the caller.
        """
        host = self._check_source(vm, memory=memory)
        with self.core.store.transaction():
            snapshot = self.log.add(vm, f"for {user}", memory=memory, hidden=True)
            self.log.references.add(snapshot.number, user)
        if task is not None:
            vm.holds.take(task, Hold.CHANGE)
            self.core.spawn(self._end_with(task, vm))
        with self.orders.hidden(vm):
            snapshot, reason = await self.taking.take(snapshot, host)
        if task is not None:
            vm.holds.drop(task)
        if reason:
            self.release(snapshot, user)
            raise Refused(caused_by(f"failed to take a snapshot: {reason}", reason))
        self.log.complete(snapshot)
        return snapshot

    async def _end_with(self, task: Task, vm: Vm) -> None:
        """Let ``vm`` migrate and change again once ``task`` has ended, even before its snapshot."""
        await self.core.tasks.wait_until_ended(task)
        vm.holds.drop(task)

    def release(self, snapshot: VmSnapshot, user: ImageUser) -> None:
        """Remove the reference of ``user``; a hidden snapshot is deleted with its last one."""
        references, number = self.log.references, snapshot.number
        with self.core.store.transaction():
            references.remove(number, user)
            unused = snapshot.hidden and not references.users(number)
            if not unused or snapshot.state is SnapshotState.DELETING:
                return
            self.log.set_state(snapshot, SnapshotState.DELETING)
        self.core.spawn(self.orders.drop(snapshot))

    def release_all(self, user: ImageUser) -> None:
        """Remove all references of ``user``."""
        for snapshot in map(self.log.get, self.log.references.images(user)):
            if snapshot is not None:
                self.release(snapshot, user)

    def restore(self, vm: Vm, name: str, request_id: str, *, without_memory: bool = False) -> Task:
        """Return a VM to a snapshot. Raises ``NotFound`` and ``Refused``.

        If that has memory, the VM runs on from there. Otherwise, and ``without_memory``, it has to
        be stopped, and its next start boots.
        """
        self.orders.check_free(vm)
        snapshot = self.log.ready(vm, name)
        memory = snapshot.memory and not without_memory
        self.restores.check(snapshot, memory=memory)
        with self.core.store.transaction():
            task = self.orders.open(RESTORE, snapshot, request_id)
        on_host = vm.state in (VmState.RUNNING, VmState.PAUSED)
        vm.holds.take(task, Hold.CHANGE if on_host else Hold.PLACE)
        self.core.spawn(self.restores.restore(snapshot, task, memory=memory))
        return task

    def delete(self, vm: Vm, name: str, request_id: str) -> Task:
        """Delete a snapshot. Raises ``NotFound`` and ``Refused``."""
        self.orders.check_free(vm)
        snapshot = self.log.ready(vm, name)
        users = self.log.references.described(snapshot.number)
        if users:
            raise Refused(f"{snapshot.title} is the base image for {users}; delete those first")
        with self.core.store.transaction():
            task = self.orders.open(DELETE, snapshot, request_id)
            self.log.set_state(snapshot, SnapshotState.DELETING)
        self.core.spawn(self.orders.drop(snapshot))
        return task

    async def cancel(self, task: Task) -> None:
        """Undo a snapshot of a running VM. Raises ``Refused`` if it is too late."""
        self.core.tasks.check_cancellable(task)
        snapshot = self.orders.snapshot_of(task)
        assert snapshot is not None  # it is removed only after the end of the task
        self._end_creation(snapshot, task, "", cancelled=True)

    async def stored_bytes(self, vm: Vm) -> dict[int, int] | None:
        """Return the space of each snapshot by number; ``None`` if an array does not answer."""
        total: dict[int, int] = {}
        try:
            for array in vm.spec.arrays:
                for number, use in (await self.arrays.uses(array, vm.number)).items():
                    total[number] = total.get(number, 0) + use.stored_bytes
        except FusionError:
            return None
        return total

    # Creation

    def _check_source(self, vm: Vm, *, memory: bool) -> Host | None:
        """Return the host of a VM of which a snapshot can be taken, ``None`` if it is stopped."""
        check_no_member(vm, NotForMembers.SNAPSHOT)
        self.orders.check_free(vm)
        check_not_migrating(vm, self.core.migrations)
        check_unprotected(vm)
        vm.holds.check(vm.title, Hold.CHANGE)
        if not vm.spec.volumes:
            raise Refused(
                blocked_by(
                    ObstacleKind.DISKS,
                    f"VM {vm.title} has no volumes, so there is nothing to snapshot",
                )
            )
        if vm.state is not VmState.RUNNING or vm.host is None:
            if memory:
                raise Refused(f"VM {vm.title} is {vm.state}; only running VMs have memory to save")
            check_at_rest(vm, "only running or stopped VMs can be snapshotted")
            return None
        if memory and vm.spec.passthrough_gpu:
            raise Refused(
                blocked_by(
                    ObstacleKind.DEVICE,
                    f"VM {vm.title} uses its host's {vm.spec.gpu} GPU, and GPU memory can't be "
                    "saved; take a snapshot without memory",
                )
            )
        if memory:
            check_size(vm.spec, vm.host.spec.dom0)
        return vm.host

    async def _create(self, snapshot: VmSnapshot, task: Task, host: Host | None) -> None:
        snapshot, reason = await self.taking.take(snapshot, host, task)
        if not task.ended:  # else it was cancelled
            self._end_creation(snapshot, task, reason)

    def _end_creation(
        self, snapshot: VmSnapshot, task: Task, reason: str, *, cancelled: bool = False
    ) -> None:
        """End the order of a snapshot that is complete, unless there is a ``reason``."""
        vm = snapshot.vm
        vm.holds.drop(task)
        with self.core.store.transaction():
            if not reason and not cancelled:
                self.log.complete(snapshot)
                self.core.outcomes.succeed(task, f"{snapshot.title} was taken", vm)
                return
            self.log.give_up(snapshot)
            if cancelled:
                self.core.outcomes.end_cancelled(task, f"{snapshot.title} was cancelled", vm)
            else:
                self.core.outcomes.fail(
                    task, caused_by(f"failed to take {snapshot.title}: {reason}", reason), vm
                )
        self.core.spawn(self.orders.drop(snapshot))

    # After a restart of the VRM

    def _resume(self, task: Task) -> None:
        """Continue a restore or deletion, or end a task that has changed nothing."""
        snapshot = self.orders.snapshot_of(task)
        if snapshot is None:
            self.core.tasks.fail(task, f"{RESTARTED}, and VM {task.entity_name} is gone")
            return
        vm = snapshot.vm
        self.orders.resume(vm, task)
        if task.kind == DELETE:
            pass  # ``finish_deletions`` drops it
        elif has_memory_back(task.kind, task.mode):
            self.core.spawn(self.restores.wake(snapshot, task))
        elif snapshot.state is SnapshotState.RESTORING:
            vm.holds.take(task, Hold.PLACE)
            self.core.spawn(self.restores.finish(snapshot, task))
        else:
            self.core.outcomes.fail(task, f"{RESTARTED} before the task finished; try again", vm)

    def finish_deletions(self) -> None:
        """Drop the snapshots that were being taken or deleted when the VRM ended."""
        for snapshot in self.log.all():
            if snapshot.state is SnapshotState.DELETING:
                self.core.spawn(self.orders.drop(snapshot))
