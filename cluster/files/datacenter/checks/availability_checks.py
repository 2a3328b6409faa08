"""Checks of the room that is kept free: for failovers, and for the VMs that belong to hosts."""

from __future__ import annotations

from collections import Counter

from cluster.files.datacenter.expansion.plan import Mistakes
from fusion.base.reasons import LackOfRoom
from fusion.policy.host_vms import workloads_only
from fusion.spec import Datacenter
from fusion.studies.capacity.reserves import Reserves
from fusion.units import distinct_sizes


def check_own_vms(datacenter: Datacenter, mistakes: Mistakes) -> None:
    """Add a mistake for every host that is too small for the VMs that belong to it."""
    needed_bytes = Counter[str]()
    for vm in datacenter.vms:
        if vm.start and vm.spec.belongs_to_host:
            needed_bytes[vm.spec.pinned_to] += vm.spec.counted_bytes
    for host in datacenter.hosts:
        if host.name in needed_bytes and needed_bytes[host.name] > host.vm_memory_bytes:
            has, needed = distinct_sizes(host.vm_memory_bytes, needed_bytes[host.name])
            mistakes.add(
                "vms",
                LackOfRoom(
                    f"VMs with belongs_to_host need {needed} of memory on {host.name}, which has "
                    f"only {has} for VMs"
                ),
            )


def check_admission(datacenter: Datacenter, mistakes: Mistakes) -> None:
    """Add a mistake for every cluster whose VMs leave less than that capacity free."""
    reserves = Reserves(workloads_only(datacenter))
    for index, cluster in enumerate(datacenter.clusters):
        verdict = reserves.verdict(cluster)
        if verdict is not None and not verdict.admitted:
            why = LackOfRoom(f"cluster {cluster.name} {verdict.why}")
            mistakes.add(f"clusters[{index}].admission", why)
