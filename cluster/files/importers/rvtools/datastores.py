"""Datastores of an RVTools export, which a name alone does not identify."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Sequence

from cluster.files.importers.inventory import Cluster, Datastore, Host, ImportedInventory, Vm
from cluster.files.importers.names import is_same_host, short
from cluster.files.importers.rvtools.datastore_cells import (
    has_same_space,
    host_count,
    set_type,
    used_bytes,
    written_type,
)
from cluster.files.importers.rvtools.hosts import TOTALS
from cluster.files.importers.storage_products import VSAN
from cluster.files.importers.tables.table import Row, Table
from fusion.units import MIB

#: Columns of which a datastore has at least one.
_DETAILS = ("capacity", "server")
_SKIPPED = "repeated datastores, and rows that are not datastores"


class Datastores:
    """Datastores by vCenter and name; those that only VMs name are added."""

    def __init__(self, table: Table | None, inventory: ImportedInventory) -> None:
        self._inventory = inventory
        #: Datastores by vCenter and name, both in lower case. Local ones often share a name.
        self._named: dict[tuple[str, str], list[Datastore]] = {}
        #: First row of each datastore that the export lists.
        self._rows: dict[Datastore, Row] = {}
        #: Host or cluster to which a datastore is assumed to belong, where the export names none.
        self._owners: dict[Datastore, Host | Cluster | None] = {}
        #: Number of hosts of each cluster.
        self._sizes = Counter(host.cluster for host in inventory.hosts)
        #: Hosts by their short names.
        self._hosts: dict[str, list[Host]] = {}
        for host in inventory.hosts:
            self._hosts.setdefault(short(host.name), []).append(host)
        if table is not None:
            for row in table.rows():
                self._read(row)
            table.check()
        # Lists of which none has a host of the export, as after anonymising, tell nothing.
        match = any(datastore.hosts for datastore in self._rows)
        for datastore, row in self._rows.items():
            datastore.names_hosts = match and bool(datastore.hosts or self._host_names(row))
            set_type(datastore, written_type(row), row.text("address"), inventory)
        if table is None or table.columns.keys().isdisjoint(("host_count", "hosts")):
            inventory.assume(
                "storage",
                "all hosts can reach every datastore that the export doesn't mark as local",
            )

    def _read(self, row: Row) -> None:
        server, name = row.text("server").casefold(), row.text("name").casefold()
        if (name in TOTALS and not server) or not name or not row.has_any(*_DETAILS):
            self._inventory.skip(_SKIPPED, row.table.sheet.title, row.number)
            return
        names = self._host_names(row)
        hosts = [host for each in names for host in self._host(each, server)]
        count = host_count(row) or len(names)
        namesakes = self._named.setdefault((server, name), [])
        found = next((it for it in namesakes if self._is_same(self._rows[it], row)), None)
        if found is None:
            capacity_bytes = row.mib("capacity") * MIB
            found = Datastore(row.text("name"), capacity_bytes, used_bytes(row, capacity_bytes))
            found.group = hosts[0].cluster.name if namesakes and hosts else row.text("server")
            namesakes.append(found)
            self._rows[found] = row
            self._inventory.datastores.append(found)
        else:  # each datacenter that mounts it has a row, with its own hosts
            self._inventory.skip(_SKIPPED, row.table.sheet.title, row.number)
        found.hosts = list(dict.fromkeys(found.hosts + hosts))
        found.stated_hosts = max(found.stated_hosts, count, len(found.hosts))

    def _host_names(self, row: Row) -> list[str]:
        text = row.text("hosts").casefold()
        parts = [] if text.isdecimal() else [part.strip() for part in re.split("[,;]", text)]
        return [
            name
            for part in parts
            for name in ([part] if " " in short(part) and self._host(part, "") else part.split())
        ]

    def _host(self, name: str, server: str) -> list[Host]:
        """Return the host of this name, if there is exactly one."""
        found = [
            host
            for host in self._hosts.get(short(name), ())
            if is_same_host(host.name, name)
            and (not server or host.group.casefold() in ("", server))
        ]
        found = [host for host in found if host.name.casefold() == name] or found
        return found if len(found) == 1 else []

    def _is_same(self, one: Row, other: Row) -> bool:
        """Return whether two rows of one name are one datastore, by the best column of both."""
        if one.text("url") and other.text("url"):
            return one.text("url") == other.text("url")
        if one.text("id") and other.text("id") and one.text("id") != other.text("id"):
            return False  # equal ones prove nothing in a merged export
        hosts, others = self._host_names(one), self._host_names(other)
        if hosts and others:
            return not set(hosts).isdisjoint(others)
        return has_same_space(one, other)

    def named(self, name: str, vm: Vm, identity: str = "", kind: str = "") -> Datastore:
        """Return the datastore that ``vm`` calls ``name``, with what its disk tells of it."""
        key = vm.group.casefold(), name.casefold()
        namesakes = self._named.get(key) or self._named.get(("", key[1])) or []
        if not (namesakes or vm.group):  # only vDatastore has the vCenters
            namesakes = [it for it in self._rows if it.name.casefold() == key[1]]
        if namesakes and namesakes[0] in self._rows:
            return namesakes[0] if len(namesakes) == 1 else self._choose(namesakes, vm, identity)
        for each in namesakes:
            # Each cluster has its own vSAN, and each host its own local disks.
            if not (each.is_local or each.product is VSAN) or self._owns(vm, each):
                return each
        found = Datastore(name, group=vm.cluster.name if namesakes else vm.group)
        set_type(found, kind, "", self._inventory)
        self._owners[found] = _owner(vm, found)
        self._named.setdefault(key, []).append(found)
        self._inventory.datastores.append(found)
        return found

    def _choose(self, namesakes: Sequence[Datastore], vm: Vm, identity: str) -> Datastore:
        """Return the one of several datastores of a name that ``vm`` most likely uses."""
        found = (
            [it for it in namesakes if identity and self._rows[it].text("id") == identity]
            or [it for it in namesakes if vm.host in it.hosts]
            or [
                it
                for it in namesakes
                if not it.has_one_host and any(host.cluster is vm.cluster for host in it.hosts)
            ]
            or [it for it in namesakes if self._owns(vm, it)]
        )
        if found:
            return found[0]
        size = self._sizes[vm.cluster]
        best = min(
            namesakes, key=lambda it: (it.names_hosts, it in self._owners, it.stated_hosts != size)
        )
        self._owners.setdefault(best, _owner(vm, best))
        self._inventory.assume(
            "storage",
            "if datastores share a name and the Hosts column doesn't tell them apart, VMs are "
            "matched to them by host count and order",
        )
        return best

    def _owns(self, vm: Vm, datastore: Datastore) -> bool:
        return datastore in self._owners and self._owners[datastore] is _owner(vm, datastore)


def _owner(vm: Vm, datastore: Datastore) -> Host | Cluster | None:
    return vm.host if datastore.has_one_host else vm.cluster
