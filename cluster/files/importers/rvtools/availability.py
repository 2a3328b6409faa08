"""HA settings of an RVTools export. Each is applied, or named as left out.

A VM has the setting of its cluster unless its own cell has one.
"""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence

from cluster.files.importers.inventory import Cluster, ImportedInventory, Vm
from cluster.files.importers.rvtools.vms import VmRows, links_to
from cluster.files.importers.tables import cells
from cluster.files.importers.tables.table import Row, Table, plain
from fusion.units import MIB

#: Values of the settings that VMs inherit, and those of the datacenter file for them.
_VALUES = {
    "priority": {
        **{"highest": "high", "high": "high", "medium": "medium", "low": "low", "lowest": "low"},
        "disabled": "disabled",
    },
    "isolation": {
        **dict.fromkeys(("none", "disabled", "leavepoweredon", "donothing"), "leave-running"),
        **dict.fromkeys(("poweroff", "shutdown"), "stop"),
    },
    "monitoring": {
        **dict.fromkeys(("vmmonitoringdisabled", "disabled"), "leave"),
        **dict.fromkeys(("vmmonitoringonly", "vmandappmonitoring"), "restart"),
    },
}
_INHERITED = ("", "clusterrestartpriority", "clusterisolationresponse", "asspecifiedbycluster")

#: Values of which a part is left out.
_PARTS = {
    "highest": "restart priority highest (imported as high)",
    "lowest": "restart priority lowest (imported as low)",
    "shutdown": "guest shutdown on an isolated host (VMs are powered off instead)",
    "vmandappmonitoring": "application monitoring",
}

#: Titles of columns on HA, as words in lower case. Tools add columns with each version.
_OF_HA = re.compile(
    r"\b(ha|das|hb|apd|pdl|vmcp|ft state|fault|failover|failures?|admission|isolat\w+|restart"
    r"|(vm|host) monitoring|component protect\w+|min up time|cluster settings|boot delay"
    r"|(cpu|memory) reservation|mem overcommit)\b"
)
_BETWEEN_WORDS = re.compile(r"(?<=[a-z])(?=[A-Z])|(?<=[A-Z])(?=[A-Z][a-z])|_")


def read_availability(
    clusters: Mapping[Cluster, Row], vms: VmRows, inventory: ImportedInventory
) -> None:
    """Apply the HA settings in the rows of ``clusters`` and ``vms``."""
    members: dict[Cluster, list[tuple[Row, Vm]]] = {each: [] for each in inventory.clusters}
    for row, vm in vms:
        members[vm.cluster].append((row, vm))
    for cluster, own in members.items():
        _read_cluster(cluster, clusters.get(cluster), own, inventory)
    _read_autonomy(clusters, inventory)
    _name_unread([(row, cluster) for cluster, row in clusters.items()], inventory)
    _name_unread(vms, inventory)


def read_reservations(memory: Table, vms: VmRows, inventory: ImportedInventory) -> None:
    """Set the memory reservations, which decide whether a VM finds room for a restart."""
    if "reservation" not in memory.columns:
        inventory.assume(
            "vms", "VMs don't reserve memory, because vMemory is missing the Reservation column"
        )
        return
    if not vms:
        return
    links = links_to(memory, vms[0][0].table)
    for own, vm in vms:
        for row in (links.find(own) or ())[:1]:
            reserved_bytes = row.mib("reservation") * MIB
            vm.reservation_bytes = vm.memory_bytes if row.yes("locked") else reserved_bytes
    memory.check()


def _read_cluster(
    cluster: Cluster, row: Row | None, vms: VmRows, inventory: ImportedInventory
) -> None:
    inherited = {} if row is None else _settings(row, cluster, inventory)
    isolation: dict[Vm, str] = {}
    for own, vm in vms:
        settings = inherited | _settings(own, vm, inventory)
        priority = settings.get("priority", "medium")
        vm.ha, vm.priority = (False, "medium") if priority == "disabled" else (True, priority)
        if "monitoring" in settings:  # it is a part of HA
            vm.on_guest_fault = settings["monitoring"] if cluster.ha else "leave"
        if not (cluster.ha and vm.ha and vm.start):  # vSphere protects only running VMs
            continue
        if _switch(own, "protected", vm, inventory) is False:
            vm.ha = False
            inventory.assume_of(vm, "HA doesn't restart running VMs that don't have DAS protection")
        else:
            isolation[vm] = settings.get("isolation", "leave-running")
    if row and cluster.ha and _switch(row, "host_monitoring", cluster, inventory) is False:
        cluster.ha = False
        inventory.assume_of(cluster, "HA doesn't restart anything where host monitoring is off")
    if cluster.ha:
        _set_isolation(cluster, inherited.get("isolation", "leave-running"), isolation, inventory)


def _set_isolation(
    cluster: Cluster, response: str, of_vms: Mapping[Vm, str], inventory: ImportedInventory
) -> None:
    """Set the one isolation response of a cluster: its own, unless all its VMs override that."""
    others = [vm for vm, own in of_vms.items() if own != response]
    if others and len(others) == len(of_vms):
        response = of_vms[others[0]]
        inventory.assume_of(
            cluster, f"the isolation response is {response}, because all the cluster's VMs use it"
        )
    else:
        for vm in others:
            inventory.leave_out(vm, "an HA Isolation Response that differs from the cluster's")
    cluster.stops_isolated_vms = response == "stop"


def _read_autonomy(clusters: Mapping[Cluster, Row], inventory: ImportedInventory) -> None:
    """Apply the host autonomy of FusionCompute, which a file has for all clusters or for none."""
    found = [each for each, row in clusters.items() if _switch(row, "autonomy", each, inventory)]
    others = [each for each in inventory.clusters if each.ha and each not in found]
    inventory.has_host_autonomy = bool(found) and not others
    for cluster in found if others else ():
        inventory.leave_out(
            cluster, "host autonomy, because vrm.needed_for_ha applies to all clusters"
        )


def _settings(row: Row, entry: Cluster | Vm, inventory: ImportedInventory) -> dict[str, str]:
    """Return the settings in ``_VALUES`` that ``row`` has itself."""
    found = {}
    for key, values in _VALUES.items():
        written = plain(row.value(key))
        if written in values:
            found[key] = values[written]
        elif written not in _INHERITED:
            _name_unknown(row, key, entry, inventory)
        if written in _PARTS:
            inventory.leave_out(entry, _PARTS[written])
    return found


def _switch(row: Row, key: str, entry: Cluster | Vm, inventory: ImportedInventory) -> bool | None:
    found = cells.truth(row.value(key))
    if found is None and plain(row.value(key)):
        _name_unknown(row, key, entry, inventory)
    return found


def _name_unknown(row: Row, key: str, entry: Cluster | Vm, inventory: ImportedInventory) -> None:
    title = row.table.titles[row.table.columns[key]]
    inventory.leave_out(entry, f"unknown value {row.text(key)[:40]!r} for {title}")


def _name_unread(rows: Sequence[tuple[Row, Cluster | Vm]], inventory: ImportedInventory) -> None:
    """Name the other columns on HA in which something is set."""
    if not rows:
        return
    table = rows[0][0].table
    for column, title in enumerate(table.titles):
        words = _BETWEEN_WORDS.sub(" ", title).lower()
        if column in table.columns.values() or not _OF_HA.search(words):
            continue
        for row, entry in rows:
            if any(map(_is_set, row.values[column : column + 1])):
                inventory.leave_out(entry, title[:60])


def _is_set(value: object) -> bool:
    return cells.truth(value) is not False and plain(value) not in ("", "notconfigured")
