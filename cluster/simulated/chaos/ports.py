"""Mistakes at the ports of VMs, which the VRM stores as an operator's."""

from __future__ import annotations

import asyncio
import sqlite3
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from contextvars import Context
from dataclasses import dataclass

from cluster.simulated.time.party import PARTY
from cluster.simulated.world.world import SimulatedWorld
from fusion.chaos.faults.ports import port_mistakes
from fusion.chaos.faults.schedule import Fault

#: Interval of attempts while the VRM is down or hangs.
RETRY_S = 0.5


@dataclass(frozen=True, slots=True, eq=False)
class _UnderWay:
    fault: Fault


class SimulatedPortFaults:
    """Active mistakes. They begin and end once the VRM can be changed."""

    def __init__(self, world: SimulatedWorld) -> None:
        self._world = world
        self._under_way: dict[_UnderWay, None] = {}
        self._sending: asyncio.Task[None] | None = None
        self._outdated = False

    @asynccontextmanager
    async def under(self, fault: Fault) -> AsyncIterator[None]:
        """Keep ``fault`` active within the block, and wait until it is undone."""
        under_way = _UnderWay(fault)
        self._under_way[under_way] = None
        self._send()
        yield
        del self._under_way[under_way]
        await self._send()

    def has_effect(self, vm: str) -> bool:
        """Return whether the VRM has a mistake at the ports of ``vm``, which exists."""
        facts = self._world.vrm_facts
        switch = None if facts is None else facts.network
        return switch is not None and switch.mistakes.affects(vm)

    def _send(self) -> asyncio.Task[None]:
        """Have the VRM replace its mistakes by those of all active faults."""
        self._outdated = True
        if self._sending is None or self._sending.done():
            self._sending = self._world.spawn(self._change_configuration())
        return self._sending

    async def _change_configuration(self) -> None:
        while self._outdated:
            process, facts = self._world.vrm_process, self._world.vrm_facts
            switch = None if facts is None else facts.network
            if process is None or not process.alive or process.party.frozen or switch is None:
                await self._world.clock.sleep(RETRY_S)
                continue
            self._outdated = False
            context = Context()
            context.run(PARTY.set, process.party)
            mistakes = port_mistakes(each.fault for each in self._under_way)
            try:
                context.run(switch.mistakes.replace, mistakes)
            except sqlite3.OperationalError:  # its disk is full, which ends that VRM
                self._outdated = True
                await self._world.clock.sleep(RETRY_S)
