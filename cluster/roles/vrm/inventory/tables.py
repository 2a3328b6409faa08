"""Tables of clusters, hosts and VMs in the store."""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from dataclasses import asdict
from typing import Any

from cluster.roles.vrm.inventory.records import Desired, Host, Vm
from cluster.roles.vrm.tasks.store import VrmStore
from cluster.rpc import balancing, convert
from cluster.rpc.clusters import cluster_from_message, cluster_to_message
from cluster.rpc.host_changes import change_from_message, change_to_message
from cluster.rpc.v1 import common_pb2, vrm_pb2
from fusion.hosts.changes import HostChange, changes_of
from fusion.spec import (
    Admission,
    AdmissionKind,
    ClusterSpec,
    Datacenter,
)
from fusion.vms.states import VmState

_ALL_CLUSTERS = "SELECT settings, admission FROM clusters ORDER BY position"
_ALL_HOSTS = (
    "SELECT spec, incarnation, address, metrics_url, pid, switched_off, maintenance, standby, "
    "ended FROM hosts ORDER BY position"
)
_ALL_VMS = (
    "SELECT number, spec, vm_group, desired, host, epoch, cpu_unsure, creating, epoch_reserved, "
    "image_epoch, image_cpu, created_s, last_host, paused, given_up_for, started_cpu "
    "FROM vms ORDER BY number"
)


class InventoryTables:
    """Reads and writes the rows of the inventory, so that its other parts contain no SQL."""

    def __init__(self, store: VrmStore) -> None:
        self.store = store

    def fill_if_new(self, datacenter: Datacenter) -> None:
        """Store the clusters, hosts and rules of ``datacenter``, unless the store has some."""
        store = self.store
        if store.read("SELECT 1 FROM clusters LIMIT 1"):
            return
        present = {host.name for host in datacenter.hosts}
        with store.transaction():
            store.write_many(
                "INSERT INTO clusters VALUES (?, ?, ?)",
                [
                    (
                        position,
                        cluster_to_message(cluster).SerializeToString(),
                        json.dumps(asdict(cluster.admission)),
                    )
                    for position, cluster in enumerate(datacenter.clusters)
                ],
            )
            store.write_many(
                "INSERT INTO hosts (position, name, spec, switched_off, standby, maintenance) "
                "VALUES (?, ?, ?, ?, ?, ?)",
                [
                    (
                        position,
                        host.name,
                        convert.host_to_message(host).SerializeToString(),
                        not host.start or host.name not in present,
                        host.standby,
                        host.maintenance,
                    )
                    for position, host in enumerate(datacenter.all_hosts)
                ],
            )
            for change in changes_of(datacenter):
                self.insert_host_change(change)
            store.write_many(
                "INSERT INTO rules (cluster, name, rule) VALUES (?, ?, ?)",
                [
                    (
                        cluster.name,
                        rule.name,
                        balancing.rule_to_message(rule, cluster.name).SerializeToString(),
                    )
                    for cluster in datacenter.clusters
                    for rule in cluster.rules
                ],
            )

    def read_clusters(self) -> list[ClusterSpec]:
        return [_cluster(*row) for row in self.store.read(_ALL_CLUSTERS)]

    def read_hosts(self) -> list[Host]:
        """Return all hosts, as powered off."""
        return [_host(position, row) for position, row in enumerate(self.store.read(_ALL_HOSTS))]

    def read_host_changes(self) -> list[HostChange]:
        rows = self.store.read("SELECT change FROM host_changes ORDER BY number")
        return [change_from_message(common_pb2.HostChange.FromString(row)) for (row,) in rows]

    def insert_host_change(self, change: HostChange) -> None:
        message = change_to_message(change).SerializeToString()
        self.store.write("INSERT INTO host_changes (change) VALUES (?)", (message,))

    def put_host(self, host: Host) -> None:
        """Store a host that is added, switched off; a former one of its name keeps its numbers."""
        self.store.write(
            "INSERT INTO hosts (position, name, spec, switched_off) VALUES (?, ?, ?, 1) "
            "ON CONFLICT (name) DO UPDATE SET spec = excluded.spec",
            (host.row, host.name, host.message.SerializeToString()),
        )

    def read_vms(self, hosts: Mapping[str, Host]) -> list[Vm]:
        """Return all VMs; the state of those on ``hosts`` is unknown."""
        return [_vm(row, hosts) for row in self.store.read(_ALL_VMS)]

    def is_deployed(self, group: str) -> bool:
        """Return whether the VMs of ``group`` were created, now or before a restart."""
        return bool(self.store.read("SELECT 1 FROM deployed WHERE vm_group = ?", (group,)))

    def write_cluster(self, position: int, cluster: ClusterSpec) -> None:
        settings = cluster_to_message(cluster).SerializeToString()
        self.store.update("clusters", "position", position, {"settings": settings})

    def write_host(self, host: Host, **columns: object) -> None:
        """Store new values of a host."""
        self.store.update("hosts", "name", host.name, columns)

    def write_vm(self, vm: Vm, **columns: object) -> None:
        """Store new values of a VM."""
        self.store.update("vms", "number", vm.number, columns)

    def write_creating(self, vms: Sequence[Vm], *, creating: bool) -> None:
        self.store.write_many(
            f"UPDATE vms SET creating = {creating:d} WHERE number = ?", [(vm.number,) for vm in vms]
        )

    def insert_vms(self, vms: Sequence[Vm]) -> None:
        self.store.write_many(
            "INSERT INTO vms (number, name, spec, vm_group, desired, creating, created_s) "
            "VALUES (?, ?, ?, ?, ?, ?, ?)",
            [
                (
                    vm.number,
                    vm.name,
                    vm.message.SerializeToString(),
                    vm.group,
                    vm.desired,
                    vm.state is VmState.CREATING,
                    vm.created_s,
                )
                for vm in vms
            ],
        )

    def delete_vm(self, vm: Vm) -> None:
        self.store.write("DELETE FROM vms WHERE number = ?", (vm.number,))

    def insert_deployed(self, group: str) -> None:
        self.store.write("INSERT INTO deployed VALUES (?)", (group,))


def _cluster(settings: bytes, admission: str) -> ClusterSpec:
    facts = json.loads(admission)
    if facts:
        facts["kind"] = AdmissionKind(facts["kind"])
        facts["spare_hosts"] = tuple(facts["spare_hosts"])
    message = vrm_pb2.Cluster.FromString(settings)
    return cluster_from_message(message, Admission(**facts))


def _host(position: int, row: tuple[Any, ...]) -> Host:
    host = Host(position, convert.host_from_message(common_pb2.HostSpec.FromString(row[0])))
    _, host.incarnation, host.address, host.metrics_url, host.pid, *wanted, host.ended = row
    host.switched_off, host.maintenance, host.standby = map(bool, wanted)
    return host


def _vm(row: tuple[Any, ...], hosts: Mapping[str, Host]) -> Vm:
    number, spec, group, desired, host, epoch, cpu_unsure, creating, *others = row
    reserved, image, image_cpu, created_s, last_host, paused, given_up_for, started_cpu = others
    at_rest = VmState.HIBERNATED if image else VmState.STOPPED
    state = VmState.UNKNOWN if host else at_rest
    configuration = convert.vm_from_bytes(spec)
    return Vm(
        number=number,
        spec=configuration,
        group=group,
        desired=Desired(desired),
        state=VmState.CREATING if creating else state,
        host=hosts[host] if host else None,
        epoch=epoch,
        epoch_reserved=reserved,
        image_epoch=image,
        image_cpu=image_cpu,
        started_cpu=started_cpu,
        cpu_unsure=bool(cpu_unsure),
        created_s=created_s,
        paused=bool(paused),
        given_up_for=given_up_for,
        last_host=last_host or configuration.only_host,
    )
