"""Phrases about an overview, the same on terminals and pages."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from math import isfinite
from typing import NamedTuple

from cluster.studies.obstacle_phrases import why_no_host_may_fail, why_racks_must_not_fail
from cluster.studies.overview import Overview
from cluster.studies.resource_names import OUTAGES, format_filling, resource_name
from fusion.base.names import capitalised, format_names
from fusion.policy.planned_copies import INCOMPLETE
from fusion.storage.conditions import NEARLY_FULL
from fusion.storage.datastores import DatastoreUse
from fusion.studies.capacity.pools import POOL
from fusion.studies.loss_results import Lack
from fusion.studies.overview import ClusterOverview
from fusion.studies.relocation.result import Filled
from fusion.units import format_count

#: Clusters or datastores that a sentence names.
_MOST_NAMED = 3

#: Share of a datastore to which its volumes may grow before it could fill up.
_MOST_PROVISIONED = 0.9

#: Cells of tables for the obstacles that are no lack of room.
_LABELS = {
    Lack.RULE: "rule",
    Lack.COPY: "no copy",
    Lack.HA_FOR_COPY: "no HA",
    Lack.LOCAL_DISKS: "local disks",
    Lack.PINNED_HOST: "pinned VMs",
}

#: vCPUs for each core up to which planners go for servers.
_USUAL_VCPUS_PER_CORE = 4


class Finding(NamedTuple):
    """A ``fact`` about an estate, and its ``reason``."""

    fact: str
    reason: str

    def __str__(self) -> str:
        """Return both as a sentence."""
        return f"{self.fact}: {self.reason}"


def after_loss(found: ClusterOverview | Filled) -> str:
    """Return the share that VMs take of the scarcest resource after the worst loss of a host."""
    if isinstance(found, ClusterOverview) and found.hosts == 1 and not found.survives:
        return "no host"
    if isinstance(found, ClusterOverview) and found.survives and found.vms and not found.ha:
        return f"no HA, {format_filling(found.loss.share)}"
    if found.loss.resource in OUTAGES:
        return OUTAGES[found.loss.resource]
    if found.loss.resource.startswith(POOL):
        lack = "too full" if isfinite(found.loss.share) else "blocked"
        state = format_filling(found.loss.share) if found.survives else lack
        return f"{found.loss.resource.removeprefix(POOL)} {state}"
    if found.obstacle is None:
        return format_filling(found.loss.share)
    return _LABELS.get(found.obstacle.lack, "too full")


def fullest_host(found: ClusterOverview) -> str:
    """Return the fullest host with the share of its scarcest resource."""
    host = found.fullest_host
    return f"{host.host} {format_filling(host.share)}" if host.host else "-"


def findings(found: Overview) -> Iterator[Finding]:
    """Yield which cluster fills up first, those without a spare host, VMs without HA, datastores
    that are too small for their volumes, and clusters with many vCPUs.
    """
    yield from _first_full(found)
    yield from findings_on_failures(found)
    yield from _fatal_racks(found)
    yield from nearly_full(found.datastores)
    yield from _full_datastores(found)
    yield from _many_vcpus(found)


def findings_on_failures(found: Overview) -> Iterator[Finding]:
    """Yield those of the ``findings`` that matter when a host fails."""
    yield from _without_spare(found)
    yield from _missing_copies(found)
    yield from doubts_on_room(found.doubted)
    yield from _without_ha(found)
    yield from _troubled_pools(found)


def doubts_on_room(shortages: Mapping[str, str]) -> Iterator[Finding]:
    for cluster, shortage in shortages.items():
        yield Finding(f"{cluster} may not tolerate a host failure", shortage)


def _first_full(found: Overview) -> Iterator[Finding]:
    fullest = found.clusters[0] if found.clusters else None
    if fullest is None or not fullest.first.resource:
        return
    resource = resource_name(fullest.first.resource)
    need = f"its VMs need {format_filling(fullest.first.share)} of the {resource}"
    if fullest.without_host:
        none = format_count(fullest.without_host, "VM")
        yield Finding(f"{fullest.name} is full", f"{need}, and {none} couldn't be placed")
    else:
        host = fullest.fullest_host
        at = f"its fullest host is {host.host}, at {format_filling(host.share)}"
        is_alone = len(found.clusters) == 1
        state = f"is {format_filling(fullest.first.share)} full" if is_alone else "fills up first"
        yield Finding(f"{fullest.name} {state}", f"{need}; {at}")


def _without_spare(found: Overview) -> Iterator[Finding]:
    bad = [each for each in found.clusters if not each.survives]
    if not bad:
        return
    worst, obstacle = bad[0], bad[0].obstacle
    assert obstacle is not None
    why = why_no_host_may_fail(obstacle, worst.loss)
    if obstacle.lack is Lack.QUORUM:
        why += "; add a vote"
    whose = f"in {worst.name}, " if len(bad) > 1 else ""
    yield Finding(f"{_names(bad)} can't tolerate a host failure", whose + why)


def _fatal_racks(found: Overview) -> Iterator[Finding]:
    """Yield the clusters that tolerate a host failure, but not that of each rack."""
    bad = [each for each in found.clusters if each.survives and each.name in found.fatal_racks]
    if bad:
        why = why_racks_must_not_fail(found.fatal_racks[bad[0].name])
        whose = f"in {bad[0].name}, " if len(bad) > 1 else ""
        yield Finding(f"{_names(bad)} can't tolerate a rack failure", whose + why)


def _missing_copies(found: Overview) -> Iterator[Finding]:
    """Yield the copies without room, unless they were the reason of ``_without_spare``."""
    told = next((each.obstacle for each in found.clusters if each.obstacle), None)
    if found.missing_copies and not (told and told.lack is Lack.COPY):
        yield Finding(capitalised(INCOMPLETE), found.missing_copies)


def _without_ha(found: Overview) -> Iterator[Finding]:
    count = sum(each.vms_without_ha for each in found.clusters)
    if not count:
        return
    off = [each for each in found.clusters if each.vms and not each.ha]
    why = "they would stay down if their host died"
    if count == 1:
        why = "it would stay down if its host died"
    if off:
        vms = format_count(sum(each.vms for each in off), "VM")
        why += f"; HA is off in {format_count(len(off), 'cluster')} with {vms}: {_names(off)}"
    every = format_count(sum(each.vms for each in found.clusters), "VM")
    yield Finding(f"{count:,} of {every} {'is' if count == 1 else 'are'} not protected by HA", why)


def _troubled_pools(found: Overview) -> Iterator[Finding]:
    """Yield what pools lack after a failure, unless that was the reason of ``_without_spare``."""
    told = next((each for each in found.clusters if not each.survives), None)
    for each in found.clusters:
        for clause in each.pools[each is told and each.loss.resource.startswith(POOL) :]:
            yield Finding(f"If a host in {each.name} dies", clause)


def nearly_full(datastores: Sequence[DatastoreUse]) -> Iterator[Finding]:
    """Yield the datastores that have little space left at the launch."""
    full = [each for each in datastores if each.allocated > NEARLY_FULL]
    full.sort(key=lambda each: -each.allocated)
    if len(full) == 1:
        share = format_filling(full[0].allocated)
        yield Finding(f"Datastore {full[0].name} is nearly full", f"{share} is in use")
    elif full:
        share = f"{format_filling(full[0].allocated)} of {full[0].name}"
        yield Finding(f"Datastores {_names(full)} are nearly full", f"{share} is in use")


def _full_datastores(found: Overview) -> Iterator[Finding]:
    full = [each for each in found.datastores if each.overcommit > _MOST_PROVISIONED]
    full.sort(key=lambda each: -each.overcommit)
    if full:
        whose = "its volumes" if len(full) == 1 else f"the volumes on {full[0].name}"
        yield Finding(
            f"Datastore{'s' if len(full) > 1 else ''} {_names(full)} could fill up",
            f"{whose} can grow to {format_filling(full[0].overcommit)} of its size",
        )


def _many_vcpus(found: Overview) -> Iterator[Finding]:
    many = [each for each in found.clusters if each.vcpus_per_core > _USUAL_VCPUS_PER_CORE]
    if many:
        most = max(many, key=lambda each: each.vcpus_per_core)
        whose = "it has" if len(many) == 1 else f"{most.name} has"
        yield Finding(
            f"{_names(many)} may have CPU contention",
            f"{whose} {most.vcpus_per_core:.1f} vCPUs per core; up to {_USUAL_VCPUS_PER_CORE} is "
            "typical for servers",
        )


def _names(found: Sequence[ClusterOverview | DatastoreUse]) -> str:
    return format_names([each.name for each in found], _MOST_NAMED)
