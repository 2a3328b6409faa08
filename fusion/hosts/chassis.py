"""Assignment of hosts to processes, the same in both worlds."""

from __future__ import annotations

from dataclasses import dataclass

from fusion.spec import Datacenter, HostSpec


@dataclass(frozen=True, slots=True)
class Chassis:
    """One process and its hosts. With one host per process, it has the name of the host."""

    name: str
    hosts: tuple[HostSpec, ...]


def chassis_of(datacenter: Datacenter) -> list[Chassis]:
    """Return the processes of the hosts of ``datacenter``, in the order of the hosts."""
    size = datacenter.hosts_per_actor
    groups = [datacenter.hosts[k : k + size] for k in range(0, len(datacenter.hosts), size)]
    if size == 1:
        return [Chassis(group[0].name, group) for group in groups]
    return [Chassis(f"chassis-{k}", group) for k, group in enumerate(groups)]
