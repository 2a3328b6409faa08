"""Balancing in quiet time, which is skipped only while no plan could recommend anything."""

from __future__ import annotations

import math
from dataclasses import replace

import numpy as np

from cluster.roles.vrm.balancing.balancer import Balancer
from cluster.runtime.quiet import Outlook, Skip
from fusion.arrays import Floats, some
from fusion.policy.balancing.estimates import planned_automations, sampled_every_s
from fusion.policy.balancing.packaged import remembers_nothing
from fusion.policy.balancing.rest import lasting_result
from fusion.policy.balancing.settings import Automation
from fusion.policy.balancing.state import VmColumns
from fusion.spec import ClusterSpec
from fusion.vms.guest.expected import load_range
from fusion.vms.states import VmState

#: Samples of loads that vary, after which those before a skip count less than a thousandth.
FRESH_SAMPLES = 20


class QuietBalancing:
    """Judges the clusters of ``balancer``, and moves their samples and plans past a skip."""

    def __init__(self, balancer: Balancer) -> None:
        self._balancer = balancer
        self._core = balancer.core

    def judge(self, outlook: Outlook) -> None:
        for cluster in self._core.inventory.clusters.values():
            if cluster.power.automation is not Automation.OFF:
                outlook.refuse(f"cluster {cluster.name} has power management")
            elif cluster.planned and self._has_own_policies(cluster):
                outlook.refuse(
                    f"cluster {cluster.name} is balanced by other than the usual policies"
                )
            elif cluster.planned:
                self._judge_plans(cluster, outlook)

    def _has_own_policies(self, cluster: ClusterSpec) -> bool:
        return self._balancer.custom.plans(cluster) or not remembers_nothing(cluster.balancing)

    def _judge_plans(self, cluster: ClusterSpec, outlook: Outlook) -> None:
        balancer, now_s = self._balancer, self._core.clock.now()
        every_s = sampled_every_s(cluster, self._core.interval_s)
        outlook.intervals_s.add(every_s)
        if outlook.unchanged_s < every_s:
            return
        states = [balancer.state(cluster, each) for each in planned_automations(cluster)]
        low_mhz, high_mhz = self._bounds_mhz(states[0].vms, outlook)
        results = {
            lasting_result(replace(state, level=level, enforced=level > 0), low_mhz, high_mhz)
            for state in states
            for level in set(cluster.balancing.levels)
        }
        rests = not balancer.log.open(cluster.name) and all(
            result is not None and balancer.watch.has_seen(cluster.name, result)
            for result in results
        )
        rests = rests or bool(self._core.hooks.management_down())
        if some(low_mhz != high_mhz):
            outlook.need_lead(FRESH_SAMPLES * every_s)
            if not rests:
                outlook.refuse(f"balancing of cluster {cluster.name} may move VMs as loads change")
        elif not rests:
            outlook.end_within(balancer.plans[cluster.name].next_s - now_s)
            # The means of loads that have just changed need all samples.
            outlook.is_early |= not np.allclose(states[0].vms.demand_mhz, low_mhz, rtol=0.001)

    def _bounds_mhz(self, vms: VmColumns, outlook: Outlook) -> tuple[Floats, Floats]:
        """Return the least and the greatest demand of ``vms``; the skip ends with these bounds."""
        inventory, now_s = self._core.inventory, self._core.clock.now()
        low_mhz = inventory.usage.vms.cpu_demand_mhz[vms.numbers].astype(np.float64)
        high_mhz = low_mhz.copy()
        for row, number in enumerate(vms.numbers.tolist()):
            vm = inventory.vms[number]
            low, high, until_s = load_range(vm.spec.workload, now_s)
            outlook.end_within(until_s - now_s)
            if low < high and vm.state is VmState.RUNNING:
                work_mhz = vm.spec.work_vcpus * vm.spec.vcpu_mhz / 100.0
                low_mhz[row] = min(low_mhz[row], low * work_mhz)
                high_mhz[row] = max(high_mhz[row], high * work_mhz)
        return low_mhz, high_mhz

    def skip(self, skip: Skip) -> None:
        for cluster in self._core.inventory.clusters.values():
            current, interval_s = self._balancer.plans[cluster.name], cluster.balancing.interval_s
            if not cluster.planned:
                continue
            self._balancer.histories[cluster.name].skip(skip.lasting_s)
            current.sample_s += skip.lasting_s
            passed = math.ceil((current.sample_s - current.next_s) / interval_s - 1e-9)
            if passed > 0:
                current.next_s += passed * interval_s
                current.planned_s = current.next_s - interval_s
