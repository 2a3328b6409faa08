"""Checks that VMs have GPUs to use."""

from __future__ import annotations

from collections.abc import Sequence

from cluster.files.datacenter.expansion.plan import HostPlan, Mistakes, VmPlan


def check_gpus(hosts: Sequence[HostPlan], vms: Sequence[VmPlan], mistakes: Mistakes) -> None:
    """Add the VMs whose GPU no host of their cluster has, where GPUs are configured at all."""
    for plan in vms:
        group = plan.group
        if group.gpu is None:
            if group.gpu_shared:
                mistakes.add(
                    f"{plan.place}.gpu_shared", "there is no GPU to share; set gpu to its model"
                )
            continue
        there = [
            host.group.gpus
            for host in hosts
            if host.cluster == plan.cluster and host.group.gpus is not None
        ]
        if not there:
            continue
        kind = "shared" if group.gpu_shared else "passthrough"
        if not any(gpus.model == group.gpu and getattr(gpus, kind) for gpus in there):
            models = ", ".join(dict.fromkeys(gpus.model for gpus in there if getattr(gpus, kind)))
            mistakes.add(
                f"{plan.place}.gpu",
                f"no host in cluster {plan.cluster} has a {kind} GPU {group.gpu!r}; "
                f"{f'available: {models}' if models else 'none are available'}",
            )
