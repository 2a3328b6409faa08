"""Loads in skipped time, for ``skip_time``.

Hosts advance their model at the same instants as without the skip, and the VRM scans their loads
for alarms. So CPU figures and load alarms are those of the exact run. Only a long skip takes a
limited number of samples instead.
"""

from __future__ import annotations

import heapq
import math
from collections.abc import Callable, Iterator, Sequence
from contextvars import Context
from functools import partial
from itertools import groupby
from operator import itemgetter

import numpy as np

from cluster.roles.agent.agent import Agent
from cluster.roles.vrm.alarms.scan import ThresholdScan
from cluster.runtime.quiet import RunningModel, Skip
from cluster.simulated.time.party import PARTY
from cluster.simulated.world.world import SimulatedWorld
from fusion.arrays import Floats

#: A skip that is sampled has a sample for each ``SAMPLE_S``, up to ``SAMPLES``. It has at least one
#: for each ``LONGEST_STEP_S``.
SAMPLE_S, SAMPLES, LONGEST_STEP_S = 20.0, 24, 6 * 3600.0

#: Source of jitter that needs no random numbers. The fractions of its multiples are evenly spread,
#: so samples do not always hit the same phase of a periodic load.
_GOLDEN = (math.sqrt(5.0) - 1.0) / 2.0

#: Scans at the beginning of a skip that may still find the effects of the last change.
_FIRST_SCANS = 2

#: An instant, and what happens at it.
type _Step = tuple[float, Callable[[], object]]


def sample_count(skip: Skip) -> int:
    """Return the number of samples in a ``skip`` whose loads are sampled."""
    usual = min(math.ceil(skip.lasting_s / SAMPLE_S), SAMPLES)
    return max(usual, math.ceil(skip.lasting_s / LONGEST_STEP_S), skip.samples or 0)


class SkippedLoads:
    """Make it before the clock moves."""

    def __init__(self, world: SimulatedWorld, skip: Skip) -> None:
        self._world, self._skip = world, skip
        self._end_s = skip.at_s + skip.lasting_s
        self._agents = [agent for site in world.sites for agent in site.supply.working_agents()]
        self._varying = [it for it in self._agents if it.has_loads_that_vary(skip.lasting_s)]
        #: The view that each agent has sent with its last heartbeat.
        self._reported = {agent: agent.view for agent in self._varying}
        self._scan: ThresholdScan | None = None
        self._first_scan_s = math.inf
        self._of_vrm = Context()
        vrm, facts = world.vrm_process, world.vrm_facts
        if vrm is not None and facts is not None and not vrm.party.frozen:
            self._scan = facts.part(ThresholdScan)
            self._first_scan_s = self._scan.due_s
            self._of_vrm.run(PARTY.set, vrm.party)

    def follow(self) -> None:
        """Let the time of the skip pass."""
        world = self._world
        steps = self._exact_steps() if self._skip.samples is None else self._sampled_steps()
        with world.loop.skipping(self._skip.lasting_s) as stop_at:
            for at_s, of_instant in groupby(steps, itemgetter(0)):
                stop_at(at_s)
                for _, work in of_instant:
                    work()
                world.loads_changed()
        for agent in self._agents:
            agent.model.end_skip()
        world.loads_changed()
        self._show()

    def _exact_steps(self) -> Iterator[_Step]:
        steps = [self._steps_of(agent.model) for agent in self._agents]
        if self._scan is not None:
            scans_s = self._scans_s(None if self._varying else _FIRST_SCANS)
            for agent in self._varying:
                sent_s = agent.heartbeats_before(scans_s - self._skip.at_s)
                sent_s = sent_s[sent_s > self._skip.at_s]
                steps.append(_at_each(sent_s.tolist(), partial(self._report, agent)))
            steps.append(_at_each(scans_s.tolist(), self._scan_reports))
        if self._world.loads_sampled:
            tick_s = self._world.datacenter.tick_s
            ticks = np.arange(self._skip.at_s // tick_s, self._end_s // tick_s + 1)
            middles_s = ((ticks + 0.5) * tick_s).tolist()
            within_s = [at_s for at_s in middles_s if self._skip.at_s < at_s < self._end_s]
            steps.append(_at_each(within_s, self._show))
        return heapq.merge(*steps, key=itemgetter(0))

    def _scans_s(self, most: int | None) -> Floats:
        """Return the instants of the first scans in the skip, or of all."""
        if self._scan is None:
            return np.zeros(0)
        every_s = self._scan.every_s
        until_s = self._end_s if most is None else self._first_scan_s + (most - 0.5) * every_s
        return np.arange(self._first_scan_s, min(until_s, self._end_s), every_s)

    def _steps_of(self, model: RunningModel) -> Iterator[_Step]:
        while (at_s := model.next_instant()) < self._end_s:
            yield at_s, partial(model.advance_to, at_s)

    def _sampled_steps(self) -> Iterator[_Step]:
        """Yield samples at whole seconds. An alarm needs two scans in a row, so one may follow."""
        skip, count, at_s = self._skip, sample_count(self._skip), self._skip.at_s
        for at_s in self._scans_s(_FIRST_SCANS).tolist():
            yield at_s, self._sample
        for step in range(1, count):
            jitter = (skip.at_s + step) * _GOLDEN % 1.0 - 0.5
            due_s = skip.at_s + round((step + jitter) * skip.lasting_s / count)
            while at_s < due_s < self._end_s:
                yield (at_s := due_s), self._sample
                if self._scan is not None and self._scan.is_undecided:
                    due_s += self._scan.every_s

    def _sample(self) -> None:
        for agent in self._varying:
            agent.model.advance_to(self._world.loop.now_s)
            self._report(agent)
        self._scan_reports()
        self._world.loads_sampled()

    def _report(self, agent: Agent) -> None:
        self._reported[agent] = agent.view

    def _scan_reports(self) -> None:
        if self._scan is not None:
            self._scan.take_loads(list(self._reported.values()))
            self._of_vrm.run(self._scan.scan)

    def _show(self) -> None:
        """Let observers read the present loads, also from the VRM."""
        if self._scan is not None:
            self._scan.take_loads([agent.view for agent in self._varying])
        self._world.loads_sampled()


def _at_each(instants_s: Sequence[float], work: Callable[[], object]) -> Iterator[_Step]:
    return ((at_s, work) for at_s in instants_s)
