"""Metrics of balancing and power management, for clusters that are planned."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field

from prometheus_client.core import Metric

#: Numbers by the values of their labels.
Counts = Mapping[tuple[str, ...], float]


@dataclass(frozen=True, slots=True)
class PlannedCluster:
    """A cluster that is balanced, or whose hosts power management switches.

    ``load_mean``, ``load_deviation`` and ``load_distance`` are the mean of the loads of its hosts,
    their standard deviation, and the largest distance from the mean. ``planned_s`` is the instant
    of the last plan, or negative. Counts are since the start of the VRM, except for
    ``recommendations``, which have not ended.
    """

    cluster: str
    load_mean: float = 0.0
    load_deviation: float = 0.0
    load_distance: float = 0.0
    balancing_level: int = 0
    power_level: int = 0
    unbalanced: bool = False
    planned_s: float = -1.0
    plans: Counts = field(default_factory=dict)  # by result
    recommendations: Counts = field(default_factory=dict)  # by state
    ended: Counts = field(default_factory=dict)  # by outcome
    moves: Counts = field(default_factory=dict)  # by reason
    switches: Counts = field(default_factory=dict)  # by action and reason
    gain_s: float = 0.0
    loss_s: float = 0.0
    cost_s: float = 0.0


def _one(value: float) -> Counts:
    return {(): value}


#: Name, documentation, labels and values of each metric; names of counters end in _total.
_METRICS: tuple[tuple[str, str, tuple[str, ...], Callable[[PlannedCluster], Counts]], ...] = (
    (
        "fusion_vrm_balancing_load_mean_ratio",
        "Mean host load in the cluster, by its DRS criterion",
        (),
        lambda each: _one(each.load_mean),
    ),
    (
        "fusion_vrm_balancing_load_deviation_ratio",
        "Standard deviation of host load in the cluster",
        (),
        lambda each: _one(each.load_deviation),
    ),
    (
        "fusion_vrm_balancing_load_distance_ratio",
        "Largest deviation of a host's load from the mean",
        (),
        lambda each: _one(each.load_distance),
    ),
    (
        "fusion_vrm_balancing_level",
        "Current DRS level, from 0 (off) to 9 (aggressive)",
        (),
        lambda each: _one(each.balancing_level),
    ),
    (
        "fusion_vrm_power_level",
        "Current DPM level, from 0 (off) to 9 (aggressive)",
        (),
        lambda each: _one(each.power_level),
    ),
    (
        "fusion_vrm_balancing_unbalanced",
        "1 while the cluster is unbalanced and no migration has helped for several plans, "
        "otherwise 0",
        (),
        lambda each: _one(each.unbalanced),
    ),
    (
        "fusion_vrm_balancing_last_plan_seconds",
        "When DRS last made a plan for the cluster (emulated seconds since the launch)",
        (),
        lambda each: _one(each.planned_s) if each.planned_s >= 0 else {},
    ),
    (
        "fusion_vrm_balancing_plans_total",
        "Plans made since the VRM started",
        ("result",),
        lambda each: each.plans,
    ),
    (
        "fusion_vrm_recommendations",
        "Recommendations waiting for an operator (open) or in progress (applied)",
        ("state",),
        lambda each: each.recommendations,
    ),
    (
        "fusion_vrm_recommendations_ended_total",
        "Recommendations finished since the VRM started",
        ("outcome",),
        lambda each: each.ended,
    ),
    (
        "fusion_vrm_balancing_moves_total",
        "VMs migrated by DRS and DPM since the VRM started",
        ("reason",),
        lambda each: each.moves,
    ),
    (
        "fusion_vrm_power_switches_total",
        "Hosts powered on or off by DPM since the VRM started",
        ("action", "reason"),
        lambda each: each.switches,
    ),
    (
        "fusion_vrm_balancing_gain_seconds_total",
        "Forecast CPU time that VMs gain from DRS and DPM migrations (emulated seconds)",
        (),
        lambda each: _one(each.gain_s),
    ),
    (
        "fusion_vrm_balancing_loss_seconds_total",
        "Forecast CPU time that VMs lose on busier hosts after DRS and DPM migrations (emulated "
        "seconds)",
        (),
        lambda each: _one(each.loss_s),
    ),
    (
        "fusion_vrm_balancing_cost_seconds_total",
        "Forecast CPU time that DRS and DPM migrations cost VMs (emulated seconds)",
        (),
        lambda each: _one(each.cost_s),
    ),
)


def planned_clusters(datacenter: str, clusters: Sequence[PlannedCluster]) -> Iterator[Metric]:
    """Yield the metrics of ``clusters``."""
    for name, documentation, labels, values in _METRICS:
        counter = name.endswith("_total")
        family = Metric(
            name.removesuffix("_total"), documentation, "counter" if counter else "gauge"
        )
        for each in clusters:
            of_cluster = {"datacenter": datacenter, "cluster": each.cluster}
            for found, value in values(each).items():
                family.add_sample(
                    name, {**of_cluster, **dict(zip(labels, found, strict=True))}, value
                )
        if family.samples:
            yield family
