"""Comparison of the sums that an export has for its hosts with the rows of its VMs.

They differ where rows were filtered or deleted, or where loads were not collected. Studies know the
VMs alone, and would take the hosts for emptier than they are.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from cluster.files.importers.inventory import Cluster, Host, ImportedInventory, Vm
from fusion.units import format_count

#: Difference that is worth a sentence: as a share of a count, and of the capacity of the hosts.
#: Hosts need some of that by themselves, and sheets are written at different instants.
_OF_COUNT, _OF_CAPACITY = 0.05, 0.1


def differences(inventory: ImportedInventory) -> Iterator[str]:
    """Yield a sentence for each sum of a cluster that differs much."""
    hosts: dict[Cluster, list[Host]] = {}
    vms: dict[Cluster, list[Vm]] = {}
    for host in inventory.hosts:
        hosts.setdefault(host.cluster, []).append(host)
    for vm in inventory.vms:
        vms.setdefault(vm.cluster, []).append(vm)
    for cluster, own in hosts.items():
        there = vms.get(cluster, [])
        found = [*_of_count(own, there), *_of_load(own, there)]
        if cluster.stated_hosts not in (0, len(own)):
            stated = format_count(cluster.stated_hosts, "host")
            found.insert(0, f"the export says it has {stated}, but lists {len(own):,}")
        yield from (f"cluster {cluster.name}: {sentence}" for sentence in found)


def _of_count(hosts: Sequence[Host], vms: Sequence[Vm]) -> Iterator[str]:
    counts = {host: host.stated.vms for host in hosts if host.stated.vms is not None}
    certain, possible = _on(list(counts), vms)
    if all(host.stated.running_vms is not None for host in counts):
        possible = [vm for vm in possible if vm.start]
    stated, least, most = sum(counts.values()), sum(vm.start for vm in certain), len(possible)
    if counts and not least * (1 - _OF_COUNT) <= stated <= most * (1 + _OF_COUNT):
        yield (
            f"its hosts report {format_count(stated, 'VM')}, but the export lists "
            f"{most if stated > most else least:,}; export all rows again"
        )


def _of_load(hosts: Sequence[Host], vms: Sequence[Vm]) -> Iterator[str]:
    used = {host: host.stated.used_mhz for host in hosts if host.stated.used_mhz is not None}
    if not used:
        return
    capacity = sum(host.all_cores * host.mhz for host in used)
    stated = sum(used.values()) / capacity
    least, most = (sum(vm.used_mhz for vm in each) / capacity for each in _on(list(used), vms))
    if not least - _OF_CAPACITY <= stated <= most + _OF_CAPACITY:
        yield (
            f"its hosts report {100 * stated:.0f} % CPU utilisation, but its VMs add up to "
            f"{100 * (most if stated > most else least):.0f} %; studies use the VM loads"
        )


def _on(hosts: Sequence[Host], vms: Sequence[Vm]) -> tuple[list[Vm], list[Vm]]:
    """Return the VMs that are on these hosts, and also those whose host is not known."""
    wanted = set(hosts)
    certain = [vm for vm in vms if vm.host in wanted]
    return certain, certain + [vm for vm in vms if vm.host is None]
