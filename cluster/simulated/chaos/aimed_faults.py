"""Faults aimed at migrations and pairs: failures of hosts, array and VRM at the worst moments.

Random faults hit those moments too rarely.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import NamedTuple

import numpy as np

from cluster.roles.agent.agent import Agent
from cluster.roles.agent.migration.progress import Phase
from cluster.runtime.parties import VRM
from cluster.simulated.chaos.chaos import FaultRunner
from cluster.simulated.world.world import SimulatedWorld
from fusion.availability.fault_tolerance.primary import Phase as PairPhase
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.parameters import Direction, LinkCut, Parameters
from fusion.chaos.faults.schedule import Fault
from fusion.spec import VmSpec

#: Shares of the migrations that are hit at their start, and at their hand-over; of the pairs at
#: their start, after it, and while the home array decides on the owner.
HIT_SHARE = {
    Phase.PRE_COPY: 0.2,
    Phase.HAND_OVER: 0.7,
    PairPhase.COPYING: 0.15,
    PairPhase.PROTECTED: 0.15,
    PairPhase.CHANGING: 0.4,
}

#: If no more faults than this happened in three quarters of the time, every further migration is
#: hit: with one seed in hundreds most VMs are stopped or paused, so that there are few migrations.
FEW_SHOTS = 2

#: Longest delay of a fault after that moment: hand-overs take little more than a tenth of a second.
WITHIN_S = {
    Phase.PRE_COPY: 3.0,
    Phase.HAND_OVER: 0.2,
    PairPhase.COPYING: 1.0,
    PairPhase.PROTECTED: 0.5,
    PairPhase.CHANGING: 0.03,
}

#: Mean duration of a fault; leases last 4 s.
LASTS_S = 3.0


class Move(NamedTuple):
    """Migration, or pair as one of its hosts sees it, that has entered ``phase``."""

    phase: Phase | PairPhase
    source: str
    destination: str
    spec: VmSpec


def _moves(agent: Agent, seen: dict[object, Phase | PairPhase]) -> Iterator[Move]:
    """Yield what is in another phase than in ``seen``; called very often."""
    for outgoing in agent.migrations.outgoing:
        if seen.get(outgoing) is not outgoing.progress.phase:
            order, phase = outgoing.request, outgoing.progress.phase
            seen[outgoing] = phase
            yield Move(phase, order.host, order.destination, order.spec)
    for primary in agent.pairs.primaries():
        if seen.get(primary) is not primary.state.phase:
            seen[primary] = primary.state.phase
            order = primary.request.copying
            yield Move(primary.state.phase, order.host, order.destination, order.spec)
    for standby in agent.pairs.standbys():
        if standby.state.phase is PairPhase.CHANGING and standby not in seen:
            seen[standby] = PairPhase.CHANGING
            yield Move(PairPhase.CHANGING, standby.primary, standby.host, standby.spec)


class AimedFaults:
    """Hits migrations and pairs until ``until_s``.

    ``healed_at_s`` is the end of the last fault, and ``idle`` is true while none is under way.
    """

    def __init__(
        self, world: SimulatedWorld, chaos: FaultRunner, rng: np.random.Generator, until_s: float
    ) -> None:
        self._world = world
        self._chaos = chaos
        self._rng = rng
        self._until_s = until_s
        self._seen: dict[object, Phase | PairPhase] = {}
        self.shots = 0
        self._healed = 0
        self.healed_at_s = 0.0
        world.loop.after_instant.follow(self._check)

    @property
    def idle(self) -> bool:
        return self._healed == self.shots

    def _check(self) -> None:
        """Search for migrations and pairs that have entered another phase; called at the end of
        every instant.
        """
        if self._world.loop.now_s >= self._until_s:
            return
        for agent in self._world.supply.agents.values():
            for move in _moves(agent, self._seen):
                if move.phase in HIT_SHARE:
                    self._aim(move)
        if len(self._seen) > 2 * len(self._world.datacenter.vms):  # most have ended
            self._seen = {
                each: self._seen[each]
                for agent in self._world.supply.agents.values()
                for those in (
                    agent.migrations.outgoing,
                    agent.pairs.primaries(),
                    agent.pairs.standbys(),
                )
                for each in those
                if each in self._seen
            }

    def _aim(self, move: Move) -> None:
        hit, when, which, how = self._rng.random(4).tolist()
        lasts_s = float(self._rng.exponential(LASTS_S))
        if hit < HIT_SHARE[move.phase] or self._is_behind():
            self.shots += 1
            fault = _fault(move, which, how, lasts_s)
            self._world.spawn(self._shoot(fault, when * WITHIN_S[move.phase]))

    def _is_behind(self) -> bool:
        return self.shots <= FEW_SHOTS and self._world.loop.now_s > 0.75 * self._until_s

    async def _shoot(self, fault: Fault, after_s: float) -> None:
        clock = self._world.clock
        await clock.sleep(after_s)
        await self._chaos.carry_out(fault)
        self._healed += 1
        self.healed_at_s = clock.now()


def _fault(move: Move, which: float, how: float, lasts_s: float) -> Fault:
    """Return a fault for ``move``: numbers from 0 to 1 select its target and its kind."""
    source, destination, array = move.source, move.destination, move.spec.arrays[0]
    direction = list(Direction)[int(how * len(Direction))]

    def cut(host: str, peer: str, plane: str) -> tuple[FaultKind, str, Parameters]:
        return (
            FaultKind.PARTITION,
            host,
            LinkCut(peers=(peer,), direction=direction, planes=(plane,)),
        )

    choices: list[tuple[FaultKind, str, Parameters]] = [
        cut(source, destination, "migration"),
        cut(source, destination, "migration"),
        cut(destination, array, "storage"),
        cut(source, array, "storage"),
        cut(source, VRM, "management"),
        (FaultKind.HOST_CRASH, source, None),
        (FaultKind.HOST_CRASH, destination, None),
        (FaultKind.HOST_HANG, source, None),
        (FaultKind.HOST_HANG, destination, None),
        (FaultKind.ARRAY_CRASH, array, None),
        (FaultKind.VRM_CRASH, VRM, None),
    ]
    kind, target, parameters = choices[int(which * len(choices))]
    return Fault(kind, 0.0, lasts_s, (target,), parameters)
