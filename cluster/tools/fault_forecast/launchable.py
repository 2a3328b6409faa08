"""Datacenters that a simulation can launch, because each VM that starts has a host."""

from __future__ import annotations

from dataclasses import replace

from cluster.runtime.policies import loading as policy
from fusion.policy.launch import place_launch
from fusion.spec import Datacenter


def launchable(datacenter: Datacenter) -> tuple[Datacenter, list[str]]:
    """Return ``datacenter`` without the starts of VMs that would find no host, and sentences on VMs
    that begin elsewhere than they are.
    """
    launch = place_launch(datacenter, policy.made(policy.sources(datacenter)))
    vms, notes = [], []
    for planned in datacenter.vms:
        vm, starts = planned.spec.name, planned.start
        if vm in launch.why_none:
            notes.append(f"{vm} does not run in the simulation: {launch.why_none[vm]}")
            starts = False
        elif vm in launch.row_of and planned.initial_host:
            host = launch.hosts.names[launch.row_of[vm]]
            if host != planned.initial_host:
                notes.append(f"{vm} begins on {host}, not on {planned.initial_host}")
        vms.append(replace(planned, start=starts))
    return replace(datacenter, vms=tuple(vms)), notes
