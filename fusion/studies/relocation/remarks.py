"""Remarks on VMs that move to other processors, networks and names."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from functools import cache

from fusion.hosts.cpu_models import has_all_of
from fusion.settings.scheduler import thread_speed
from fusion.spec import Datacenter, HostSpec, PlannedVm
from fusion.studies.relocation.joined import Joined, Site
from fusion.studies.relocation.result import Remarks

#: Share by which a VM may seem busier than cores are fast.
_ROUNDING = 1e-6


def remarks(
    estate: Site, moving: Sequence[PlannedVm], joined: Joined, host_of: Mapping[str, HostSpec]
) -> Remarks:
    """Return what is to be known about ``moving`` VMs, given their new hosts by present names."""
    new_hosts = [(vm, host_of[vm.spec.name]) for vm in moving if vm.spec.name in host_of]
    return Remarks(
        restarting=_restarting(estate.datacenter, new_hosts),
        slower=sum(
            float(estate.demand_mhz[vm.spec.name].max())
            > vm.spec.vcpus * host.core_mhz * thread_speed(host.threads_per_core) * (1 + _ROUNDING)
            for vm, host in new_hosts
        ),
        bound=joined.bound,
        renamed=sum(old != new for old, new in joined.name_of.items()),
        off=sum(not vm.at_launch for vm in moving),
        networks=tuple(joined.missing_networks),
    )


def _restarting(estate: Datacenter, new_hosts: Iterable[tuple[PlannedVm, HostSpec]]) -> int:
    """Return the number of VMs that cannot migrate while they run: their new hosts lack
    instructions that they have seen.
    """
    baseline = {cluster.name: cluster.cpu_baseline for cluster in estate.clusters}
    generation = {host.name: host.cpu_generation for host in estate.hosts}
    usual = {host.cluster: host.cpu_generation for host in reversed(estate.hosts)}
    can_run = cache(has_all_of)
    number = 0
    for vm, host in new_hosts:
        cluster = vm.spec.cluster
        seen = baseline[cluster] or generation.get(vm.initial_host, usual.get(cluster, ""))
        number += bool(seen and host.cpu_generation and not can_run(host.cpu_generation, seen))
    return number
