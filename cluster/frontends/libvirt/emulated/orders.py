"""Orders of clients for the VMs of a host, each of which the VRM carries out."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Collection
from contextlib import suppress

from cluster.frontends.libvirt.emulated.definitions import Definitions
from cluster.frontends.libvirt.emulated.domain_list import DomainList
from cluster.frontends.libvirt.emulated.manager import Manager
from cluster.frontends.libvirt.machines import Machine, Order, Refused, State, Wanted
from cluster.rpc.v1.vrm_pb2 import MigrateVmOrder
from fusion.spec import HostSpec
from fusion.vms.states import vm_id

#: Longest time from the end of a task until its effect is seen here.
_FOLLOWS_S = 5.0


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

    async def give(self, machine: Machine, order: Order) -> None:
        number, manager = self._number_of(machine), self._manager
        vm = vm_id(number)
        if order is Order.START:
            await self._start(number)
        elif order is Order.STOP:
            await manager.ask(lambda vrm: vrm.vms.StopVm, manager.order(vm))
        elif order in (Order.REBOOT, Order.FORCE_REBOOT):
            forced = order is Order.FORCE_REBOOT
            await manager.ask(lambda vrm: vrm.vms.RebootVm, manager.order(vm, forced=forced))
        elif order is Order.FORCE_STOP:
            await manager.do(lambda vrm: vrm.vms.StopVm, manager.order(vm, forced=True))
            await self._until(lambda: not self._is_active(number))
        elif order is Order.PAUSE:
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

    async def delete(self, machine: Machine) -> None:
        """Delete a VM that is off. Its volumes stay."""
        number = self._number_of(machine)
        await self._definitions.delete(vm_id(number), [disk.path for disk in machine.disks])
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
