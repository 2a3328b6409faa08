"""Settings of clusters in an RVTools export."""

from __future__ import annotations

from collections.abc import Sequence

from cluster.files.importers.inventory import Cluster, ImportedInventory
from cluster.files.importers.rvtools.hosts import HostRow
from cluster.files.importers.tables import cells
from cluster.files.importers.tables.table import Row, Table, plain
from fusion.errors import InvalidInput
from fusion.settings.unknowns import UnknownKind
from fusion.units import format_count

#: Automation levels by column. Older exports write the position in vSphere's enumeration instead.
_LEVELS = {
    "drs_behaviour": ("manual", "partiallyautomated", "fullyautomated"),
    "dpm_behaviour": ("manual", "automated"),
}
_MANUAL = ("manual", "partiallyautomated")
_AUTOMATIC = ("", "fullyautomated", "automated", "automatic")


def read_settings(
    table: Table, hosts: Sequence[HostRow], inventory: ImportedInventory
) -> dict[Cluster, Row]:
    """Apply the settings of clusters to those of ``hosts``, and return their rows.

    Raises ``InvalidInput`` if a cluster is there twice.
    """
    rows: dict[tuple[str, str], Row] = {}
    for row in table.rows():
        key = row.text("server").casefold(), row.text("name").casefold()
        first = rows.setdefault(key, row)
        if first is not row and len(_named(key, hosts)) < 2:
            raise InvalidInput(
                f"{row.place('name')}: {row.text('name')!r} is also in row {first.number}; delete "
                "one of the two rows, or rename one of the clusters on all sheets"
            )
    found: dict[Cluster, Row] = {}
    for key, row in rows.items():
        named = _named(key, hosts)
        for cluster in named:
            _apply(row, cluster, inventory)
            found[cluster] = row
        if len(named) == 1:
            named[0].stated_hosts = cells.whole(row.value("hosts")) or 0
    table.check()
    for cluster in inventory.clusters:
        if cluster.ha and (cluster not in found or "ha" not in table.columns):
            inventory.assume_of(cluster, "HA is on where vCluster doesn't specify it")
    return found


def _named(key: tuple[str, str], hosts: Sequence[HostRow]) -> list[Cluster]:
    """Return the clusters with the name in ``key``: one in each datacenter of a vCenter."""
    server, name = key
    found = {
        id(each.host.cluster): each.host.cluster
        for each in hosts
        if each.row.text("cluster").casefold() == name
        and server in ("", each.row.text("server").casefold())
    }
    return list(found.values())


def _apply(row: Row, cluster: Cluster, inventory: ImportedInventory) -> None:
    if "ha" in row.table.columns:
        cluster.ha = row.yes("ha")
        cluster.unknown.discard(UnknownKind.HA)
        if cells.truth(row.value("ha")) is None:
            inventory.assume_of(cluster, "HA is off where its cell in vCluster is empty")
            cluster.unknown.add(UnknownKind.NO_HA)
    if row.yes("drs"):
        key = "drs_behaviour" if "drs_behaviour" in row.table.columns else "drs_level"
        cluster.drs = _automation(row, key, "DRS", cluster, inventory)
    if row.yes("dpm"):
        cluster.power_management = _automation(row, "dpm_behaviour", "DPM", cluster, inventory)
    if row.yes("admission"):
        level = row.whole("failover")
        hosts = f", for {format_count(level, 'host')}" if level else ""
        cluster.remarks.append(f"admission control is on in the export{hosts}")
        inventory.leave_out(cluster, f"admission control{hosts} (see the admission key)")


def _automation(
    row: Row, key: str, feature: str, cluster: Cluster, inventory: ImportedInventory
) -> str:
    """Return the automation of a ``feature`` that is enabled, whose level is in column ``key``."""
    by_number: dict[int | None, str] = dict(enumerate(_LEVELS.get(key, ())))
    level = by_number.get(cells.whole(row.value(key)), plain(row.value(key)))
    if level not in (*_MANUAL, *_AUTOMATIC):
        written = row.text(key)[:40]
        inventory.assume_of(
            cluster, f"{feature} with the unknown level {written!r} is treated as automatic"
        )
    return "manual" if level in _MANUAL else "automatic"
