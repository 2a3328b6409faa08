"""Sentences on the datastores of an inventory, once these have their final names."""

from __future__ import annotations

from collections.abc import Iterator

from cluster.files.importers.inventory import Datastore, ImportedInventory, counted
from fusion.base.names import format_names
from fusion.storage.conditions import NEARLY_FULL
from fusion.units import format_count, format_size

_MOST_FULL = 10


def pools(inventory: ImportedInventory) -> Iterator[str]:
    """Yield a sentence for each pool."""
    for each in inventory.datastores:
        if each.product is not None:
            used = f", {format_size(each.used_bytes)} used" if each.used_bytes else ""
            yield (
                f"pool {each.name}: {each.product.name} on "
                f"{format_count(len(each.hosts), 'host')}, {format_size(each.capacity_bytes)} "
                f"usable{used}"
            )


def storage_warnings(inventory: ImportedInventory) -> Iterator[str]:
    """Yield sentences on what the model lacks, and on degraded and nearly full datastores."""
    lacking: dict[str, list[Datastore]] = {}
    for each in inventory.datastores:
        if each.not_modelled:
            effect = (
                "results for failures and space may be wrong"
                if each.product
                else "imported as an array, which isn't affected by host failures"
            )
            lacking.setdefault(f"{', '.join(each.not_modelled)}; {effect}", []).append(each)
    yield from (f"not modelled for {counted(own)}: {what}" for what, own in lacking.items())
    for each in inventory.pools:
        for host in each.hosts:
            if not host.start:
                yield f"pool {each.name} starts out degraded, because {host.name} is powered off"
    shares = {it.name: (it.used_bytes or 0) / it.capacity_bytes for it in inventory.datastores}
    full = [
        f"{name} ({100 * share:.0f} %)"
        for name, share in sorted(shares.items(), key=lambda pair: -pair[1])
        if share > NEARLY_FULL
    ]
    if full:
        yield (
            f"{format_count(len(full), 'datastore')} nearly full: {format_names(full, _MOST_FULL)}"
        )
