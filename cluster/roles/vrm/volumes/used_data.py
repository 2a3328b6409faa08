"""First phase of a move: the time in which the data of ``used`` would be copied.

No byte is sent. The VRM counts the time, since only its clock follows skips of quiet time, and
checks at every renewal that a real copy could go on.
"""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import KW_ONLY, dataclass, replace

from cluster.roles.vrm.agents.array_client import ArrayUnavailable
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.tasks.events import Severity
from cluster.roles.vrm.tasks.tasks import Task
from cluster.roles.vrm.volumes.copies import CANCELLED
from cluster.roles.vrm.volumes.live_moves import LiveMoves
from cluster.roles.vrm.volumes.move_order import MoveOrder
from cluster.roles.vrm.volumes.room import Room
from cluster.roles.vrm.volumes.volume_log import FoundVolume
from cluster.runtime.quiet import SkipConditions
from fusion.base.reasons import LackOfRoom
from fusion.errors import Refused
from fusion.storage.data_copies import (
    COPYING,
    PATIENCE_LEASES,
    DataCopies,
    DataCopy,
    move_bytes_s,
)
from fusion.storage.evacuation import Space
from fusion.units import format_duration, format_size

#: Time that is left of a copy only by the rounding of instants.
_ROUNDING_S = 1e-6


@dataclass(eq=False)
class UsedDataCopies:
    """Waits out the copies of all moves, and publishes their progress."""

    core: Core
    _: KW_ONLY
    room: Room
    live: LiveMoves

    def __post_init__(self) -> None:
        datacenter = self.core.inventory.datacenter
        self._check_s = datacenter.renewal_s
        self._patience_s = PATIENCE_LEASES * datacenter.lease_s
        self._model = DataCopies(move_bytes_s(datacenter))
        self._under_way: dict[Task, DataCopy] = {}
        self._ended_s = -math.inf
        self.core.hooks.add_skip_conditions.follow(self._add_skip_conditions)

    @property
    def is_busy(self) -> bool:
        return bool(self._under_way)

    @property
    def busy_until_s(self) -> float:
        """The end of the last copy, or the present instant while any is under way."""
        return self.core.clock.now() if self.is_busy else self._ended_s

    def is_running(self, task: Task) -> bool:
        """Return whether the move of ``task`` only waits for the end of its copy."""
        return task in self._under_way and not self._under_way[task].is_stalled

    async def copy(self, found: FoundVolume, task: Task) -> None:
        """Return once the rest of the data is copied. Raises ``Refused`` if the move is undone."""
        left_bytes = MoveOrder.of(task).data_left_bytes
        if not left_bytes:
            return
        self._announce(found, task, left_bytes)
        self._store(task, left_bytes)
        copy = DataCopy(found.spec.host or found.spec.array, left_bytes, is_stalled=True)
        self._under_way[task] = copy
        self._model.copies.append(copy)
        try:
            await self._follow(found, task, copy)
        finally:
            self._ended_s = self.core.clock.now()
            self._model.advance(self._ended_s)
            self._model.copies.remove(copy)
            del self._under_way[task]
        self._store(task, 0)

    async def _follow(self, found: FoundVolume, task: Task, copy: DataCopy) -> None:
        clock = self.core.clock
        stalled_s = math.inf
        while True:
            asked_s = clock.now()
            why_stalled = await self._why_stalled(found, MoveOrder.of(task))
            self._model.advance(clock.now())
            copy.is_stalled = bool(why_stalled)
            stalled_s = min(stalled_s, asked_s) if why_stalled else math.inf
            if clock.now() - stalled_s >= self._patience_s:
                raise Refused(why_stalled)
            self.core.tasks.set_wait_reason(task, why_stalled and f"waiting: {why_stalled}")
            self._publish(found, task, copy)
            ends_s = self._model.ends_s(copy)
            if ends_s - clock.now() <= _ROUNDING_S:
                return
            await clock.sleep(max(min(ends_s, asked_s + self._check_s) - clock.now(), 0.0))

    async def _why_stalled(self, found: FoundVolume, order: MoveOrder) -> str:
        """Return why no data can flow now; else empty. Raises ``Refused`` if none ever will."""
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
        _check_target(found, order, spaces)
        return ""

    def _announce(self, found: FoundVolume, task: Task, left_bytes: int) -> None:
        text = (
            f"volume {found.title} has {format_size(left_bytes)} to copy, which will take at "
            f"least {format_duration(math.ceil(left_bytes / self._model.bytes_s))}"
        )
        self.core.events.emit_about(found.vm, Severity.INFO, COPYING, text, task=task)

    def _publish(self, found: FoundVolume, task: Task, copy: DataCopy) -> None:
        """Show the progress, and store each further per cent for a restart of the VRM."""
        before_percent = task.progress_percent
        self.core.tasks.raise_progress(
            task, min(1.0 - copy.left_bytes / found.spec.data_bytes, 0.99)
        )
        if task.progress_percent > before_percent:
            self._store(task, max(round(copy.left_bytes), 1))

    def _store(self, task: Task, left_bytes: int) -> None:
        order = replace(MoveOrder.of(task), data_left_bytes=left_bytes, has_room=True)
        self.core.tasks.set_mode(task, order.packed())

    def _add_skip_conditions(self, conditions: SkipConditions) -> None:
        conditions.waiting_tasks.update(task for task in self._under_way if self.is_running(task))
        for copy in self._under_way.values():
            if not copy.is_stalled:
                ends_in_s = self._model.ends_s(copy) - self.core.clock.now()
                conditions.expect("a volume is being copied", ends_in_s)


def _check_target(found: FoundVolume, order: MoveOrder, spaces: Sequence[Space]) -> None:
    """Raise ``Refused`` if the target has filled up. Another array has set the space aside."""
    free_bytes = next((it.free_bytes for it in spaces if it.name == order.datastore), None)
    if free_bytes is None:
        raise Refused(f"datastore {order.datastore} no longer exists")
    if free_bytes <= (0 if order.across else found.spec.data_bytes):
        raise Refused(LackOfRoom(f"datastore {order.datastore} has run out of space"))
