"""Faults of hosts that stay up."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import Context

from cluster.simulated.time.party import PARTY
from cluster.simulated.world.world import SimulatedWorld
from fusion.chaos.faults.hosts import HOST_EFFECTS, total
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.schedule import Fault


class SimulatedHostFaults:
    """Active faults of hosts. A host that is switched on meanwhile is affected as well."""

    def __init__(self, world: SimulatedWorld) -> None:
        self._world = world
        self._active: list[Fault] = []
        world.supply.came_on.follow(self._restore_faults)

    @contextmanager
    def under(self, fault: Fault) -> Iterator[None]:
        """Keep ``fault`` active within the block."""
        self._active.append(fault)
        for host in fault.targets:
            self._change(fault.kind, host)
        yield
        self._active.remove(fault)
        for host in fault.targets:
            self._change(fault.kind, host)

    def has_effect(self, kind: FaultKind, host: str) -> bool:
        """Return whether ``host`` shows the effect of such a fault."""
        agent = self._world.agent(host)
        return agent is not None and HOST_EFFECTS[kind].shows(agent, host)

    def _restore_faults(self, host: str) -> None:
        for kind in HOST_EFFECTS:
            if total(kind, host, self._active):
                self._change(kind, host)

    def _change(self, kind: FaultKind, host: str) -> None:
        """Make ``host`` suffer its active faults of a kind within its process; if that hangs, after
        it continues.
        """
        supply, effect = self._world.supply, HOST_EFFECTS[kind]
        process = supply.process(host)
        if process is None or (effect.lost_with_power and not supply.powered[host]):
            return
        context = Context()
        context.run(PARTY.set, process.party)
        agent, amount = supply.agents[process.name], total(kind, host, self._active)
        self._world.loop.call_soon(effect.change, agent, host, amount, context=context)
