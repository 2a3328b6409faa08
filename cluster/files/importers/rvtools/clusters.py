"""Settings of clusters in an RVTools export."""

from __future__ import annotations

from collections.abc import Sequence

from cluster.files.importers.inventory import Cluster
from cluster.files.importers.rvtools.hosts import HostRow
from cluster.files.importers.tables import cells
from cluster.files.importers.tables.table import Row, Table
from fusion.errors import InvalidInput
from fusion.units import format_count

_MANUAL = ("manual", "partiallyautomated")


def read_settings(table: Table, hosts: Sequence[HostRow]) -> None:
    """Apply the settings of clusters to those of ``hosts``.

    Raises ``InvalidInput`` if a cluster is there twice.
    """
    rows: dict[tuple[str, str], Row] = {}
    for row in table.rows():
        key = row.text("server").casefold(), row.text("name").casefold()
        first = rows.setdefault(key, row)
        if first is not row and len(_named(key, hosts)) < 2:
            raise InvalidInput(
                f"{row.place('name')}: {row.text('name')!r} is also in row {first.number}; delete "
                "one of the two rows, or give one of the clusters another name, on all sheets"
            )
    for key, row in rows.items():
        named = _named(key, hosts)
        for cluster in named:
            _apply(row, cluster)
        if len(named) == 1:
            named[0].stated_hosts = cells.whole(row.value("hosts")) or 0
    table.check()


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


def _apply(row: Row, cluster: Cluster) -> None:
    if "ha" in row.table.columns:
        cluster.ha = row.yes("ha")
    cluster.drs = _automation(row, "drs", "drs_behaviour")
    cluster.power_management = _automation(row, "dpm", "dpm_behaviour")
    isolation = row.text("isolation").casefold()
    cluster.stops_isolated_vms = isolation in ("poweroff", "shutdown")
    if row.yes("admission"):
        level = row.whole("failover")
        hosts = f", for {format_count(level, 'host')}" if level else ""
        cluster.remarks.append(f"admission control is on in the export{hosts}")


def _automation(row: Row, switch: str, behaviour: str) -> str:
    if not row.yes(switch):
        return "off"
    return "manual" if row.text(behaviour).casefold() in _MANUAL else "automatic"
