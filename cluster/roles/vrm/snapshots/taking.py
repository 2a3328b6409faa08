"""Taking of snapshots, of running and of stopped VMs, until everything is durable."""

from __future__ import annotations

from dataclasses import KW_ONLY, dataclass

from cluster.roles.vrm.agents.array_client import ArrayClient
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Host
from cluster.roles.vrm.snapshots.clients import ArraysSlow, SnapshotArrays, SnapshotHosts
from cluster.roles.vrm.snapshots.orders import SnapshotOrders
from cluster.roles.vrm.snapshots.snapshot_log import SnapshotLog, SnapshotState, VmSnapshot
from cluster.roles.vrm.tasks.tasks import Task
from cluster.rpc.v1 import agent_pb2
from fusion.base.reasons import typed_reason
from fusion.errors import FusionError, Refused
from fusion.hosts.states import HostState
from fusion.programs.data import DataStep
from fusion.vms.states import VmState

#: Times between attempts to take a snapshot of a running VM whose arrays are slow.
GAPS_S = (0.5, 1.0, 2.0, 3.0, 4.0, 5.0, 5.0, 5.0, 5.0)

CANCELLED = "it was cancelled"


@dataclass(eq=False)
class SnapshotTaking:
    """Has hosts and arrays take snapshots. After a failure, arrays may have pieces of them."""

    core: Core
    _: KW_ONLY
    log: SnapshotLog
    orders: SnapshotOrders
    hosts: SnapshotHosts
    arrays: SnapshotArrays
    locks: ArrayClient

    async def take(
        self, snapshot: VmSnapshot, host: Host | None, task: Task | None = None
    ) -> tuple[VmSnapshot, str]:
        """Take ``snapshot`` of a VM on ``host``, or of a stopped one, in up to 10 attempts.

        Returns the snapshot of the last attempt, and why it failed, if so. ``task`` gets the
        progress.
        """
        vm, gaps_s = snapshot.vm, iter(GAPS_S)
        while True:
            try:
                await self.core.program_data.carry_out(snapshot.data_order(DataStep.EXPECT))
                await self._attempt(snapshot, host, task)
                if snapshot.state is SnapshotState.CREATING:
                    await self.core.program_data.carry_out(snapshot.data_order(DataStep.TAKE))
                return snapshot, f"VM {vm.title} was deleted" if vm.deleted else ""
            except ArraysSlow as slow:
                reason, gap_s = str(slow), next(gaps_s, None)
            except FusionError as failure:
                return snapshot, str(failure)
            if gap_s is None:
                return snapshot, reason
            if task is not None:
                self.core.tasks.set_wait_reason(task, f"waiting to retry: {reason}")
            await self.core.clock.sleep(gap_s)
            if snapshot.state is not SnapshotState.CREATING:
                return snapshot, CANCELLED
            if vm.state is not VmState.RUNNING or vm.epoch != snapshot.epoch:
                return snapshot, f"{reason}, and now the VM is {vm.state}"
            snapshot = self._repeat(snapshot, task)

    def _repeat(self, failed: VmSnapshot, task: Task | None) -> VmSnapshot:
        """Return a snapshot for the next attempt: arrays may have pieces of the last one."""
        with self.core.store.transaction():
            snapshot = self.log.repeat(failed)
            if task is not None:
                self.core.tasks.set_mode(task, str(snapshot.number))
        self.core.spawn(self.orders.drop(failed))
        return snapshot

    async def _attempt(self, snapshot: VmSnapshot, host: Host | None, task: Task | None) -> None:
        """Raises ``ArraysSlow`` if another attempt may succeed, or any other ``FusionError``."""
        if host is None:
            await self._take_at_rest(snapshot)
            return
        incarnation = host.incarnation
        await self.hosts.take(host, incarnation, snapshot)
        if task is not None:
            self.core.tasks.set_wait_reason(task, "")
        if snapshot.memory:
            await self._wait_for_memory(snapshot, host, incarnation, task)

    async def _take_at_rest(self, snapshot: VmSnapshot) -> None:
        """Have all arrays bar older epochs, and then take their pieces: nothing is written between.

        A start has a higher epoch, and ends the attempt.
        """
        vm = snapshot.vm
        try:
            for array in vm.spec.arrays:
                await self.locks.fence(array, {vm.number: snapshot.epoch})
            for array in vm.spec.arrays:
                await self.arrays.take(array, snapshot)
        except Refused:
            if vm.epoch != snapshot.epoch:
                raise Refused(
                    "the VM was started before all arrays had taken the snapshot"
                ) from None
            raise

    async def _wait_for_memory(
        self, snapshot: VmSnapshot, host: Host, incarnation: int, task: Task | None
    ) -> None:
        """Return once the array has all of the memory. Raises ``FusionError`` if it never will."""
        while snapshot.state is SnapshotState.CREATING:
            lost = host.state is HostState.FAULTY or host.incarnation != incarnation
            if lost or host.incarnation <= host.ended or snapshot.vm.epoch != snapshot.epoch:
                raise Refused(f"host {host.name} lost the VM before its memory was saved")
            progress = await self.hosts.follow(host, snapshot)
            if progress is None:
                await self.core.clock.sleep(self.core.interval_s)
                continue
            if task is not None and progress.total_bytes:
                self.core.tasks.progress(task, progress.done_bytes / progress.total_bytes)
            if progress.outcome == agent_pb2.IMAGE_ORDER_OUTCOME_DONE:
                return
            if progress.outcome == agent_pb2.IMAGE_ORDER_OUTCOME_FAILED:
                raise Refused(typed_reason(progress.reason, progress.lacks_room))
        raise Refused(CANCELLED)
