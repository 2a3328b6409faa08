"""Assignment of hosts to processes, the same in both worlds."""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass, replace

from fusion.policy.availability.quorum import majority
from fusion.spec import Datacenter, HostSpec

#: Names of the processes that a datacenter may have besides single hosts and arrays.
RESERVED = re.compile(r"vrm|bmc|launcher|arbiter|gateway|chassis-[0-9]+", re.ASCII)


@dataclass(frozen=True, slots=True)
class Chassis:
    """One process and its hosts. With one host per process, it has the name of the host."""

    name: str
    hosts: tuple[HostSpec, ...]


def chassis_of(datacenter: Datacenter) -> list[Chassis]:
    """Return the processes of the hosts of ``datacenter``, in the order of the hosts.

    A removed host keeps its place, without power. An added one has a process of its own.
    """
    size, hosts = datacenter.hosts_per_actor, datacenter.all_hosts
    packed = hosts[: len(datacenter.first_hosts)] if size > 1 else ()
    groups = [packed[k : k + size] for k in range(0, len(packed), size)]
    shared = [Chassis(f"chassis-{k}", group) for k, group in enumerate(groups)]
    return shared + [Chassis(host.name, (host,)) for host in hosts[len(packed) :]]


def shares_votes(datacenter: Datacenter) -> bool:
    """Return whether there is a quorum, and hosts of one process keep each other's votes."""
    return datacenter.hosts_per_actor > 1 and any(it.quorum for it in datacenter.clusters)


def with_own_links(datacenter: Datacenter) -> Datacenter:
    """Return ``datacenter`` with a process for each host, if its hosts would share votes."""
    return replace(datacenter, hosts_per_actor=1) if shares_votes(datacenter) else datacenter


def deciding_groups(datacenter: Datacenter) -> Iterator[tuple[str, ...]]:
    """Yield the hosts of each process without which the rest of their cluster has no quorum."""
    for cluster in datacenter.clusters:
        if cluster.quorum is None:
            continue
        voters = {host.name for host in datacenter.hosts if host.cluster == cluster.name}
        needed = majority(cluster.quorum, len(voters))
        for chassis in chassis_of(datacenter):
            group = tuple(host.name for host in chassis.hosts if host.name in voters)
            if len(group) > 1 and len(voters) - len(group) < needed:
                yield group
