"""Part of the supervisor that keeps the rules and queues of the bridge up to date.

All real programs are attached to one Linux bridge. Its nftables rules and tc queues make their
packets follow the emulated network. Each update computes the wanted state from all inputs, and
``Bridge`` applies the difference, so changes that arrive together cost one update.

A *machine* is the set of namespaces of one boot of a VM, and its *link* attaches it to the bridge.
"""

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
from fusion.chaos.splits.lanes import Lane
from fusion.errors import FusionError
from fusion.networks.shaping.settings import NO_LIMIT
from fusion.programs.ways import End, ways_between

if TYPE_CHECKING:
    from cluster.programs.supervisor import Supervisor


class SwitchStatus(TypedDict):
    revision: int  # the oldest one of the distributed switch that the rules follow
    rules: str  # in the syntax of nftables


class _Inputs(NamedTuple):
    """Arguments of ``ways_between``. While they stay equal, the bridge needs no change."""

    #: Each link, with its host and its port of the distributed switch.
    ends: list[End]
    #: Faults of the service plane, for each direction between two hosts or to the clients.
    lanes: list[Lane]
    #: Bandwidth of each uplink; None without a distributed switch.
    cards_bps: dict[Uplink, float] | None


class Switch:
    """Reconciles the bridge with the switches of hosts, network faults, and the places of VMs."""

    def __init__(self, supervisor: Supervisor) -> None:
        self._supervisor = supervisor
        self._topology = Topology(has_switch=supervisor.datacenter.network is not None)
        self._lanes: list[Lane] = []
        self._bridge = Bridge()
        #: Inputs that the kernel follows now. None forces the next update.
        self._applied: _Inputs | None = None
        #: Set when an input may have changed; it wakes ``_keep_reconciling``.
        self._outdated = asyncio.Event()
        #: Monotonic instant of the oldest change that is not applied yet, to measure its delay.
        self._due_s: float | None = None
        #: An update runs several tools, which must not interleave with those of another update.
        self._bridge_lock = asyncio.Lock()

    async def start(self) -> None:
        """Set up the bridge, and follow all changes from now on.

        Raises ``FusionError`` if the kernel lacks nftables for bridges.
        """
        supervisor = self._supervisor
        await self.apply()
        supervisor.part(Sources).received.follow(self._receive)
        supervisor.guest_changed.follow(lambda _: self._outdated.set())
        supervisor.before_start.append(self._plug_in)
        supervisor.spawn(self._keep_reconciling())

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
        async with self._bridge_lock:
            while True:
                try:
                    return await self._apply()
                except FusionError:  # a program with ``root`` may have deleted its link
                    guests = self._supervisor.guests.values()
                    if not (deleted := [guest for guest in guests if not guest.link.exists]):
                        raise
                for guest in deleted:
                    await self._renew_link(guest)

    def _receive(self, source: str, message: FromHost) -> None:
        self._topology.take(source, message)
        if "switch" in message:
            self._note_change(message["due_wall_s"])

    def _note_change(self, due_wall_s: float) -> None:
        self._due_s = due_wall_s if self._due_s is None else self._due_s
        self._outdated.set()

    async def _keep_reconciling(self) -> None:
        while True:
            await self._outdated.wait()
            self._outdated.clear()
            await self.apply()

    async def _plug_in(self, guest: Guest, machine: Machine) -> None:
        """Attach a booting machine, so that rules and limits hold before its program starts."""
        if guest.spec.root and guest.link.address:  # the last boot may have changed its card
            async with self._bridge_lock:
                await self._renew_link(guest)
        await guest.link.move_to(machine, machine.values["ADDRESS"])
        await self.apply()
        async with self._bridge_lock:
            await self._limit_sending(guest, machine)

    async def _renew_link(self, guest: Guest) -> None:
        """Replace a link that a program may have changed or deleted. The caller holds the lock."""
        await guest.link.create()
        self._bridge.forget(guest.link.name)
        self._applied = None

    async def _apply(self) -> None:
        """Update the bridge once. The caller holds the lock."""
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
        """Apply the sending limit of a VM's port within its machine, where its packets leave."""
        end = self._topology.ends.get(guest.link.name)
        try:
            limit = NO_LIMIT if end is None else end.shaping.sent
            await self._bridge.limit_sending(guest.link.name, machine, limit)
        except FusionError as error:
            if guest.spec.root:  # it may have renamed or deleted its card
                guest.note("unlimited", f"is sending without its port's rate limit: {error}")
            elif machine.is_on:  # otherwise it has just ended, and needs no limit
                raise
