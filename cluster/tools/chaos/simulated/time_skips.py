"""Skips of quiet time between the measurements of a simulated run."""

from __future__ import annotations

import math
from collections.abc import Sequence
from functools import partial

from cluster.roles.gateway.service import attempts_answer
from cluster.roles.vrm.alarms.scan import EVERY_S as SCAN_EVERY_S
from cluster.runtime.quiet import Skip
from cluster.simulated.runs.activity import Activity
from cluster.simulated.runs.quiet import QuietTime
from cluster.simulated.world.world import SimulatedWorld
from cluster.tools.chaos.observation.observer import Observer
from fusion.chaos.experiment.evidence import LeftOut, Run
from fusion.chaos.experiment.hypotheses import RECENT
from fusion.chaos.experiment.spec import PlannedFault
from fusion.chaos.faults.kinds import FailureMode
from fusion.chaos.faults.spans import FaultSpan
from fusion.vms.guest.client_log import SkippedRequests

#: Shorter times are simulated exactly, and not extrapolated.
_LEAST_EXTRAPOLATED_S = 120.0

#: Scans until a load has had its effects: its heartbeat may miss one, and an alarm needs two.
_SCANS = 3


class TimeSkips:
    """The ``RunShortcuts`` of experiments, surveys and forecasts.

    Skipped measurements are not stored. Several equal ones precede a skip, and another one follows
    before the next event, so they would add nothing. See ``QuietTime`` for ``extrapolates``.
    """

    def __init__(
        self,
        world: SimulatedWorld,
        sample_every_s: float,
        *,
        extrapolates: bool = False,
        keeps_totals: bool = False,
    ) -> None:
        self.quiet = QuietTime(
            world,
            math.inf,
            caller_interval_s=sample_every_s,
            extrapolates=extrapolates,
            keeps_totals=keeps_totals,
        )
        self.activity = Activity(world, extrapolates=extrapolates)
        #: Instant of the world beyond which nothing is skipped. A monitor of the run may move it.
        self.until_s = math.inf
        #: Instant of the world at which the run began.
        self.began_s = world.loop.now_s
        #: Instant of the world at which the next fault begins or ends, or an order is given.
        self.change_s = math.inf
        #: Whether a load has changed in skipped time.
        self.has_sampled_loads = False
        self.taken: list[Skip] = []
        #: Clause on why time had to be extrapolated; empty if none was.
        self.why_extrapolated = ""
        self._world = world
        self._sample_every_s = sample_every_s

    def observe(self, world: SimulatedWorld) -> None:
        """Follow the changes before the run, so that the time after the last counts as stable."""
        self.quiet.follow_changes()

    def begin(self, faults: Sequence[PlannedFault]) -> None:
        self.began_s = self._world.loop.now_s
        self.quiet.clear_account()

    def expect_change(self, in_s: float) -> None:
        self.change_s = self._world.loop.now_s + in_s

    def skip(self, observer: Observer, within_s: float) -> float:
        world = self._world
        self.quiet.follow_changes()
        is_measured = self.quiet.unchanged_s >= RECENT * self._sample_every_s
        until_s = min(world.loop.now_s + within_s, self.until_s)
        if not (is_measured and observer.can_skip and until_s > world.loop.now_s):
            return 0.0
        skip = self.quiet.find(until_s)
        if skip is None:
            return 0.0
        gateway = world.working_gateway
        requests = None if gateway is None else gateway.requests_during(skip)
        if not self._accepts(skip, requests):
            return 0.0
        facts = None if gateway is None else gateway.facts
        read = partial(attempts_answer, facts) if facts else None
        observer.skip(skip.at_s, skip.lasting_s, read, requests)
        self._take(skip, observer)
        return skip.lasting_s

    def left_out(self, run: Run) -> LeftOut:
        starts_s = ((skip.at_s - run.began_s, skip.lasting_s) for skip in self.taken)
        return LeftOut(
            skips=tuple((from_s, from_s + lasting_s) for from_s, lasting_s in starts_s),
            not_skipped=self.quiet.account().not_skipped,
        )

    def _accepts(self, skip: Skip, requests: SkippedRequests | None) -> bool:
        """Return whether to take a skip that the world allows."""
        return True

    def _loads_vary(self, within_s: float) -> bool:
        """Return whether a load changes ``within_s``, or so recently that it may be unseen."""
        scan_s = max(
            SCAN_EVERY_S, self._world.datacenter.heartbeat_interval_s, self._sample_every_s
        )
        agents = self._world.supply.living_agents()
        return any(agent.has_loads_that_vary(within_s, _SCANS * scan_s) for agent in agents)

    def _take(self, skip: Skip, observer: Observer) -> None:
        self.taken.append(skip)
        if not self._loads_vary(skip.lasting_s):
            self.quiet.take(skip)
            return
        self.has_sampled_loads = True
        note_loads = partial(self._note_loads, observer)
        self._world.loads_sampled.follow(note_loads)
        self.quiet.take(skip)
        self._world.loads_sampled.unfollow(note_loads)

    def _note_loads(self, observer: Observer) -> None:
        demand_mhz: dict[str, float] = {}
        used_mhz: dict[str, float] = {}
        for hosts in (agent.view.hosts for agent in self._world.supply.living_agents()):
            demand_mhz.update(zip(hosts.names, hosts.cpu_demand_mhz.tolist(), strict=True))
            used_mhz.update(zip(hosts.names, hosts.cpu_used_mhz.tolist(), strict=True))
        observer.note_loads(demand_mhz, used_mhz)


class ExtrapolatingSkips(TimeSkips):
    """Also skips stable time that would not repeat itself exactly, as if it did.

    A fault that acts by chance is an exception: one stable period says nothing about the next.
    """

    def __init__(self, world: SimulatedWorld, sample_every_s: float) -> None:
        super().__init__(world, sample_every_s, extrapolates=True)

    def _accepts(self, skip: Skip, requests: SkippedRequests | None) -> bool:
        if acting_by_chance(self._world):
            return False
        obstacle = self.activity.lasting_obstacle() or self.quiet.why_out_of_phase
        if obstacle and skip.lasting_s < _LEAST_EXTRAPOLATED_S:
            return False
        self.why_extrapolated = self.why_extrapolated or obstacle
        return True


def acting_by_chance(world: SimulatedWorld) -> list[FaultSpan]:
    """Return the active faults that let traffic pass late, in part, or only at times."""
    active = (span for span in world.faults if span.ended_s is None)
    return [span for span in active if span.fault.kind.spec.mode is FailureMode.DEGRADED_NETWORK]
