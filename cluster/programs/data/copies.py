"""Part of the supervisor that copies folders for snapshots, restores, clones and saved states."""

from __future__ import annotations

import asyncio
import time
from collections.abc import AsyncIterator, Awaitable, Callable, Sequence
from contextlib import AsyncExitStack, asynccontextmanager, suppress
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from cluster.files.datacenter_json import record_from_json
from cluster.files.output_files import reported
from cluster.programs.data.folder_copies import copy_folder, pack
from cluster.programs.data.owners import Owners
from cluster.programs.data.saved import kept_names
from cluster.programs.guest import Guest
from cluster.programs.logs import Entry
from cluster.programs.server import Request
from cluster.programs.supervisor import Supervisor
from cluster.system.files import remove_folder
from fusion.errors import Refused
from fusion.programs.data import DataOrder, DataStep
from fusion.settings.programs import MOST_VMS

_COPIED = "its DATA is being copied"

#: Time for which a clone waits for the news that its namesake was deleted.
_DELETED_WITHIN_S = 5.0


@dataclass(slots=True)
class _Expected:
    """Snapshot whose copy is to come, or under way. That returns the reason of a failure."""

    guest: Guest
    copy: asyncio.Task[str] | None = None


class Copies:
    """Carries out orders to their end, also if the VRM dies meanwhile."""

    def __init__(self, supervisor: Supervisor) -> None:
        self._supervisor = supervisor
        self._places = supervisor.places
        self._owners = supervisor.part(Owners)
        self._expected: dict[int, _Expected] = {}  # by snapshot
        supervisor.guest_changed.follow(lambda _: self._use_pauses())
        supervisor.logged.follow(self._note)

    async def has_program(self, request: Request) -> bool:
        return (
            self._supervisor.guest_of(request.arguments["number"], request.arguments["vm"])
            is not None
        )

    async def carry_out(self, request: Request) -> None:
        """Carry out a ``DataOrder``. Raises ``Refused``."""
        order = record_from_json(DataOrder, request.arguments, "order")
        if (guest := self._supervisor.guest_of(order.number, order.vm)) is None:
            return
        if order.step is DataStep.EXPECT:
            self._expected.setdefault(order.snapshot, _Expected(guest))
            self._use_pauses()
        elif why := await asyncio.shield(self._task_of(guest, order)):
            raise Refused(f"can't copy VM {order.vm}'s DATA: {why}")

    async def save(self, request: Request) -> None:
        """Write all folders, as they are at one instant, to an archive. Raises ``Unwritten``."""
        archive, guests = Path(request.arguments["archive"]), [*self._supervisor.guests.values()]
        async with AsyncExitStack() as held:
            for guest in guests:
                await held.enter_async_context(guest.data_lock)
            for guest in guests:
                await held.enter_async_context(_at_rest(guest))
            self._owners.write()
            with reported(archive.parent.parent):
                await asyncio.to_thread(
                    pack, self._places.folder, kept_names(self._places), archive
                )

    def _task_of(self, guest: Guest, order: DataOrder) -> asyncio.Task[str]:
        if order.step is DataStep.TAKE:
            expected = self._expected.pop(order.snapshot, None) or _Expected(guest)
            return expected.copy or self._begin_copy(guest, order.snapshot)
        kept = self._kept(guest, order.snapshot)
        prepared = kept.with_name(f".{kept.name}.restored")
        if order.step is DataStep.DROP:
            self._expected.pop(order.snapshot, None)
        steps: dict[DataStep, Callable[[], Awaitable[object]]] = {
            DataStep.DROP: partial(_remove, kept, prepared),
            DataStep.GIVE_UP: partial(_remove, prepared),
            DataStep.PREPARE: partial(_prepare, kept, prepared),
            DataStep.RESTORE: partial(_restore, guest, kept, prepared),
            DataStep.CLONE: partial(self._clone, guest, kept, order.clones),
        }
        return self._spawn(guest, steps[order.step])

    def _spawn(self, guest: Guest, work: Callable[[], Awaitable[object]]) -> asyncio.Task[str]:
        async def in_turn() -> str:
            try:
                async with guest.data_lock:
                    await work()
            except (OSError, Refused, RecursionError) as error:
                return str(getattr(error, "strerror", None) or error)
            return ""

        return self._supervisor.spawn(in_turn())

    def _kept(self, guest: Guest, snapshot: int) -> Path:
        return self._places.snapshots(guest.number) / str(snapshot)

    def _note(self, entry: Entry) -> None:
        if entry["kind"] == "deleted":
            guest = self._supervisor.guests[entry["vm"]]
            self._spawn(guest, partial(_remove, self._places.snapshots(guest.number)))

    # Snapshots

    def _use_pauses(self) -> None:
        for snapshot, expected in self._expected.items():
            if expected.copy is None and not expected.guest.executes:
                expected.copy = self._begin_copy(expected.guest, snapshot)

    def _begin_copy(self, guest: Guest, snapshot: int) -> asyncio.Task[str]:
        release = guest.keep_paused(_COPIED)  # at once: the pause of its host may be over already
        task = self._spawn(guest, partial(self._take, guest, self._kept(guest, snapshot)))
        task.add_done_callback(lambda _: release())
        return task

    async def _take(self, guest: Guest, kept: Path) -> None:
        began_s = time.monotonic()
        async with _at_rest(guest):
            guest.data.mkdir(mode=0o700, parents=True, exist_ok=True)
            await _prepare(guest.data, kept)
        took_s = time.monotonic() - began_s
        text = f"had its DATA copied in {1000 * took_s:.0f} ms"
        guest.note("copied", text, took_s=round(took_s, 4))
        if guest.machine is not None and guest.status.state.executes:
            self._supervisor.note_delay(guest, began_s)

    # Clones

    async def _clone(self, source: Guest, kept: Path, clones: Sequence[tuple[int, str]]) -> None:
        guests, deleted = self._supervisor.guests, self._owners.deleted
        new = [(it, vm) for it, vm in clones if vm not in guests or guests[vm].number != it]
        for namesake in filter(None, (guests.get(vm) for _, vm in new)):
            await self._wait_for_deletion(namesake)
        if len({*guests.values()} - deleted) + len(new) > MOST_VMS:
            raise Refused(f"at most {MOST_VMS} VMs can have a program")
        folders = [self._places.data(vm) for _, vm in new]
        try:
            for folder in folders:
                await _prepare(kept, folder)
        except OSError:
            await _remove(*folders)
            raise
        ancestor = self._owners.ancestor_of(source)
        for number, vm in new:
            clone = await self._owners.add_clone(number, vm, ancestor)
            clone.note("cloned", f"got {source.name}'s program and a copy of its DATA")

    async def _wait_for_deletion(self, guest: Guest) -> None:
        try:
            async with asyncio.timeout(_DELETED_WITHIN_S):
                await guest.until(lambda: guest in self._owners.deleted)
        except TimeoutError:
            raise Refused(
                f"the name {guest.name} is used by another VM's program; choose another"
            ) from None


@asynccontextmanager
async def _at_rest(guest: Guest) -> AsyncIterator[None]:
    """Keep the processes of ``guest`` from writing within the block."""
    async with guest.held(_COPIED):
        if guest.machine is not None:
            await guest.machine.wait_until_stopped()
        yield


async def _remove(*folders: Path) -> None:
    for folder in folders:
        await asyncio.to_thread(remove_folder, folder)


async def _prepare(source: Path, target: Path) -> None:
    await _remove(target)
    await asyncio.to_thread(copy_folder, source, target)


async def _restore(guest: Guest, kept: Path, prepared: Path) -> None:
    if not await asyncio.to_thread(
        prepared.exists
    ):  # the order is repeated, or the datacenter was resumed
        await _prepare(kept, prepared)
    former = kept.with_name(".former")
    await _remove(former)
    guest.power_off("it is reverting to a snapshot")
    async with guest.held("it is reverting to a snapshot"):
        _replace(guest.data, prepared, former)
    guest.note("restored", "had its DATA restored from a snapshot")
    await _remove(former)


def _replace(folder: Path, new: Path, former: Path) -> None:
    with suppress(FileNotFoundError):
        folder.rename(former)
    folder.parent.mkdir(exist_ok=True)
    new.rename(folder)
