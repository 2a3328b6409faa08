"""Loads and counts of clusters that are planned, for metrics."""

from __future__ import annotations

from dataclasses import KW_ONLY, dataclass

import numpy as np

from cluster.roles.vrm.balancing.balancer import Balancer
from cluster.roles.vrm.balancing.recommendations import (
    APPLIED,
    DONE,
    EXPIRED,
    FAILED,
    MIGRATE,
    OPEN,
    POWER_OFF,
    POWER_ON,
    RecommendationLog,
)
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.hosts.operations import HostOperations
from cluster.roles.vrm.placement.placer import Placer
from cluster.rpc.enumerations import HOST_STATES
from cluster.telemetry.metrics.vrm_balancing import PlannedCluster
from fusion.arrays import Bools
from fusion.hosts.states import HostState
from fusion.policy.balancing.loads import Spread, load_by, spread_of
from fusion.policy.balancing.result import PlanResult
from fusion.policy.balancing.state import Reason
from fusion.spec import ClusterSpec

#: Reasons of moves and of switches. Their counts exist from the start: a rate needs a first value.
MOVES = (
    Reason.RULE,
    Reason.ROOM,
    Reason.OVERLOAD,
    Reason.BALANCE,
    Reason.UNDERLOAD,
    Reason.AGENT,
)
SWITCHES = (
    (POWER_ON, Reason.DEMAND),
    (POWER_ON, Reason.ROOM),
    (POWER_ON, Reason.RULE),
    (POWER_ON, Reason.QUORUM),
    (POWER_ON, Reason.AGENT),
    (POWER_OFF, Reason.UNDERLOAD),
    (POWER_OFF, Reason.AGENT),
)


@dataclass(eq=False)
class BalancingObservation:
    """Present state of all clusters that are planned, or were since the VRM started."""

    core: Core
    log: RecommendationLog
    balancer: Balancer
    _: KW_ONLY
    placer: Placer
    hosts: HostOperations

    def clusters(self) -> list[PlannedCluster]:
        """Return a record of each cluster; without any, this costs nothing."""
        found = [
            cluster
            for cluster in self.core.inventory.clusters.values()
            if cluster.planned or self.balancer.plans[cluster.name].planned_s >= 0
        ]
        if not found:
            return []
        in_use = self.core.inventory.host_figures.state == HOST_STATES[HostState.NORMAL]
        taking = in_use & ~self.placer.kept_back()
        return [self._cluster(cluster, taking) for cluster in found]

    def _cluster(self, cluster: ClusterSpec, taking: Bools) -> PlannedCluster:
        name, totals, watch = cluster.name, self.log.totals, self.balancer.watch
        level, power_level = self.balancer.levels(cluster)
        spread = self._spread(cluster, taking)
        done = totals.done
        switches: dict[tuple[str, ...], int] = {
            (act, why.value): done[name, act, why] for act, why in SWITCHES
        }
        switches[POWER_ON, Reason.ROOM.value] += self.hosts.woken[name]
        return PlannedCluster(
            cluster=name,
            load_mean=spread.mean,
            load_deviation=spread.deviation,
            load_distance=spread.furthest,
            balancing_level=level,
            power_level=power_level,
            unbalanced=name in watch.reported,
            planned_s=self.balancer.plans[name].planned_s,
            plans={(result.value,): watch.plans[name, result] for result in PlanResult},
            recommendations={
                (OPEN,): len(self.log.open(name)),
                (APPLIED,): len(self.log.applied(name)),
            },
            ended={(state,): totals.ended[name, state] for state in (DONE, FAILED, EXPIRED)},
            moves={(reason.value,): done[name, MIGRATE, reason] for reason in MOVES},
            switches=switches,
            gain_s=totals.gain_s.get(name, 0.0),
            loss_s=totals.loss_s.get(name, 0.0),
            cost_s=totals.cost_s.get(name, 0.0),
        )

    def _spread(self, cluster: ClusterSpec, taking: Bools) -> Spread:
        """Return the present balance of the hosts that take VMs."""
        rows, figures = self.balancer.histories[cluster.name].rows, self.core.inventory.host_figures
        demand_mhz = self.core.inventory.usage.hosts.cpu_demand_mhz
        load = load_by(
            cluster.balancing.criterion,
            cpu=demand_mhz[rows] / np.maximum(figures.cpu_mhz[rows], 1.0),
            memory=figures.memory_committed_bytes[rows] / np.maximum(figures.memory_bytes[rows], 1),
            vcpus=figures.vcpus[rows] / np.maximum(figures.cores[rows], 1),
        )
        return spread_of(load, taking[rows])
