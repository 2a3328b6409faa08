"""Type and used space of a datastore, as vSphere and FusionCompute write them."""

from __future__ import annotations

import re

from cluster.files.importers.inventory import Datastore, ImportedInventory
from cluster.files.importers.storage_products import FUSIONSTORAGE, NUTANIX, VSAN
from cluster.files.importers.tables import cells
from cluster.files.importers.tables.table import Row, plain
from fusion.settings.unknowns import UnknownKind
from fusion.units import MIB

#: Types by plain name, without a version. VMFS can be on a LUN or on a disk of the host.
_POOLS = {"vsan": VSAN, "vsanesa": VSAN, "dsware": FUSIONSTORAGE}
_POOLS |= {"fusionstorage": FUSIONSTORAGE, "fusionstorageblock": FUSIONSTORAGE}
_LOCAL = ("local", "localpome", "vsand", "pmem", "vffs")
_REMOTE = ("nfs", "nfsv", "nas", "cifs", "vvol", "san", "advancesan", "lun", "lunpome")

#: Address under which each host of Nutanix reaches its own controller VM.
_NUTANIX = re.compile(r"(?<![0-9.])192\.168\.5\.2(?![0-9])")
NAMED_VSAN = re.compile(r"(?<![a-z])(?:vsan|virtual[-_ ]san)", re.I)

#: Share of its capacity by which the rows of one datastore differ, as they are of several instants.
_SAME_USE = 0.01


def written_type(row: Row) -> str:
    """Return the type in a row of vDatastore. The URL of a vSAN has it too."""
    return row.text("type") or ("vsan" if "/vsan:" in row.text("url") else "")


def set_type(
    datastore: Datastore, written: str, address: str, inventory: ImportedInventory
) -> None:
    """Set where a datastore keeps its data, once its number of hosts is known."""
    kind = plain(written).rstrip("0123456789")
    if kind in _POOLS:
        datastore.product = _POOLS[kind]
    elif kind in ("", "nfs", "nfsv", "nas") and _NUTANIX.search(address):
        datastore.product = NUTANIX
    elif kind in _LOCAL and datastore.stated_hosts <= 1:
        datastore.is_local, datastore.stated_hosts = True, 1
    elif kind in ("", "vmfs") and datastore.has_one_host:
        datastore.is_local = True
    elif not kind and NAMED_VSAN.search(datastore.name):
        datastore.product = VSAN
        inventory.assume(
            "storage", "datastores with no known type are treated as vSAN if their name suggests it"
        )
    elif not kind:
        datastore.unknown.add(UnknownKind.TYPE)
    elif kind not in ("vmfs", *_REMOTE):
        datastore.lacks(f"unknown type {written[:40]}")


def host_count(row: Row) -> int:
    """Return the number of hosts that a row states, 0 if it has none."""
    names = row.text("hosts")
    return cells.whole(row.value("host_count")) or (int(names) if names.isdecimal() else 0)


def has_same_space(one: Row, other: Row) -> bool:
    """Return whether capacity and used space allow that two rows are of one datastore."""
    if one.mib("capacity") != other.mib("capacity"):
        return False
    capacity_bytes = one.mib("capacity") * MIB
    here, there = used_bytes(one, capacity_bytes), used_bytes(other, capacity_bytes)
    return here is None or there is None or abs(here - there) <= _SAME_USE * capacity_bytes


def used_bytes(row: Row, capacity_bytes: int) -> int | None:
    """Return the space in use, from a size rather than a share; None if the row has neither."""
    found = []
    for key in ("used", "free") if capacity_bytes else ("used",):
        if not row.text(key):
            continue
        is_share = "%" in row.table.titles[row.table.columns[key]] + row.text(key)
        number = (cells.decimal if is_share else cells.amount)(row.value(key))
        if number is not None and number >= 0:
            unit = capacity_bytes / MIB / 100 if is_share else row.table.units.get(key, 1)
            size = round(number * unit) * MIB
            found.append((is_share, size if key == "used" else max(capacity_bytes - size, 0)))
    return min(found, key=lambda pair: pair[0])[1] if found else None
