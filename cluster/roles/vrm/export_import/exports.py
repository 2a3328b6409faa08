"""Exports of VMs: the content of one instant, sent to a reader piece by piece.

The instant is a hidden snapshot, which refers to its user like that of a clone. A hibernated VM
needs none: it stays hibernated until the end.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from dataclasses import KW_ONLY, dataclass, replace
from functools import partial

import grpc

from cluster.roles.vrm.agents.array_client import ArrayClient
from cluster.roles.vrm.export_import.clients import TransferArrays
from cluster.roles.vrm.export_import.content import VmContent
from cluster.roles.vrm.export_import.ends import EXPORT, LEFT, TransferTasks
from cluster.roles.vrm.inventory.holds import Hold
from cluster.roles.vrm.inventory.records import Vm
from cluster.roles.vrm.snapshots.references import ImageUser
from cluster.roles.vrm.snapshots.snapshot_log import VmSnapshot
from cluster.roles.vrm.snapshots.snapshots import VmSnapshots
from cluster.roles.vrm.tasks.kinds import RESTARTED
from cluster.roles.vrm.tasks.tasks import Task
from cluster.roles.vrm.vms.migration_check import check_not_migrating
from cluster.roles.vrm.vms.program_check import check_no_program
from cluster.roles.vrm.vms.sharing_check import NotForMembers, check_no_member
from cluster.rpc.convert import vm_to_message
from cluster.rpc.v1 import transfers_pb2 as pb
from fusion.errors import FusionError, Refused
from fusion.programs.data import NotWithProgram
from fusion.spec import indexed
from fusion.storage.attached_volumes import PRESENT, copied_volumes
from fusion.vms.states import VmState

#: Emulated time after which a reader that takes nothing has left.
PATIENCE_S = 600.0

#: Sends a piece, and returns when the reader has room for the next one.
Send = Callable[[pb.TransferPiece], Awaitable[None]]

#: The snapshot of an export, or the reason why there is none.
type _Taking = asyncio.Future[VmSnapshot | FusionError]


@dataclass(eq=False)
class VmExports(TransferTasks):
    """Sends VMs to readers, each as a task that ends with its call."""

    datacenter: str
    _: KW_ONLY
    snapshots: VmSnapshots
    arrays: TransferArrays
    locks: ArrayClient

    def __post_init__(self) -> None:
        self.core.kinds.register(EXPORT, self._resume, self.cancel)

    def open(self, vm: Vm, memory: bool, request_id: str) -> Task:
        """Open the task of an export; ``run`` has to follow at once. Raises ``Refused``."""
        if self.core.tasks.of_request(request_id) is not None:
            raise Refused("this export was already requested; use a new request_id for each export")
        check_no_member(vm, NotForMembers.EXPORT)
        check_no_program(self.core, vm, NotWithProgram.EXPORT)
        check_not_migrating(vm, self.core.migrations)
        if vm.state is VmState.CREATING:
            raise Refused(f"VM {vm.title} is still being created; try again later")
        if memory and vm.state not in (VmState.RUNNING, VmState.HIBERNATED):
            raise Refused(
                f"VM {vm.title} is {vm.state}, so there is no memory to export; omit --memory"
            )
        task = self.core.tasks.open(EXPORT, vm.id, vm.name, request_id)
        self.core.tasks.unlock(task)
        return task

    async def run(
        self, task: Task, vm: Vm, memory: bool, first: pb.TransferPiece, send: Send
    ) -> None:
        """Send ``first``, and then the content of ``vm``. Raises what ends ``task`` as a failure.

        If the caller is cancelled, its reader has left.
        """
        taking: _Taking | None = None
        if vm.state is VmState.HIBERNATED:
            vm.holds.take(task, Hold.PLACE)
        elif vm.spec.volumes:
            taking = asyncio.get_running_loop().create_future()
            self.core.spawn(self._take(vm, memory, task, taking))
        try:
            await self._send(task, send, first)
            instant = await self._instant(vm, memory, taking)
            await self._send_content(instant, task, send)
        except FusionError as failure:
            self._end(vm, task, taking, str(failure))
            raise
        except asyncio.CancelledError, grpc.aio.BaseError:
            self.end_later(partial(self._end, vm, task, taking, LEFT))
            raise
        self._end(vm, task, taking, "")

    async def _take(self, vm: Vm, memory: bool, task: Task, taking: _Taking) -> None:
        """Take the snapshot, whether or not the reader is still there."""
        try:
            taking.set_result(
                await self.snapshots.take_hidden(vm, _user(task), memory=memory, task=task)
            )
        except FusionError as refusal:
            taking.set_result(refusal)

    async def _instant(self, vm: Vm, memory: bool, taking: _Taking | None) -> VmContent:
        baseline = self.core.inventory.cluster(vm.spec.cluster).cpu_baseline
        taken = await asyncio.shield(taking) if taking is not None else None
        if isinstance(taken, FusionError):
            raise taken
        snapshot = taken.number if taken is not None else PRESENT
        spec = taken.spec if taken is not None and taken.spec is not None else vm.spec
        volumes = copied_volumes(spec, snapshot)
        copied = replace(spec, volumes=tuple(replace(each, index=0) for each in volumes))
        message = pb.ExportedVm(
            spec=vm_to_message(copied),
            datacenter=self.datacenter,
            id=vm.id,
            taken_s=self.core.clock.now(),
            memory=memory,
            cpu_generation=(baseline or vm.image_cpu) if memory else "",
        )
        if taken is None:
            for array in vm.spec.arrays:  # only the home array has the epoch of the image
                await self.arrays.insist(
                    partial(self.locks.fence, array, {vm.number: vm.image_epoch})
                )
            return VmContent(vm, message, indexed(volumes), epoch=vm.image_epoch)
        if memory and not baseline:
            message.cpu_generation = taken.cpu_generation
        return VmContent(vm, message, indexed(volumes), snapshot=taken.number)

    async def _send_content(self, instant: VmContent, task: Task, send: Send) -> None:
        await self._send(task, send, pb.TransferPiece(vm=instant.message))
        async for piece, share in instant.pieces(self.arrays):
            self.core.tasks.progress(task, share)
            piece.progress_percent = task.progress_percent
            await self._send(task, send, piece)

    async def _send(self, task: Task, send: Send, piece: pb.TransferPiece) -> None:
        """Send a piece. Raises ``FusionError`` if the reader has taken nothing for too long, or if
        ``task`` was cancelled.
        """
        self.check_wanted(task)
        try:
            async with self.core.clock.timeout(PATIENCE_S):
                await send(piece)
        except TimeoutError:
            raise FusionError(f"the reader hasn't read anything for {PATIENCE_S:g} s") from None

    # Ends

    def _end(self, vm: Vm, task: Task, taking: _Taking | None, reason: str) -> None:
        """End a task, and release what it has kept."""
        if taking is not None:
            taking.add_done_callback(lambda taken: self._release(task, taken.result()))
        vm.holds.drop(task)
        self.end(vm, task, reason)

    def _release(self, task: Task, taken: VmSnapshot | FusionError) -> None:
        """Release the snapshot of an export, if it was taken."""
        if not (isinstance(taken, FusionError) or self.core.store.closed):
            self.snapshots.release(taken, _user(task))

    def _resume(self, task: Task) -> None:
        """End an export that a restart of the VRM interrupted."""
        self.snapshots.release_all(_user(task))
        self.core.tasks.fail(task, f"{RESTARTED}, which aborted the export; try again")


def _user(task: Task) -> ImageUser:
    """Return an export as the user of its snapshot."""
    return ImageUser("export", task.id)
