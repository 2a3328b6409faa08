"""Faults of guests, which follow their VMs from host to host."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from contextvars import Context
from dataclasses import dataclass, field
from functools import partial

from cluster.roles.agent.agent import Agent
from cluster.simulated.time.party import PARTY
from cluster.simulated.world.world import SimulatedWorld
from fusion.arrays import Codes
from fusion.chaos.faults.guests import GuestFaults
from fusion.chaos.faults.schedule import Fault
from fusion.fleet.view import FleetView
from fusion.settings.guest_faults import GuestFault

#: Time that a crash waits for its guests to work after the end of the fault.
COMPLETION_LIMIT_S = 30.0

#: Callback for a fault without effect, with the reason.
WithoutEffect = Callable[[str], None]


@dataclass(slots=True, eq=False)
class _UnderWay:
    """An active fault, the VMs that it has affected, and an event for when those are all."""

    fault: Fault
    affected: set[str] = field(default_factory=set)
    complete: asyncio.Event = field(default_factory=asyncio.Event)


@dataclass(slots=True, eq=False)
class _AffectedAgent:
    """An agent whose guests are subject to faults; ``seen`` are the states of its VMs at the last
    check.
    """

    agent: Agent
    faults: GuestFaults
    context: Context  # of its process
    seen: Codes | None = None
    scheduled: bool = False  # a check is scheduled


def impose_fault(world: SimulatedWorld, vm: str, fault: GuestFault, age_s: float = 0.0) -> None:
    """Give a guest a fault that no monitoring detects, to repeat an earlier state."""
    for agent in world.supply.agents.values():
        for copy in agent.copies.active():
            process = world.supply.process(copy.host)
            if copy.name == vm and process is not None:
                context = Context()
                context.run(PARTY.set, process.party)
                impose = partial(agent.impose_guest_fault, copy.host, copy.vm, fault, age_s)
                world.loop.call_soon(impose, context=context)


class SimulatedGuestFaults:
    """Active faults of VMs. Each process applies those of its own guests whenever their states
    change; if it hangs, after it continues.
    """

    def __init__(self, world: SimulatedWorld, report_missed: WithoutEffect) -> None:
        self._world = world
        self._report_missed = report_missed
        self._under_way: dict[str, _UnderWay] = {}
        self._count = 0
        self._affected: dict[str, _AffectedAgent] = {}  # by process

    @contextmanager
    def under(self, fault: Fault) -> Iterator[None]:
        """Keep ``fault`` active within the block; it affects each VM as soon as its guest works."""
        if not self._count:
            self._world.supply.came_on.follow(lambda _: self._check_all())
        self._count += 1
        name, under_way = f"fault-{self._count}", _UnderWay(fault)
        self._under_way[name] = under_way
        self._check_all()
        yield
        for vm in fault.targets:
            if vm not in under_way.affected:
                self._report_missed(f"{fault.kind} on VM {vm}, whose guest was down the whole time")
        del self._under_way[name]
        self._check_all()

    def affected_by(self, fault: Fault) -> frozenset[str]:
        """Return the VMs that the active ``fault`` has affected."""
        found = (each.affected for each in self._under_way.values() if each.fault is fault)
        return frozenset().union(*found)

    async def complete(self, fault: Fault) -> None:
        """Return once ``fault`` has affected all its VMs, or after a time limit."""
        with suppress(TimeoutError):
            async with self._world.clock.timeout(COMPLETION_LIMIT_S):
                for each in [each for each in self._under_way.values() if each.fault is fault]:
                    await each.complete.wait()

    # Interface ``fusion.chaos.faults.guests.AffectedTargets``

    def affected(self, fault: str) -> frozenset[str]:
        return frozenset(self._under_way[fault].affected)

    def mark_affected(self, fault: str, target: str) -> None:
        under_way = self._under_way[fault]
        under_way.affected.add(target)
        if under_way.affected.issuperset(under_way.fault.targets):
            under_way.complete.set()

    # Internal

    def _check_all(self) -> None:
        """Have every process apply the active faults to its guests."""
        for name, agent in self._world.supply.agents.items():
            process = self._world.supply.process(agent.view.hosts.names[0])
            if process is None or process.name != name:
                continue
            affected = self._affected.get(name)
            if affected is None or affected.agent is not agent:
                context = Context()
                context.run(PARTY.set, process.party)
                faults = GuestFaults(agent, self, agent.networks.rates.hog)
                affected = _AffectedAgent(agent, faults, context)
                self._affected[name] = affected
                agent.follow(self._follower(affected))
            self._schedule_check(affected)

    def _follower(self, affected: _AffectedAgent) -> Callable[[FleetView], None]:
        def follow(view: FleetView) -> None:
            if view.vms.state is not affected.seen:
                self._schedule_check(affected)

        return follow

    def _schedule_check(self, affected: _AffectedAgent) -> None:
        if not affected.scheduled:
            affected.scheduled = True
            self._world.loop.call_soon(self._check, affected, context=affected.context)

    def _check(self, affected: _AffectedAgent) -> None:
        affected.scheduled, affected.seen = False, affected.agent.view.vms.state
        affected.faults.apply({name: each.fault for name, each in self._under_way.items()})
