"""Metrics of a node of a VRM or an array with a standby."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass

from prometheus_client.core import Metric
from prometheus_client.registry import Collector

from cluster.runtime.parties import VRM
from fusion.policy.active_standby import PairRole, Switchover


@dataclass(frozen=True, slots=True)
class NodeView:
    """State of a node. Its standby lacks ``missing`` records, the first of them for ``lag_s``."""

    role: PairRole = PairRole.JOINING
    term: int = 0
    missing: int = 0
    lag_s: float = 0.0
    last: Switchover = Switchover()  # noqa: RUF009
    waits: int = 0
    waited_s: float = 0.0
    waiting: int = 0
    disk_failed: bool = False
    witness_away: bool = False


_FIGURES: tuple[tuple[str, str, Callable[[NodeView], float]], ...] = (
    ("fusion_node_term", "The pair's term, as stored by this node", lambda it: it.term),
    (
        "fusion_node_lag_records",
        "Transactions that the node's standby has yet to store",
        lambda it: it.missing,
    ),
    (
        "fusion_node_lag_seconds",
        "Age of the oldest transaction that the standby has yet to store (emulated seconds)",
        lambda it: it.lag_s,
    ),
    (
        "fusion_node_gate_waiting",
        "Responses and commands currently waiting for the standby or the witness",
        lambda it: it.waiting,
    ),
    (
        "fusion_node_gate_waits_total",
        "Responses and commands that have waited for the standby or the witness",
        lambda it: it.waits,
    ),
    (
        "fusion_node_gate_wait_seconds_total",
        "Total time spent waiting for the standby or the witness (emulated seconds)",
        lambda it: it.waited_s,
    ),
    (
        "fusion_node_disk_failed",
        "1 if the node's last disk write failed",
        lambda it: it.disk_failed,
    ),
    (
        "fusion_node_witness_away",
        "1 while the witness is not responding to the node",
        lambda it: it.witness_away,
    ),
)


class NodeMetrics(Collector):
    """Metrics of ``node`` of ``pair``, which is the VRM or an array."""

    def __init__(self, datacenter: str, pair: str, node: str, view: Callable[[], NodeView]) -> None:
        self._labels = {"datacenter": datacenter, "pair": pair, "node": node}
        self._view = view

    def collect(self) -> Iterator[Metric]:
        view, labels = self._view(), self._labels
        roles = {role.value: role is view.role for role in PairRole}
        text = "1 for the current role of"
        # Targets of Prometheus have a label "role" of their own.
        yield _family("fusion_node_state", f"{text} a VRM or array node", labels, "state", roles)
        if labels["pair"] == VRM:
            few = {"datacenter": labels["datacenter"]}
            yield _family("fusion_vrm_node_role", f"{text} a VRM node", few, "role", roles)
        for name, documentation, value in _FIGURES:
            yield _family(name, documentation, labels, "", {"": value(view)})
        last = view.last
        yield _family(
            "fusion_node_takeovers_total",
            "Times the pair's active node has changed since the launch",
            labels,
            "kind",
            {"planned": last.total_planned, "unplanned": last.total - last.total_planned},
        )
        yield _family(
            "fusion_node_last_takeover_seconds",
            "When the pair's active node last changed (emulated seconds since the launch)",
            labels,
            "kind",
            {"planned" if last.planned else "unplanned": last.at_s} if last.total else {},
        )


def _family(
    name: str, documentation: str, labels: dict[str, str], key: str, values: Mapping[str, float]
) -> Metric:
    """Return a metric with a sample for each of ``values``, whose keys are the label ``key``."""
    kind = "counter" if name.endswith("_total") else "gauge"
    family = Metric(name.removesuffix("_total"), documentation, kind)
    for word, value in values.items():
        family.add_sample(name, {**labels, key: word} if key else labels, float(value))
    return family
