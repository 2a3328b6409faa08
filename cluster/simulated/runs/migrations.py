"""Counts of migrations by cluster, from the VRM's records."""

from __future__ import annotations

from dataclasses import dataclass

from cluster.roles.vrm.balancing.recommendations import DONE, MIGRATE
from cluster.roles.vrm.inventory.migration_log import MOVED
from cluster.simulated.world.world import SimulatedWorld
from fusion.policy.balancing.returns import COMPELLING, Visit, returns


@dataclass(frozen=True, slots=True)
class MigrationCounts:
    """Migrations that moved a VM, those of them by balancing, and those of these back to a host
    that the VM had left recently.
    """

    migrations: int = 0
    moves: int = 0
    returns: int = 0


def migration_counts(world: SimulatedWorld) -> dict[str, MigrationCounts]:
    """Return the counts of each cluster; all are 0 while the VRM starts."""
    facts = world.vrm_facts
    if facts is None:
        return {cluster.name: MigrationCounts() for cluster in world.datacenter.clusters}
    moved = [each for each in facts.migrations() if each.state == MOVED]
    found = {}
    for cluster in world.datacenter.clusters:
        ours = [each for each in moved if each.source.spec.cluster == cluster.name]
        moves = [
            each
            for each in facts.recommendations.later_than(0, cluster.name)
            if each.action == MIGRATE and each.state == DONE
        ]
        free = {each.task for each in moves if each.reason not in COMPELLING}
        sent = [
            Visit(each.vm.id, each.target.name, each.destination_incarnation, each.queued_s)
            for each in ours
            if each.task.id in free
        ]
        left = [
            Visit(each.vm.id, each.source.name, each.source_incarnation, each.ended_s)
            for each in ours
        ]
        back = returns(sent, left, cluster.balancing.interval_s)
        found[cluster.name] = MigrationCounts(len(ours), len(moves), back)
    return found
