"""Reader of RVTools exports."""

from __future__ import annotations

import unicodedata
from collections import Counter
from collections.abc import Set
from dataclasses import replace
from functools import partial
from pathlib import Path

from cluster.files.importers.inventory import ImportedInventory
from cluster.files.importers.rvtools.availability import read_availability, read_reservations
from cluster.files.importers.rvtools.clusters import read_settings
from cluster.files.importers.rvtools.columns import OF_FUSIONCOMPUTE, SHEETS
from cluster.files.importers.rvtools.datastores import Datastores
from cluster.files.importers.rvtools.hosts import read_hosts
from cluster.files.importers.rvtools.loads import assume_loads, discard_zeros, read_loads
from cluster.files.importers.rvtools.rules import read_rules
from cluster.files.importers.rvtools.sheets import (
    OPTIONAL,
    REQUIRED,
    Sheets,
    sheets_of_folder,
    sheets_of_workbook,
)
from cluster.files.importers.rvtools.vms import (
    read_addresses,
    read_networks,
    read_used_memory,
    read_vms,
)
from cluster.files.importers.rvtools.volumes import read_volumes
from cluster.files.importers.tables.optional import filled_table, optional, without_unreadable
from cluster.files.importers.tables.table import Table, plain, table_of
from cluster.files.importers.tables.workbook import Workbook
from cluster.files.yaml_text import escaped


def read_folder(source: Path, encoding: str | None = None) -> ImportedInventory:
    """Return the content of a folder of CSV files.

    Raises ``InvalidInput`` if it is no export of RVTools, or if vInfo or vHost can't be read.
    """
    sheets = sheets_of_folder(source, encoding)
    return without_unreadable(partial(_inventory, sheets, source.name), sheets.errors)


def read_rvtools(workbook: Workbook, source: Path) -> ImportedInventory:
    """Return the content of the workbook at ``source``, under the same conditions."""
    sheets = sheets_of_workbook(workbook, source)
    return without_unreadable(partial(_inventory, sheets, source.name), sheets.errors)


def _inventory(sheets: Sheets, source: str, left_out: Set[str]) -> ImportedInventory:
    tables = _tables(sheets, left_out)
    inventory = ImportedInventory(Path(source).stem, source, _platform(tables["vhost"]))
    hosts = read_hosts(tables["vhost"], inventory)
    clusters = {}
    if "vcluster" in tables:
        with optional("vCluster"):
            clusters = read_settings(tables["vcluster"], hosts, inventory)
    else:
        inventory.assume(
            "clusters",
            "clusters have HA on and DRS off, because the export doesn't have a usable vCluster "
            "sheet",
        )
    vms = read_vms(tables["vinfo"], hosts, inventory)
    read_availability(clusters, vms, inventory)
    if "vmemory" in tables:
        with optional("vMemory"):
            read_reservations(tables["vmemory"], vms, inventory)
        read_used_memory(tables["vmemory"], vms)
    else:
        inventory.assume(
            "vms",
            "VMs don't reserve memory, because the export doesn't have a usable vMemory sheet",
        )
    if "vcpu" in tables:
        with optional("vCPU"):
            read_loads(tables["vcpu"], vms)
        discard_zeros(inventory)
    assume_loads(inventory)
    if "vnetwork" in tables:
        read_networks(tables["vnetwork"], vms)
        read_addresses(tables["vnetwork"], vms)
    with optional("vDatastore"):
        datastores = Datastores(tables.get("vdatastore"), inventory)
    with optional("vDisk"):
        read_volumes(tables.get("vdisk"), datastores, vms, inventory)
    read_rules(vms, inventory)
    name_datacenter(inventory, tables["vhost"])
    return inventory


def _tables(sheets: Sheets, left_out: Set[str]) -> dict[str, Table]:
    """Return the sheets that are not ``left_out`` with their headers, by plain name."""
    tables = {}
    for kind, found in sheets.found.items():
        sheet = replace(found, title=escaped(found.title))
        if kind in REQUIRED:
            tables[kind] = table_of(sheet, SHEETS[kind])
        elif OPTIONAL[kind] not in left_out:
            needs_rows = kind != "vcluster"  # standalone hosts have no cluster
            with optional(OPTIONAL[kind]):
                tables[kind] = filled_table(sheet, SHEETS[kind], needs_rows=needs_rows)
    return tables


def _platform(hosts: Table) -> str:
    is_vsphere = "server" in hosts.columns or OF_FUSIONCOMPUTE.isdisjoint(map(plain, hosts.titles))
    return "vsphere" if is_vsphere else "fusioncompute"


def name_datacenter(inventory: ImportedInventory, hosts: Table) -> None:
    """Name the datacenter as in vSphere, if there is only one. Warn of near-equal names."""
    names = Counter(filter(None, (row.text("datacenter") for row in hosts.rows())))
    if len({name.casefold() for name in names}) == 1:  # as for clusters, letter case doesn't count
        inventory.name = max(sorted(names), key=names.__getitem__)
    spellings: dict[str, dict[str, str]] = {}
    for name in names:
        letters = "".join(filter(str.isalnum, unicodedata.normalize("NFKC", name).casefold()))
        spellings.setdefault(letters, {}).setdefault(name.casefold(), name)
    for alike in (own for own in spellings.values() if len(own) > 1):
        inventory.warnings.append(
            f"{' and '.join(map(repr, alike.values()))} are treated as different datacenters with "
            f"separate clusters; if they are the same, fix the cells in {hosts.sheet.title}"
        )
