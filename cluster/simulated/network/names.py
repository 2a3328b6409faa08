"""Names of all parties of a datacenter: the address book of the simulated network."""

from __future__ import annotations

from cluster.runtime.parties import ARBITER, BMC, GATEWAY, VRM, VRM_NODES
from fusion.hosts.chassis import chassis_of
from fusion.spec import Datacenter


def names_of(datacenter: Datacenter) -> frozenset[str]:
    """Return every name that has an address, as in the live world.

    Without clients there is no gateway.
    """
    always = (VRM, BMC, ARBITER)
    gateway = (GATEWAY,) if datacenter.clients else ()
    nodes = VRM_NODES if datacenter.standby_vrm else ()
    arrays = (array.name for array in datacenter.arrays)
    hosts = (host.name for host in datacenter.all_hosts)
    processes = (process.name for process in chassis_of(datacenter))
    return frozenset(
        (*always, *nodes, *datacenter.array_nodes, *gateway, *arrays, *hosts, *processes)
    )
