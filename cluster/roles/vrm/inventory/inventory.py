"""Inventory of clusters, hosts and VMs, in memory and in the store."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import replace

from cluster.roles.vrm.inventory.assignments import VmAssignments
from cluster.roles.vrm.inventory.catalog import VmCatalog
from cluster.roles.vrm.inventory.columns import HostFigures, VmFigures
from cluster.roles.vrm.inventory.definitions import VmDefinitions
from cluster.roles.vrm.inventory.disk_use import DiskUse
from cluster.roles.vrm.inventory.epochs import VmEpochs
from cluster.roles.vrm.inventory.hooks import Hooks
from cluster.roles.vrm.inventory.host_states import HostStates
from cluster.roles.vrm.inventory.own_vms import OwnVms
from cluster.roles.vrm.inventory.records import AutostartTurns, Host, Vm
from cluster.roles.vrm.inventory.revisions import Revisions
from cluster.roles.vrm.inventory.suspensions import Suspensions
from cluster.roles.vrm.inventory.tables import InventoryTables
from cluster.roles.vrm.inventory.usage import Usage
from cluster.roles.vrm.inventory.vm_states import VmStates
from cluster.roles.vrm.tasks.store import VrmStore
from cluster.rpc import convert
from fusion.base.key_index import KeyIndex
from fusion.base.names import suggestion
from fusion.errors import InvalidInput, NotFound
from fusion.hosts.changes import HostChange, changes_of, with_changes
from fusion.spec import (
    ClusterSpec,
    Datacenter,
    HostSpec,
)
from fusion.vms.states import vm_number


class Inventory:
    """All clusters, hosts and VMs. It looks them up, and has a part for each kind of change.

    ``catalog`` creates, configures and deletes VMs, ``vm_states`` and ``host_states`` change
    states, ``assignments`` gives VMs to hosts, and ``epochs`` issues epochs. Every change that must
    survive a crash is in the store when its method returns.
    """

    def __init__(
        self, tables: InventoryTables, datacenter: Datacenter, now: Callable[[], float]
    ) -> None:
        self.tables = tables
        #: The datacenter as it was launched, with the present hosts.
        self.datacenter = with_changes(datacenter, tables.read_host_changes())
        self.clusters = {cluster.name: cluster for cluster in tables.read_clusters()}
        #: Policy files by cluster. The store has none, since a resume may name other files.
        self.policies = {cluster.name: cluster.policy for cluster in datacenter.clusters}
        #: Hosts by their rows, also removed ones.
        self.hosts = tables.read_hosts()
        self._recorded = {host.name: host for host in self.hosts}
        self._index_hosts()
        self.suspensions = Suspensions()
        self.host_figures = HostFigures([host.spec for host in self.hosts])
        self.vm_figures = VmFigures()
        self.usage = Usage(len(self.hosts))
        self.disk_use = DiskUse()
        self.definitions = VmDefinitions(tables.store)
        self.revisions = Revisions()
        self.last_turns = AutostartTurns()
        self.hooks = Hooks()
        self.host_states = HostStates(tables, self.revisions, self.host_figures)
        self.epochs = VmEpochs(tables, self.revisions, self.vm_figures)
        self.assignments = VmAssignments(
            tables=tables,
            clusters=self.clusters,
            revisions=self.revisions,
            epochs=self.epochs,
            host_figures=self.host_figures,
            vm_figures=self.vm_figures,
            hooks=self.hooks,
        )
        self.vm_states = VmStates(
            tables=tables,
            revisions=self.revisions,
            epochs=self.epochs,
            assignments=self.assignments,
            vm_figures=self.vm_figures,
            usage=self.usage,
            hooks=self.hooks,
        )
        self.catalog = VmCatalog(
            tables=tables,
            revisions=self.revisions,
            states=self.vm_states,
            definitions=self.definitions,
            host_figures=self.host_figures,
            vm_figures=self.vm_figures,
            usage=self.usage,
            hooks=self.hooks,
            now=now,
        )
        self.own_vms = OwnVms(self.hooks, self.assignments, datacenter.manager, self.recorded_host)
        self.vms = self.catalog.by_number
        self._vm_of = self.catalog.by_name

    @staticmethod
    def open(
        store: VrmStore, datacenter: Datacenter, now: Callable[[], float] = lambda: 0.0
    ) -> Inventory:
        """Read the inventory from ``store``; a new store is first filled from ``datacenter``.

        ``now`` returns the emulated time.

        Until agents register, hosts that were on are disconnected, others are powered off, and VMs
        on hosts are unknown.
        """
        tables = InventoryTables(store)
        tables.fill_if_new(datacenter)
        inventory = Inventory(tables, datacenter, now)
        for host in inventory.hosts:
            inventory.host_states.restore(host)
        vms = tables.read_vms(inventory._recorded)
        # Versions up to 0.6 noted containers only in the datacenter file.
        containers = {(it.group, it.spec.name) for it in datacenter.vms if it.spec.container}
        for vm in (vm for vm in vms if (vm.group, vm.spec.name) in containers):
            vm.spec = replace(vm.spec, container=True)
        inventory.catalog.add(vms)
        inventory.assignments.restore(vms)
        inventory.own_vms.add(vms)
        return inventory

    def _index_hosts(self) -> None:
        removed = {change.name: change.removed for change in changes_of(self.datacenter)}
        for host in self.hosts:
            host.removed = removed.get(host.name, False)
            host.added = host.name in removed and not host.removed
        #: Hosts that were not removed.
        self.present_hosts = [host for host in self.hosts if not host.removed]
        self._host_of = {host.name: host for host in self.present_hosts}
        self._rows_by_cluster = KeyIndex[str, int]()
        for host in self.present_hosts:
            self._rows_by_cluster.put(host.row, [host.spec.cluster])

    def change_hosts(self, change: HostChange) -> Host:
        """Add a host, which is switched off, or remove one that is; within a transaction."""
        self.tables.insert_host_change(change)
        self.datacenter = with_changes(self.datacenter, [*changes_of(self.datacenter), change])
        if not change.removed:
            self._put_host(next(it for it in self.datacenter.hosts if it.name == change.name))
        host = self._recorded[change.name]
        self._index_hosts()
        self.revisions.count(host)
        self.revisions.named += 1
        self.hooks.hosts_changed(host)
        return host

    def _put_host(self, spec: HostSpec) -> None:
        message = convert.host_to_message(spec)
        spec = convert.host_from_message(message)  # as after a restart
        host = self._recorded.get(spec.name)
        if host is None:
            host = self._recorded[spec.name] = Host(len(self.hosts), spec, switched_off=True)
            self.hosts.append(host)
        host.spec, host.message = spec, message
        self.tables.put_host(host)
        self.host_figures.set_hardware([each.spec for each in self.hosts])
        self.usage.reach_hosts(len(self.hosts))

    def recorded_host(self, name: str) -> Host:
        """Return the host that a record names, which may have been removed since."""
        return self._recorded.get(name) or self.host(name)

    def host(self, name: str) -> Host:
        """Return the host ``name``. Raises ``NotFound``, suggesting the closest name."""
        host = self._host_of.get(name)
        if host is None:
            raise _no_such("host", name, self._host_of, "fusion host list")
        return host

    def known_host(self, name: str) -> Host | None:
        return self._host_of.get(name)

    def cluster(self, name: str) -> ClusterSpec:
        """Return the cluster ``name``. Raises ``NotFound``, suggesting the closest name."""
        cluster = self.clusters.get(name)
        if cluster is None:
            raise _no_such("cluster", name, self.clusters, "fusion cluster list")
        return cluster

    def cluster_or_only(self, name: str) -> ClusterSpec:
        """Return the cluster ``name``, which may be empty if there is only one.

        Raises ``InvalidInput`` and ``NotFound``.
        """
        if not name and len(self.clusters) > 1:
            raise InvalidInput(f"cluster: specify one of {', '.join(self.clusters)}")
        return self.cluster(name or next(iter(self.clusters)))

    def vm(self, name_or_id: str) -> Vm:
        """Return a VM by name or identity. Raises ``NotFound``, suggesting the closest name."""
        vm = self.known_vm(name_or_id)
        if vm is None:
            raise _no_such("VM", name_or_id, self._vm_of, "fusion vm list")
        return vm

    def known_vm(self, name_or_id: str) -> Vm | None:
        """Return a VM by name or identity, if there is one."""
        vm = self._vm_of.get(name_or_id)
        if vm is not None:
            return vm
        try:
            return self.vms.get(vm_number(name_or_id))
        except ValueError:
            return None

    def vm_named(self, name: str) -> Vm | None:
        return self._vm_of.get(name)

    def hosts_of(self, cluster: str) -> list[Host]:
        return [self.hosts[row] for row in self._rows_by_cluster.get(cluster)]

    def vms_of(self, cluster: str) -> list[Vm]:
        return [self.vms[number] for number in self.catalog.by_cluster.get(cluster)]

    def workloads_on(self, host: Host) -> list[Vm]:
        """Return the VMs that ``host`` holds, without those that stop with it."""
        return [vm for vm in self.vms_on(host) if not vm.stops_with_host]

    def vms_on(self, host: Host) -> list[Vm]:
        """Return the VMs that ``host`` holds or may hold, by number."""
        numbers = (self.vm_figures.host_row == host.row).nonzero()[0]
        return [self.vms[number] for number in numbers.tolist()]

    def name_of_vm(self, identity: str) -> str:
        """Return the name of a VM; nothing if it was deleted."""
        vm = self.known_vm(identity)
        return vm.name if vm is not None else ""

    def last_report_s(self, host: Host) -> float:
        """Return the instant of the last report of ``host``; -1 if there was none."""
        return float(self.host_figures.last_report_s[host.row])

    def last_seen_s(self, host: Host) -> float:
        """Return the last instant at which a report proves that ``host`` ran; -1 without one."""
        return self.suspensions.arrived_s(self.last_report_s(host))

    def configure_cluster(self, cluster: ClusterSpec) -> None:
        """Store new settings of a cluster; admission control and rules are not among them."""
        self.tables.write_cluster(list(self.clusters).index(cluster.name), cluster)
        self.clusters[cluster.name] = cluster
        self.revisions.total += 1


def _no_such(noun: str, name: str, known: Iterable[str], command: str) -> NotFound:
    hint = suggestion(name, known, f"'{command}' shows all {noun}s")
    return NotFound(f"{noun} {name!r} not found; {hint}")
