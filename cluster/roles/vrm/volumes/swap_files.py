"""Swap files of VMs in clusters that overcommit memory, which the VRM keeps on their arrays.

A VM gets its file before a host gets the VM, and keeps it through failovers, migrations and
hibernation until it is stopped. The files follow from the inventory, so the VRM stores nothing
about them: after a restart, or a request without an answer, it asks the array what is there.
"""

from __future__ import annotations

import asyncio
import itertools
from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field

from cluster.roles.vrm.agents.array_client import ArrayCalls, ArrayUnavailable
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.interfaces.swap_files import SwapFiles
from cluster.roles.vrm.inventory.holds import Hold
from cluster.roles.vrm.inventory.records import Vm
from cluster.roles.vrm.tasks.events import Severity, active_objects
from cluster.rpc.swap_files import files_from_message, files_to_message
from cluster.rpc.v1 import swap_files_pb2 as pb
from cluster.rpc.v1.swap_files_pb2_grpc import ArraySwapFilesStub
from cluster.runtime.network import Network
from fusion.base.reasons import typed_reason
from fusion.errors import FusionError, Refused
from fusion.storage.swap_files import SwapFile, fits, swap_file
from fusion.vms.states import VmState, vm_number

#: Kind of the event about a running VM that does not get the swap file that it should have.
NO_ROOM = "vm.swap-file"


class SwapArrays(ArrayCalls[ArraySwapFilesStub]):
    """Requests of one generation of the VRM about swap files, numbered in their order."""

    def __init__(self, network: Network, generation: int, limit_s: float) -> None:
        super().__init__(network, ArraySwapFilesStub, limit_s)
        self._generation = generation
        self._numbers = itertools.count(1)

    async def files(self, array: str) -> dict[int, SwapFile]:
        """Return all files on ``array``; no earlier request takes effect from now on."""
        reply = await self._send(array, pb.SetSwapFilesRequest(list=True))
        return files_from_message(reply.files)

    async def set(self, array: str, files: Mapping[int, SwapFile | None]) -> dict[int, str]:
        """Replace the files of VMs; return the reasons of those that stay as they were."""
        reply = await self._send(array, pb.SetSwapFilesRequest(files=files_to_message(files)))
        return {
            refusal.vm_number: typed_reason(refusal.reason, refusal.lacks_room)
            for refusal in reply.refusals
        }

    async def _send(self, array: str, request: pb.SetSwapFilesRequest) -> pb.SetSwapFilesReply:
        request.generation, request.number = self._generation, next(self._numbers)
        return await self._call(array, lambda stub: stub.SetSwapFiles, request)


@dataclass(eq=False)
class _Array:
    """Swap files on an array, and the VMs whose files may have to change there."""

    name: str
    files: dict[int, SwapFile] = field(default_factory=dict)  # that it has at least
    known: bool = False  # it has no others
    due: dict[int, None] = field(default_factory=dict)
    refusals: dict[int, str] = field(default_factory=dict)  # by the last request about each VM
    waiters: list[asyncio.Future[FusionError | None]] = field(default_factory=list)
    changed: asyncio.Event = field(default_factory=asyncio.Event)


class VmSwapFiles(SwapFiles):
    """Brings the swap files on each array in line with the inventory, one request at a time."""

    def __init__(self, core: Core, client: SwapArrays, arrays: Iterable[str]) -> None:
        self._core = core
        self._client = client
        self._arrays = {name: _Array(name) for name in arrays}
        self._warned = set(map(vm_number, active_objects(core.store, NO_ROOM)))  # numbers of VMs
        hooks = core.hooks
        hooks.vms_specified.follow(self._note)
        for event in (hooks.vm_placed, hooks.vm_deleted, hooks.migration_ended):
            event.follow(lambda vm: self._note([vm]))
        hooks.serving.follow(self._begin)

    def wanted(self, vm: Vm) -> SwapFile | None:
        """Return the file that a VM should have now."""
        if not _started(vm):
            return None
        clusters = self._core.inventory.clusters
        file = swap_file(vm.spec, clusters[vm.spec.cluster])
        return swap_file(vm.spec, clusters[vm.joins]) if vm.joins and file is None else file

    def is_changing(self, vm_number: int) -> bool:
        """Return whether a request about the file of a VM is due or under way."""
        return any(
            vm_number in array.due and vm_number not in array.refusals
            for array in self._arrays.values()
        )

    @property
    def lacking(self) -> int:
        """Number of running VMs whose files find no room where they should be."""
        return len(self._warned)

    async def allocate(self, vms: Sequence[Vm]) -> dict[int, FusionError]:
        lacking = [vm for vm in vms if not self._has_enough(vm)]
        self._note(lacking)
        rounds = {name: self._next_round(name) for name in dict.fromkeys(map(_home, lacking))}
        failures = {name: await ended for name, ended in rounds.items()}
        return {
            vm.number: failures.get(_home(vm)) or self._refusal(vm)
            for vm in lacking
            if not self._has_enough(vm)
        }

    def _has_enough(self, vm: Vm) -> bool:
        """Return whether a VM can run: a file that has yet to follow its first volume will do."""
        wanted = self.wanted(vm) if vm.host is not None else None
        if wanted is None:
            return True
        found = (array.files.get(vm.number) for array in self._arrays.values())
        return any(file.size_bytes >= wanted.size_bytes for file in found if file is not None)

    def _refusal(self, vm: Vm) -> Refused:
        changed = "its memory size changed while its swap file was being created; try again"
        return Refused(self._arrays[_home(vm)].refusals.get(vm.number, changed))

    def _next_round(self, name: str) -> asyncio.Future[FusionError | None]:
        ended: asyncio.Future[FusionError | None] = asyncio.get_running_loop().create_future()
        self._arrays[name].waiters.append(ended)
        return ended

    def _note(self, vms: Iterable[Vm]) -> None:
        for vm in vms:
            home = _home(vm) if self.wanted(vm) is not None else ""
            for array in self._arrays.values():
                if array.name == home or vm.number in array.files or vm.number in array.due:
                    array.due[vm.number] = None
                    array.changed.set()

    # One loop for each array

    def _begin(self) -> None:
        for array in self._arrays.values():
            self._core.spawn(self._keep_in_line(array))

    async def _keep_in_line(self, array: _Array) -> None:
        while True:
            array.changed.clear()
            waiters, array.waiters = array.waiters, []
            failure: FusionError | None = None
            try:
                await self._round(array)
            except FusionError as error:
                array.known = False
                failure = ArrayUnavailable(f"its swap file can't be created: {error}")
            for waiter in waiters:
                if not waiter.done():
                    waiter.set_result(failure)
            if array.known and not array.due:
                await array.changed.wait()
            else:
                with suppress(TimeoutError):
                    async with self._core.clock.timeout(self._core.interval_s):
                        await array.changed.wait()

    async def _round(self, array: _Array) -> None:
        """Send all changes that are due. Raises ``FusionError`` if their outcome is unknown."""
        if not array.known:
            array.files, array.known = await self._client.files(array.name), True
            array.due.update(dict.fromkeys(array.files))
            self._note(self._core.inventory.vms.values())
            array.due.update(dict.fromkeys(sorted(self._warned)))
        targets = {number: self._target(array, number) for number in array.due}
        changes = {n: file for n, file in targets.items() if file != array.files.get(n)}
        # A VM that starts meanwhile must not count on room that is being given back.
        _store(array, {n: file for n, file in changes.items() if fits(file, array.files.get(n))})
        array.refusals = await self._client.set(array.name, changes) if changes else {}
        _store(array, {n: file for n, file in changes.items() if n not in array.refusals})
        for number in targets:
            self._warn(array, number)
            if self._is_settled(array, number):
                del array.due[number]

    def _target(self, array: _Array, number: int) -> SwapFile | None:
        """Return the file that a VM is to have on ``array`` after the next request."""
        vm, has = self._core.inventory.vms.get(number), array.files.get(number)
        if vm is None or not _started(vm):
            return None
        wanted = self.wanted(vm)
        if fits(wanted, has) and vm.holds.holder(Hold.CHANGE) is not None:
            return has  # the change may fail, and the VM then needs the room again
        if wanted is not None and _home(vm) != array.name:
            return None if number in self._arrays[_home(vm)].files else has
        # A VM that came into being hibernated gets its file when it wakes.
        return wanted if has is not None or vm.host is not None else None

    def _is_settled(self, array: _Array, number: int) -> bool:
        """Return whether the file of a VM stays as it is until a hook reports a change."""
        vm, has = self._core.inventory.vms.get(number), array.files.get(number)
        wanted = self.wanted(vm) if vm is not None else None
        if vm is None or wanted is None or _home(vm) != array.name:
            return has is None
        if vm.host is None:  # no hook reports a failover that is given up
            return has is None or (has == wanted and not vm.failing_over)
        return has == wanted

    def _warn(self, array: _Array, number: int) -> None:
        """Report once that a VM runs without its file; requests that wait get their own answer."""
        vm, reason = self._core.inventory.vms.get(number), array.refusals.get(number)
        if vm is not None and vm.spec.volumes and _home(vm) != array.name:
            return
        if vm is None or reason is None:
            if vm is not None and number in self._warned:
                text = f"VM {vm.title} is no longer missing its swap file"
                self._core.events.emit_about(vm, Severity.INFO, NO_ROOM, text)
            self._warned.discard(number)
        elif vm.works and not (vm.holds.tasks or vm.joins) and number not in self._warned:
            self._warned.add(number)
            text = (
                f"VM {vm.title} is running without a swap file next to its first volume: {reason}"
            )
            self._core.events.emit_about(vm, Severity.WARNING, NO_ROOM, text)


def _started(vm: Vm) -> bool:
    """Return whether a VM is between its start and its stop."""
    return not vm.deleted and (
        vm.host is not None or vm.failing_over or vm.state is VmState.HIBERNATED
    )


def _home(vm: Vm) -> str:
    return vm.spec.volumes[0].array


def _store(array: _Array, files: Mapping[int, SwapFile | None]) -> None:
    for number, file in files.items():
        if file is None:
            array.files.pop(number, None)
        else:
            array.files[number] = file
