"""Balancing in quiet time, which ends before the first plan that would have an effect."""

from __future__ import annotations

import heapq
import math
from collections.abc import Sequence
from functools import partial
from typing import TYPE_CHECKING

from cluster.roles.vrm.balancing.balancer import Balancer
from cluster.runtime.quiet import LoadSource, Skip, SkipConditions
from fusion.fleet import numa
from fusion.spec import ClusterSpec
from fusion.vms.guest.expected import load_range
from fusion.vms.states import VmState

if TYPE_CHECKING:
    from cluster.roles.vrm.balancing.rehearsal import Rehearsal


class QuietBalancing:
    """Judges the clusters of ``balancer``, and takes their samples during a skip."""

    def __init__(self, balancer: Balancer) -> None:
        self._balancer = balancer
        self._core = balancer.core

    def add_skip_conditions(self, conditions: SkipConditions) -> None:
        balancer, clusters = self._balancer, self._planned()
        for cluster in clusters:
            if balancer.custom.plans(cluster):  # a rehearsal could change the policy's own state
                conditions.cannot_skip(f"cluster {cluster.name} is balanced by a custom policy")
            if not balancer.is_regular(cluster):
                conditions.expect("DRS is about to plan", 0.0)
            self._expect_room(cluster, conditions)
            self._judge_numa(cluster, conditions)
        if clusters:
            conditions.rescheduled.append(balancer.sample_due)
            conditions.rehearsals.append(partial(self._rehearse, conditions))

    def skip(self, skip: Skip, loads: Sequence[LoadSource]) -> None:
        for cluster in self._rehearsed():
            self._rehearsal(cluster, loads).skip(skip)
            self._balancer.set_timer()

    def _expect_room(self, cluster: ClusterSpec, conditions: SkipConditions) -> None:
        """Expect the next plan if VMs wait for room, and no plan has seen the present state."""
        current, now_s = self._balancer.plans[cluster.name], self._core.clock.now()
        is_outdated = current.planned_s < now_s - conditions.unchanged_s
        can_plan = not self._core.management.why_down()
        if is_outdated and can_plan and self._balancer.states.waiting.of(cluster.name):
            conditions.expect("DRS is looking for capacity", current.sample_s - now_s)

    def _judge_numa(self, cluster: ClusterSpec, conditions: SkipConditions) -> None:
        """Allow only constant loads on NUMA hosts, where demand depends on all earlier loads."""
        inventory, now_s = self._core.inventory, self._core.clock.now()
        hosts = {host for host in inventory.hosts_of(cluster.name) if host.spec.numa.nodes > 1}
        if not hosts:
            return
        conditions.intervals_s.add(numa.STEP_S)
        for vm in inventory.vms.values():
            if vm.host in hosts and vm.state is VmState.RUNNING:
                low, high, until_s = load_range(vm.spec.workload, now_s - numa.SETTLES_S)
                conditions.end_within(until_s - now_s)
                if low < high:
                    conditions.cannot_skip(
                        f"cluster {cluster.name} is balancing changing loads on NUMA hosts"
                    )
                    return

    def _planned(self) -> list[ClusterSpec]:
        return [each for each in self._core.inventory.clusters.values() if each.planned]

    def _rehearsed(self) -> list[ClusterSpec]:
        return [each for each in self._planned() if not self._balancer.custom.plans(each)]

    def _rehearsal(self, cluster: ClusterSpec, loads: Sequence[LoadSource]) -> Rehearsal:
        from cluster.roles.vrm.balancing.rehearsal import Rehearsal  # it brings the planner

        return Rehearsal(self._balancer, cluster, loads)

    def _rehearse(self, conditions: SkipConditions, loads: Sequence[LoadSource]) -> None:
        """Rehearse all clusters side by side, so that none goes beyond the first effect."""
        now_s = self._core.clock.now()
        rehearsals = (self._rehearsal(cluster, loads) for cluster in self._rehearsed())
        samples = heapq.merge(*(each.effects(now_s + conditions.most_s) for each in rehearsals))
        conditions.end_within(next((at_s for at_s, acts in samples if acts), math.inf) - now_s)
