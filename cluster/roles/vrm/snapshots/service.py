"""Service for snapshots of VMs."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from functools import partial

from cluster.roles.vrm import messages
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Vm
from cluster.roles.vrm.snapshots.orders import CREATE, DELETE, RESTORE
from cluster.roles.vrm.snapshots.snapshot_log import SnapshotLog, VmSnapshot
from cluster.roles.vrm.snapshots.snapshots import VmSnapshots
from cluster.roles.vrm.tasks.tasks import Task
from cluster.rpc.errors import unary
from cluster.rpc.v1 import snapshots_pb2 as pb
from cluster.rpc.v1 import snapshots_pb2_grpc, vrm_pb2


@dataclass(eq=False)
class VmSnapshotsService(snapshots_pb2_grpc.VmSnapshotsServicer):
    """Starts orders about snapshots, and lists them."""

    core: Core
    snapshots: VmSnapshots
    log: SnapshotLog

    @unary
    async def CreateSnapshot(self, request: pb.SnapshotOrder) -> vrm_pb2.Task:
        create = partial(
            self.snapshots.create, memory=request.memory, consistent=request.consistent
        )
        return await self._once(CREATE, request, create)

    @unary
    async def RestoreSnapshot(self, request: pb.SnapshotOrder) -> vrm_pb2.Task:
        restore = partial(self.snapshots.restore, without_memory=request.without_memory)
        await self.core.wait_for_last_step(request.vm)
        return await self._once(RESTORE, request, restore)

    @unary
    async def DeleteSnapshot(self, request: pb.SnapshotOrder) -> vrm_pb2.Task:
        return await self._once(DELETE, request, self.snapshots.delete)

    @unary
    async def ListVmSnapshots(self, request: pb.ListVmSnapshotsRequest) -> pb.ListVmSnapshotsReply:
        if not request.vm:
            shown = (each for each in self.log.all() if not each.hidden)
            return pb.ListVmSnapshotsReply(snapshots=map(_without_size, shown))
        vm = self.core.inventory.vm(request.vm)
        sizes = await self.snapshots.stored_bytes(vm) if self.log.shown(vm) else None
        return self.listed(vm, sizes)

    def listed(self, vm: Vm, sizes: Mapping[int, int] | None) -> pb.ListVmSnapshotsReply:
        """Return the snapshots of ``vm``, with their ``sizes`` by number if these are known."""
        current = self.log.shown_at(self.log.position(vm))
        return pb.ListVmSnapshotsReply(
            snapshots=[
                pb.VmSnapshot(
                    number=snapshot.number,
                    name=snapshot.name,
                    state=pb.SnapshotState.Value(f"SNAPSHOT_STATE_{snapshot.state.name}"),
                    taken_s=snapshot.taken_s,
                    stored_bytes=sizes.get(snapshot.number, 0) if sizes is not None else None,
                    parent=self.log.shown_at(snapshot.parent),
                    memory=snapshot.memory,
                    consistent=snapshot.consistent,
                    current=snapshot.number == current,
                )
                for snapshot in self.log.shown(vm)
            ]
        )

    @unary
    async def ListRestores(self, request: pb.ListRestoresRequest) -> pb.ListRestoresReply:
        number = self.core.inventory.vm(request.vm).number
        restores = self.log.restores(number)
        return pb.ListRestoresReply(
            since_s=[each.since_s for each in restores],
            epoch=[each.epoch for each in restores],
            vm_number=number,
        )

    async def _once(
        self, kind: str, request: pb.SnapshotOrder, start: Callable[[Vm, str, str], Task]
    ) -> vrm_pb2.Task:
        def begin() -> Task:
            return start(self.core.inventory.vm(request.vm), request.name, request.request_id)

        vm = self.core.inventory.known_vm(request.vm)
        if vm is not None:
            await self.snapshots.orders.wait_for_instant(vm)
        return messages.task_once(self.core.tasks, request.request_id, kind, request.vm, begin)


def _without_size(snapshot: VmSnapshot) -> pb.VmSnapshot:
    return pb.VmSnapshot(
        number=snapshot.number,
        name=snapshot.name,
        state=pb.SnapshotState.Value(f"SNAPSHOT_STATE_{snapshot.state.name}"),
        taken_s=snapshot.taken_s,
        memory=snapshot.memory,
        consistent=snapshot.consistent,
        vm=snapshot.vm.name,
    )
