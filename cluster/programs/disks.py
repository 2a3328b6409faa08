"""Part of the supervisor that turns the syncs of programs into writes of the emulated hosts."""

from __future__ import annotations

import asyncio
from collections.abc import Iterable
from dataclasses import dataclass, field
from itertools import count

from cluster.programs.guest import Guest
from cluster.programs.machine import Machine
from cluster.programs.messages import FromHost
from cluster.programs.sources import Sources
from cluster.programs.supervisor import Supervisor

#: A disk with longer writes is not healthy, and its syncs each wait for a write of their own.
HEALTHY_WRITE_S = 0.02

#: Delay before a write is repeated, if the host did not have the VM.
_RETRY_S = 0.01


@dataclass(slots=True)
class _Disk:
    """Writes under way of one boot of a VM."""

    machine: Machine
    #: The agent's feed and the host that have the VM.
    place: tuple[str, str] = ("", "")
    #: Whether a fault affects the storage of that host.
    is_impaired: bool = False
    #: Writes of the machine that were sent to ``place``, by their numbers in the messages.
    sent: dict[int, int] = field(default_factory=dict)


class Disks:
    """Passes each write of a machine to the host of its VM, and again if the VM moves on."""

    def __init__(self, supervisor: Supervisor) -> None:
        self._sources = supervisor.part(Sources)
        self._disks: dict[Guest, _Disk] = {}
        self._impaired: set[str | None] = set()
        #: Numbers of writes in messages. They are never reused, so a late answer matches nothing.
        self._numbers = count(1)
        self._sources.received.follow(self._take)
        supervisor.guest_changed.follow(self._follow)

    def set_impaired(self, hosts: Iterable[str | None]) -> None:
        """Name the hosts whose storage has a fault; None stands for all."""
        self._impaired = set(hosts)
        for guest in [*self._disks]:
            self._follow(guest)

    def _follow(self, guest: Guest) -> None:
        """Send the writes of ``guest`` that its present host has not received."""
        if (machine := guest.machine) is None:
            self._disks.pop(guest, None)
            return
        disk, place = self._disks.get(guest), (guest.facts.source, guest.status.host)
        if disk is None or disk.machine is not machine:
            disk = self._disks[guest] = _Disk(machine, place)
            machine.write_wanted.follow(lambda: self._follow(guest))
        is_impaired = not self._impaired.isdisjoint((None, guest.status.host))
        if (place, is_impaired) != (disk.place, disk.is_impaired):
            machine.measure_disk()
        if place != disk.place:
            disk.sent.clear()  # its former host may never answer
        disk.place, disk.is_impaired = place, is_impaired
        for write in sorted(machine.writes - {*disk.sent.values()}) if guest.status.host else ():
            disk.sent[number := next(self._numbers)] = write
            self._sources.send(guest, {"write": (number, guest.status.host, guest.number)})

    def _take(self, _: str, message: FromHost) -> None:
        if "written" not in message:
            return
        number, took_s = message["written"]
        for guest, disk in self._disks.items():
            if (write := disk.sent.pop(number, None)) is None:
                continue
            if took_s is None:
                asyncio.get_running_loop().call_later(_RETRY_S, self._follow, guest)
            else:
                is_healthy = took_s <= HEALTHY_WRITE_S and not disk.is_impaired
                disk.machine.end_write(write, took_s, is_healthy=is_healthy)
