"""Part of the supervisor that keeps the rules and queues of the bridge up to date."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from typing import TYPE_CHECKING, Any
from weakref import WeakValueDictionary

from cluster.programs.guest import Guest
from cluster.programs.links import INNER
from cluster.programs.machine import Machine
from cluster.programs.network.messages import HostsSwitch
from cluster.programs.network.queues import queue_commands
from cluster.programs.network.rules import bridge_rules, copy_rules, delays_of
from cluster.programs.server import Request
from cluster.programs.sources import Sources
from cluster.programs.tools import run_tool
from fusion.chaos.faults.uplinks import LinkState, Uplink
from fusion.errors import FusionError
from fusion.networks.shaping.settings import NO_LIMIT, RateLimit
from fusion.networks.switching.config import NetworkConfig
from fusion.programs.lanes import Lane
from fusion.programs.passages import SwitchView
from fusion.programs.ways import End, Way, ways_between

if TYPE_CHECKING:
    from cluster.programs.supervisor import Supervisor


class Switch:
    """Follows the ports and switches of hosts, the faults of lanes, and the places of guests."""

    def __init__(self, supervisor: Supervisor) -> None:
        self._supervisor = supervisor
        self._sources: dict[str, HostsSwitch] = {}
        self._of_host: dict[str, HostsSwitch] = {}
        self._views = WeakValueDictionary[object, SwitchView]()
        self._lanes: list[Lane] = []
        self._cards_bps: dict[Uplink, float] | None = None
        self._places: dict[str, End] = {}  # by link; a guest between two hosts keeps its last one
        self._outdated = asyncio.Event()
        self._due_s: float | None = (
            None  # monotonic instant of the oldest change that is not applied
        )
        self._working = asyncio.Lock()
        # Those that are in force:
        self._inputs: object = None
        self._rules = ""
        self._copying: list[str] = []
        self._queues: dict[str, str] = {}  # by link
        self._sent: dict[str, tuple[Machine, RateLimit]] = {}  # by link

    async def start(self) -> None:
        """Raises ``FusionError`` if the kernel lacks nftables for bridges."""
        supervisor = self._supervisor
        if supervisor.datacenter.network is not None:
            self._cards_bps = {}
        await self._apply()
        supervisor.part(Sources).received.follow(self._take)
        supervisor.guest_changed.follow(lambda _: self._outdated.set())
        supervisor.before_start.append(self._prepare)
        supervisor.spawn(self._keep_up())

    def set_lanes(self, lanes: list[Lane], due_wall_s: float) -> None:
        """Replace all faults of the service plane."""
        self._lanes = lanes
        self._note_change(due_wall_s)

    async def describe(self, _: Request) -> dict[str, Any]:
        """Return the rules once they are up to date, and the oldest revision that they follow."""
        await self._apply()
        revisions = [end.view.config.revision for end in self._places.values() if end.view]
        return {"revision": min(revisions, default=0), "rules": self._rules}

    def _take(self, source: str, message: dict[str, Any]) -> None:
        if "switch" in message:
            self._sources.setdefault(source, HostsSwitch(self._shared)).add(message["switch"])
            if cards := message["switch"].get("cards"):
                new = {Uplink(host, nic): link_bps for host, nic, link_bps in cards}
                self._cards_bps = (self._cards_bps or {}) | new
            self._note_change(message["due_wall_s"])
        if source in self._sources:
            hosts = (fact["host"] for fact in message.get("facts", ()))
            self._of_host |= dict.fromkeys(hosts, self._sources[source])

    def _note_change(self, due_wall_s: float) -> None:
        self._due_s = due_wall_s if self._due_s is None else self._due_s
        self._outdated.set()

    def _shared(self, config: NetworkConfig, links: LinkState) -> SwitchView:
        key = config.revision, frozenset(links.shares.items()), links.switches_down
        view = self._views.get(key)
        if view is None or view.config != config:
            view = self._views[key] = SwitchView(config, links)
        return view

    async def _keep_up(self) -> None:
        while True:
            await self._outdated.wait()
            self._outdated.clear()
            await self._apply()

    async def _prepare(self, guest: Guest, machine: Machine) -> None:
        await self._apply()
        async with self._working:
            await self._limit_sending(guest.link.name, machine)

    def _ends(self) -> list[End]:
        supervisor = self._supervisor
        for guest in supervisor.guests.values():
            if host := guest.status.host:
                link, switch = guest.link.name, self._of_host.get(host)
                on_switch = (switch.port(guest.number, host), switch.view()) if switch else ()
                self._places[link] = End(link, host, *on_switch)
            elif not guest.status.state.has_processes:  # another port may get its address
                self._places.pop(guest.link.name, None)
        return [End.of_clients(supervisor.clients_link.name), *self._places.values()]

    async def _apply(self) -> None:
        async with self._working:
            ends, due_s, self._due_s = self._ends(), self._due_s, None
            if (inputs := (ends, self._lanes, self._cards_bps)) != self._inputs:
                ways = ways_between(ends, self._lanes, self._cards_bps)
                if await self._set_rules(ways) and due_s is not None:
                    self._supervisor.note_network_delay(due_s)
                await self._set_queues(ends, ways)
                self._inputs = inputs
            for guest in [*self._supervisor.guests.values()]:
                if guest.machine is not None:
                    await self._limit_sending(guest.link.name, guest.machine)

    async def _set_rules(self, ways: Sequence[Way]) -> bool:
        """Return whether they have changed."""
        rules = bridge_rules(ways)
        copying = sorted({way.receiver for way in ways if way.lane.duplication})
        if (rules, copying) == (self._rules, self._copying):
            return False
        copies = "" if copying == self._copying else copy_rules(copying)
        await run_tool(["nft", "-f", "-"], rules + copies)
        self._rules, self._copying = rules, copying
        return True

    async def _set_queues(self, ends: Sequence[End], ways: Sequence[Way]) -> None:
        delays, commands = delays_of(ways), ""
        for end in ends:
            wanted = queue_commands(end.link, end.shaping.received, delays.get(end.link, ()))
            if wanted != self._queues.get(end.link, queue_commands(end.link, NO_LIMIT)):
                self._queues[end.link] = wanted
                commands += wanted
        if commands:
            await run_tool(["tc", "-batch", "-"], commands)

    async def _limit_sending(self, link: str, machine: Machine) -> None:
        """Set the queue within a machine. Each new machine begins without one."""
        limit = self._places[link].shaping.sent if link in self._places else NO_LIMIT
        last_machine, last = self._sent.get(link, (machine, NO_LIMIT))
        if limit != (last if last_machine is machine else NO_LIMIT):
            try:
                await run_tool(["tc", "-batch", "-"], queue_commands(INNER, limit), machine)
            except FusionError:
                if machine.is_on:
                    raise
            self._sent[link] = machine, limit
