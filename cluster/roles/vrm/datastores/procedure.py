"""Procedure of a change of an array's layout: the array decides, and the VRM stores its answer."""

from __future__ import annotations

import json
from dataclasses import KW_ONLY, asdict, dataclass
from functools import partial

from cluster.roles.vrm.agents.array_client import ArrayCalls, ArrayClient
from cluster.roles.vrm.agents.datastore_log import DatastoreLog
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.tasks.tasks import Task
from cluster.roles.vrm.volumes.repetition import ATTEMPTS, Repetition
from cluster.rpc.layouts import change_to_message
from cluster.rpc.v1 import datastores_pb2 as pb
from cluster.rpc.v1.datastores_pb2_grpc import ArrayLayoutsStub
from cluster.runtime.network import Network
from fusion.errors import FusionError
from fusion.storage.growth import ChangeKind, LayoutChange
from fusion.units import format_size

#: Reason for which a datastore is closed during its deletion.
BEING_DELETED = "it is being deleted"

_KINDS = frozenset(ChangeKind)


class LayoutArrays(ArrayCalls[ArrayLayoutsStub]):
    """Requests to change the layouts of arrays."""

    def __init__(self, network: Network, *, limit_s: float) -> None:
        super().__init__(network, ArrayLayoutsStub, limit_s)

    async def change(self, array: str, change: LayoutChange, number: int) -> pb.ChangeLayoutReply:
        request = change_to_message(change, number)
        return await self._call(array, lambda stub: stub.ChangeLayout, request)


def order_of(task: Task) -> tuple[str, LayoutChange]:
    """Return the array and the change of a task, which has them as its mode."""
    array, stored = json.loads(task.mode)
    typed = {"kind": ChangeKind(task.kind), "devices": tuple(stored["devices"])}
    return array, LayoutChange(**stored | typed)


@dataclass(eq=False)
class LayoutProcedure:
    """Carries out changes, those of one array in the order of their tasks."""

    core: Core
    _: KW_ONLY
    log: DatastoreLog
    arrays: ArrayClient
    layouts: LayoutArrays
    repetition: Repetition

    def __post_init__(self) -> None:
        for kind in ChangeKind:
            self.core.kinds.register(kind.value, self._resume)

    def under_way(self) -> list[Task]:
        """Return the open tasks, the oldest first."""
        return [task for task in self.core.tasks.under_way() if task.kind in _KINDS]

    def begin(self, array: str, change: LayoutChange, request_id: str) -> Task:
        """Store a change, and start its task."""
        name, mode = change.datastore, json.dumps([array, asdict(change)])
        with self.core.store.transaction():
            if change.kind is ChangeKind.DELETE and name not in self.log.catalog.closed:
                self.log.close(name, BEING_DELETED)
            task = self.core.tasks.open(change.kind.value, name, name, request_id, mode=mode)
        self.core.spawn(self._run(task, maybe_sent=False))
        return task

    def _resume(self, task: Task) -> None:
        self.core.spawn(self._run(task, maybe_sent=True))

    async def _run(self, task: Task, *, maybe_sent: bool) -> None:
        array, change = order_of(task)
        await self._wait_for_turn(task, array)
        if not maybe_sent:
            # Only a change that was never sent can be given up.
            try:
                await self.repetition.attempt(partial(self.arrays.datastores, array))
            except FusionError as silence:
                self._end(task, change, f"{silence}; nothing was changed")
                return
        if change.kind is ChangeKind.DELETE:
            await self._wait_for_deletions(array)
        reply = await self._send(task, array, change)
        with self.core.store.transaction():
            self.log.put(reply.layout)
            self._end(task, change, reply.refusal)

    async def _wait_for_turn(self, task: Task, array: str) -> None:
        """Wait for earlier changes: the array ignores a number that is below its last one."""
        for other in self.under_way():
            if other.number < task.number and order_of(other)[0] == array and not other.ended:
                self.core.tasks.set_wait_reason(task, f"waiting for task {other.id}")
                await self.core.tasks.wait_until_ended(other)

    async def _wait_for_deletions(self, array: str) -> None:
        """Give the array some time to delete the volumes of VMs that are deleted already."""
        for _ in range(ATTEMPTS):
            if not self.core.store.read("SELECT 1 FROM doomed_volumes WHERE array = ?", (array,)):
                return
            await self.core.clock.sleep(self.repetition.retry_s)

    async def _send(self, task: Task, array: str, change: LayoutChange) -> pb.ChangeLayoutReply:
        """Repeat the change until the array answers, since it may have carried it out."""
        while True:
            try:
                return await self.layouts.change(array, change, task.number)
            except FusionError as silence:
                self.core.tasks.set_wait_reason(task, f"waiting: {silence}")
            await self.core.clock.sleep(self.repetition.retry_s)

    def _end(self, task: Task, change: LayoutChange, refusal: str) -> None:
        name, catalog = change.datastore, self.log.catalog
        with self.core.store.transaction():
            if change.kind is ChangeKind.DELETE and catalog.closed.get(name) == BEING_DELETED:
                self.log.reopen(name)
            if refusal:
                self.core.outcomes.fail(task, refusal)
            elif change.kind is ChangeKind.DELETE:
                self.core.outcomes.succeed(task, f"datastore {name} deleted")
            else:
                verb = "created with" if change.kind is ChangeKind.CREATE else "expanded to"
                size = format_size(catalog.capacity_bytes[name])
                self.core.outcomes.succeed(task, f"datastore {name} {verb} {size}")
