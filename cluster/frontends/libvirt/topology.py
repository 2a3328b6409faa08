"""Processors of a host, as libvirt counts them."""

from __future__ import annotations

import itertools
from typing import NamedTuple

from cluster.frontends.libvirt.machines import Host


def cpu_count(host: Host) -> int:
    return host.cores * host.threads


class Topology(NamedTuple):
    """Figures that clients multiply to get the number of processors."""

    nodes: int
    sockets: int  # of each node
    cores: int  # of each socket
    threads: int


def topology(host: Host) -> Topology:
    cores, rest = divmod(host.cores, host.sockets)
    if rest or host.sockets % host.nodes:  # as for hosts whose sockets have several nodes
        return Topology(1, 1, cpu_count(host), 1)
    return Topology(host.nodes, host.sockets // host.nodes, cores, host.threads)


def cpus_of_nodes(host: Host) -> list[range]:
    """Return the numbers of the processors of each node of memory."""
    bounds = [node * cpu_count(host) // host.nodes for node in range(host.nodes + 1)]
    return [range(first, end) for first, end in itertools.pairwise(bounds)]
