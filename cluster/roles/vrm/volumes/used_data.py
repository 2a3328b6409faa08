"""First phase of a move: the time in which its data would be copied, and all that can stop it."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from dataclasses import KW_ONLY, dataclass, replace
from functools import partial

from cluster.roles.vrm.agents.array_client import ArrayUnavailable
from cluster.roles.vrm.agents.data_copies import ATTEMPTS, CopyJob, DataCopying
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.tasks.tasks import Task
from cluster.roles.vrm.volumes.copies import CANCELLED
from cluster.roles.vrm.volumes.live_moves import LiveMoves
from cluster.roles.vrm.volumes.move_order import MoveOrder
from cluster.roles.vrm.volumes.room import Room
from cluster.roles.vrm.volumes.volume_log import FoundVolume
from fusion.base.reasons import LackOfRoom
from fusion.errors import Refused
from fusion.storage.data_copies import COPYING
from fusion.storage.evacuation import Space


@dataclass(eq=False)
class UsedDataCopies:
    """Waits out the copies of moves."""

    core: Core
    _: KW_ONLY
    copying: DataCopying
    room: Room
    live: LiveMoves

    async def count(self, found: FoundVolume, attempts: int = ATTEMPTS) -> int:
        """Return the known data that moves with a volume. Raises ``ArrayUnavailable``."""
        counted = await self.copying.count({found.id: found.spec}, attempts=attempts)
        return counted[found.id].own_bytes

    async def copy(self, found: FoundVolume, task: Task, data_bytes: int) -> None:
        """Return once the rest of the data is copied. Raises ``Refused`` if the move is undone."""
        job = CopyJob(
            f"volume {found.title}",
            {found.id: found.spec},
            {found.id: data_bytes},
            vm=found.vm,
            task=task,
            kind=COPYING,
            why_stalled=partial(self._why_stalled, found, task, data_bytes),
        )
        if size_bytes := job.by_source().total():
            self._store(task, size_bytes)
            await self.copying.copy(job)
            self._store(task, 0)

    async def add_growth(self, found: FoundVolume, order: MoveOrder, data_bytes: int) -> None:
        """Give the other array what a disk load has written since it got ``data_bytes``."""
        with suppress(ArrayUnavailable):  # the host may go on without the VRM
            if (now_bytes := await self.count(found, attempts=1)) > data_bytes:
                await self.copying.set_data(found.id, order.to_array, now_bytes)

    async def _why_stalled(self, found: FoundVolume, task: Task, data_bytes: int) -> str:
        """Return why no data can flow now; else empty. Raises ``Refused`` if none ever will."""
        order = MoveOrder.of(task)
        if order.cancelled:
            raise Refused(CANCELLED)
        arrays = list(dict.fromkeys((order.array, order.to_array)))
        host = found.vm.host if order.host and found.vm is not None else None
        if order.host and found.vm is not None and (lost := self.live.why_lost(found.vm, order)):
            raise Refused(lost)
        if missed := [array for array in arrays if host is not None and host.misses([array])]:
            return f"storage {missed[0]} is not responding to host {order.host}"
        try:
            self.room.check_served(found, order.datastore)
        except ArrayUnavailable as blocked:
            return str(blocked)
        try:
            spaces = [space for array in arrays for space in await self.room.spaces(array)]
        except ArrayUnavailable as silence:
            # The host of a running VM copies by itself, whatever the VRM reaches.
            return "" if host is not None and host.reachable else str(silence)
        _check_target(order, data_bytes, spaces)
        return ""

    def _store(self, task: Task, left_bytes: int) -> None:
        order = replace(MoveOrder.of(task), data_left_bytes=left_bytes, has_room=True)
        self.core.tasks.set_mode(task, order.packed())


def _check_target(order: MoveOrder, data_bytes: int, spaces: Sequence[Space]) -> None:
    """Raise ``Refused`` if the target has filled up. Another array has set the space aside."""
    free_bytes = next((it.free_bytes for it in spaces if it.name == order.datastore), None)
    if free_bytes is None:
        raise Refused(f"datastore {order.datastore} no longer exists")
    if free_bytes <= (0 if order.across else data_bytes):
        raise Refused(LackOfRoom(f"datastore {order.datastore} has run out of space"))
