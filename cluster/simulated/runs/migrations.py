"""Counts of migrations by cluster, from the VRM's records."""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass

from cluster.roles.vrm.balancing.recommendations import DONE, MIGRATE
from cluster.roles.vrm.inventory.migration_log import MOVED
from cluster.simulated.runs.new_records import NewRecords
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


class MigrationCounter:
    """Counts of each cluster. ``count`` has to be called before the VRM deletes its records."""

    def __init__(self, world: SimulatedWorld) -> None:
        self._world = world
        self._moved, self._moves = NewRecords(), NewRecords()
        self._counts = {cluster.name: MigrationCounts() for cluster in world.datacenter.clusters}

    def count(self) -> dict[str, MigrationCounts]:
        """Add the migrations that have ended since the last call; return the run's counts."""
        facts = self._world.vrm_facts
        if facts is None:
            return self._counts
        moved = [each for each in facts.migrations() if each.state == MOVED]
        new = Counter(each.source.spec.cluster for each in self._moved.among(moved))
        new_moves = self._moves.among(
            each
            for each in facts.recommendations.later_than(0, "")
            if each.action == MIGRATE and each.state == DONE
        )
        for cluster in self._world.datacenter.clusters:
            ours = [each for each in moved if each.source.spec.cluster == cluster.name]
            moves = [each for each in new_moves if each.cluster == cluster.name]
            free = {each.task for each in moves if each.reason not in COMPELLING}
            sent = [
                Visit(each.vm.id, each.target.name, each.destination_incarnation, each.queued_s)
                for each in ours
                if each.task.id in free
            ]
            left = [
                Visit(each.vm.id, each.source.name, each.source_incarnation, each.ended_s)
                for each in (ours if sent else ())
            ]
            before = self._counts[cluster.name]
            self._counts[cluster.name] = MigrationCounts(
                before.migrations + new[cluster.name],
                before.moves + len(moves),
                before.returns + returns(sent, left, cluster.balancing.interval_s),
            )
        return self._counts
