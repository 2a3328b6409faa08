"""Moves of volumes to other datastores, which keep their identity.

An array moves a volume among its own datastores in one step, with its snapshots, whatever its VM
does. Another array gets a copy first: from the host if the VM runs (``live_moves.py``), or else
from the VRM. Once the outcome is stored, the original or the copy is deleted, however long that
takes. Either move begins with the time for its data (``used_data.py``).
"""

from __future__ import annotations

from collections import Counter
from dataclasses import KW_ONLY, dataclass, replace
from functools import partial
from itertools import product

from cluster.roles.vrm.agents.array_client import ArrayUnavailable
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.holds import Hold
from cluster.roles.vrm.inventory.records import Vm
from cluster.roles.vrm.tasks.kinds import RESTARTED
from cluster.roles.vrm.tasks.tasks import Task
from cluster.roles.vrm.volumes.clients import VolumeArrays
from cluster.roles.vrm.volumes.copies import CANCELLED, CopyOrder, VolumeCopies
from cluster.roles.vrm.volumes.live_moves import LiveMoves
from cluster.roles.vrm.volumes.move_checks import MoveChecks
from cluster.roles.vrm.volumes.move_order import MoveOrder
from cluster.roles.vrm.volumes.plugging import VolumePlugging
from cluster.roles.vrm.volumes.repetition import Repetition
from cluster.roles.vrm.volumes.room import Room
from cluster.roles.vrm.volumes.snapshot_log import VolumeSnapshotLog
from cluster.roles.vrm.volumes.snapshots import VolumeSnapshots
from cluster.roles.vrm.volumes.used_data import UsedDataCopies
from cluster.roles.vrm.volumes.volume_log import FoundVolume, LooseVolume, VolumeLog, VolumeState
from cluster.runtime.hooks import Event
from cluster.runtime.interruption import Interruption
from fusion.base.reasons import caused_by
from fusion.errors import FusionError, NotFound, Refused
from fusion.spec import VolumeSpec
from fusion.storage.data_copies import timed_bytes
from fusion.vms.states import VmState

#: Kind of the tasks.
MIGRATE = "volume.migrate"

#: Prometheus sees the first increase of a counter only if it has scraped it before.
_TOTALS = tuple(product(("live", "copy", "on-array"), ("succeeded", "failed", "cancelled")))


@dataclass(eq=False)
class VolumeMoves:
    """Carries out orders that have passed its ``checks``, each for one task."""

    core: Core
    _: KW_ONLY
    log: VolumeLog
    snapshot_log: VolumeSnapshotLog
    snapshots: VolumeSnapshots
    copies: VolumeCopies
    checks: MoveChecks
    live: LiveMoves
    used_data: UsedDataCopies
    room: Room
    plugging: VolumePlugging
    arrays: VolumeArrays
    repetition: Repetition

    def __post_init__(self) -> None:
        self._copying: dict[Task, tuple[FoundVolume, Interruption]] = {}
        #: Moves that have ended since the start of the VRM, by way and outcome.
        self.totals: Counter[tuple[str, str]] = Counter(dict.fromkeys(_TOTALS, 0))
        #: A volume is on another array now, while the original still exists.
        self.moved = Event[[FoundVolume, MoveOrder]]()
        self.core.kinds.register(MIGRATE, self._resume, self.cancel)

    def begin(self, found: FoundVolume, target: VolumeSpec, task: Task) -> None:
        """Store an order with its task, within a transaction, and begin it."""
        vm = found.vm
        order = MoveOrder(
            volume=str(found.id),
            array=found.spec.array,
            to_array=target.array,
            datastore=target.datastore,
            to_host=target.host,
            content=self.core.store.raise_counter("snapshot", by=2) - 1,
            data_left_bytes=timed_bytes(found.spec, found.spec.data_bytes),
        )
        if order.across and vm is not None and vm.host is not None:
            order = self.live.reserve(order, vm, vm.host)
        elif order.across:
            snapshot = self.snapshot_log.add(found.id, found.spec, "", hidden=True)
            snapshot.copies.append(task)
            order = replace(order, snapshot=snapshot.number)
        self.core.tasks.set_mode(task, order.packed())
        self._hold(found, order, task)
        self._start(found, order, task)

    def _start(self, found: FoundVolume, order: MoveOrder, task: Task) -> None:
        if order.across or order.data_left_bytes:
            self._allow_cancelling(found, task)
        move = self._move_across if order.across else self._move_within
        self.core.spawn(move(found, order, task))

    async def cancel(self, task: Task) -> None:
        """Leave a volume where it is. Raises ``Refused`` if it is too late."""
        self.core.tasks.check_cancellable(task)
        found, interruption = self._copying[task]
        order = self._update(task, replace(MoveOrder.of(task), cancelled=True))
        interruption.interrupt(Refused(CANCELLED))
        if found.vm is not None:
            await self.live.cancel(found.vm, order)

    def _hold(self, found: FoundVolume, order: MoveOrder, task: Task) -> None:
        """Hold the VMs of a volume for as long as the order concerns them."""
        for vm in found.vms:
            if order.decided and order.leftover_array not in vm.spec.arrays:
                vm.holds.drop(task)  # that array may be silent for long
            elif order.across or order.to_host or vm.state is VmState.HIBERNATED:
                vm.holds.take(task, Hold.CHANGE | Hold.PLACE)
            else:
                vm.holds.take(task, Hold.CHANGE)

    def _allow_cancelling(self, found: FoundVolume, task: Task) -> None:
        self._copying[task] = found, Interruption()
        self.core.tasks.unlock(task)

    def _end_cancelling(self, task: Task) -> None:
        self._copying.pop(task, None)
        self.core.tasks.lock(task)

    def _update(self, task: Task, order: MoveOrder) -> MoveOrder:
        self.core.tasks.set_mode(task, order.packed())
        return order

    # On one array

    async def _move_within(self, found: FoundVolume, order: MoveOrder, task: Task) -> None:
        """Have one array move a volume to another of its datastores."""
        # Only the array knows what disk loads have written.
        while not (order.data_left_bytes or order.has_room):
            try:
                if not await self.used_data.count(found, attempts=1):
                    break
            except ArrayUnavailable as silence:
                self.core.tasks.set_wait_reason(task, f"waiting: {silence}")
                await self.core.clock.sleep(self.repetition.retry_s)
            else:
                order = replace(order, data_left_bytes=1)
                self._allow_cancelling(found, task)
        if order.data_left_bytes and (failure := await self._copy_within(found, order, task)):
            self._end(found, replace(MoveOrder.of(task), failure=failure), task)
            return
        while True:
            try:
                await self.arrays.move(found.id, order.array, order.datastore, order.content)
                break
            except ArrayUnavailable as silence:  # it may have moved the volume
                self.core.tasks.set_wait_reason(task, f"waiting: {silence}")
                await self.core.clock.sleep(self.repetition.retry_s)
            except FusionError as refusal:
                self._end(found, replace(order, failure=str(refusal)), task)
                return
        if found.vm is not None:  # a copy that has arrived meanwhile may have changed it
            found = next((e for e in self.log.of_vm(found.vm) if e.id == found.id), found)
        with self.core.store.transaction():
            there = replace(found.spec, id=found.id, datastore=order.datastore, host=order.to_host)
            self.log.configure(found, there)
        for vm in found.vms:
            await self.plugging.settle(vm, vm.epoch)
        self._end(found, order, task)

    async def _copy_within(self, found: FoundVolume, order: MoveOrder, task: Task) -> str:
        """Wait for the data; return the reason if the volume has to stay."""
        try:
            with self._copying[task][1]:
                await self._check_room(found, order)
                await self.used_data.copy(found, task, await self.used_data.count(found))
        except FusionError as failure:
            return str(failure)
        finally:
            self._end_cancelling(task)
        return ""

    async def _check_room(self, found: FoundVolume, order: MoveOrder) -> None:
        """Check the target, unless the copy has taken its space before a restart of the VRM."""
        if not order.has_room:
            check = partial(self.room.check, found, order.to_array, order.datastore)
            await self.repetition.attempt(check)

    # To another array

    async def _move_across(self, found: FoundVolume, order: MoveOrder, task: Task) -> None:
        """Give another array a copy, and then the VM the copy."""
        try:
            with self._copying[task][1]:
                await self._prepare(found, order, task)
        except FusionError as failure:
            self._decide(found, task, str(failure))
        else:
            if order.host and found.vm is not None:
                there = order.placed(found, order.last)
                epoch, reason = await self.live.run(found.vm, task, there)
                self._decide(found, task, reason, epoch)
            else:
                self._decide(found, task)
        await self._finish(found, task)

    async def _prepare(self, found: FoundVolume, order: MoveOrder, task: Task) -> None:
        """Create the volume on the other array, and attach it. Raises ``FusionError``.

        It has all content then, unless its VM runs.
        """
        attempt = self.repetition.attempt
        await self._check_room(found, order)
        copy = LooseVolume(found.id, order.placed(found, order.content), VolumeState.CREATING)
        data_bytes = await self.used_data.count(found)
        await attempt(partial(self.arrays.receive, copy, data_bytes))
        await self.used_data.copy(found, task, data_bytes)
        await self.used_data.add_growth(found, order, data_bytes)
        snapshot = self.snapshot_log.get(order.snapshot)
        if snapshot is not None:
            await self.snapshots.take(snapshot)
            source = CopyOrder(order.volume, order.array, order.snapshot, image=False)
            await self.copies.transfer(copy, source, task)
        vm = found.vm
        if vm is not None:
            there = order.placed(found, order.last)
            attached = LooseVolume(found.id, there, VolumeState.ATTACHING, vm.number)
            await attempt(partial(self.arrays.attach, attached, order.epoch or vm.epoch))

    def _decide(self, found: FoundVolume, task: Task, reason: str = "", epoch: int = 0) -> None:
        """Store the new place or the ``reason`` against it, and the ``epoch`` of a running VM."""
        order = replace(MoveOrder.of(task), committed=not reason, failure=reason)
        self._end_cancelling(task)
        with self.core.store.transaction():
            if found.vm is not None:
                self.core.inventory.epochs.note_epoch(found.vm, epoch)
            if order.committed:
                attachment = order.content if found.vm is None else order.last
                self.log.configure(found, order.placed(found, attachment))
            self._update(task, order)
        self._hold(found, order, task)
        if order.committed:
            self.moved(found, order)

    async def _finish(self, found: FoundVolume | None, task: Task) -> None:
        """Delete the original, or what there is of the copy."""
        order = MoveOrder.of(task)
        release = partial(self.arrays.release, order.leftover_array, order.volume_id, order.last)
        await self.repetition.insist(release, task)
        self._end(found, order, task)

    # The end

    def _end(self, found: FoundVolume | None, order: MoveOrder, task: Task) -> None:
        """End an order, whose volume may have been deleted with its VM."""
        title, vm = (order.volume, None) if found is None else (found.title, found.vm)
        stays = f"volume {title} stayed " + (
            "where it was" if found is None else f"on datastore {found.spec.datastore}"
        )
        outcomes = self.core.outcomes
        with self.core.store.transaction():
            snapshot = self.snapshot_log.get(order.snapshot)
            if snapshot is not None:
                self.snapshots.release(snapshot, task)
            if not order.failure:
                outcomes.succeed(task, f"volume {title} moved to datastore {order.datastore}", vm)
            elif order.cancelled:
                outcomes.end_cancelled(task, f"{stays}: {CANCELLED}", vm)
            else:
                outcomes.fail(task, caused_by(f"{stays}: {order.failure}", order.failure), vm)
        way = "live" if order.host else "copy" if order.across else "on-array"
        self.totals[way, task.status.value] += 1
        for each in found.vms if found is not None else ():
            each.holds.drop(task)

    # After a restart of the VRM

    def _resume(self, task: Task) -> None:
        """Continue a move. A copy of blocks by the VRM that was not committed is undone."""
        order = MoveOrder.of(task)
        snapshot = self.snapshot_log.get(order.snapshot)
        if snapshot is not None:
            snapshot.copies.append(task)
        try:
            found = self.log.find(order.volume)
        except NotFound:
            if order.decided:
                self.core.spawn(self._finish(None, task))
            else:
                self.core.tasks.fail(task, f"{RESTARTED}, and volume {order.volume} is gone")
            return
        if order.data_left_bytes and not order.decided:
            self._hold(found, order, task)
            self._start(found, order, task)
            return
        if order.across and not (order.host or order.decided):
            order = self._update(task, replace(order, failure=f"{RESTARTED}; try again"))
        self._hold(found, order, task)
        if not order.across:
            self.core.spawn(self._move_within(found, order, task))
        elif found.vm is not None and not order.decided:
            self._allow_cancelling(found, task)
            self.live.hold_back_fencing(found.vm)
            self.core.spawn(self._find_out(found, found.vm, task))
        else:
            self.core.spawn(self._finish(found, task))

    async def _find_out(self, found: FoundVolume, vm: Vm, task: Task) -> None:
        """Finish a move that a host may have continued without the VRM."""
        epoch, reason = await self.live.outcome(vm, task)
        self._decide(found, task, reason, epoch)
        await self._finish(found, task)
