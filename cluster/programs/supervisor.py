"""Supervisor: the owner of all real processes of a datacenter, and all that its parts share."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Awaitable, Callable, Coroutine
from itertools import count
from typing import Any, cast

from cluster.programs.clock import EmulatedClock
from cluster.programs.guest import Guest
from cluster.programs.links import Link, make_bridge
from cluster.programs.logs import BoundedLog, Entry
from cluster.programs.machine import Machine
from cluster.programs.places import ProgramPlaces
from cluster.programs.system_files import SystemFiles
from cluster.runtime.hooks import Event
from fusion.base.names import suggestion
from fusion.errors import NotFound
from fusion.networks.gateway import CLIENT_ADDRESS
from fusion.programs.addresses import Addresses
from fusion.settings.programs import Programs, ProgramSpec
from fusion.spec import Datacenter, LaunchedDatacenter

#: Name of the machine of the clients, and of its link.
CLIENTS = "clients"

#: Delay of a change beyond which it is logged as late.
LATE_S = 0.1


class Supervisor:
    """Lives in one event loop. ``datacenter`` is that of the launch."""

    def __init__(
        self,
        datacenter: Datacenter,
        places: ProgramPlaces,
        files: SystemFiles,
        *,
        delays_syncs: bool,
    ) -> None:
        self.datacenter = LaunchedDatacenter(datacenter)
        self.programs = datacenter.programs or Programs()
        self.places = places
        self.files = files
        #: Whether the kernel lets syncs of programs wait for the model's disks.
        self.delays_syncs = delays_syncs
        self.clock = EmulatedClock()
        self.addresses = Addresses(datacenter)
        #: VMs with a program, by the names that they had at first.
        self.guests: dict[str, Guest] = {}
        #: Names of all VMs that are known so far, by number.
        self.names: dict[int, str] = {}
        #: Ports of loopback by their targets, such as ``db-1:5432``.
        self.published: dict[str, int] = {}
        values = {"DATA": str(places.clients), "ADDRESS": CLIENT_ADDRESS}
        #: Machine of probes, checks and commands. Nothing stops it.
        self.clients = Machine(
            CLIENTS, values | {"FOLDER": self.programs.folder}, self.programs.environment
        )
        self.clients_link = Link(CLIENTS, self.addresses)
        #: Called after each change of the status, the machine or the program of a guest.
        self.guest_changed = Event[[Guest]]()
        #: Called after a change of ``addresses``.
        self.addresses_changed = Event[[]]()
        #: Called with each entry of the log of events.
        self.logged = Event[[Entry]]()
        #: Called with each event for the VRM: its guest, kind and text, and whether it is severe.
        self.reported = Event[[Guest, str, str, bool]]()
        #: Awaited at each boot, before the link is connected and the program starts.
        self.before_start: list[Callable[[Guest, Machine], Awaitable[None]]] = []
        #: Longest delay between a change of a guest and that of its processes.
        self.longest_delay_s = 0.0
        #: Gets the exception of the first task that fails.
        self.failure: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        #: Whether it is about to exit; nothing boots then.
        self.is_ending = False
        self._events = BoundedLog(places.events)
        self._links = count(1)
        self._tasks: set[asyncio.Task[Any]] = set()
        self._parts: dict[object, object] = {}

    async def start(self) -> None:
        """Make the bridge, the clients' machine and all links. Raises ``FusionError``."""
        self.places.clients.mkdir(exist_ok=True)
        self.publish_addresses()
        await self.clients.start(self.files.settings(CLIENTS))
        await make_bridge()
        await self.clients_link.create()
        await self.clients_link.move_to(self.clients, CLIENT_ADDRESS)
        self.clients_link.connect(True)
        for spec in self.programs.vms:
            await self.add_guest(spec)
        self.clock.changed.follow(self._follow_clock)

    def part[T](self, kind: Callable[[Supervisor], T]) -> T:
        """Return the one part of a class, which is made at the first call."""
        if kind not in self._parts:
            self._parts[kind] = kind(self)
        return cast(T, self._parts[kind])

    def spawn[T](self, work: Coroutine[Any, Any, T]) -> asyncio.Task[T]:
        """Run ``work`` in a task. An exception in it ends the supervisor with all programs."""
        task = asyncio.create_task(work)
        self._tasks.add(task)
        task.add_done_callback(self._note_done)
        return task

    def _note_done(self, task: asyncio.Task[Any]) -> None:
        self._tasks.discard(task)
        if not task.cancelled() and (error := task.exception()) and not self.failure.done():
            self.failure.set_exception(error)

    # Guests

    async def add_guest(self, spec: ProgramSpec) -> Guest:
        """Give the VM ``spec.vm`` a link and a program, before it starts."""
        link = Link(f"vm{next(self._links)}", self.addresses)
        await link.create()
        guest = self.guests[spec.vm] = Guest(self, spec, link)
        self.guest_changed(guest)
        return guest

    def guest(self, vm: str) -> Guest:
        """Return the guest of the VM with that name. Raises ``NotFound``."""
        if vm not in self.guests:
            hint = suggestion(
                vm, self.guests, f"VMs with programs: {', '.join(self.guests) or 'none'}"
            )
            raise NotFound(f"VM {vm!r} not found among those with a program; {hint}")
        return self.guests[vm]

    def guest_of(self, number: int, name: str) -> Guest | None:
        """Return the guest of a VM, if it has one. A later VM with the same name has none."""
        guest = self.guests.get(self.names.setdefault(number, name))
        if guest is not None and not guest.number:
            guest.number = number
        return guest if guest is not None and guest.number == number else None

    def note_address(self, number: int, name: str, address: str) -> bool:
        """Take the address of the port of a VM; return whether it has to be published."""
        return self.addresses.note(self.names.setdefault(number, name), address)

    def publish_addresses(self) -> None:
        self.files.set_addresses({CLIENTS: CLIENT_ADDRESS} | self.addresses.by_vm)
        self.addresses_changed()
        for guest in self.guests.values():
            if guest.machine is not None and guest.address != guest.link.address:
                guest.apply_facts()

    def _follow_clock(self) -> None:
        if self.clock.paused:
            self.log_event("time-paused", "", "the datacenter is paused")
        else:
            self.log_event("time-resumed", "", "the datacenter resumed")
        for guest in self.guests.values():
            guest.apply_facts()

    # Events

    def log_event(self, kind: str, vm: str, text: str, **details: object) -> None:
        """Add to the log of events. With a ``vm``, that is the subject of ``text``."""
        text = f"{vm} {text}" if vm else text
        entry = {"at_s": round(self.clock.now(), 4), "kind": kind, "vm": vm, "text": text}
        self._events.write([entry | details])
        self.logged(entry | details)

    def report(self, guest: Guest, kind: str, text: str, *, severe: bool = False) -> None:
        """Add to the events of the VRM. Records have these, so ``text`` names no program."""
        self.reported(guest, kind, text, severe)

    def note_delay(self, guest: Guest, due_wall_s: float) -> None:
        """Note that a change of ``guest``, which was due at a monotonic instant, is made now."""
        delay_s = time.monotonic() - due_wall_s
        self.longest_delay_s = max(self.longest_delay_s, delay_s)
        if delay_s > LATE_S:
            text = f"followed its guest {1000 * delay_s:.0f} ms late"
            self.log_event("late", guest.name, text, delay_s=round(delay_s, 4))

    def note_network_delay(self, due_wall_s: float) -> None:
        """Note that a change of the network, due at a monotonic instant, is made now."""
        delay_s = time.monotonic() - due_wall_s
        self.longest_delay_s = max(self.longest_delay_s, delay_s)
        if delay_s > LATE_S:
            text = f"the programs' network followed a change {1000 * delay_s:.0f} ms late"
            self.log_event("late", "", text, delay_s=round(delay_s, 4))
