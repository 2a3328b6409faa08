"""Orders of clients for the VMs of a host, each of which the VRM carries out."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Collection
from contextlib import suppress
from dataclasses import replace

from cluster.frontends.libvirt.emulated.definitions import Definitions
from cluster.frontends.libvirt.emulated.domain_list import DomainList
from cluster.frontends.libvirt.emulated.manager import Manager
from cluster.frontends.libvirt.emulated.resizing import next_size, resize
from cluster.frontends.libvirt.machines import (
    Machine,
    MachineOrder,
    Refused,
    Size,
    State,
    Unreachable,
    Wanted,
)
from cluster.frontends.libvirt.protocol.errors import LibvirtError
from cluster.rpc.v1.common_pb2 import VM_STATE_STOPPING
from cluster.rpc.v1.vrm_pb2 import MigrateVmOrder
from fusion.spec import HostSpec
from fusion.vms.states import vm_id

#: Longest time from the end of a task until its effect is seen here.
_FOLLOWS_S = 5.0
_POLL_S = 0.05


class Orders:
    """Returns from each order when clients see its effect in the list of the host."""

    def __init__(
        self,
        host: HostSpec,
        manager: Manager,
        domain_list: DomainList,
        host_at: Callable[[str], str],
        ask: Callable[[], Awaitable[Collection[int]]],
    ) -> None:
        """``host_at`` returns the name of the host that a client names by a URI. ``ask`` has the
        VRM asked for the VMs that are off, and returns their numbers.
        """
        self._host = host.name
        self._manager = manager
        self._domain_list = domain_list
        self._host_at = host_at
        self._ask = ask
        self._definitions = Definitions(manager, host)
        #: Names of transient VMs that an order is about to start or to delete.
        self._busy: set[str] = set()

    async def give(self, machine: Machine, order: MachineOrder) -> None:
        number, manager = self._number_of(machine), self._manager
        vm = vm_id(number)
        if order is MachineOrder.START:
            await self._wait_until_stopped(number)
            await self._start(number)
        elif order is MachineOrder.STOP:
            await manager.ask(lambda vrm: vrm.vms.StopVm, manager.order(vm))
        elif order in (MachineOrder.REBOOT, MachineOrder.FORCE_REBOOT):
            forced = order is MachineOrder.FORCE_REBOOT
            await manager.ask(lambda vrm: vrm.vms.RebootVm, manager.order(vm, forced=forced))
        elif order is MachineOrder.FORCE_STOP:
            await manager.do(lambda vrm: vrm.vms.StopVm, manager.order(vm, forced=True))
            await self._until(lambda: not self._is_active(number))
            if machine.transient:
                await self._delete_transient(machine)
        elif order is MachineOrder.PAUSE:
            await manager.do(lambda vrm: vrm.vms.PauseVm, manager.order(vm))
            await self._until(lambda: self._is_paused(number))
        else:
            await manager.do(lambda vrm: vrm.vms.ResumeVm, manager.order(vm))
            await self._until(lambda: not self._is_paused(number))

    async def _start(self, number: int) -> None:
        """Return once the VM is on this host; its guest boots for longer."""
        order = self._manager.order(vm_id(number), host=self._host)
        task = await self._manager.ask(lambda vrm: vrm.vms.StartVm, order)
        ends = asyncio.ensure_future(self._manager.end(task))
        begins = asyncio.ensure_future(self._domain_list.until(lambda: self._is_active(number)))
        try:
            await asyncio.wait((ends, begins), return_when=asyncio.FIRST_COMPLETED)
            if ends.done():
                await ends  # raises the reason if it has failed
        finally:
            ends.cancel()
            begins.cancel()

    async def migrate(self, machine: Machine, destination: str) -> None:
        number = self._number_of(machine)
        order = MigrateVmOrder(
            request_id=self._manager.new_id(), vm=vm_id(number), host=self._host_at(destination)
        )
        await self._manager.do(lambda vrm: vrm.vms.MigrateVm, order)
        await self._until(lambda: not self._is_active(number))

    async def set_autostart(self, machine: Machine, *, on: bool) -> None:
        await self._definitions.set_ha(vm_id(self._number_of(machine)), on=on)
        await self._ask()

    async def create(self, wanted: Wanted) -> Machine:
        """Create a VM that is off and bound to this host, or change the one with this UUID."""
        number = self._find(wanted.uuid)
        if number is None:
            number = await self._definitions.create(wanted)
        else:
            await self._definitions.change(vm_id(number), wanted)
            self._domain_list.entries[number].machine.definition = wanted.definition
        await self._ask()
        await self._until(lambda: number in self._domain_list.entries)
        return self._domain_list.entries[number].machine

    async def create_running(self, wanted: Wanted) -> Machine:
        """Create a VM and start it. One that does not start is deleted."""
        if wanted.name in self._busy:
            raise Refused(f"another client is creating or deleting VM {wanted.name}")
        self._busy.add(wanted.name)
        try:
            number = self._number_of(await self.create(wanted))
            try:
                await self._start(number)
            except Refused, LibvirtError:
                await self._delete(number, keep_volumes=bool(wanted.disks))
                raise
        finally:
            self._busy.discard(wanted.name)
        return self._domain_list.entries[number].machine

    async def resize(
        self, machine: Machine, size: Size, value: int, *, now: bool, lasting: bool
    ) -> None:
        vm = vm_id(self._number_of(machine))
        await resize(self._manager, vm, size, value, now=now, lasting=lasting)
        await self._ask()

    async def at_next_start(self, machine: Machine) -> Machine:
        try:
            vm = await self._manager.vm(vm_id(self._number_of(machine)))
        except Unreachable:
            return machine
        vcpus, memory_kib = next_size(vm, Size.VCPUS), next_size(vm, Size.MEMORY_KIB)
        return replace(machine, vcpus=vcpus, memory_kib=memory_kib, balloon_kib=0)

    async def delete_transient(self) -> None:
        """Delete the transient VMs that are off, for whatever reason."""
        for machine in [entry.machine for entry in self._domain_list.entries.values()]:
            if machine.transient and not (machine.active or machine.saved):
                await self._delete_transient(machine)

    async def _delete_transient(self, machine: Machine) -> None:
        if machine.name in self._busy:
            return
        self._busy.add(machine.name)
        try:
            with suppress(Refused):  # it stays in the list, and is tried again
                await self.delete(machine)
        finally:
            self._busy.discard(machine.name)

    async def delete(self, machine: Machine) -> None:
        """Delete a VM that is off. Its volumes stay."""
        number = self._number_of(machine)
        await self._wait_until_stopped(number)
        await self._delete(number, keep_volumes=True)

    async def _wait_until_stopped(self, number: int) -> None:
        """Wait until the VRM has registered a shutdown, which clients see here before that."""
        manager = self._manager
        with suppress(TimeoutError):
            async with manager.within(_FOLLOWS_S):
                while (
                    not self._is_active(number)
                    and (await manager.vm(vm_id(number))).state == VM_STATE_STOPPING
                ):
                    await manager.clock.sleep(_POLL_S * manager.speed)

    async def _delete(self, number: int, *, keep_volumes: bool) -> None:
        await self._definitions.delete(vm_id(number), keep_volumes=keep_volumes)
        if number not in await self._ask():
            self._domain_list.remove(number)

    def _number_of(self, machine: Machine) -> int:
        """Return the number of a VM, which may have left the list meanwhile."""
        number = self._find(machine.uuid)
        if number is None:
            raise Refused(f"VM {machine.name} is no longer on {self._host}")
        return number

    def _find(self, uuid: bytes | None) -> int | None:
        entries = self._domain_list.entries.items()
        return next((number for number, each in entries if each.machine.uuid == uuid), None)

    def _is_active(self, number: int) -> bool:
        machine = self._domain_list.machine(number)
        return machine is not None and machine.active

    def _is_paused(self, number: int) -> bool:
        machine = self._domain_list.machine(number)
        return machine is not None and machine.state is State.PAUSED

    async def _until(self, condition: Callable[[], bool]) -> None:
        """Return once ``condition`` holds, or after some seconds: the task has ended anyway."""
        with suppress(TimeoutError):
            async with self._manager.within(_FOLLOWS_S):
                await self._domain_list.until(condition)
