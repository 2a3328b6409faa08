"""Evacuation of datastores: all volumes move to others, a few at a time.

Its task keeps only the order. The volumes that are left, and the moves that it has begun, show the
rest, also after a restart of the VRM.
"""

from __future__ import annotations

import asyncio
import json
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import KW_ONLY, dataclass, field
from typing import NamedTuple

from cluster.roles.vrm.agents.datastore_log import DatastoreLog
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Vm
from cluster.roles.vrm.tasks.events import Severity
from cluster.roles.vrm.tasks.tasks import Task, TaskStatus
from cluster.roles.vrm.volumes.copies import CANCELLED
from cluster.roles.vrm.volumes.datastore_tasks import EVACUATE, check_idle
from cluster.roles.vrm.volumes.move_clients import RemainsClient
from cluster.roles.vrm.volumes.move_order import MoveOrder
from cluster.roles.vrm.volumes.orders import VolumeOrders
from cluster.roles.vrm.volumes.room import Room
from cluster.roles.vrm.volumes.volume_log import FoundVolume, VolumeLog, VolumeState
from cluster.runtime.interruption import Interruption
from cluster.runtime.quiet import SkipConditions
from fusion.base.names import some_of
from fusion.base.reasons import LackOfRoom, about, caused_by
from fusion.base.volume_id import VolumeId
from fusion.errors import FusionError, InvalidInput, Refused
from fusion.storage.evacuation import Space, choose_targets
from fusion.storage.growth import datastore_of
from fusion.storage.used_data import data_of_no_volume
from fusion.units import MIB, format_size
from fusion.vms.states import TRANSIENT, VmState, vm_id

#: Kind of the events about what stays.
STAYS = "datastore.remains"

#: Most moves of an evacuation at the same time, and most that fail for one volume.
AT_ONCE, ATTEMPTS = 4, 3
#: Time without any progress after which an evacuation names what it has waited for, and ends.
PATIENCE_S = 120.0
#: Most remains in the reason of a task; each has an event.
NAMED = 5


class EvacuationOrder(NamedTuple):
    """Order as its task keeps it. ``volumes`` is their number at the beginning."""

    to: Sequence[str]
    volumes: int

    @staticmethod
    def of(task: Task) -> EvacuationOrder:
        return EvacuationOrder(*json.loads(task.mode))


@dataclass(eq=False)
class _Evacuation:
    """Evacuation under way. Reasons are whole clauses."""

    task: Task
    array: str
    progressed_s: float
    interruption: Interruption = field(default_factory=Interruption)
    moves: dict[VolumeId, Task] = field(default_factory=dict)  # under way
    failed: dict[VolumeId, list[str]] = field(default_factory=dict)  # targets of earlier moves
    stays: dict[VolumeId, str] = field(default_factory=dict)  # reasons that last
    waits: list[str] = field(default_factory=list)  # reasons that may end by themselves

    @property
    def datastore(self) -> str:
        return self.task.entity

    @property
    def prefix(self) -> str:
        """Beginning of the identities of its requests."""
        return f"evacuation-{self.task.id}-"


@dataclass(eq=False)
class Evacuations:
    """Empties datastores, each for one task."""

    core: Core
    _: KW_ONLY
    log: VolumeLog
    orders: VolumeOrders
    datastores: DatastoreLog
    room: Room
    remains: RemainsClient

    def __post_init__(self) -> None:
        self._under_way: dict[str, _Evacuation] = {}
        self.core.kinds.register(EVACUATE, self._resume, self.cancel)
        self.core.hooks.add_skip_conditions.follow(self._add_skip_conditions)

    def _add_skip_conditions(self, conditions: SkipConditions) -> None:
        is_copying = self.orders.moves.used_data.copying.is_running
        for evacuation in self._under_way.values():
            if evacuation.moves and all(map(is_copying, evacuation.moves.values())):
                conditions.waiting_tasks.add(evacuation.task)

    def volumes_left(self) -> dict[tuple[str], int]:
        """Return the number of volumes on each datastore that is being emptied."""
        return {(name,): len(self._volumes_on(name)) for name in self._under_way}

    def begin(self, datastore: str, to: Sequence[str], request_id: str) -> Task:
        """Close a datastore, and move its volumes ``to`` these or any others.

        Raises ``FusionError``, with nothing changed.
        """
        catalog = self.datastores.catalog
        catalog.find(datastore)
        for target in to:
            catalog.find(target)
            if target == datastore:
                raise InvalidInput(
                    f"to: {datastore} is the datastore being evacuated; specify another one"
                )
            catalog.check_admits(target)
        check_idle(self.core.tasks, datastore)
        volumes = len(self._volumes_on(datastore))
        if volumes and not set(catalog.admitting()) - {datastore}:
            raise Refused(
                LackOfRoom(
                    f"{datastore} is the only datastore that accepts volumes; create another, or "
                    "reopen one"
                )
            )
        mode = json.dumps(EvacuationOrder(list(dict.fromkeys(to)), volumes))
        with self.core.store.transaction():
            self.datastores.close(datastore, "it is being evacuated")
            task = self.core.tasks.open(EVACUATE, datastore, datastore, request_id, mode=mode)
        self._start(task)
        return task

    async def cancel(self, task: Task) -> None:
        """Begin no more moves, and reopen the datastore. Raises ``Refused`` if it is too late."""
        self.core.tasks.check_cancellable(task)
        evacuation = self._under_way.pop(task.entity)
        evacuation.interruption.interrupt(Refused(CANCELLED))
        with self.core.store.transaction():
            self.datastores.reopen(task.entity)
            text = f"datastore {task.entity} accepts volumes again: its evacuation was cancelled"
            self.core.outcomes.end_cancelled(task, text)
        for move in evacuation.moves.values():
            self.core.spawn(self._cancel_move(move))

    async def _cancel_move(self, move: Task) -> None:
        with suppress(Refused):  # it is about to end
            await self.orders.moves.cancel(move)

    def _resume(self, task: Task) -> None:
        evacuation = self._start(task)
        for move in self.core.tasks.under_way():
            if move.request_id.startswith(evacuation.prefix):
                evacuation.moves[MoveOrder.of(move).volume_id] = move

    def _start(self, task: Task) -> _Evacuation:
        array = self.datastores.catalog.array_of.get(task.entity, "")
        evacuation = self._under_way[task.entity] = _Evacuation(task, array, self.core.clock.now())
        self.core.tasks.unlock(task)
        self.core.spawn(self._carry_out(evacuation))
        return evacuation

    # The procedure

    async def _carry_out(self, evacuation: _Evacuation) -> None:
        with suppress(Refused), evacuation.interruption:  # the cancellation has ended the task
            while await self._advance(evacuation):
                await self._wait(evacuation)
            self._end(evacuation)

    async def _advance(self, evacuation: _Evacuation) -> bool:
        """Begin the moves that are possible now; return whether it is worth going on."""
        self._note_ended_moves(evacuation)
        evacuation.waits = [
            about(move.entity_name, move.reason)
            for move in evacuation.moves.values()
            if move.reason
        ]
        if len(evacuation.waits) < len(evacuation.moves):
            evacuation.progressed_s = self.core.clock.now()
        try:
            if not self._volumes_on(evacuation.datastore) and not evacuation.moves:
                evacuation.waits += await self._other_remains(evacuation)
            elif len(evacuation.moves) < AT_ONCE:
                await self._begin_moves(evacuation)
        except FusionError as silence:
            evacuation.waits.append(str(silence))
        self._publish(evacuation)
        patient = self.core.clock.now() < evacuation.progressed_s + PATIENCE_S
        return patient and bool(evacuation.moves or evacuation.waits)

    async def _wait(self, evacuation: _Evacuation) -> None:
        """Return at the end of the oldest move, or after a heartbeat interval."""
        clock, oldest = self.core.clock, next(iter(evacuation.moves.values()), None)
        if oldest is None:
            await clock.sleep(self.core.interval_s)
            return
        with suppress(TimeoutError):
            async with clock.timeout(self.core.interval_s):
                await self.core.tasks.wait_until_ended(oldest)

    def _note_ended_moves(self, evacuation: _Evacuation) -> None:
        for volume, move in list(evacuation.moves.items()):
            if not move.ended:
                continue
            del evacuation.moves[volume]
            evacuation.progressed_s = self.core.clock.now()
            if move.status is TaskStatus.CANCELLED:
                evacuation.stays[volume] = f"the move of volume {move.entity_name} was cancelled"
            elif move.status is TaskStatus.FAILED:
                failed = evacuation.failed.setdefault(volume, [])
                failed.append(MoveOrder.of(move).datastore)
                if len(failed) >= ATTEMPTS:
                    evacuation.stays[volume] = move.reason

    async def _begin_moves(self, evacuation: _Evacuation) -> None:
        """Begin moves until there are enough. Raises ``FusionError`` if the array is silent."""
        uses = await self.room.uses(evacuation.array)
        spaces, silence = await self._spaces(evacuation)
        left = self._volumes_on(evacuation.datastore)
        for found in left:
            if found.id in evacuation.moves:
                self._reserve(spaces, evacuation.moves[found.id], found, uses)
        for found in left:
            if len(evacuation.moves) >= AT_ONCE:
                return
            if found.id in evacuation.moves or found.id in evacuation.stays:
                continue
            size_bytes = self.room.needed_bytes(found, uses)
            failed = evacuation.failed.get(found.id, ())
            targets = choose_targets(spaces.values(), evacuation.array, size_bytes, failed)
            reason = self._begin_move(evacuation, found, targets)
            if not reason and targets:
                self._reserve(spaces, evacuation.moves[found.id], found, uses)
                continue
            # Moves under way may take less room than is reserved for them.
            unsure = not targets and bool(silence or evacuation.moves)
            reason = (
                reason
                or silence
                or LackOfRoom(f"no datastore has room for {format_size(size_bytes)}")
            )
            reason = about(found.title, reason)
            if unsure or self._is_busy(found):
                evacuation.waits.append(reason)
            else:
                evacuation.stays[found.id] = reason

    def _begin_move(
        self, evacuation: _Evacuation, found: FoundVolume, targets: Sequence[Space]
    ) -> str:
        """Begin a move to the first of ``targets`` that is possible; else return why none is."""
        reasons = []
        request_id = f"{evacuation.prefix}{self.core.tasks.changes}-{self.core.generation}"
        for target in targets:
            try:
                move = self.orders.migrate(str(found.id), target.name, request_id)
            except FusionError as refusal:
                reasons.append(str(refusal))
            else:
                evacuation.moves[found.id] = move
                evacuation.progressed_s = self.core.clock.now()
                return ""
        return next(iter(reasons), "")

    async def _spaces(self, evacuation: _Evacuation) -> tuple[dict[str, Space], str]:
        """Return the possible targets by name, and the error of an array that is silent."""
        catalog = self.datastores.catalog
        wanted = EvacuationOrder.of(evacuation.task).to
        names = [name for name in catalog.admitting() if name in wanted or not wanted]
        errors: list[str] = []

        async def ask(array: str) -> list[Space]:
            try:
                return await self.room.spaces(array)
            except FusionError as silence:
                errors.append(str(silence))
                return []

        arrays = dict.fromkeys(catalog.array_of[name] for name in names)
        found = [space for each in await asyncio.gather(*map(ask, arrays)) for space in each]
        return {each.name: each for each in found if each.name in names}, next(iter(errors), "")

    def _reserve(
        self, spaces: dict[str, Space], move: Task, found: FoundVolume, uses: Mapping[VolumeId, int]
    ) -> None:
        """Count the space of a volume that is on its way as taken."""
        space = spaces.get(MoveOrder.of(move).datastore)
        if space is not None:
            free_bytes = space.free_bytes - self.room.needed_bytes(found, uses)
            spaces[space.name] = space._replace(free_bytes=free_bytes)

    def _volumes_on(self, datastore: str) -> list[FoundVolume]:
        return [found for found in self.log.all() if found.spec.datastore == datastore]

    def _is_busy(self, found: FoundVolume) -> bool:
        """Return whether something that ends by itself may keep a volume from moving."""
        if found.state not in (VolumeState.FREE, VolumeState.ATTACHED):
            return True
        entities = {str(found.id), *(vm.id for vm in found.vms)}
        ordered = any(task.entity in entities for task in self.core.tasks.under_way())
        copied = any(each.hidden for each in self.orders.moves.snapshot_log.of_volume(found.id))
        return ordered or copied or any(map(_is_unsettled, found.vms))

    async def _other_remains(self, evacuation: _Evacuation) -> list[str]:
        """Return what the array still has on a datastore without volumes of the VRM."""
        remains = await self.remains.read(evacuation.array, evacuation.datastore)
        found = []
        if remains.volumes:
            found.append(f"the array hasn't deleted {remains.volumes} of its volumes yet")
        if remains.swap_bytes:
            size = format_size(remains.swap_bytes)
            found.append(f"{size} of swap files haven't moved with their volumes yet")
        if remains.image_vm:
            vms = self.core.inventory.vms
            names = [vms[each].title if each in vms else vm_id(each) for each in remains.image_vm]
            found.append(f"it holds memory images of {some_of(names)}")
        return found

    def _publish(self, evacuation: _Evacuation) -> None:
        task, left = evacuation.task, self._volumes_on(evacuation.datastore)
        moving = (evacuation.moves.get(found.id) for found in left)
        copied = sum(move.progress_percent / 100 for move in moving if move is not None)
        total = max(EvacuationOrder.of(task).volumes, len(left), 1)
        share = min((total - len(left) + copied) / total, 0.99)
        self.core.tasks.raise_progress(task, share)
        idle = evacuation.waits and all(move.reason for move in evacuation.moves.values())
        self.core.tasks.set_wait_reason(task, f"waiting: {evacuation.waits[0]}" if idle else "")

    def _succeed(self, task: Task, name: str) -> None:
        catalog = self.datastores.catalog
        datastore = datastore_of(catalog.arrays[catalog.find(name)], name)
        left_bytes = data_of_no_volume(self.core.inventory.datacenter)[name]
        if datastore.other_bytes and left_bytes >= MIB:  # less is left by the rounding of shares
            text = (
                f"datastore {name} has no volumes left; {format_size(left_bytes)} of its 'used' "
                "data doesn't belong to any volume and remains there"
            )
            self.core.tasks.succeed(task, text)
            self.core.events.emit_about(None, Severity.INFO, task.kind, text, task=task)
        else:
            self.core.outcomes.succeed(task, f"datastore {name} is empty")

    def _end(self, evacuation: _Evacuation) -> None:
        """End the task; the datastore stays closed."""
        task, name = evacuation.task, evacuation.datastore
        left = [found.id for found in self._volumes_on(name)]
        causes = [evacuation.stays[each] for each in left if each in evacuation.stays]
        reasons = [*causes, *evacuation.waits]
        del self._under_way[name]
        with self.core.store.transaction():
            if not reasons and not left:
                self.datastores.close(name, "it was evacuated")
                self._succeed(task, name)
                return
            self.datastores.close(name, "it is marked for evacuation")
            for reason in reasons:
                text = f"datastore {name} is not empty: {reason}"
                self.core.events.emit_about(None, Severity.WARNING, STAYS, text, task=task)
            more = len(reasons) - NAMED
            named = " | ".join(reasons[:NAMED] or ["try again"])
            others = f" | {more} more in {STAYS} events" if more > 0 else ""
            count = f"{len(left)} volume{'' if len(left) == 1 else 's'}"
            keeps = f"still has {count}" if left else "is not empty"
            self.core.outcomes.fail(
                task, caused_by(f"datastore {name} {keeps}: {named}{others}", *causes)
            )


def _is_unsettled(vm: Vm) -> bool:
    """Return whether a VM is on its way to another state, or waits for the end of a fault."""
    changes = not vm.is_copy and (
        vm.state in TRANSIENT or vm.state in (VmState.UNKNOWN, VmState.CREATING)
    )
    claimed = bool(vm.holds.tasks) or vm.operation is not None or vm.failing_over or vm.recovering
    return changes or claimed or vm.frozen or bool(vm.host is not None and vm.host.missed)
