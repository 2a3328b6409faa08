"""Metrics of rolling maintenance."""

from __future__ import annotations

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.rolling.records import RollLog
from cluster.rpc.rolling import is_patched


def publish_metrics(core: Core, log: RollLog) -> None:
    """Declare the figures of the rolls under way; they are 0 in all other clusters."""
    inventory = core.inventory
    clusters = [cluster.name for cluster in inventory.datacenter.clusters]

    def hosts() -> dict[tuple[str, str], int]:
        counts = {(name, state): 0 for name in clusters for state in ("done", "remaining")}
        for roll in log.under_way.values():
            for turn in roll.turns:
                cluster = inventory.recorded_host(turn.host).spec.cluster
                counts[cluster, "done" if is_patched(turn) else "remaining"] += 1
        return counts

    def without_reserve() -> dict[str, int]:
        rolls = log.under_way.values()
        lacking = {roll.host.spec.cluster for roll in rolls if roll.state.without_reserve}
        return {name: int(name in lacking) for name in clusters}

    text = "Hosts in the current rolling maintenance, by state: done or remaining"
    core.published.gauge("fusion_vrm_roll_hosts", text, hosts, "cluster", "state")
    text = (
        "1 while a cluster in rolling maintenance is without its failover reserve or a spare vote"
    )
    core.published.gauge("fusion_vrm_roll_without_reserve", text, without_reserve, "cluster")
