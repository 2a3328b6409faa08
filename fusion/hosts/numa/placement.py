"""Choice of the NUMA nodes of a host for its VMs (white paper 3.3.2)."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

import numpy as np

from fusion.arrays import Floats
from fusion.settings.numa import VmNuma


class Node(NamedTuple):
    """Node of a host as a VM finds it."""

    load: float  # busy vCPUs per core
    free_bytes: int


class Guest(NamedTuple):
    """VM that needs nodes."""

    vcpus: int
    memory_bytes: int
    numa: VmNuma


def choose(guest: Guest, nodes: Sequence[Node], cpus: int, *, aware: bool) -> tuple[int, ...]:
    """Return the nodes of a VM: the least loaded one that has room for its memory, if its vCPUs fit
    on the ``cpus`` of a node.

    The vCPUs and the memory of other VMs are divided evenly among all nodes; a VM that is ``aware``
    of its nodes gets only as many as it needs, the least loaded ones.
    """
    count = virtual_nodes(guest, cpus, len(nodes), aware=aware)
    if not count:
        return tuple(range(len(nodes)))
    part_bytes = guest.memory_bytes // count
    order = sorted(
        range(len(nodes)),
        key=lambda node: (
            nodes[node].free_bytes < part_bytes,
            nodes[node].load,
            -nodes[node].free_bytes,
            node,
        ),
    )
    if count == 1 and nodes[order[0]].free_bytes < part_bytes:
        return tuple(range(len(nodes)))
    return tuple(sorted(order[:count]))


def bound_nodes(numa: VmNuma, cpus: int, nodes: int) -> tuple[int, ...]:
    """Return the nodes to which a VM is bound, empty if there are none such on the host."""
    wanted = {cpu // cpus for cpu in numa.cpus} if numa.cpus else set(numa.nodes)
    return tuple(sorted(node for node in wanted if node < nodes))


def virtual_nodes(guest: Guest, cpus: int, nodes: int, *, aware: bool) -> int:
    """Return the number of nodes that a VM needs, 0 if it is too large for one and not aware of
    them.
    """
    if guest.numa.virtual_nodes:
        return min(guest.numa.virtual_nodes, nodes)
    needed = -(-guest.vcpus // cpus)
    if needed <= 1:
        return 1
    return min(needed, nodes) if aware else 0


def divided(size_bytes: int, nodes: Sequence[int], free_bytes: Floats) -> Floats:
    """Return the share of a VM's memory on each node of its host.

    It is divided evenly among ``nodes``. What does not fit there goes to other nodes, in proportion
    to their free memory.
    """
    shares = np.zeros(len(free_bytes))
    part = 1.0 / len(nodes)
    for node in nodes:
        shares[node] = min(part, max(float(free_bytes[node]), 0.0) / size_bytes)
    rest = 1.0 - float(shares.sum())
    if rest > 0:
        left = np.maximum(free_bytes / size_bytes - shares, 0.0)
        room = float(left.sum())
        if room > 0:
            moved = min(rest, room)
            shares += left * (moved / room)
            rest -= moved
        for node in nodes:  # pages without frames, on an overcommitted host
            shares[node] += rest * part
    return shares
