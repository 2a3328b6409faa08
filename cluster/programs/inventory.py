"""VMs as the VRM lists them: the only news of those that no host has."""

from __future__ import annotations

import asyncio
import shutil
from collections.abc import Sequence

from cluster.programs.guest import Guest
from cluster.programs.supervisor import Supervisor
from fusion.programs.facts import ListedVm


class Inventory:
    """Part that follows addresses of stopped VMs, void memory images, and deletions."""

    def __init__(self, supervisor: Supervisor) -> None:
        self._supervisor = supervisor
        self._highest = 0  # the VRM never gives a number twice
        self._deleted: set[Guest] = set()

    def take(self, vms: Sequence[ListedVm]) -> None:
        supervisor, listed = self._supervisor, {vm.number: vm for vm in vms}
        self._highest = max([self._highest, *listed])
        moved = False
        for number, name in [*supervisor.names.items()]:
            if number <= self._highest and number not in listed:
                del supervisor.names[number]
                moved |= name not in supervisor.names.values() and supervisor.addresses.remove(name)
        for vm in vms:
            guest = supervisor.guest_of(vm.number, vm.name)
            if vm.address and (guest is None or not guest.status.host):
                moved |= supervisor.note_address(vm.number, vm.name, vm.address)
            if guest is not None and vm.is_stopped:
                guest.facts.abandon(vm.epoch, "its VM has stopped")
                guest.follow()
        for guest in supervisor.guests.values():
            is_deleted = 0 < guest.number <= self._highest and guest.number not in listed
            if is_deleted and guest not in self._deleted:
                self._deleted.add(guest)
                supervisor.spawn(self._delete(guest))
        if moved:
            supervisor.publish_addresses()

    async def _delete(self, guest: Guest) -> None:
        await guest.until(lambda: not guest.status.host)
        guest.facts.abandon(guest.status.epoch, "its VM was deleted")
        async with guest.data_lock, guest.held("its VM was deleted"):
            await asyncio.to_thread(shutil.rmtree, guest.data, ignore_errors=True)
            guest.note("deleted", "was deleted with its DATA")
