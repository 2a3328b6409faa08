"""Counts of recommendations that have ended since the VRM started."""

from __future__ import annotations

from collections import Counter

from cluster.rpc.v1.balancing_pb2 import Recommendation


class RecommendationTotals:
    """Ended recommendations by cluster.

    ``ended`` counts them by state. Those that are done count in ``done`` by action and reason, and
    their forecasts in ``gain_s`` and ``cost_s``: the processor time that VMs gain by migrations,
    and lose. A move to a busier host has a negative gain. That counts in ``loss_s``, since a
    counter must not fall.
    """

    def __init__(self) -> None:
        self.ended: Counter[tuple[str, str]] = Counter()
        self.done: Counter[tuple[str, str, str]] = Counter()
        self.gain_s: dict[str, float] = {}
        self.loss_s: dict[str, float] = {}
        self.cost_s: dict[str, float] = {}

    def add(self, record: Recommendation, *, done: bool) -> None:
        """Count ``record``, which has ended."""
        cluster = record.cluster
        self.ended[cluster, record.state] += 1
        if done:
            self.done[cluster, record.action, record.reason] += 1
            self.gain_s[cluster] = self.gain_s.get(cluster, 0.0) + max(record.gain_s, 0.0)
            self.loss_s[cluster] = self.loss_s.get(cluster, 0.0) + max(-record.gain_s, 0.0)
            self.cost_s[cluster] = self.cost_s.get(cluster, 0.0) + record.cost_s
