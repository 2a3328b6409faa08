"""Groups of VMs of which too many would be lost with one rack."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from typing import NamedTuple

from fusion.policy.launch import Launch
from fusion.spec import Datacenter


class Exposed(NamedTuple):
    """A ``group`` of VMs that is too small without the ones that are ``together`` in a rack."""

    group: tuple[str, ...]
    together: tuple[str, ...]
    rack: str


def groups_in_one_rack(datacenter: Datacenter, launch: Launch) -> Iterator[Exposed]:
    """Yield the groups that an even spread over the racks would let survive the loss of one.

    Those that services need come first. Of other entries of the file, one VM has to remain.
    """
    racks: dict[str, set[str]] = {}
    for host in datacenter.hosts:
        racks.setdefault(host.cluster, set()).add(host.rack)
    host_of = {vm: datacenter.hosts[row] for vm, row in launch.row_of.items()}
    for vms, least in _least_members(datacenter).items():
        hosts = [host_of[vm] for vm in vms if vm in host_of]
        if not hosts:
            continue
        rack, most = Counter(host.rack for host in hosts).most_common(1)[0]
        evenly = -(-len(hosts) // len(racks[hosts[0].cluster]))
        if evenly <= len(hosts) - least < most:
            there = (vm for vm in vms if vm in host_of and host_of[vm].rack == rack)
            yield Exposed(vms, tuple(there), rack)


def _least_members(datacenter: Datacenter) -> dict[tuple[str, ...], int]:
    """Return the groups of VMs, each with the number that has to remain."""
    found: dict[tuple[str, ...], int] = {}
    for group in (each for service in datacenter.services for each in service.needs):
        found[group.vms] = max(group.least, found.get(group.vms, 1))
    entries: dict[str, list[str]] = {}
    for vm in datacenter.vms:
        entries.setdefault(vm.group, []).append(vm.spec.name)
    needed = set(map(frozenset, found))
    return found | {tuple(vms): 1 for vms in entries.values() if frozenset(vms) not in needed}
