"""VMs of an RVTools export."""

from __future__ import annotations

from collections.abc import Sequence

from cluster.files.importers.inventory import Cluster, Host, ImportedInventory, Vm
from cluster.files.importers.names import is_same_host, short
from cluster.files.importers.rvtools.hosts import HostRow
from cluster.files.importers.rvtools.links import Links
from cluster.files.importers.tables import cells
from cluster.files.importers.tables.table import Row, Table, plain
from fusion.units import MIB

#: Power states in several programs.
_ON = ("poweredon", "on", "running", "started", "migrating")
_OFF = ("poweredoff", "off", "stopped", "shutoff")
_RESTING = ("suspended", "paused", "pause", "hibernated")
#: Columns of which a VM has at least one.
_DETAILS = ("power", "host", "cluster")
_NETWORKS = tuple(f"network{number}" for number in range(1, 9))

_WITHOUT_SIZE = "VMs without a size"

#: VMs with their rows on the sheet vInfo.
type VmRows = Sequence[tuple[Row, Vm]]


def read_vms(info: Table, hosts: Sequence[HostRow], inventory: ImportedInventory) -> VmRows:
    """Add the VMs to ``inventory``, and return them with their rows."""
    locations = _Locations(info, hosts)
    seen: set[tuple[str, ...]] = set()
    found = []
    for row in info.rows():
        reason = _reason_to_skip(row, seen)
        located = None if reason else locations.find(row)
        if located is None:
            reason = reason or "VMs whose host and cluster are not in the export"
            inventory.skip(reason, info.sheet.title, row.number)
            if reason == _WITHOUT_SIZE and plain(row.value("power")) not in _OFF:
                _mark_unlisted(locations.find(row), inventory)
            continue
        cluster, host = located
        found.append((row, _vm(row, cluster, host, locations.mhz(cluster, host), inventory)))
    info.check()
    _compare_total(info, inventory)
    if "power" not in info.columns:
        inventory.assume(
            "vms", "all VMs are running, because the export is missing the Powerstate column"
        )
    inventory.vms += [vm for _, vm in found]
    sheets = f"{info.sheet.title} and {hosts[0].row.table.sheet.title}"
    inventory.state_missing_hosts(f"check the host names in {sheets}")
    return found


def _mark_unlisted(
    location: tuple[Cluster, Host | None] | None, inventory: ImportedInventory
) -> None:
    """Mark the hosts on which a VM that is left out may run."""
    if location is not None:
        cluster, own = location
        for host in inventory.hosts:
            host.has_unlisted_vms |= host is own or (own is None and host.cluster is cluster)


def _compare_total(info: Table, inventory: ImportedInventory) -> None:
    """Compare the sums in a row of totals with the other rows, of which some may be lost."""
    rows = [row for row in info.rows() if row.has_any(*_DETAILS)]
    totals = [row for row in info.rows() if not row.has_any(*_DETAILS) and row.is_total]
    if len(totals) != 1 or totals[0].text("vm").casefold() == "average":
        return
    (last,) = totals
    for key in ("cpus", "memory"):
        stated = cells.amount(last.value(key))
        found = sum(cells.amount(row.value(key)) or 0 for row in rows)
        if stated and abs(stated - found) >= 1:
            for host in inventory.hosts:
                host.has_unlisted_vms |= stated > found
            inventory.differences.append(
                f"{last.place(key)}: the total is {stated:,.0f}, but the rows add up to "
                f"{found:,.0f}"
            )


def _reason_to_skip(row: Row, seen: set[tuple[str, ...]]) -> str:
    """Return the reason why ``row`` is left out, empty if it is a VM."""
    if not row.text("vm") or not row.has_any(*_DETAILS):
        return "rows that are not VMs, such as totals"
    if row.yes("template"):
        return "templates"
    if row.yes("placeholder"):
        return "placeholders of Site Recovery Manager"
    if not (row.whole("cpus") and row.mib("memory")):
        return _WITHOUT_SIZE
    # Merged exports without the column of their vCenters have VMs of the same identity.
    identity = row.text("server"), row.text("id"), row.text("vm").casefold()
    if identity[1]:
        if identity in seen:
            return "repeated VMs"
        seen.add(identity)
    return ""


def links_to(table: Table, info: Table) -> Links[list[Row]]:
    """Return links from VMs to their rows on another sheet, by identity or else by name."""
    both = table.columns.keys() & info.columns.keys()
    # Without their vCenters, VMs of a merged export can have the same identity.
    identity = ("server", "id") if "server" in both else ("id", "vm")
    links = Links[list[Row]](table, info, identity if "id" in both else ("server", "host", "vm"))
    for row in table.rows():
        links.add(row, []).append(row)
    if "host" in links.keys:
        _link_by_name(links, table, info)
    return links


def _link_by_name(links: Links[list[Row]], table: Table, info: Table) -> None:
    """Add rows of ``table`` to ``links`` for VMs whose host has another name there.

    That is safe where one host has a VM of that name.
    """
    named, namesakes = (Links[list[Row]](one, info, ("server", "vm")) for one in (table, info))
    for each, sheet in ((named, table), (namesakes, info)):
        for row in sheet.rows():
            each.add(row, []).append(row)
    for row in info.rows():
        rows = named.find(row) or []
        alone = (
            len(namesakes.find(row) or ()) == 1 and len({each.text("host") for each in rows}) == 1
        )
        if alone and links.find(row) is None:
            links.add(row, rows)


class _Locations:
    """Hosts and clusters of VMs."""

    def __init__(self, info: Table, hosts: Sequence[HostRow]) -> None:
        table = hosts[0].row.table
        self._hosts = Links[Host](table, info, ("server", "host"))
        self._clusters = Links[Cluster](table, info, ("server", "datacenter", "cluster"))
        self._mhz: dict[int, int] = {}
        self._by_short_name: dict[str, list[Host]] = {}
        for each in hosts:
            self._hosts.add(each.row, each.host)
            self._by_short_name.setdefault(short(each.host.name), []).append(each.host)
            self._clusters.add(each.row, each.host.cluster)
            self._mhz.setdefault(id(each.host.cluster), each.host.mhz)
        self._only = hosts[0].host.cluster if len(self._mhz) == 1 else None

    def find(self, row: Row) -> tuple[Cluster, Host | None] | None:
        """Return the cluster and host of a VM, None if the export has neither.

        Some exports have a part of the hosts, and all VMs.
        """
        by_host = "host" in self._hosts.keys
        host = (self._hosts.find(row) or self._without_domain(row)) if by_host else None
        if host is not None:
            return host.cluster, host
        if "cluster" in self._clusters.keys and row.text("cluster"):
            cluster = self._clusters.find(row)
        else:
            cluster = None if by_host and row.text("host") else self._only
        return None if cluster is None else (cluster, None)

    def _without_domain(self, row: Row) -> Host | None:
        """Return the only host with the name in ``row``, if one of the two has no domain."""
        name, server = row.text("host"), row.text("server")
        found = [
            host
            for host in self._by_short_name.get(short(name), ())
            if is_same_host(host.name, name) and (host.group == server or not host.group)
        ]
        return found[0] if len(found) == 1 else None

    def mhz(self, cluster: Cluster, host: Host | None) -> int:
        return self._mhz[id(cluster)] if host is None else host.mhz


def _vm(
    row: Row, cluster: Cluster, host: Host | None, mhz: int, inventory: ImportedInventory
) -> Vm:
    power = _power(row)
    connection = plain(row.value("connection"))
    orphaned = connection == "orphaned"  # its host no longer has it
    vm = Vm(
        name=row.text("vm"),
        cluster=cluster,
        host=host,
        vcpus=row.whole("cpus"),
        mhz=mhz,
        memory_bytes=row.mib("memory") * MIB,
        used_bytes=_used_bytes(row),
        start=power in _ON and not orphaned,
        networks=tuple(dict.fromkeys(filter(None, map(row.text, _NETWORKS)))),
        group=row.text("server"),
        missing_host=row.text("host") if host is None else "",
        identity=row.text("id"),
        guest_name=row.text("guest_name"),
        addresses=_addresses(row),
    )
    if power not in (*_ON, *_OFF) and not orphaned:
        inventory.assume_state(vm, row.text("power"))
    elif orphaned or (vm.start and connection not in ("", "connected")):
        inventory.assume_state(vm, row.text("connection"))
    return vm


def _power(row: Row) -> str:
    """Return the power state of a VM. Text that is none is a mistake."""
    if "power" not in row.table.columns:
        return "on"
    power = plain(row.value("power"))
    if power not in (*_ON, *_OFF, *_RESTING):
        row.report("power", row.value("power"), "a power state such as poweredOn")
    return power


def _used_bytes(row: Row) -> float:
    """Return the used memory, or 0 if the cell has no size: the import then names an assumption."""
    table, found = row.table, cells.amount(row.value("consumed"))
    if not found:
        return 0.0
    title = table.sheet.rows[table.header_row - 1][table.columns["consumed"]]
    is_share = "%" in f"{title}{row.value('consumed')}"
    return 0.0 if is_share else found * table.units.get("consumed", 1) * MIB


def read_used_memory(table: Table, vms: VmRows) -> None:
    """Set the used memory of VMs from the sheet vMemory."""
    if not vms or "consumed" not in table.columns:
        return
    links = links_to(table, vms[0][0].table)
    for own, vm in vms:
        for row in (links.find(own) or ())[:1]:
            vm.used_bytes = _used_bytes(row) or vm.used_bytes


def read_networks(table: Table, vms: VmRows) -> None:
    """Set the networks of VMs where vInfo does not have them."""
    if not vms or "network" not in table.columns or "network1" in vms[0][0].table.columns:
        return
    links = links_to(table, vms[0][0].table)
    for own, vm in vms:
        names = (row.text("network") for row in links.find(own) or ())
        vm.networks = tuple(dict.fromkeys(filter(None, names)))


def read_addresses(table: Table, vms: VmRows) -> None:
    """Add the IP addresses of all NICs. vInfo has at most the primary one."""
    if not vms or "addresses" not in table.columns:
        return
    links = links_to(table, vms[0][0].table)
    for own, vm in vms:
        vm.addresses += tuple(each for row in links.find(own) or () for each in _addresses(row))


def _addresses(row: Row) -> tuple[str, ...]:
    return tuple(row.text("addresses").casefold().replace(",", " ").split())
