"""Assignment of hosts to processes, the same in both worlds."""

from __future__ import annotations

import re
from dataclasses import dataclass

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
