"""Assignment of hosts to processes, the same in both worlds."""

from __future__ import annotations

import re
from collections import Counter
from dataclasses import dataclass, replace

from fusion.policy.availability.quorum import majority
from fusion.spec import Datacenter, HostSpec

#: Names of the processes that a datacenter may have besides single hosts and arrays.
RESERVED = re.compile(r"vrm|bmc|launcher|arbiter|gateway|chassis-[0-9]+", re.ASCII)

_LOWERED = "hosts_per_process is lowered to"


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


def without_shared_majority(datacenter: Datacenter) -> Datacenter:
    """Return ``datacenter`` with so few hosts in a process that the others have the quorum.

    Hosts of one process always reach each other. With a majority among them, a host that is cut
    off would keep its quorum.
    """
    sizes = Counter(host.cluster for host in datacenter.hosts)
    spare = (
        max(sizes[cluster.name] - majority(cluster.quorum, sizes[cluster.name]), 1)
        for cluster in datacenter.clusters
        if cluster.quorum and sizes[cluster.name] > 1
    )
    return _with_at_most(datacenter, min(spare, default=datacenter.hosts_per_actor))


def with_own_links(datacenter: Datacenter) -> Datacenter:
    """Return ``datacenter`` with a process for each host if it has a quorum.

    A fault of one host's links or a hang would otherwise take the votes of several.
    """
    has_quorum = any(cluster.quorum for cluster in datacenter.clusters)
    return _with_at_most(datacenter, 1) if has_quorum else datacenter


def _with_at_most(datacenter: Datacenter, hosts: int) -> Datacenter:
    if datacenter.hosts_per_actor <= hosts:
        return datacenter
    notes = (note for note in datacenter.notes if not note.startswith(_LOWERED))
    note = f"{_LOWERED} {hosts}, since hosts of one process keep each other's votes for the quorum"
    return replace(datacenter, hosts_per_actor=hosts, notes=(*notes, note))


def notes_on_processes(datacenter: Datacenter) -> list[str]:
    """Return a note if fewer hosts share a process than its file asks for."""
    return [note for note in datacenter.notes if note.startswith(_LOWERED)]
