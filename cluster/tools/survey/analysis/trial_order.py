"""Order of single failures: the most harmful first, since a survey can be interrupted."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from enum import IntEnum, auto

from cluster.tools.survey.analysis.assumed_parts import is_assumed
from cluster.tools.survey.analysis.failures import NETWORK, Failure
from cluster.tools.survey.analysis.impact import ImpactModel, Room
from fusion.health.host_vms import unwatched_vms


class _Tier(IntEnum):
    """Groups of failures, in the order of their trials."""

    HOST_THAT_LEAVES_VMS_DOWN = auto()
    KNOWN_RACK_OR_ARRAY = auto()
    FIRST_HOST_OF_CLUSTER = auto()
    SWITCH_OR_NETWORK = auto()
    OTHER_DEATH = auto()
    OTHER_FAILURE = auto()
    ASSUMED_RACK_OR_ARRAY = auto()


def most_harmful_first(
    classes: Sequence[Sequence[Failure]], impact: ImpactModel, room: Room
) -> list[Failure]:
    """Return the first failure of each class, by tier, and within a tier by the VMs that it hits.

    Hosts that leave VMs down are ordered by the number of those VMs.
    """
    failures = [group[0] for group in classes]
    tiers = {group[0]: _tier_by_kind(group, impact) for group in classes}
    vm_counts = {each: len(impact.running_on(each.part, room)) for each in failures}

    host_deaths = [each for each in failures if each.deadly and each.part.role == "host"]
    # VMs that belong to their host, such as storage controllers, are meant to stop with it.
    unwatched = unwatched_vms(impact.datacenter)
    for death in host_deaths:
        if down := _left_down(death, impact, room) - unwatched:
            tiers[death], vm_counts[death] = _Tier.HOST_THAT_LEAVES_VMS_DOWN, len(down)

    def priority(failure: Failure) -> tuple[_Tier, int]:
        return tiers[failure], -vm_counts[failure]

    for death in _first_of_each_cluster(sorted(host_deaths, key=priority), impact):
        tiers[death] = min(tiers[death], _Tier.FIRST_HOST_OF_CLUSTER)
    return sorted(failures, key=priority)


def _tier_by_kind(group: Sequence[Failure], impact: ImpactModel) -> _Tier:
    """Return the tier of a class of equal failures, wherever the VMs run."""
    failure = group[0]
    if all(is_assumed(impact.datacenter, each.part) for each in group):
        return _Tier.ASSUMED_RACK_OR_ARRAY
    if failure.part.role in ("rack", "array", "array node"):
        return _Tier.KNOWN_RACK_OR_ARRAY
    if failure.part.role in ("switch", NETWORK):
        return _Tier.SWITCH_OR_NETWORK
    return _Tier.OTHER_DEATH if failure.deadly else _Tier.OTHER_FAILURE


def _left_down(death: Failure, impact: ImpactModel, room: Room) -> set[str]:
    """Return the running VMs that are expected to stay down after the ``death`` of a host."""
    dead = impact.hosts_of(death)
    not_restarted = impact.not_restarted.intersection(room.vms_on(dead))
    blocked = impact.pools.blocked(dead) & room.placement.keys()
    return room.homeless(dead) | not_restarted | blocked


def _first_of_each_cluster(
    host_deaths: Sequence[Failure], impact: ImpactModel
) -> Iterator[Failure]:
    cluster_of = {host.name: host.cluster for host in impact.datacenter.hosts}
    seen = set[str]()
    for death in host_deaths:
        if (cluster := cluster_of[death.part.name]) not in seen:
            seen.add(cluster)
            yield death
