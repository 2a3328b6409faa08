"""Datacenters that a simulation can launch, because each VM that starts has a host."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import replace

from cluster.runtime.policies import loading as policy
from fusion.policy.availability.failover_room import all_turns
from fusion.policy.availability.restarts import Waiting
from fusion.policy.launch import Launch, empty_hosts, place_launch
from fusion.policy.placement import POLICIES, PlacementPolicy
from fusion.spec import AdmissionKind, Datacenter


def launchable(datacenter: Datacenter) -> tuple[Datacenter, list[str]]:
    """Return ``datacenter`` without the starts of VMs that would find no host, and sentences on VMs
    that begin elsewhere than they are.
    """
    policies = policy.made(policy.sources(datacenter))
    datacenter, without_room = _after_restarts(datacenter, policies)
    reserving = {it.name for it in datacenter.clusters if it.admission.kind != AdmissionKind.NONE}
    if any(it.cluster in reserving and (it.maintenance or not it.start) for it in datacenter.hosts):
        datacenter = replace(datacenter, starts_overfull=True)  # VMs may run in the reserve
    launch = place_launch(datacenter, policies)
    has_failover_room = reserving or any(host.restart_ratio for host in datacenter.hosts)
    if has_failover_room and any(_notes(datacenter, launch)):
        datacenter = replace(datacenter, starts_overfull=True)
        launch = place_launch(datacenter, policies)
    vms = (
        replace(vm, start=vm.start and vm.spec.name not in launch.why_none) for vm in datacenter.vms
    )
    return replace(datacenter, vms=tuple(vms)), [*without_room, *_notes(datacenter, launch)]


def _after_restarts(
    datacenter: Datacenter, policies: Mapping[str, PlacementPolicy]
) -> tuple[Datacenter, list[str]]:
    """Place the VMs of failed hosts as HA would; return sentences on VMs that get no host.

    In the order of a launch, they could take the places of VMs that run.
    """
    workloads = (vm for vm in datacenter.vms if not vm.spec.belongs_to_host)
    lost = {vm.spec.name: vm for vm in workloads if vm.at_launch and not vm.initial_host}
    if not lost:
        return datacenter, []
    others = tuple(
        replace(vm, start=False) if vm.spec.name in lost else vm for vm in datacenter.vms
    )
    hosts = place_launch(replace(datacenter, vms=others, starts_overfull=True), policies).hosts
    _, request_of = empty_hosts(datacenter)
    waiting = [
        Waiting.of(number, vm.spec, request_of(vm.spec)) for number, vm in enumerate(lost.values())
    ]
    notes = []
    for cluster in datacenter.clusters:
        own = [each for each in waiting if each.request.cluster == cluster.name]
        placement = policies.get(cluster.name) or POLICIES[cluster.placement]
        for turn in all_turns(own, replace(hosts, kept_back=None), cluster, placement):
            name = turn.waiting.request.vm
            lost[name] = replace(lost[name], initial_host=turn.host or "", start=bool(turn.host))
            if turn.host is None:
                notes.append(f"{name} isn't running in the simulation: {turn.why}")
    vms = tuple(lost.get(vm.spec.name, vm) for vm in datacenter.vms)
    return replace(datacenter, vms=vms), notes


def _notes(datacenter: Datacenter, launch: Launch) -> Iterator[str]:
    for planned in datacenter.vms:
        vm = planned.spec.name
        if vm in launch.why_none:
            yield f"{vm} isn't running in the simulation: {launch.why_none[vm]}"
        elif vm in launch.row_of and planned.initial_host:
            host = launch.hosts.names[launch.row_of[vm]]
            if host != planned.initial_host:
                yield f"{vm} starts on {host} instead of {planned.initial_host}"
