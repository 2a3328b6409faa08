"""Part of the supervisor that keeps the rules and queues of the bridge up to date."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING, NamedTuple, TypedDict

from cluster.programs.guest import Guest
from cluster.programs.machine import Machine
from cluster.programs.messages import FromHost
from cluster.programs.network.bridge import Bridge
from cluster.programs.network.topology import Topology
from cluster.programs.server import Request
from cluster.programs.sources import Sources
from fusion.chaos.faults.uplinks import Uplink
from fusion.errors import FusionError
from fusion.networks.shaping.settings import NO_LIMIT
from fusion.programs.lanes import Lane
from fusion.programs.ways import End, ways_between

if TYPE_CHECKING:
    from cluster.programs.supervisor import Supervisor


class SwitchStatus(TypedDict):
    revision: int  # the oldest one of the distributed switch that the rules follow
    rules: str


class _Inputs(NamedTuple):
    """Everything from which the ways between machines follow."""

    ends: list[End]
    lanes: list[Lane]
    cards_bps: dict[Uplink, float] | None


class Switch:
    """Follows the ports and switches of hosts, the faults of lanes, and the places of guests."""

    def __init__(self, supervisor: Supervisor) -> None:
        self._supervisor = supervisor
        self._topology = Topology(has_switch=supervisor.datacenter.network is not None)
        self._lanes: list[Lane] = []
        self._bridge = Bridge()
        self._applied: _Inputs | None = None
        self._outdated = asyncio.Event()
        self._due_s: float | None = None  # monotonic instant of the oldest change to apply
        self._working = asyncio.Lock()  # on the bridge

    async def start(self) -> None:
        """Raises ``FusionError`` if the kernel lacks nftables for bridges."""
        supervisor = self._supervisor
        await self.apply()
        supervisor.part(Sources).received.follow(self._take)
        supervisor.guest_changed.follow(lambda _: self._outdated.set())
        supervisor.before_start.append(self._plug_in)
        supervisor.spawn(self._keep_up())

    def set_lanes(self, lanes: list[Lane], due_wall_s: float) -> None:
        """Replace all faults of the service plane."""
        self._lanes = lanes
        self._note_change(due_wall_s)

    async def describe(self, _: Request) -> SwitchStatus:
        """Return the rules once they are up to date."""
        await self.apply()
        revisions = [end.view.config.revision for end in self._topology.ends.values() if end.view]
        return {"revision": min(revisions, default=0), "rules": self._bridge.rules}

    async def apply(self) -> None:
        """Return once packets follow all that was received so far."""
        async with self._working:
            while True:
                try:
                    return await self._apply()
                except FusionError:  # a program with ``root`` may have deleted its link
                    guests = self._supervisor.guests.values()
                    if not (deleted := [guest for guest in guests if not guest.link.exists]):
                        raise
                for guest in deleted:
                    await self._renew_link(guest)

    def _take(self, source: str, message: FromHost) -> None:
        self._topology.take(source, message)
        if "switch" in message:
            self._note_change(message["due_wall_s"])

    def _note_change(self, due_wall_s: float) -> None:
        self._due_s = due_wall_s if self._due_s is None else self._due_s
        self._outdated.set()

    async def _keep_up(self) -> None:
        while True:
            await self._outdated.wait()
            self._outdated.clear()
            await self.apply()

    async def _plug_in(self, guest: Guest, machine: Machine) -> None:
        """Give the machine of a boot the link of its guest, with its rules and limits."""
        if guest.spec.root and guest.link.address:  # the last boot may have changed its card
            async with self._working:
                await self._renew_link(guest)
        await guest.link.move_to(machine, machine.values["ADDRESS"])
        await self.apply()
        async with self._working:
            await self._limit_sending(guest, machine)

    async def _renew_link(self, guest: Guest) -> None:
        await guest.link.create()
        self._bridge.forget(guest.link.name)
        self._applied = None

    async def _apply(self) -> None:
        supervisor, topology = self._supervisor, self._topology
        topology.place(supervisor.guests.values())
        ends = [End.of_clients(supervisor.clients_link.name), *topology.ends.values()]
        due_s, self._due_s = self._due_s, None
        if (inputs := _Inputs(ends, self._lanes, topology.cards_bps)) != self._applied:
            ways = ways_between(*inputs)
            if await self._bridge.set_rules(ends, ways) and due_s is not None:
                supervisor.note_network_delay(due_s)
            await self._bridge.set_queues(ends, ways)
            self._applied = inputs
        for guest in [*supervisor.guests.values()]:
            if guest.machine is not None:
                await self._limit_sending(guest, guest.machine)
            if guest.spec.root:
                await guest.link.stop_learning()

    async def _limit_sending(self, guest: Guest, machine: Machine) -> None:
        end = self._topology.ends.get(guest.link.name)
        try:
            limit = NO_LIMIT if end is None else end.shaping.sent
            await self._bridge.limit_sending(guest.link.name, machine, limit)
        except FusionError as error:
            if guest.spec.root:  # it may have renamed or deleted its card
                guest.note("unlimited", f"sends without the limit of its port: {error}")
            elif machine.is_on:
                raise
