"""Phrases about a relocation, the same on terminals and pages."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from typing import NamedTuple

from cluster.studies.obstacle_phrases import why_no_host_may_fail, why_racks_must_not_fail
from cluster.studies.overview_phrases import nearly_full
from cluster.studies.resource_names import format_filling, limited_by
from fusion.base.names import format_names
from fusion.policy.planned_copies import INCOMPLETE
from fusion.storage.local_copies import Replicas
from fusion.studies.capacity.pools import POOL
from fusion.studies.loss_results import Lack
from fusion.studies.relocation.arrival import ADMISSION
from fusion.studies.relocation.result import Destination, Filled, Relocation
from fusion.units import format_count

#: Clusters, networks or VMs that a sentence names.
_MOST_NAMED = 3


class WaveRow(NamedTuple):
    """VMs that a cluster gets in a wave from ``sources``, and its state afterwards."""

    wave: str
    sources: str
    vms: int
    memory_bytes: int
    after: Filled
    free_hosts: int


def wave_rows(found: Relocation) -> list[WaveRow]:
    """Return a row for each wave and cluster that gets VMs in it."""
    vms: Counter[tuple[str, str]] = Counter()
    memory_bytes: Counter[tuple[str, str]] = Counter()
    sources: dict[tuple[str, str], dict[str, None]] = {}
    for vm in found.vms:
        sources.setdefault((vm.wave, vm.cluster), {})[vm.source] = None
        vms[vm.wave, vm.cluster] += 1
        memory_bytes[vm.wave, vm.cluster] += vm.memory_bytes
    return [
        WaveRow(
            *(key[0], ", ".join(sources[key]), vms[key], memory_bytes[key]),
            *(after, step.free_hosts),
        )
        for step in found.steps
        for after in step.clusters
        for key in ((step.wave.name, after.cluster),)
    ]


def headline(found: Relocation, tolerated: int | None) -> str:
    """Return whether all VMs fit, whether any host may fail then, and which resource is the limit.

    ``tolerated`` is 0 if no host needs to be spare.
    """
    vms, hosts = _vms(len(found.vms)), sum(each.hosts for each in found.destinations)
    which = "only host" if hosts == 1 else format_count(hosts, "host")
    where = f"on the {which} in {found.datacenter.name}"
    if not hosts:
        where = f"in {found.datacenter.name}, where no hosts are powered on"
    if not found.fits:
        left_out = sum(len(each.vms) for each in found.left_out)
        return f"{left_out:,} of {vms} {'does' if left_out == 1 else 'do'} not fit {where}"
    fullest = max(found.destinations, key=lambda each: each.filled.loss.share)
    limit = limited_by(fullest.limit)
    whose = f"all {vms} fit" if len(found.vms) != 1 else "the VM fits"
    if tolerated == 0:
        return f"{whose} {where}; {limit}"
    if found.survives:
        return f"{whose} {where}, even if any one host dies; {limit}"
    bad = [each.filled.cluster for each in found.destinations if not each.filled.survives]
    return f"{whose} {where}, but {format_names(bad, _MOST_NAMED)} can't tolerate a host failure"


def details(found: Relocation, tolerated: int | None) -> Iterator[str]:
    """Yield which further losses leave enough room, what clusters lack in which not all VMs fit or
    no host may fail, and up to which wave there is room.
    """
    if found.survives and (losses := _more_losses(found)):
        yield f"the VMs still fit after losing {losses}"
    for each in found.destinations:
        if each.left_out or not (each.filled.survives or tolerated == 0):
            yield f"{each.filled.cluster}: {_lacking(each, tolerated)}"
        after = each.filled
        told = not (each.left_out or after.survives) and after.loss.resource.startswith(POOL)
        for clause in after.pools[told:] if tolerated != 0 else ():
            yield f"{after.cluster}: if a host dies, {clause}"
        if each.fatal_racks and after.survives:
            yield f"{after.cluster}: {why_racks_must_not_fail(each.fatal_racks)}"
    good = _good_waves(found, tolerated)
    if 0 < good < len(found.steps):
        spare = "" if tolerated == 0 else ", even if any one host dies"
        yield f"all VMs fit up to wave {found.steps[good - 1].wave.name}{spare}"


def _good_waves(found: Relocation, tolerated: int | None) -> int:
    """Return the number of waves before the first that leaves VMs out, or too little for a loss."""
    without = {vm for each in found.left_out for vm in each.vms}
    for number, step in enumerate(found.steps):
        if tolerated != 0 and not all(each.survives for each in step.clusters):
            return number
        if any(vm.spec.name in without for vm in step.wave.vms):
            return number
    return len(found.steps)


def _lacking(found: Destination, tolerated: int | None) -> str:
    """Return what a cluster lacks for its VMs, or for the loss of a host."""
    if not found.like:
        return "none of its hosts can take VMs"
    if not found.left_out:
        return _without_spare(found)
    large, all_vms = found.too_large, "the others" if found.too_large else "all VMs"
    parts = [f"{_vms(large)} {'is' if large == 1 else 'are'} larger than any host"] if large else []
    if found.limit == ADMISSION:
        parts.append("admission control reserves the remaining capacity")
    elif found.left_out > large:
        parts.append(limited_by(found.limit))
        if found.more_hosts:
            spare = found.more_with_a_spare if tolerated != 0 else None
            may_fail = f" ({spare:,} to tolerate a host failure)" if spare is not None else ""
            parts.append(f"with {_hosts(found.more_hosts, found.like)}, {all_vms} fit{may_fail}")
    elif tolerated == 0:
        parts.append("the others fit")
    elif found.filled.survives:
        parts.append("the others fit, even if any one host dies")
    else:
        parts.append(f"the others fit; {_without_spare(found)}")
    return "; ".join(parts)


def _without_spare(found: Destination) -> str:
    assert found.filled.obstacle is not None
    why = why_no_host_may_fail(found.filled.obstacle, found.filled.loss)
    if found.more_with_a_spare is None:
        return why
    return (
        f"{why}; with {_hosts(found.more_with_a_spare, found.like)}, it could tolerate a host "
        "failure"
    )


def _hosts(count: int, like: str) -> str:
    return f"{format_count(count, 'more host')} like {like}"


def _more_losses(found: Relocation) -> str:
    """Return which losses all clusters would survive besides that of any one host."""
    hosts = min((each.tolerated_hosts for each in found.destinations), default=0)
    racks = [each.any_rack_may_fail for each in found.destinations]
    parts = [f"any {hosts} hosts at the same time"] if hosts > 1 else []
    if False not in racks and True in racks:
        parts.append("any rack")
    return " or ".join(parts)


def sentences(found: Relocation) -> Iterator[str]:
    """Yield what is to be done or known besides."""
    about = found.remarks
    if about.restarting:
        yield (
            f"{_vms(about.restarting)} can't be live-migrated, because the new CPUs are missing "
            "features of the current ones; shut them down for the move"
        )
    if about.slower:
        yield (
            f"{_vms(about.slower)} will sometimes be slower, because the new cores provide fewer "
            "MHz than the vCPUs currently demand"
        )
    if about.networks:
        networks = format_names(about.networks, _MOST_NAMED)
        yield f"none of the new hosts has {networks}; create the missing networks before the move"
    if about.bound:
        are = "is" if about.bound == 1 else "are"
        yield (
            f"{_vms(about.bound)} {are} tied to specific hosts; specify new hosts if you still "
            "need that restriction"
        )
    if about.renamed:
        have = "has a name" if about.renamed == 1 else "have names"
        yield (
            f"{_vms(about.renamed)} {have} already in use on the new platform; if they are the "
            "same VMs, remove them from one file so they aren't counted twice"
        )
    if about.off:
        need = "is powered off and needs" if about.off == 1 else "are powered off and need"
        yield f"{_vms(about.off)} {need} only disk space"
    moved, replicas = {each.name for each in found.vms}, Replicas(found.datacenter)
    specs = (vm.spec for vm in found.datacenter.vms if vm.spec.name in moved)
    if local := sum(bool(vm.local_host) and not replicas.interval_s(vm) for vm in specs):
        yield (
            f"{_vms(local)} can run on only one new host, whose local datastore was chosen by "
            "name or by free space alone"
        )
    obstacles = (each.filled.obstacle for each in found.destinations)
    if found.missing_copies and not any(it and it.lack is Lack.COPY for it in obstacles):
        yield f"{INCOMPLETE}: {found.missing_copies}"
    yield from map(str, nearly_full(found.datastores))
    full = [each for each in found.datastores if each.overcommit > 1]
    if full:
        most = format_filling(full[0].overcommit)
        yield f"{full[0].name} could fill up: its volumes can grow to {most} of its size"
    if found.without_room:
        stopped = sum(len(each.vms) for each in found.without_room)
        yield (
            f"{_vms(stopped)} already in {found.datacenter.name} can't be placed even before the "
            "move"
        )


def _vms(count: int) -> str:
    return format_count(count, "VM")
