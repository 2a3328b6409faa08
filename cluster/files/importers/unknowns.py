"""The part ``unknown`` of a datacenter file, from which answers know what the import assumed."""

from __future__ import annotations

import textwrap
from collections import Counter
from collections.abc import Iterator, Set

from cluster.files.datacenter.schema.host_schema import HostGroup
from cluster.files.importers.inventory import Entry, ImportedInventory
from cluster.files.yaml_text import listing, mapping, scalar, size
from fusion.settings.platforms import has_setting, needs_quorum
from fusion.settings.unknowns import UnknownKind

_WIDTH = 120
_STORAGE_FAULT = "clusters.storage_fault"


def mark_missing_settings(inventory: ImportedInventory) -> None:
    """Mark the settings that no export has, where the platform has them and they would matter."""
    platform = inventory.platform
    hosts = Counter(host.cluster for host in inventory.hosts)
    on_arrays = {vm.cluster for vm in inventory.vms for it in vm.datastores if it.is_on_array}
    for cluster in inventory.clusters:
        can_fail_over = cluster.ha and hosts[cluster] > 1
        if not can_fail_over:
            cluster.unknown.discard(UnknownKind.HA)
        if can_fail_over and cluster in on_arrays and has_setting(platform, _STORAGE_FAULT):
            cluster.unknown.add(UnknownKind.STORAGE_FAULT)
        # Only an even number of votes has a use for a QDevice.
        if needs_quorum(platform) and cluster.has_majority and hosts[cluster] % 2 == 0:
            cluster.unknown.add(UnknownKind.QDEVICE)


def unknown_names(inventory: ImportedInventory) -> dict[str, list[str]]:
    """Return the names below each key of ``unknown``, once entries have their final names."""
    entries: list[Entry] = [
        *inventory.clusters,
        *inventory.other_clusters,
        *inventory.hosts,
        *inventory.datastores,
        *inventory.vms,
    ]
    names = {kind: [it.name for it in entries if kind in it.unknown] for kind in UnknownKind}
    # These two name the assumed place, so that they end for each part that is moved out of it.
    arrays = {it.array for it in inventory.datastores if UnknownKind.ARRAY in it.unknown}
    names[UnknownKind.ARRAY] = sorted(arrays)
    if not all(host.rack for host in inventory.hosts):
        names[UnknownKind.RACK] = [HostGroup.rack]
    return {kind.value: own for kind, own in names.items() if own}


def unknown_lines(inventory: ImportedInventory) -> Iterator[str]:
    """Yield the key ``unknown`` with its lines, if there are any."""
    found = unknown_names(inventory)
    if found:
        yield ""
        yield (
            "# Results that depend on these assumptions say so. Add the real values below, or "
            "delete"
        )
        yield "# a name if its assumption is correct. See 'fusion docs import#unknown-facts'."
        yield "unknown:"
    for key, names in found.items():
        values = _values(UnknownKind(key), set(names), inventory)
        written = mapping((scalar(name), value) for name, value in values.items())
        line = f"  {key}: {written if values else listing(map(scalar, names))}"
        yield from textwrap.wrap(
            line, _WIDTH, subsequent_indent="    ", break_long_words=False, break_on_hyphens=False
        )


def _values(kind: UnknownKind, names: Set[str], inventory: ImportedInventory) -> dict[str, str]:
    """Return the content of a key that is a mapping, as YAML; empty for a list of names."""
    hosts = (each for each in inventory.hosts if each.name in names)
    datastores = (each for each in inventory.datastores if each.name in names)
    match kind:
        case UnknownKind.SHARED_DATASTORES:
            return {each.name: size(each.foreign_bytes) for each in datastores}
        case UnknownKind.COPIES:
            return {each.name: str(each.product.copies) for each in datastores if each.product}
        case UnknownKind.MHZ:
            return {host.name: str(host.mhz) for host in hosts}
        case UnknownKind.HOST_MEMORY:
            return {host.name: size(host.uncounted_bytes) for host in hosts}
        case UnknownKind.DATASTORE:
            vms_on: dict[str, list[str]] = {}
            for vm in (vm for vm in inventory.vms if vm.name in names):
                vms_on.setdefault(vm.datastores[0].name, []).append(scalar(vm.name))
            return {datastore: listing(vms) for datastore, vms in vms_on.items()}
        case _:
            return {}
