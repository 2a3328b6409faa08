"""Hosts of an RVTools export, and the clusters that they name."""

from __future__ import annotations

import re
from dataclasses import dataclass

from cluster.files.importers.inventory import ASSUMED_MHZ, Cluster, Host, ImportedInventory, Stated
from cluster.files.importers.processors import class_of
from cluster.files.importers.tables import cells
from cluster.files.importers.tables.table import Row, Table, plain
from fusion.errors import InvalidInput
from fusion.hosts.cpu_models import has_all_of
from fusion.settings.unknowns import UnknownKind
from fusion.units import MIB

#: Memory of a host above which a number is one of bytes, as some versions write them.
_MOST_MIB = 1 << 26

#: Speed in the name of a processor.
_SPEED = re.compile(r"@ ?([0-9]\.[0-9]+) ?GHz")

#: Models of hosts that are sold for vSAN, such as "R740xd vSAN Ready Node".
_FOR_VSAN = re.compile(r"vxrail|vsan|thinkagile vx", re.I)

#: Columns of which a host has at least one.
_DETAILS = ("datacenter", "cluster", "model", "server")
#: Titles of rows with sums.
TOTALS = ("total", "totals", "grand total", "sum", "summe", "gesamt", "average")

#: States of hosts, which RVTools itself does not export.
_ON = ("", "normal", "on", "poweron", "poweredon", "online", "running", "up", "connected", "green")
_OFF = (
    *("poweroff", "poweredoff", "off", "offline", "down", "stopped", "shutdown"),
    *("standby", "fault", "faulty", "notresponding", "disconnected", "isolated", "unknown"),
    *("booting", "rebooting", "maintenance"),
)

#: EVC modes of AMD by the generations that they are named after.
_AMD = {"zen": "naples", "zen2": "rome", "zen3": "milan", "zen4": "genoa", "zen5": "turin"}


@dataclass(frozen=True, slots=True)
class HostRow:
    """Host with its row in the export."""

    row: Row
    host: Host


def read_hosts(table: Table, inventory: ImportedInventory) -> list[HostRow]:
    """Add the hosts and their clusters to ``inventory``, and return the hosts with their rows.

    Raises ``InvalidInput`` if there is no host, or if one is there twice.
    """
    found: dict[tuple[str, str], HostRow] = {}
    clusters: dict[tuple[str, ...], Cluster] = {}
    for row in table.rows():
        name, memory, mhz = row.text("host"), row.mib("memory"), _mhz(row)
        sockets, cores = _cores(row)
        if name.casefold() in TOTALS or not row.has_any(*_DETAILS):
            inventory.skip("rows that are not hosts, such as totals", table.sheet.title, row.number)
            continue
        if not (name and memory and cores):
            inventory.skip(
                "rows without a host, or without its size", table.sheet.title, row.number
            )
            continue
        first = found.get((row.text("server").casefold(), name.casefold()))
        if first is not None:
            raise InvalidInput(
                f"{row.place('host')}: {name!r} is also in row {first.row.number}; delete one of "
                "the two rows"
            )
        generation = _generation(row.text("generation"))
        host = Host(
            name=name,
            cluster=_cluster(row, clusters, inventory),
            sockets=sockets,
            cores=cores,
            mhz=mhz or ASSUMED_MHZ,
            memory_bytes=memory * (MIB if memory <= _MOST_MIB else 1),
            rack=row.text("rack") or row.text("fault_domain"),
            fault_domain=row.text("fault_domain"),
            is_virtual=plain(row.value("machine")).startswith("vmware"),
            has_vsan=bool(row.text("fault_domain") or _FOR_VSAN.search(row.text("machine"))),
            generation=generation,
            power_class=class_of(row.text("model")) or class_of(generation),
            start=not row.yes("maintenance"),
            group=row.text("server"),
        )
        if not mhz:
            host.remarks.append("assumed speed")
            host.unknown.add(UnknownKind.MHZ)
        if not host.start:
            host.remarks.append("in maintenance mode in the export")
        if (state := plain(row.value("state"))) not in _ON:
            host.start &= state not in _OFF
            inventory.assume_state(host, row.text("state"))
        host.stated = _stated(row, host)
        found[row.text("server").casefold(), name.casefold()] = HostRow(row, host)
    table.check()
    if not found:
        raise InvalidInput(f"{table.sheet.title}: no hosts found below the header; export it again")
    inventory.hosts += [each.host for each in found.values()]
    inventory.clusters += clusters.values()
    for cluster in clusters.values():
        cluster.unknown.add(UnknownKind.HA)  # until its settings are read
    inventory.state_power()
    _set_baselines(list(found.values()))
    return list(found.values())


def _stated(row: Row, host: Host) -> Stated:
    """Return the sums of a host. Those that are only compared cause no refusal."""
    usage, memory = row.decimal("usage"), cells.decimal(row.value("memory_usage"))
    vms = cells.whole(row.value("vms"))
    used_bytes = None if memory is None else memory / 100 * host.memory_bytes
    if used_bytes is None and (used_mib := cells.amount(row.value("memory_used"))):
        used_bytes = used_mib * row.table.units.get("memory_used", 1) * MIB
    return Stated(
        used_mhz=None if usage is None else usage / 100 * host.all_cores * host.mhz,
        used_bytes=used_bytes,
        running_vms=vms if "all_vms" in row.table.columns else None,
        vms=vms,
    )


def _mhz(row: Row) -> int:
    """Return the speed of a core, if need be from the name of the processor; 0: not known."""
    named = _SPEED.search(row.text("model"))
    ghz = row.decimal("ghz") or (float(named[1]) if named else 0.0)
    return row.whole("mhz") or round(1000 * ghz)


def _cores(row: Row) -> tuple[int, int]:
    """Return the sockets of a host, and the cores of each."""
    sockets, cores = row.whole("sockets"), row.whole("cores")
    cores = cores or sockets * row.whole("cores_per_socket")
    return (sockets, cores // sockets) if sockets and cores % sockets == 0 else (1, cores)


def _cluster(
    row: Row, clusters: dict[tuple[str, ...], Cluster], inventory: ImportedInventory
) -> Cluster:
    """Return the cluster of a host; a host without one gets its own."""
    if "cluster" not in row.table.columns:
        inventory.assume(
            "clusters", "all hosts are in one cluster, because the export doesn't list any clusters"
        )
        return clusters.setdefault((), Cluster("default"))
    name = row.text("cluster")
    place = (row.text("server"), row.text("datacenter"), name or row.text("host"), str(bool(name)))
    key = tuple(part.casefold() for part in place)
    if key not in clusters:
        servers = {server for server, *_ in clusters} - {key[0]}
        group = row.text("server" if servers else "datacenter")
        clusters[key] = Cluster(name or row.text("host"), group, ha=bool(name))
        if not name:
            clusters[key].remarks.append("a standalone host in the export")
    return clusters[key]


def _generation(mode: str) -> str:
    """Return the CPU generation of an EVC mode such as ``intel-broadwell``, if it is known."""
    vendor, _, name = mode.casefold().partition("-")
    generation = name.replace("-", "")
    if vendor == "amd":
        return _AMD.get(generation, "")
    return generation if has_all_of(generation, "nehalem") else ""


def _set_baselines(hosts: list[HostRow]) -> None:
    """Give each cluster the baseline that all its hosts state, if all of them have it."""
    members: dict[Cluster, list[HostRow]] = {}
    for each in hosts:
        members.setdefault(each.host.cluster, []).append(each)
    for cluster, rows in members.items():
        baseline, *others = {_generation(each.row.text("baseline")) for each in rows}
        generations = {each.host.generation for each in rows} - {""}
        if not others and all(has_all_of(generation, baseline) for generation in generations):
            cluster.baseline = baseline
