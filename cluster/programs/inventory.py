"""VMs as the VRM lists them: the only news of those that no host has."""

from __future__ import annotations

import asyncio
import shutil
from collections.abc import Sequence

from cluster.programs.guest import Guest
from cluster.programs.supervisor import Supervisor
from fusion.programs.facts import ListedVm


class InventoryFollower:
    """Part that follows addresses of stopped VMs, void memory images, and deletions.

    A VM that a list lacks is either deleted, or younger than the list. The VRM gives numbers in
    rising order and never twice, so it is deleted if its number had been given before.
    """

    def __init__(self, supervisor: Supervisor) -> None:
        self._supervisor = supervisor
        self._listed: set[int] = set()
        #: Highest number that the VRM is known to have given when it had the VMs of the list.
        self._highest = 0
        self._deleted: set[Guest] = set()

    def take(self, vms: Sequence[ListedVm]) -> None:
        supervisor = self._supervisor
        self._listed = {vm.number for vm in vms}
        self._highest = max([self._highest, *self._listed])
        moved = self._forget_deleted_vms()
        for vm in vms:
            guest = supervisor.guest_of(vm.number, vm.name)
            if vm.address and (guest is None or not guest.status.host):
                moved |= supervisor.note_address(vm.number, vm.name, vm.address)
            if guest is not None and vm.is_stopped:
                guest.facts.abandon(vm.epoch, "its VM has stopped")
                guest.apply_facts()
        self._delete_guests()
        if moved:
            supervisor.publish_addresses()

    def confirm(self, wall_s: float) -> None:
        """Take the news that the last list was still true at a monotonic instant.

        That reveals a clone which was made and deleted between two lists.
        """
        guests = self._supervisor.guests.values()
        cloned_before = [guest.number for guest in guests if guest.cloned_wall_s < wall_s]
        highest = max(cloned_before, default=0)
        if highest <= self._highest:
            return
        self._highest = highest
        if self._forget_deleted_vms():
            self._supervisor.publish_addresses()
        self._delete_guests()

    def _is_deleted(self, number: int) -> bool:
        return 0 < number <= self._highest and number not in self._listed

    def _forget_deleted_vms(self) -> bool:
        """Drop their names and addresses; return whether the addresses have to be published."""
        names = self._supervisor.names
        moved = False
        for number in [*filter(self._is_deleted, names)]:
            name = names.pop(number)
            has_namesake = name in names.values()
            if not has_namesake:
                moved |= self._supervisor.addresses.remove(name)
        return moved

    def _delete_guests(self) -> None:
        for guest in self._supervisor.guests.values():
            if self._is_deleted(guest.number) and guest not in self._deleted:
                self._deleted.add(guest)
                self._supervisor.spawn(self._delete(guest))

    async def _delete(self, guest: Guest) -> None:
        await guest.until(lambda: not guest.status.host)
        guest.facts.abandon(guest.status.epoch, "its VM was deleted")
        async with guest.data_lock, guest.held("its VM was deleted"):
            await asyncio.to_thread(shutil.rmtree, guest.data, ignore_errors=True)
            guest.note("deleted", "was deleted with its DATA")
