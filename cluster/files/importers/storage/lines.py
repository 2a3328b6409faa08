"""The part ``storage`` of a datacenter file, with a line for each datastore."""

from __future__ import annotations

from collections.abc import Iterator

from cluster.files.importers.inventory import Datastore, ImportedInventory
from cluster.files.importers.names import local_name
from cluster.files.importers.storage_products import Product
from cluster.files.yaml_text import comment, escaped, listing, mapping, scalar, size
from fusion.units import MIB, format_duration, parse_duration


def storage_lines(inventory: ImportedInventory) -> Iterator[str]:
    """Yield the lines below the key ``storage``."""
    arrays: dict[str, list[str]] = {}
    lines: dict[str, list[str]] = {"arrays": [], "pools": [], "local": []}
    for each in inventory.datastores:
        capacity = "capacity", size(each.capacity_bytes)
        if each.product is not None:
            lines["pools"].append(_pool(each, each.product))
        elif each.is_local:
            every = "replication", _interval(each.replication_s)
            lines["local"].append(_line(each, local_name(each), _hosts(each), capacity, every))
        else:
            arrays.setdefault(each.array, []).append(f"    {_line(each, each.name, capacity)}")
    for name, datastores in arrays.items():
        lines["arrays"] += [f"- name: {scalar(name)}", "  datastores:", *datastores]
    for key, own in lines.items():
        if own:
            yield f"  {key}:"
            yield from (f"    {line}" for line in own)


def _pool(pool: Datastore, product: Product) -> str:
    # Rounded up, so that all that fitted into the capacity still does.
    disks_mib = -(-pool.capacity_bytes * product.copies // (len(pool.hosts) * MIB))
    return _line(
        pool,
        pool.name,
        ("like", product.like.value),
        _hosts(pool),
        ("copies", str(product.copies)),
        ("domain", "rack" if pool.spans_racks else ""),
        ("disks", size(disks_mib * MIB)),
    )


def _hosts(datastore: Datastore) -> tuple[str, str]:
    return "hosts", listing(scalar(host.name) for host in datastore.hosts)


def _line(datastore: Datastore, name: str, *pairs: tuple[str, str]) -> str:
    used_mib = (datastore.used_bytes or 0) // MIB
    lacking = [scalar(escaped(each)) for each in datastore.not_modelled]
    last = (
        ("used", "" if datastore.used_bytes is None else size(used_mib * MIB)),
        ("not_modelled", listing(lacking) if lacking else ""),
    )
    return f"- {mapping((('name', scalar(name)), *pairs, *last))}{comment(datastore.remarks)}"


def _interval(every_s: float) -> str:
    """Return the time between copies without rounding; empty if there are none."""
    if not every_s:
        return ""
    short = format_duration(every_s)
    return short if parse_duration(short) == every_s else f"{every_s / 60:.0f}m"
