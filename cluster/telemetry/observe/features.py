"""Optional parts of a datacenter, without which rows of dashboards have no data."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass

from fusion.spec import Datacenter
from fusion.storage.local_copies import Replicas


@dataclass(frozen=True, slots=True)
class Feature:
    """``keys`` of the datacenter file turn it on."""

    keys: str
    is_at: Callable[[Datacenter], object]

    def is_in(self, datacenter: Datacenter) -> bool:
        """Return whether ``datacenter`` has it, at either site."""
        second = datacenter.second_site
        return bool(self.is_at(datacenter) or (second and self.is_at(second.datacenter)))

    @property
    def hint(self) -> str:
        return f"Needs {self.keys} in the datacenter file"


SERVICES = Feature("'services'", lambda it: it.services)
CLIENTS = Feature("'clients'", lambda it: it.clients)
PROGRAMS = Feature("'program' or 'probes'", lambda it: it.programs)
NETWORKS = Feature("'networks'", lambda it: it.network)
SITES = Feature("'second_site' and 'site_groups'", lambda it: it.site_groups)
GUEST_CLUSTERS = Feature("'guest_clusters'", lambda it: it.guest_clusters)
STANDBYS = Feature(
    "'standby' under 'vrm' or 'storage'", lambda it: it.standby_vrm or it.array_nodes
)
BALANCING = Feature(
    "'drs' or 'power_management'", lambda it: any(each.planned for each in it.clusters)
)
OVERCOMMIT = Feature(
    "'memory_overcommit'",
    lambda it: any(each.memory_overcommit or each.restart_ratio for each in it.clusters),
)
POOLS = Feature("'pools' or 'local' under 'storage'", lambda it: it.pools)
COPIES = Feature(
    "'replication' or 'site_groups'", lambda it: it.site_groups or Replicas(it).every_s
)
NUMA = Feature("'numa_nodes'", lambda it: any(host.numa.nodes > 1 for host in it.hosts))
GPUS = Feature("'gpus'", lambda it: any(host.gpus for host in it.hosts))
SCHEDULING = Feature(
    "'threads_per_core', 'scheduler' or 'numa_nodes'",
    lambda it: any(h.threads_per_core > 1 or h.scheduler or h.numa.nodes > 1 for h in it.hosts),
)
PROTECTION = Feature("'fault_tolerance'", lambda it: any(vm.spec.fault_tolerance for vm in it.vms))
DISK_LOAD = Feature(
    "'disk' on VMs or volumes",
    lambda it: any(vm.spec.disk or any(each.disk for each in vm.spec.volumes) for vm in it.vms),
)
