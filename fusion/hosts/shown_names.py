"""Names of a datacenter from which views leave out the domain of its hosts."""

from __future__ import annotations

from fusion.base.host_names import HostNames, domain_of
from fusion.spec import Datacenter


def shown_names(*datacenters: Datacenter) -> HostNames:
    """Return the names for a view of ``datacenters``: of hosts, their datastores and uplinks."""
    hosts = [host.name for datacenter in datacenters for host in datacenter.hosts]
    if not all(map(domain_of, hosts)):
        return HostNames()
    others: list[str] = []
    for datacenter in datacenters:
        others += (array.name for array in datacenter.arrays)
        others += (store.name for array in datacenter.arrays for store in array.datastores)
        others += (f"{host.name}.{nic.name}" for host in datacenter.hosts for nic in host.nics)
        others += sorted(_namesakes(datacenter).intersection(hosts))
    return HostNames(hosts, others)


def _namesakes(datacenter: Datacenter) -> set[str]:
    """Return the names that can equal that of a host, and that commands take only in full."""
    return {
        datacenter.name,
        *(cluster.name for cluster in datacenter.clusters),
        *(host.rack for host in datacenter.hosts),
        *(vm.spec.name for vm in datacenter.vms),
    }
