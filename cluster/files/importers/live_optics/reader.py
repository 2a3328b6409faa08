"""Reader of the inventory in a workbook of Live Optics."""

from __future__ import annotations

from collections.abc import Set
from functools import partial
from pathlib import Path

from cluster.files.importers.inventory import ImportedInventory
from cluster.files.importers.live_optics.columns import HOST, HOSTS, VM, VMS
from cluster.files.importers.live_optics.devices import datastore_table
from cluster.files.importers.live_optics.host_loads import host_loads, state_loads
from cluster.files.importers.rvtools.datastores import Datastores
from cluster.files.importers.rvtools.hosts import read_hosts
from cluster.files.importers.rvtools.loads import assume_loads
from cluster.files.importers.rvtools.reader import name_datacenter
from cluster.files.importers.rvtools.vms import read_vms
from cluster.files.importers.rvtools.volumes import read_volumes
from cluster.files.importers.tables.optional import optional, without_unreadable
from cluster.files.importers.tables.table import plain, table_of
from cluster.files.importers.tables.workbook import Workbook

_HOST_LOADS_SHEET = "ESX Performance"


def has_inventory(workbook: Workbook) -> bool:
    """Return whether ``workbook`` has the hosts and VMs of Live Optics."""
    return {HOSTS, VMS} <= set(map(plain, workbook.names))


def read_live_optics(workbook: Workbook, source: str) -> ImportedInventory:
    """Return the hosts and VMs of ``workbook``. Raises ``InvalidInput`` for its mistakes."""
    return without_unreadable(partial(_inventory, workbook, source))


def _inventory(workbook: Workbook, source: str, left_out: Set[str]) -> ImportedInventory:
    names = {plain(name): name for name in workbook.names}
    of_hosts, of_vms = workbook.sheets([names[HOSTS], names[VMS]])
    inventory, table = (
        ImportedInventory(Path(source).stem, source, "vsphere"),
        table_of(of_hosts, HOST),
    )
    hosts = read_hosts(table, inventory)
    inventory.assume(
        "clusters",
        "clusters have HA on and DRS off, because the export doesn't include these settings",
    )
    vms = read_vms(table_of(of_vms, VM), hosts, inventory)
    if _HOST_LOADS_SHEET not in left_out:
        with optional(_HOST_LOADS_SHEET):
            state_loads(host_loads(workbook), inventory.hosts)
    assume_loads(inventory)
    datastores = Datastores(datastore_table(workbook, hosts, vms, left_out), inventory)
    read_volumes(None, datastores, vms, inventory)
    name_datacenter(inventory, table)
    return inventory
