"""Hosts on which a VM finds room on a single NUMA node, or on the nodes to which it is bound."""

from __future__ import annotations

from collections.abc import Iterable

import numpy as np

from fusion.arrays import Bools, Ints
from fusion.settings.numa import HostNuma, VmNuma


def placing_nodes(hosts: Iterable[HostNuma]) -> Ints | None:
    """Return the number of nodes of each host that keeps VMs on them, and 1 for the others.

    ``None``: there are no such hosts, so that placement can leave out nodes.
    """
    nodes: Ints = np.array([numa.nodes if numa.placement else 1 for numa in hosts], dtype=np.int64)
    return nodes if (nodes > 1).any() else None


def fits_node(
    nodes: Ints,
    *,
    cores: Ints,
    memory_bytes: Ints,
    committed_bytes: Ints,
    vcpus: int,
    vm_bytes: int,
) -> Bools:
    """Return the hosts that probably have a node with room for a VM.

    Only hosts know which node each VM has. They spread VMs evenly, so there is room if the nodes
    have enough on average, or if they would take that many bytes in VMs of this size.
    """
    in_such_vms = nodes * (memory_bytes // nodes // vm_bytes) * vm_bytes
    on_average = memory_bytes - committed_bytes >= nodes * vm_bytes
    roomy: Bools = on_average | (committed_bytes + vm_bytes <= in_such_vms)
    return roomy & (cores // nodes >= vcpus)


def can_bind(numa: VmNuma, host: HostNuma, cpus: int) -> bool:
    """Return whether ``host`` has the nodes or the CPUs to which a VM is bound."""
    return (
        host.nodes > 1
        and max(numa.nodes, default=0) < host.nodes
        and max(numa.cpus, default=0) < cpus
    )
