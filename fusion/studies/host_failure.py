"""State of a cluster after its worst host failure, as the overview and ``--into`` show it."""

from __future__ import annotations

from collections.abc import Collection, Iterable
from dataclasses import replace
from typing import NamedTuple

from fusion.arrays import Bools
from fusion.policy.availability.lost_votes import QUORUM
from fusion.storage.conditions import NEARLY_FULL
from fusion.studies.capacity.pools import PoolAfterLoss, SizedPool
from fusion.studies.filling import Filling, Share
from fusion.studies.loss_results import Lack
from fusion.studies.management import MANAGEMENT
from fusion.studies.tolerance import Obstacle
from fusion.units import format_percent

#: Lacks that take the place of the scarcest resource.
_OUTAGES = {Lack.QUORUM: QUORUM, Lack.MANAGEMENT: MANAGEMENT}


class AfterFailure(NamedTuple):
    """Scarcest resource, whether the cluster survives or else why not, and clauses on ``pools``."""

    loss: Share
    survives: bool
    obstacle: Obstacle | None
    pools: tuple[str, ...]


def after_failure(
    obstacle: Obstacle | None, filling: Filling, in_use: Bools, pools: Iterable[SizedPool]
) -> AfterFailure:
    """Return the state of the cluster with this ``filling`` of its hosts that are ``in_use``.

    ``obstacle`` is the verdict of ``Tolerance``. The clause of its pool, if any, is the first.
    """
    hosts: Collection[str] = filling.names
    lost = filling.names.index(obstacle.hosts[0]) if obstacle and obstacle.hosts[0] else None
    loss = filling.after_loss(in_use, lost)
    if obstacle and obstacle.lack in _OUTAGES:
        loss = replace(loss, resource=_OUTAGES[obstacle.lack], host=obstacle.hosts[0])
    clauses: list[str] = []
    for pool in pools:
        is_obstacle = obstacle and obstacle.lack is Lack.POOL and obstacle.part == pool.name
        if obstacle and is_obstacle:
            outcome = pool.without([host for host in obstacle.hosts if host in pool.spec.hosts])
            loss = Share(pool.title, pool.filling(outcome), obstacle.hosts[0])
            clauses.insert(0, obstacle.clause)
        elif not set(hosts).isdisjoint(pool.spec.hosts):
            outcome = pool.worst(1, hosts)
            if obstacle is None and pool.filling(outcome) > loss.share:
                loss = Share(pool.title, pool.filling(outcome), "".join(outcome.lost))
            if clause := pool.trouble(outcome) or _above_warning_level(pool, outcome):
                clauses.append(clause)
    return AfterFailure(loss, obstacle is None, obstacle, tuple(clauses))


def _above_warning_level(pool: SizedPool, outcome: PoolAfterLoss) -> str:
    if pool.filling(outcome) <= NEARLY_FULL:
        return ""
    return (
        f"{pool.title} is {format_percent(pool.filling(outcome))} full after its rebuild, above "
        f"the warning level of {format_percent(NEARLY_FULL)}"
    )
