"""Totals of an inventory, to be compared with those of the export."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from itertools import groupby, starmap

from cluster.files.importers.inventory import Entry, ImportedInventory, counted
from cluster.files.importers.memory import memory_spec
from cluster.files.importers.platforms import quorums
from cluster.files.importers.storage.sentences import storage_warnings
from cluster.files.yaml_text import escaped
from fusion.base.names import format_names
from fusion.policy.availability.lost_votes import quorum_warning
from fusion.units import format_count, format_size

#: Ranges of rows, and names, in a sentence.
_MOST_RANGES = 6
_MOST_NAMES = 3


def totals(inventory: ImportedInventory) -> dict[str, int]:
    """Return counts and sizes, by the keys of the command's JSON output."""
    vms = inventory.vms
    return {
        "clusters": len(inventory.clusters),
        "hosts": len(inventory.hosts),
        "cores": sum(host.all_cores for host in inventory.hosts),
        "vms": len(vms),
        "running": sum(vm.start for vm in vms),
        "vcpus": sum(vm.vcpus for vm in vms),
        "memory_bytes": sum(vm.memory_bytes for vm in vms),
        "disk_bytes": sum(volume.size_bytes for vm in vms for volume in vm.volumes),
        "datastores": len(inventory.datastores),
        "networks": len({network for vm in vms for network in vm.networks}),
        "racks": len({host.rack for host in inventory.hosts}),
    }


def skipped(inventory: ImportedInventory) -> Iterator[str]:
    """Yield a sentence for each kind of rows that is left out."""
    for each in inventory.skipped.values():
        noun = each.noun.removesuffix("s") if len(each.rows) == 1 else each.noun
        yield f"{each.reason}: {len(each.rows)} ({each.source}, {noun} {_ranges(each.rows)})"
    yield from map(escaped, inventory.omitted)


def left_out(inventory: ImportedInventory) -> Iterator[str]:
    """Yield sentences on the HA settings that are left out, one for the same entries."""
    settings: dict[tuple[Entry, ...], list[str]] = {}
    for setting, entries in inventory.left_out.items():
        settings.setdefault(tuple(entries), []).append(escaped(setting))
    for owners, own in settings.items():
        yield f"HA settings for {counted(owners)}: {'; '.join(own)}"


def _ranges(rows: Sequence[int]) -> str:
    """Return ``rows`` with ranges: ``3, 7 to 9``."""
    ranges = []
    for _, members in groupby(enumerate(rows), lambda pair: pair[1] - pair[0]):
        numbers = [row for _, row in members]
        ranges.append(f"{numbers[0]} to {numbers[-1]}" if len(numbers) > 1 else f"{numbers[0]}")
    more = ", ..." if len(ranges) > _MOST_RANGES else ""
    return ", ".join(ranges[:_MOST_RANGES]) + more


def reduced(exported: Mapping[str, int], inventory: ImportedInventory) -> Iterator[str]:
    """Yield a sentence if VMs were made smaller than in the export, which has ``exported``."""
    found = totals(inventory)
    if found["vcpus"] < exported["vcpus"] or found["memory_bytes"] < exported["memory_bytes"]:
        yield (
            "reduced: VMs that are larger than any host in their cluster; the export totals "
            f"{exported['vcpus']} vCPUs and {format_size(exported['memory_bytes'])} of memory"
        )


def pinned(inventory: ImportedInventory) -> Iterator[str]:
    """Yield a sentence on VMs that their disks tie to a host."""
    names = [vm.name for vm in inventory.vms if vm.stays_on_host]
    if names:
        yield (
            f"pinned: {format_count(len(names), 'VM')} with a disk that only one host can reach "
            f"({format_names(names, _MOST_NAMES)})"
        )


def warnings(inventory: ImportedInventory) -> Iterator[str]:
    """Yield sentences on an export without VMs or with wrong sums, on datastores, and on clusters
    whose running VMs have more memory than their hosts, or whose quorum is fragile.
    """
    yield from inventory.differences
    yield from map(escaped, [*inventory.warnings, *storage_warnings(inventory)])
    yield from filter(None, starmap(quorum_warning, quorums(inventory)))
    if not inventory.vms:
        yield f"{inventory.source} doesn't contain any VMs; check the rows that were left out"
    for cluster in inventory.clusters:
        running = (vm for vm in inventory.vms if vm.start and vm.cluster is cluster)
        needed = sum(memory_spec(vm).counted_bytes for vm in running)
        there = sum(
            host.room_bytes for host in inventory.hosts if host.start and host.cluster is cluster
        )
        if needed > there * cluster.memory_ratio:
            yield (
                f"cluster {cluster.name}: running VMs need {format_size(needed)} of memory, but "
                f"the hosts have only {format_size(there)}, so not all of them will start"
            )
