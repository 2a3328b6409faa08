"""Hosts of a datacenter for VMs that arrive there, with admission control."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from dataclasses import replace

import numpy as np

from fusion.policy.launch import Launch, empty_hosts
from fusion.policy.placement import PlacementPolicy
from fusion.policy.rules import sentence
from fusion.policy.snapshot import HostsSnapshot, PlacementRequest, companions
from fusion.settings.balancing import RuleKind
from fusion.spec import ClusterSpec, Datacenter
from fusion.studies.capacity.bisection import last
from fusion.studies.capacity.limits import Limits
from fusion.studies.capacity.pools import POOL
from fusion.studies.capacity.reserves import Reserves
from fusion.studies.capacity.table import Vm
from fusion.studies.management import needed_vms, own_vrm_rows, vrm_hosts
from fusion.studies.relocation.arrival import Arrival
from fusion.studies.relocation.disks import Stored
from fusion.studies.relocation.joined import Site


def arrive(
    site: Site,
    launch: Launch,
    clusters: Collection[str],
    wave_of: Mapping[str, int],
    limits: Limits,
    *,
    unstored: Mapping[str, Stored],
    to_copies: Mapping[str, PlacementRequest],
    policies: Mapping[str, PlacementPolicy],
) -> tuple[list[Arrival], Launch]:
    """Return the ``clusters`` in which VMs arrive, and a launch that has all VMs that fit.

    ``launch`` has the other VMs alone. ``wave_of`` has the wave of each VM that arrives; pools
    have no room for those that are ``unstored``. Replicated VMs can go to any host that would have
    a copy, by their requests ``to_copies``.
    """
    datacenter = site.datacenter
    hosts, request_of = empty_hosts(datacenter)
    started = [
        vm.spec for vm in datacenter.vms if vm.at_launch and vm.spec.name not in launch.why_none
    ]
    requests = {vm.name: to_copies.get(vm.name) or request_of(vm) for vm in started}
    requests |= _beside_others(requests.values(), hosts, launch.row_of)
    cluster_of = {cluster.name: cluster for cluster in datacenter.clusters}
    vms: dict[str, list[Vm]] = {name: [] for name in clusters}
    for number, vm in enumerate(started):
        if vm.cluster in vms:
            cluster, demand_mhz = cluster_of[vm.cluster], site.demand_mhz[vm.name]
            vms[vm.cluster].append(Vm.of(vm, cluster, number, requests[vm.name], demand_mhz))
    row_of, of_hosts, arrivals = dict(launch.row_of), limits.of(datacenter.hosts), []
    launch = replace(launch, hosts=hosts, empty=hosts)
    places = launch.row_of, launch.standbys.row_of, own_vrm_rows(datacenter)
    managers = vrm_hosts(needed_vms(datacenter.manager), *places)
    local = frozenset(vm.spec.name for vm in datacenter.vms if vm.spec.local_host)
    for cluster in datacenter.clusters:
        if cluster.name in vms:
            arrival = Arrival(
                cluster,
                vms[cluster.name],
                launch,
                wave_of,
                limits=of_hosts,
                policy=policies.get(cluster.name),
                managers=managers,
                local=local,
            )
            arrival.leave_out(_refused(datacenter, cluster, arrival, wave_of, launch.why_none))
            own = [vm.request.vm for vm in vms[cluster.name] if vm.request.vm in unstored]
            if own:
                arrival.leave_out(
                    {vm: unstored[vm].lack for vm in own}, POOL + unstored[own[0]].full
                )
            row_of |= arrival.row_of()
            arrivals.append(arrival)
    placed = {name: request for name, request in requests.items() if name in row_of}
    return arrivals, replace(launch, requests=placed, row_of=row_of, why_none={})


def _beside_others(
    requests: Collection[PlacementRequest], hosts: HostsSnapshot, row_of: Mapping[str, int]
) -> dict[str, PlacementRequest]:
    """Return the requests of VMs that a "must" rule keeps together with one that has a host: they
    may have that one only.
    """
    rules = () if hosts.tenancy is None else hosts.tenancy.rules
    uniting = {
        place
        for place, rule in enumerate(rules)
        if rule.kind is RuleKind.TOGETHER and rule.strength.strict
    }
    ruled = {each.vm: each for each in requests if uniting.intersection(each.rules)}
    strict = [
        replace(each, rules=tuple(uniting.intersection(each.rules))) for each in ruled.values()
    ]
    found = {}
    for rule, group in companions(strict, rules).items():
        rows = {row_of[each.vm] for each in group if each.vm in row_of}
        for name in (each.vm for each in group if rows and each.vm not in row_of):
            request, there = ruled[name], np.isin(np.arange(len(hosts.names)), min(rows))
            found[name] = replace(
                request,
                allowed=there if request.allowed is None else there & request.allowed,
                bound=sentence(rules[rule]),
                rules=tuple(each for each in request.rules if each not in uniting),
            )
    return found


def _refused(
    datacenter: Datacenter,
    cluster: ClusterSpec,
    arrival: Arrival,
    wave_of: Mapping[str, int],
    stopped: Collection[str],
) -> dict[str, str]:
    """Return the VMs of the last waves for which admission control leaves no room, with its reason.

    VMs that are ``stopped`` need none.
    """
    placed = arrival.row_of()
    order = sorted((name for name in placed if name in wave_of), key=wave_of.__getitem__)
    others = {*stopped, *(name for name in wave_of if name not in placed)}

    def refusal(count: int) -> str:
        reserves = Reserves(datacenter, {*others, *order[count:]})
        verdict = reserves.verdict(cluster)
        return "" if verdict is None or verdict.admitted else verdict.why

    if not refusal(len(order)):
        return {}
    count = last(lambda count: not refusal(count), len(order))
    return dict.fromkeys(order[count:], f"cluster {cluster.name} {refusal(count + 1)}")
