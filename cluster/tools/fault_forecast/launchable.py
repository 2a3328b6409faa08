"""Datacenters that a simulation can launch, because each VM that starts has a host."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from cluster.runtime.policies import loading as policy
from fusion.policy.launch import Launch, place_launch
from fusion.spec import AdmissionKind, Datacenter


def launchable(datacenter: Datacenter) -> tuple[Datacenter, list[str]]:
    """Return ``datacenter`` without the starts of VMs that would find no host, and sentences on VMs
    that begin elsewhere than they are.
    """
    policies = policy.made(policy.sources(datacenter))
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
    return replace(datacenter, vms=tuple(vms)), list(_notes(datacenter, launch))


def _notes(datacenter: Datacenter, launch: Launch) -> Iterator[str]:
    for planned in datacenter.vms:
        vm = planned.spec.name
        if vm in launch.why_none:
            yield f"{vm} does not run in the simulation: {launch.why_none[vm]}"
        elif vm in launch.row_of and planned.initial_host:
            host = launch.hosts.names[launch.row_of[vm]]
            if host != planned.initial_host:
                yield f"{vm} begins on {host}, not on {planned.initial_host}"
