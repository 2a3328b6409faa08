"""Hosts that local volumes need, in answers on the fewest hosts."""

from __future__ import annotations

from collections.abc import Iterator

from fusion.policy.balancing.disk_hosts import LOCAL_VOLUMES
from fusion.policy.planned_copies import PlannedCopies
from fusion.spec import Datacenter
from fusion.studies.capacity.pool_hosts import DiskNeed
from fusion.studies.loss_results import OF_LOCAL_VOLUMES, Lack
from fusion.studies.tolerance import Obstacle, Tolerance
from fusion.units import format_count


def hosts_to_keep(datacenter: Datacenter, copies: PlannedCopies) -> DiskNeed:
    """Return the hosts of local volumes that have no copy from which their VM could restart."""
    workloads = (vm.spec for vm in datacenter.vms if not vm.spec.belongs_to_host)
    hosts = {vm.local_host for vm in workloads if vm.name not in copies.restart_requests} - {""}
    return DiskNeed(LOCAL_VOLUMES, frozenset(hosts), "hosts that hold local VM volumes are kept")


def unmet_needs(datacenter: Datacenter, tolerance: Tolerance) -> Iterator[DiskNeed]:
    """Yield a need for each cluster in which a host failure strands VMs with local volumes."""
    with_local_volumes = {vm.spec.cluster for vm in datacenter.vms if vm.spec.local_host}
    for cluster in (each.name for each in datacenter.clusters if each.name in with_local_volumes):
        if obstacle := tolerance.of_hosts(cluster, OF_LOCAL_VOLUMES):
            hosts = frozenset(host.name for host in datacenter.hosts if host.cluster == cluster)
            yield DiskNeed(LOCAL_VOLUMES, hosts, why_stranded(obstacle), too_few=True)


def why_stranded(obstacle: Obstacle) -> str:
    """Return why VMs with local volumes do not restart on another host."""
    vms = format_count(obstacle.vms, "VM") if obstacle.vms else "some VMs"
    if obstacle.lack is Lack.COPY:
        why = obstacle.clause or "no other host has room for the swap files"
        return f"{vms} cannot restart from a copy: {why}"
    if obstacle.lack is Lack.HA_FOR_COPY:
        return f"{vms} without HA cannot restart elsewhere, because only HA uses copies"
    return "VMs with local volumes cannot restart on another host"
