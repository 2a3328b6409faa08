"""Configuration of NUMA nodes, of hosts and of VMs."""

from __future__ import annotations

from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class HostNuma:
    """NUMA nodes of a host, each with the same number of cores and the same memory.

    With ``placement``, the host keeps each VM on one node where it can. Otherwise memory and vCPUs
    are anywhere. With ``guest``, VMs that are too large for a node see virtual nodes.
    """

    nodes: int = 1
    placement: bool = True
    guest: bool = False


#: A host whose cores all reach its memory alike.
ONE_NODE = HostNuma()


@dataclass(frozen=True, slots=True)
class VmNuma:
    """Binding of a VM to ``nodes`` or physical ``cpus`` of its host, and its ``virtual_nodes``.

    Empty: the host decides. With ``cpus``, the nodes are those of these CPUs. ``virtual_nodes`` are
    0 if they follow from its size and the settings of its cluster.
    """

    nodes: tuple[int, ...] = ()
    cpus: tuple[int, ...] = ()
    virtual_nodes: int = 0


#: The host decides.
ANY_NODE = VmNuma()
