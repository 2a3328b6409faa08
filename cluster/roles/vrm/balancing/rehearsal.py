"""Dry run of DRS and power management over time that is about to be skipped.

In quiet time, loads are a function of time. So future samples and plans can be computed ahead, and
a skip can end before the first plan that would act.
"""

from __future__ import annotations

import math
from collections import deque
from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import cached_property
from itertools import accumulate, islice, repeat, takewhile

import numpy as np

from cluster.roles.vrm.balancing.balancer import Balancer
from cluster.roles.vrm.balancing.load_history import LoadHistory
from cluster.runtime.quiet import LEAD, LoadSource, Skip
from fusion.arrays import Floats, some
from fusion.base.periods import ROUNDING_S
from fusion.hosts.compute.memory_costs import most_stalls
from fusion.policy.balancing.estimates import planned_automations, sampled_every_s
from fusion.policy.balancing.load_samples import MOST_KEPT, PER_INTERVAL, REMEMBERED
from fusion.policy.balancing.packaged import remembers_nothing
from fusion.policy.balancing.planner import plan
from fusion.policy.balancing.rest import lasting_result
from fusion.policy.balancing.result import PlanResult, result_of
from fusion.policy.balancing.state import ClusterState, Plan, joined
from fusion.settings.balancing import Automation
from fusion.spec import ClusterSpec
from fusion.vms.guest.expected import load_range
from fusion.vms.states import VmState

#: Most samples that are computed at once. The first batches are smaller, since a plan may act soon.
AT_ONCE = 320

#: Samples after which a skip ends in any case, so that the cluster may be found at rest then.
MOST_REHEARSED = 6000


class Rehearsal:
    """Does what ``Balancer.run`` would do for ``cluster``, if nothing but the loads changed."""

    def __init__(
        self, balancer: Balancer, cluster: ClusterSpec, loads: Sequence[LoadSource]
    ) -> None:
        self._balancer, self._cluster, self._loads = balancer, cluster, loads
        #: The cluster's latest plan, with the instants of its next sample and plan.
        self._current = balancer.plans[cluster.name]
        self._now_s = balancer.core.clock.now()
        self._every_s = sampled_every_s(cluster, balancer.core.interval_s)
        #: Time after a skip in which hosts report their new loads.
        self._lead_s = LEAD * balancer.core.interval_s
        self._makes_plans = not balancer.core.management.why_down()

    def effects(self, until_s: float) -> Iterator[tuple[float, bool]]:
        """Yield the instants of samples, each with whether a skip has to end before it."""
        if not self._makes_plans:
            return
        balancer, cluster = self._balancer, self._cluster
        last_s = self._now_s + MOST_REHEARSED * self._every_s
        if (rests_s := self._rests_until_s()) >= min(until_s, last_s):
            yield rests_s, True
            return
        history, next_s = balancer.histories[cluster.name].copy(), self._current.next_s
        for at_s in self._sampled(history, self._instants_s(until_s)):
            acts = balancer.jumps.would_change(cluster, balancer.levels(cluster, at_s)[1], history)
            if self._is_due(at_s, next_s):
                next_s = at_s + cluster.balancing.interval_s
                acts = acts or not self._is_idle(result_of(*self._plan(history, at_s)))
            yield at_s, acts or at_s > last_s

    def skip(self, skip: Skip) -> None:
        """Record the samples of skipped time, none of which has an effect, and its last plan.

        Those of the lead are among them, since the inventory then still has loads of another time.
        """
        current, history = self._current, self._balancer.histories[self._cluster.name]
        passed_s, plans = deque[float](maxlen=MOST_KEPT), 0
        # A sample at the very end of the lead may be the one that acts.
        for at_s in self._instants_s(skip.at_s + skip.lasting_s + self._lead_s - ROUNDING_S):
            passed_s.append(at_s)
            if self._is_due(at_s, current.next_s) and self._makes_plans:
                current.planned_s, current.next_s = at_s, at_s + self._cluster.balancing.interval_s
                plans += 1
        if not passed_s:
            return
        history.skip(passed_s[0] - current.sample_s)
        current.sample_s, instants_s = passed_s[-1] + self._every_s, list(passed_s)
        for first in range(0, len(old_s := instants_s[:-REMEMBERED]), AT_ONCE):
            batch_s = old_s[first : first + AT_ONCE]
            history.sample_hosts_ahead(self._loads, self._now_s, batch_s, self._every_s)
        for at_s in self._sampled(history, iter(instants_s[-REMEMBERED:]), AT_ONCE):
            if at_s == current.planned_s:
                state, current.plan = self._plan(history, at_s)
                if (result := result_of(state, current.plan)) is not None:
                    self._balancer.watch.plans[self._cluster.name, result] += plans
                current.broken = self._balancer.states.broken_rules(self._cluster)

    @cached_property
    def _states(self) -> list[ClusterState]:
        cluster = self._cluster
        return [self._balancer.state(cluster, each) for each in planned_automations(cluster)]

    @cached_property
    def _has_waiting_vms(self) -> bool:
        return bool(self._balancer.states.waiting.of(self._cluster.name))

    def _instants_s(self, until_s: float) -> Iterator[float]:
        """Yield the instants of samples. They are added up, to be rounded as in the exact run."""
        instants_s = accumulate(repeat(self._every_s), initial=self._current.sample_s)
        return takewhile(lambda at_s: at_s <= until_s, instants_s)

    def _sampled(
        self, history: LoadHistory, instants_s: Iterator[float], count: int = 2 * PER_INTERVAL
    ) -> Iterator[float]:
        """Add samples to ``history`` in growing batches, and yield the instant of each."""
        while batch_s := list(islice(instants_s, count)):
            yield from history.sample_ahead(self._loads, self._now_s, batch_s, self._every_s)
            count = min(2 * count, AT_ONCE)

    def _is_due(self, at_s: float, next_s: float) -> bool:
        return next_s <= at_s or self._has_waiting_vms

    def _plan(self, history: LoadHistory, at_s: float) -> tuple[ClusterState, Plan]:
        states = [self._balancer.later(each, history, at_s) for each in self._states]
        return states[-1], joined([plan(each) for each in states])

    def _is_idle(self, result: PlanResult | None) -> bool:
        """Return whether a plan with ``result`` leaves recommendations and alarms as they are."""
        if result is None or result is PlanResult.RECOMMENDS:
            return False
        balancer, name = self._balancer, self._cluster.name
        is_pending = balancer.log.open(name) or balancer.execution.failures.has_failures(name)
        return balancer.watch.has_seen(name, result) and not is_pending

    def _rests_until_s(self) -> float:
        """Return until when no possible load has an effect, so that years need no rehearsal."""
        settings, power = self._cluster.balancing, self._cluster.power
        powers = power.automation is not Automation.OFF
        if not remembers_nothing(settings) or (powers and not self._expects_no_change()):
            return -math.inf
        low_mhz, high_mhz, until_s = self._demand_range()
        if powers and some(low_mhz < high_mhz):
            return -math.inf
        results = (
            lasting_result(
                replace(
                    state, level=level, power_level=its, enforced=self._cluster.drs and level > 0
                ),
                low_mhz,
                high_mhz,
            )
            for state in self._states
            for level, its in set(zip(settings.levels, power.levels, strict=True))
        )
        return until_s if all(map(self._is_idle, results)) else -math.inf

    def _expects_no_change(self) -> bool:
        """Return whether power management remembers only the present demand, and awaits no wake."""
        wakes = any(plan.scheduled for plan in self._balancer.states.planned.groups)
        return not wakes and self._balancer.histories[self._cluster.name].is_flat()

    def _demand_range(self) -> tuple[Floats, Floats, float]:
        """Return the least and the greatest mean demand of the VMs, and until when both hold."""
        inventory, vms, until_s = self._balancer.core.inventory, self._states[0].vms, math.inf
        history = self._balancer.histories[self._cluster.name]
        # A load may have stepped since the last heartbeat.
        _, soon_mhz = history.reported(self._loads, np.array([0.0, self._lead_s]))
        low_mhz, high_mhz = np.sort(soon_mhz[:, vms.numbers], axis=0).astype(np.float64)
        hosts = inventory.hosts_of(self._cluster.name)
        stretch = 1.0 + max((most_stalls(host.spec) for host in hosts), default=0.0)
        for row, number in enumerate(vms.numbers.tolist()):
            vm = inventory.vms[number]
            low, high, ends_s = load_range(vm.spec.workload, self._now_s)
            until_s = min(until_s, ends_s)
            if low < high and vm.state is VmState.RUNNING:
                work_mhz = vm.spec.work_vcpus * vm.spec.vcpu_mhz / 100.0
                low_mhz[row] = min(low_mhz[row], low * work_mhz)
                high_mhz[row] = max(high_mhz[row], high * stretch * work_mhz)
        return low_mhz, high_mhz, until_s
