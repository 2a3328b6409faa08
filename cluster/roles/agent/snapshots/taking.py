"""Snapshot of a running VM: its volumes on all arrays, and its memory, at one instant."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING

import grpc

from cluster.roles.agent.hibernation.orders import ImageOrders
from cluster.roles.agent.migration.context import MigrationContext
from cluster.roles.agent.vms.vm_copy import FreezeCause, VmCopy
from cluster.rpc.errors import TOO_LATE, reason_of
from cluster.rpc.v1 import images_pb2
from cluster.rpc.v1.images_pb2_grpc import ImagesStub, SnapshotsStub
from cluster.runtime.log import Logger
from cluster.runtime.network import Stubs
from fusion.errors import NotFound, Refused
from fusion.vms.states import vm_id

if TYPE_CHECKING:
    from cluster.roles.agent.snapshots.memory import MemorySnapshot

log = Logger(__name__)

#: Longest pause of a guest.
PAUSE_S = 0.15
#: Time limit of a call that tries an array before the pause; it may have to connect first.
TRIAL_S = 0.5


#: Longest time for which a guest writes what it has in memory only, before a consistent snapshot.
FLUSH_S = 1.0
#: Time between two checks for its end, and the number of entries that are left for the pause.
FLUSH_CHECK_S = 0.01
FEW = 8


def too_long(pause_s: float = PAUSE_S) -> str:
    """Return the reason for a snapshot that did not fit into a pause."""
    return f"its arrays took longer than {1000 * pause_s:g} ms"


@dataclass(frozen=True, slots=True)
class SnapshotOrder:
    """Order for ``snapshot`` of VM number ``vm`` at ``epoch``, which ``host`` has.

    With ``consistent``, its guest first writes to its volumes what it has in memory only.
    """

    host: str
    incarnation: int
    vm: int
    epoch: int
    snapshot: int
    memory: bool = False
    consistent: bool = False


class SnapshotTaker:
    """Pauses guests for as long as their arrays take to freeze the volumes.

    Their memory is stored afterwards, by one of the orders in ``orders``.
    """

    def __init__(
        self,
        context: MigrationContext,
        arrays: Stubs[SnapshotsStub],
        images: Stubs[ImagesStub],
        orders: ImageOrders,
    ) -> None:
        self._context = context
        self._arrays = arrays
        self._images = images
        self._orders = orders

    async def take(self, order: SnapshotOrder) -> str:
        """Have every array take its piece of the snapshot, all while the guest is paused.

        Returns why a piece is missing after ``PAUSE_S``, if one is; the others then have to be
        dropped. Raises ``NotFound``, and ``Refused`` if the VM does not run.
        """
        host, vm = order.host, order.vm
        copy, clock = self.copy_of(order), self._context.clock
        slow = await self.try_arrays([copy])
        if slow:
            return slow
        if order.consistent:
            await self.flush(copy)
        self._context.copies.pause_for_snapshot(copy)
        paused_s = clock.now()
        missing: list[str] = []
        memory = None
        try:
            async with clock.timeout(PAUSE_S):
                await self._context.ledgers.writer.wait_for_writes(host, vm)
                if order.consistent:
                    await self._context.ledgers.writer.write_rest(host, vm)
                if order.memory:
                    memory = self._take_memory(copy, order)
                missing = await self.take_pieces(copy, order.snapshot)
        except TimeoutError:
            missing.append(too_long())
        finally:
            self.go_on(copy)
        lasting_s = clock.now() - paused_s
        counters = self._context.counters.snapshots
        counters.pauses += 1
        counters.pause_s += lasting_s
        if lasting_s > PAUSE_S:  # also if this process was suspended
            missing.append(too_long())
        if missing:
            return missing[0]
        log.info("snapshot taken", vm=str(copy), host=host, paused_s=lasting_s)
        if memory is not None:
            self._orders.begin(memory)
        return ""

    def copy_of(self, order: SnapshotOrder) -> VmCopy:
        """Return the VM of an order. Raises ``NotFound``, and ``Refused`` for another epoch."""
        host, vm, epoch = order.host, order.vm, order.epoch
        copy = self._context.copies.get(host, vm)
        if copy is None:
            raise NotFound(f"VM {vm_id(vm)} is not on host {host}; locate the VM first")
        if copy.epoch != epoch:
            raise Refused(f"{copy} is at epoch {copy.epoch} on host {host}, not {epoch}")
        return copy

    async def try_arrays(self, copies: Sequence[VmCopy], pause_s: float = PAUSE_S) -> str:
        """Return why the arrays would take too long now, if so: then no guest need pause."""
        clock = self._context.clock
        vm_of = {array: copy.vm for copy in copies for array in copy.until_s}
        began_s = clock.now()
        for array, vm in vm_of.items():
            request = images_pb2.ListSnapshotsRequest(vm_number=vm)
            try:
                await self._arrays[array].ListSnapshots(request, timeout=max(TRIAL_S, pause_s))
            except grpc.aio.AioRpcError:
                return f"storage {array} is not responding"
        return too_long(pause_s) if clock.now() - began_s > pause_s * len(vm_of) else ""

    async def flush(self, copy: VmCopy) -> None:
        """Let the guest write what it has in memory only, so that little is left for the pause."""
        clock, ledgers = self._context.clock, self._context.ledgers
        until_s = clock.now() + FLUSH_S
        while ledgers.memories.unwritten(copy.host, copy.vm) > FEW and clock.now() < until_s:
            ledgers.writer.flush(copy.host, copy.vm)
            await clock.sleep(FLUSH_CHECK_S)

    def _take_memory(self, copy: VmCopy, order: SnapshotOrder) -> MemorySnapshot:
        from cluster.roles.agent.snapshots.memory import MemorySnapshot  # for the first such order

        return MemorySnapshot(
            copy,
            order.snapshot,
            incarnation=order.incarnation,
            context=self._context,
            images=self._images,
        )

    async def take_pieces(
        self, copy: VmCopy, snapshot: int, pause_s: float = PAUSE_S, *, for_copy: bool = False
    ) -> list[str]:
        """Have all arrays take their pieces at once; return why some did not."""
        request = images_pb2.TakeSnapshotRequest(
            vm_number=copy.vm, epoch=copy.epoch, snapshot=snapshot, for_copy=for_copy
        )
        async with asyncio.TaskGroup() as calls:
            tasks = [
                calls.create_task(self._piece(request, name, pause_s)) for name in copy.until_s
            ]
        return [reason for task in tasks if (reason := task.result())]

    async def _piece(
        self, request: images_pb2.TakeSnapshotRequest, array: str, pause_s: float
    ) -> str:
        try:
            await self._arrays[array].TakeSnapshot(request, timeout=pause_s)
        except grpc.aio.AioRpcError as failure:
            late = failure.code() in TOO_LATE
            return (
                too_long(pause_s)
                if late
                else f"storage {array} failed to take the snapshot ({reason_of(failure)})"
            )
        return ""

    def go_on(self, copy: VmCopy) -> None:
        """Resume the guest, if it is still here and its leases are valid."""
        context = self._context
        context.renewals.freeze_expired(context.clock.now())
        if context.copies.has(copy):
            context.copies.unfreeze([copy], FreezeCause.HAND_OVER, "the snapshot has finished")
            with context.host_group.change() as fleet:
                fleet.snapshots.end(copy.host, copy.vm)
            context.renewals.recheck()
