"""Capacity of a design for its comparison with others. All of it comes from the studies."""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence

from cluster.cli.chaos.survey_runs import Design
from cluster.files.datacenter.designs.warnings import cpu_shortages
from cluster.studies.basis import basis_of
from cluster.studies.columns import estate_of
from cluster.studies.obstacle_phrases import why_no_host_may_fail
from cluster.studies.overview import Overview, overview_of_state
from cluster.studies.overview_phrases import findings_on_failures, nearly_full
from cluster.studies.resource_names import format_filling, resource_name
from cluster.tools.survey.designs.capacity import Capacity, Redundancy, Shortage, Usage
from cluster.tools.survey.designs.redundancy import host_groups, slowest
from cluster.tools.survey.findings.worst_cases import FailureKind
from fusion.base.reasons import LackOfRoom
from fusion.spec import Datacenter
from fusion.storage.local_volumes import entry_of
from fusion.studies.capacity.pools import pools_of
from fusion.studies.overview import ClusterOverview
from fusion.studies.pool_losses import PoolLoss, PoolLosses


def capacity_of(design: Design) -> Capacity:
    """Return the use of ``design`` at its launch, and after the failure of a host."""
    datacenter = design.datacenter
    estate = estate_of(datacenter)
    basis = basis_of(estate)
    found = overview_of_state(datacenter, estate, basis.until_s, only_with_ha=True)
    clusters = [each for each in found.clusters if each.vms]
    stored = {each.name: each.allocated for each in found.datastores}
    in_pools = {pool.name: pool.filling(pool.worst(1)) for pool in pools_of(datacenter)}
    findings = (*findings_on_failures(found), *nearly_full(found.datastores))
    intolerant = _intolerant(clusters)
    keeps_storage = len(datacenter.hosts) > 1 or not all(it.on_hosts for it in datacenter.arrays)
    return Capacity(
        cpu=_fullest({it.name: it.cpu_load for it in clusters}),
        memory=_fullest({it.name: it.memory_share for it in clusters}),
        memory_after_failure=_fullest({it.name: it.memory_share_after_loss for it in clusters}),
        storage=_fullest(stored),
        storage_after_failure=_fullest(stored | in_pools) if keeps_storage else Usage(math.inf),
        storage_bytes=_usable_bytes(datacenter),
        storage_used_bytes=sum(it.allocated_bytes - it.copy_bytes for it in found.datastores),
        vms_without_ha=sum(each.vms_without_ha for each in clusters),
        intolerant=tuple(intolerant),
        doubtful=tuple(found.doubted),
        why_intolerant=next(iter((intolerant or found.doubted).values()), ""),
        shortage=_shortage(design, found),
        cpu_shortages=tuple(cpu_shortages(datacenter)),
        rebuilds=dict(_rebuilds(datacenter)),
        lacks_space_for_copies=bool(found.missing_copies),
        warnings=(*design.without_room, *map(str, findings)),
        assumptions=tuple(basis.assumptions),
    )


def _intolerant(clusters: Sequence[ClusterOverview]) -> dict[str, str]:
    """Return the clusters that can't lose a host, each with the reason."""
    if all(each.vms_without_ha == each.vms for each in clusters):
        return {each.name: "no VM has HA" for each in clusters}
    return {it.name: why_no_host_may_fail(it.obstacle, it.loss) for it in clusters if it.obstacle}


def _fullest(shares: Mapping[str, float | None]) -> Usage:
    """Return the largest of ``shares``, of which None stands for a part without any capacity."""
    usages = (
        Usage(math.inf if share is None else share, name if len(shares) > 1 else "")
        for name, share in shares.items()
    )
    return max(usages, key=lambda each: each.share, default=Usage())


def _usable_bytes(datacenter: Datacenter) -> int | None:
    """Return the data that all datastores can hold; None if there is only the default one.

    The hosts of a cluster copy a replicated datastore to each other, so its smallest one counts.
    """
    if datacenter.has_unlimited_storage:
        return None
    stores = [store for array in datacenter.arrays for store in array.datastores]
    cluster_of = {host.name: host.cluster for host in datacenter.hosts}
    sizes = defaultdict[tuple[str, str], list[int]](list)
    for store in stores:
        if store.pool and store.pool.replication_s:
            key = entry_of(store.name, store.host), cluster_of[store.host]
        else:
            key = store.name, ""
        sizes[key].append(store.capacity_bytes)
    return sum(map(min, sizes.values()))


def _shortage(design: Design, found: Overview) -> Shortage | None:
    if not design.homeless:
        # The sentence on a whole datastore says more than those on single volumes.
        whole = (
            it.brief for it in design.shortfalls if isinstance(it, LackOfRoom) and it.short_bytes
        )
        why = next(whole, "") or next(iter(design.shortfalls), "").partition(";")[0]
        return Shortage(0, 0, why) if why else None
    names = {vm for reason in design.homeless for vm in reason.vms}
    vms = [vm.spec for vm in design.datacenter.vms if vm.spec.name in names]
    how_much = design.homeless[0].why
    fullest = found.clusters[0]
    if 1 < fullest.first.share < math.inf:
        whose = f"the VMs in {fullest.name}" if len(found.clusters) > 1 else "all VMs combined"
        share, resource = format_filling(fullest.first.share), resource_name(fullest.first.resource)
        how_much = f"{whose} need {share} of the {resource}"
    return Shortage(len(vms), sum(vm.counted_bytes for vm in vms), how_much)


def _rebuilds(datacenter: Datacenter) -> Iterator[tuple[FailureKind, Redundancy]]:
    pools = datacenter.shared_pools
    if not pools:
        return
    losses = PoolLosses(datacenter, (vm.spec for vm in datacenter.vms if vm.at_launch))

    def redundancy(loss: PoolLoss) -> Redundancy:
        if loss.rebuilt_s is None:
            return Redundancy(math.inf, loss.why_no_rebuild)
        is_assumed = pools[loss.pool].has_assumed_rate
        return Redundancy(loss.rebuilt_s, f"rebuild of {loss.pool}", is_assumed)

    for kind in (FailureKind.HOST, FailureKind.RACK):
        groups = host_groups(datacenter, kind).values()
        yield kind, slowest(redundancy(loss) for hosts in groups for loss in losses.of(hosts)[1])
