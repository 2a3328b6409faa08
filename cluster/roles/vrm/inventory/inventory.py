"""Inventory of clusters, hosts and VMs, in memory and in the store."""

from __future__ import annotations

import json
from collections.abc import Callable, Iterable, Sequence
from dataclasses import asdict
from typing import Any

from cluster.roles.vrm.inventory.columns import NOWHERE, HostFigures, VmFigures
from cluster.roles.vrm.inventory.definitions import VmDefinitions
from cluster.roles.vrm.inventory.disk_use import DiskUse
from cluster.roles.vrm.inventory.hooks import Hooks
from cluster.roles.vrm.inventory.records import Desired, Host, Vm
from cluster.roles.vrm.inventory.usage import Usage
from cluster.roles.vrm.tasks.store import VrmStore
from cluster.rpc import balancing, convert, enumerations
from cluster.rpc.clusters import cluster_from_message, cluster_to_message
from cluster.rpc.v1 import common_pb2, vrm_pb2
from fusion.base.names import suggestion
from fusion.errors import NotFound
from fusion.hosts.states import HostEvent, HostState
from fusion.hosts.states import next_state as next_host_state
from fusion.spec import (
    Admission,
    AdmissionKind,
    ClusterSpec,
    Datacenter,
    HostSpec,
    VmSpec,
)
from fusion.vms.states import ON_HOST, VmState, vm_number

#: States in which a VM has stopped, or its guest boots.
RESTARTS = frozenset({VmState.STOPPED, VmState.STARTING, VmState.FAULT_RESUMING})


class Inventory:
    """All clusters, hosts and VMs.

    Every change that must survive a crash is in the store when its method returns.
    """

    def __init__(
        self,
        store: VrmStore,
        clusters: Sequence[ClusterSpec],
        hosts: Sequence[HostSpec],
        now: Callable[[], float],
    ) -> None:
        self._store = store
        self.clusters = {cluster.name: cluster for cluster in clusters}
        self.hosts = [Host(row, spec) for row, spec in enumerate(hosts)]
        self._host_of = {host.name: host for host in self.hosts}
        self.host_figures = HostFigures(hosts)
        self.vms: dict[int, Vm] = {}
        self._vm_of: dict[str, Vm] = {}
        self.vm_figures = VmFigures()
        self.usage = Usage(len(hosts))
        self.disk_use = DiskUse()
        self.definitions = VmDefinitions(store)
        #: Counter of all changes of hosts and VMs.
        self.revision = 0
        #: Counter of changed VM specifications.
        self.configured = 0
        #: Counter of changes that add, remove or configure VMs.
        self.named = 0
        self._now = now
        self.hooks = Hooks()

    @staticmethod
    def open(
        store: VrmStore, datacenter: Datacenter, now: Callable[[], float] = lambda: 0.0
    ) -> Inventory:
        """Read the inventory from ``store``; a new store is first filled from ``datacenter``.

        ``now`` returns the emulated time.

        Until agents register, hosts that were on are disconnected, others are powered off, and VMs
        on hosts are unknown.
        """
        if not store.read("SELECT 1 FROM clusters LIMIT 1"):
            _fill(store, datacenter)
        clusters = [_cluster(*row) for row in store.read(_ALL_CLUSTERS)]
        hosts = store.read(_ALL_HOSTS)
        specs = [convert.host_from_message(common_pb2.HostSpec.FromString(row[0])) for row in hosts]
        inventory = Inventory(store, clusters, specs, now)
        for host, row in zip(inventory.hosts, hosts, strict=True):
            inventory._load_host(host, row)
        inventory._load_vms(store.read(_ALL_VMS))
        return inventory

    def _load_host(self, host: Host, row: tuple[Any, ...]) -> None:
        _, host.incarnation, host.address, host.metrics_url, host.pid, *wanted, host.ended = row
        host.switched_off, host.maintenance, host.standby = map(bool, wanted)
        if host.incarnation > host.ended:
            self._set_host_state(host, HostState.DISCONNECTED)

    def _load_vms(self, rows: Sequence[tuple[Any, ...]]) -> None:
        vms = [self._loaded(row) for row in rows]
        self._add(vms)
        held = [(vm.host.row, vm) for vm in vms if vm.host is not None]
        host_rows = [row for row, _ in held]
        self.vm_figures.host_row[[vm.number for _, vm in held]] = host_rows
        self.host_figures.commit_all(host_rows, [vm.spec for _, vm in held])

    def _loaded(self, row: tuple[Any, ...]) -> Vm:
        number, spec, group, desired, host, epoch, cpu_unsure, creating, *others = row
        reserved, image, image_cpu, created_s, last_host = others
        at_rest = VmState.HIBERNATED if image else VmState.STOPPED
        state = VmState.UNKNOWN if host else at_rest
        configuration = convert.vm_from_bytes(spec)
        return Vm(
            number=number,
            spec=configuration,
            group=group,
            desired=Desired(desired),
            state=VmState.CREATING if creating else state,
            host=self._host_of[host] if host else None,
            epoch=epoch,
            epoch_reserved=reserved,
            image_epoch=image,
            image_cpu=image_cpu,
            cpu_unsure=bool(cpu_unsure),
            created_s=created_s,
            last_host=last_host or configuration.pinned_to,
        )

    # Look-ups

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
        return [host for host in self.hosts if host.spec.cluster == cluster]

    def vms_on(self, host: Host) -> list[Vm]:
        """Return the VMs that ``host`` holds or may hold, by number."""
        numbers = (self.vm_figures.host_row == host.row).nonzero()[0]
        return [self.vms[number] for number in numbers.tolist()]

    # Hosts

    def move_host(self, host: Host, event: HostEvent) -> None:
        """Apply ``event`` by the table of host states. Raises ``Refused``."""
        self._set_host_state(host, next_host_state(host.name, host.state, event))

    def _set_host_state(self, host: Host, state: HostState) -> None:
        host.state = state
        self.host_figures.state[host.row] = enumerations.HOST_STATES[state]
        self._changed(host)

    def set_incarnation(self, host: Host, incarnation: int) -> None:
        """Record that the host was switched on; its agent has yet to register."""
        self._write_host(host, incarnation=incarnation, address="")
        host.previous, host.incarnation, host.address = host.incarnation, incarnation, ""
        host.session = host.sequence = 0
        self._changed(host)

    def end_incarnation(self, host: Host, incarnation: int) -> None:
        """Record that the power of the host was cut, which ends all incarnations up to this one."""
        self._write_host(host, incarnation=incarnation, ended=incarnation)
        host.incarnation = host.ended = incarnation
        host.session = host.sequence = 0
        self._changed(host)

    def set_switched_off(self, host: Host, *, off: bool) -> None:
        """Store whether the host was requested to be off; it is not on standby from now on."""
        self.set_standby(host, standby=False)
        if host.switched_off != off:
            self._write_host(host, switched_off=off)
            host.switched_off = off

    def set_standby(self, host: Host, *, standby: bool) -> None:
        """Store whether power management has switched the host off."""
        if host.standby != standby:
            self._write_host(host, standby=standby)
            host.standby = standby
            self._changed(host)

    def set_maintenance(self, host: Host, *, maintenance: bool) -> None:
        """Store whether an operator requested maintenance."""
        if host.maintenance != maintenance:
            self._write_host(host, maintenance=maintenance)
            host.maintenance = maintenance

    def set_endpoint(self, host: Host, address: str, metrics_url: str, pid: int) -> None:
        self._write_host(host, address=address, metrics_url=metrics_url, pid=pid)
        host.address, host.metrics_url, host.pid = address, metrics_url, pid

    def _write_host(self, host: Host, **columns: object) -> None:
        """Store new values of a host."""
        self._store.update("hosts", "name", host.name, columns)

    def configure_cluster(self, cluster: ClusterSpec) -> None:
        """Store new settings of a cluster; admission control and rules are not among them."""
        position = list(self.clusters).index(cluster.name)
        settings = cluster_to_message(cluster).SerializeToString()
        self._store.update("clusters", "position", position, {"settings": settings})
        self.clusters[cluster.name] = cluster
        self.revision += 1

    # VMs

    def create(self, specs: Sequence[tuple[VmSpec, str]]) -> list[Vm]:
        """Add VMs, each with its group, in one commit: CREATING with volumes, else STOPPED."""
        now_s = self._now()
        with self._store.transaction():
            last = self._store.number_objects(len(specs), planned=all(group for _, group in specs))
            first = last - len(specs) + 1
            vms = [
                Vm(
                    number,
                    spec,
                    group,
                    Desired.STOPPED,
                    VmState.CREATING if spec.volumes else VmState.STOPPED,
                    created_s=now_s,
                    last_host=spec.pinned_to,
                )
                for number, (spec, group) in enumerate(specs, start=first)
            ]
            self._store.write_many(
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
                        now_s,
                    )
                    for vm in vms
                ],
            )
        self._add(vms)
        self.hooks.vms_specified(vms)
        return vms

    def _add(self, vms: Sequence[Vm]) -> None:
        """Add VMs that are on no host to memory."""
        self.vms.update({vm.number: vm for vm in vms})
        self._vm_of.update({vm.name: vm for vm in vms})
        numbers = [vm.number for vm in vms]
        self.vm_figures.set_all(numbers, [vm.state for vm in vms], [vm.epoch for vm in vms])
        self.usage.reach_vm(max(numbers, default=0))
        self.revision += len(vms)
        self.named += 1

    def created(self, vms: Sequence[Vm]) -> None:
        """Record that the volumes of ``vms`` exist: they are stopped, no longer creating."""
        self._store.write_many(
            "UPDATE vms SET creating = 0 WHERE number = ?", [(vm.number,) for vm in vms]
        )
        for vm in vms:
            self.set_state(vm, VmState.STOPPED)

    def keep_as_copy(self, vms: Sequence[Vm]) -> None:
        """Record that stopped ``vms`` are copies of others: they are creating until ``created``."""
        self._store.write_many(
            "UPDATE vms SET creating = 1 WHERE number = ?", [(vm.number,) for vm in vms]
        )
        for vm in vms:
            self.set_state(vm, VmState.CREATING)

    def delete(self, vm: Vm) -> None:
        with self._store.transaction():
            self._store.write("DELETE FROM vms WHERE number = ?", (vm.number,))
            self.definitions.save(vm.number, "")
        vm.deleted = True
        del self.vms[vm.number]
        del self._vm_of[vm.name]
        self.vm_figures.remove(vm.number)
        self.named += 1
        self.usage.remove_vm(vm.number)
        self._changed(vm.host)

    def assign(self, vm: Vm, host: Host) -> None:
        """Assign a VM to ``host``, at a new epoch that is durable before any request is sent."""
        self._write_vm(vm, host=host.name, epoch=vm.next_epoch, cpu_unsure=False)
        self._set_epoch(vm, vm.next_epoch)
        vm.cpu_unsure = False
        self._put(vm, host)

    def adopt(self, vm: Vm, host: Host) -> None:
        """Record that ``host`` was found to have the VM at its current epoch."""
        self._write_vm(vm, host=host.name)
        self._put(vm, host)
        if vm.state is VmState.HIBERNATED:
            self.hooks.found_awake(vm)

    def last_report_s(self, host: Host) -> float:
        """Return the instant of the last report of ``host``; -1 if there was none."""
        return float(self.host_figures.last_report_s[host.row])

    def raise_epoch(self, vm: Vm) -> None:
        """Raise the epoch of a VM, durably, above those of all its copies."""
        self.note_epoch(vm, vm.next_epoch)

    def reserve_epochs(self, vm: Vm) -> tuple[int, int]:
        """Reserve two epochs above all earlier ones, durably.

        The destination of a migration gets the VM at the first, and a memory image is valid at it.
        A source that takes the VM back has it at the second.
        """
        first = self.reserve(vm, 2)
        return first, first + 1

    def reserve(self, vm: Vm, count: int) -> int:
        """Reserve ``count`` epochs above all earlier ones, durably; return the first."""
        first = vm.next_epoch
        last = first + count - 1
        self._write_vm(vm, epoch_reserved=last)
        vm.epoch_reserved = last
        return first

    def note_epoch(self, vm: Vm, epoch: int) -> None:
        """Record a reserved epoch that a VM had last, which has no host by now."""
        if epoch > vm.epoch:
            self._write_vm(vm, epoch=epoch)
            self._set_epoch(vm, epoch)
            self.revision += 1

    def hand_over(self, vm: Vm, host: Host, epoch: int) -> None:
        """Record that the array gave the VM to ``host``, at a reserved epoch."""
        self._write_vm(vm, host=host.name, epoch=epoch)
        self._set_epoch(vm, epoch)
        if vm.host is host:
            self._changed(host)
        else:
            self._put(vm, host)

    def hibernate(self, vm: Vm, image_epoch: int, cpu_generation: str = "") -> None:
        """Record that the array has a valid memory image of the VM, which is on no host.

        Its guest may use all instructions of ``cpu_generation``, by default that of its last host.
        """
        if vm.host is not None:
            cpu_generation = cpu_generation or vm.host.spec.cpu_generation
        with self._store.transaction():
            self.set_desired(vm, Desired.STOPPED)
            self._write_vm(vm, epoch=image_epoch, image_epoch=image_epoch, image_cpu=cpu_generation)
            self._set_epoch(vm, image_epoch)
            vm.image_epoch, vm.image_cpu = image_epoch, cpu_generation
            self.set_state(vm, VmState.HIBERNATED)

    def take_down(self, vm: Vm) -> None:
        """Record that a VM is stopped at a new epoch, without its memory, wherever it was."""
        with self._store.transaction():
            self.set_desired(vm, Desired.STOPPED)
            self._drop_image(vm)
            self.raise_epoch(vm)
            self.set_state(vm, VmState.STOPPED)

    def wake(self, vm: Vm, host: Host, epoch: int) -> None:
        """Record that the array gave a hibernated VM to ``host``; its image is gone."""
        with self._store.transaction():
            self.set_desired(vm, Desired.RUNNING)
            self._drop_image(vm)
            self.hand_over(vm, host, epoch)

    def _drop_image(self, vm: Vm) -> None:
        self._write_vm(vm, image_epoch=0)
        vm.image_epoch = 0

    def _set_epoch(self, vm: Vm, epoch: int) -> None:
        vm.epoch = epoch
        self.vm_figures.epoch[vm.number] = epoch

    def expect(self, vm: Vm, host: Host) -> None:
        """Reserve the resources of a VM that migrates to ``host``, or has its standby there, until
        ``drop_expected``.
        """
        self.host_figures.expect(host.row, vm.spec)
        self._changed(host)

    def drop_expected(self, vm: Vm, host: Host, reserved: VmSpec | None = None) -> None:
        """Release them; ``reserved`` is the specification if it may have changed since."""
        self.host_figures.expect(host.row, reserved or vm.spec, times=-1)
        self._changed(host)

    def release(self, vm: Vm) -> None:
        """Record that no host holds the VM."""
        if vm.host is None:
            return
        vm.last_host = vm.host.name
        self._write_vm(vm, host="", last_host=vm.last_host)
        self.host_figures.commit(vm.host.row, vm.spec, times=-1)
        self._changed(vm.host)
        vm.host = None
        self.vm_figures.host_row[vm.number] = NOWHERE

    def _put(self, vm: Vm, host: Host) -> None:
        if vm.host is not None:
            self.host_figures.commit(vm.host.row, vm.spec, times=-1)
            self._changed(vm.host)
        vm.host = host
        self.vm_figures.host_row[vm.number] = host.row
        self.host_figures.commit(host.row, vm.spec)
        self._changed(host)
        self.hooks.vm_placed(vm)

    def set_desired(self, vm: Vm, desired: Desired) -> None:
        if vm.desired is not desired:
            self._write_vm(vm, desired=desired)
            vm.desired = desired

    def configure(self, vm: Vm, spec: VmSpec, *, unsure: bool) -> None:
        """Store a new configuration; ``unsure`` while the VM's host may have another one."""
        vm.last_host = spec.pinned_to or vm.last_host
        message = convert.vm_to_message(spec).SerializeToString()
        self._write_vm(vm, name=spec.name, spec=message, cpu_unsure=unsure, last_host=vm.last_host)
        self._vm_of[spec.name] = self._vm_of.pop(vm.name)
        if vm.host is not None:
            self.host_figures.commit(vm.host.row, vm.spec, times=-1)
            self.host_figures.commit(vm.host.row, spec)
        vm.configure(spec)
        vm.cpu_unsure = unsure
        self.revision += 1
        self.configured += 1
        self.named += 1
        self.hooks.vms_specified([vm])

    def set_state(self, vm: Vm, state: VmState) -> None:
        """Set the state of a VM, and free its host if that no longer holds it."""
        if vm.state is not state:
            vm.state = state
            self.vm_figures.set_state(vm.number, state)
            self._changed(vm.host)
        if state not in ON_HOST:
            self.release(vm)
            self.hooks.vm_placed(vm)
        if state not in ON_HOST or state is VmState.UNKNOWN:
            self.usage.idle_vm(vm.number)
        if vm.at_restart is not None and state in RESTARTS:
            self.hooks.settings_due(vm)
        vm.settle(state)

    def _write_vm(self, vm: Vm, **columns: object) -> None:
        """Store new values of a VM."""
        self._store.update("vms", "number", vm.number, columns)

    def _changed(self, host: Host | None) -> None:
        """Count a change of ``host`` or of a VM on it, or of a VM without a host."""
        self.revision += 1
        if host is not None:
            host.revision += 1

    # VM groups of the datacenter file

    def deployed(self, group: str) -> bool:
        """Return whether the VMs of ``group`` were created, now or before a restart."""
        return bool(self._store.read("SELECT 1 FROM deployed WHERE vm_group = ?", (group,)))

    def create_group(self, group: str, specs: Iterable[VmSpec]) -> list[Vm]:
        """Create all VMs of ``group`` and mark it as deployed, in one commit."""
        with self._store.transaction():
            self._store.write("INSERT INTO deployed VALUES (?)", (group,))
            return self.create([(spec, group) for spec in specs])


_ALL_CLUSTERS = "SELECT settings, admission FROM clusters ORDER BY position"
_ALL_HOSTS = (
    "SELECT spec, incarnation, address, metrics_url, pid, switched_off, maintenance, standby, "
    "ended FROM hosts ORDER BY position"
)
_ALL_VMS = (
    "SELECT number, spec, vm_group, desired, host, epoch, cpu_unsure, creating, epoch_reserved, "
    "image_epoch, image_cpu, created_s, last_host FROM vms ORDER BY number"
)


def _fill(store: VrmStore, datacenter: Datacenter) -> None:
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
                    not host.start,
                    host.standby,
                    host.maintenance,
                )
                for position, host in enumerate(datacenter.hosts)
            ],
        )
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


def _cluster(settings: bytes, admission: str) -> ClusterSpec:
    facts = json.loads(admission)
    if facts:
        facts["kind"] = AdmissionKind(facts["kind"])
        facts["spare_hosts"] = tuple(facts["spare_hosts"])
    message = vrm_pb2.Cluster.FromString(settings)
    return cluster_from_message(message, Admission(**facts))


def _no_such(noun: str, name: str, known: Iterable[str], command: str) -> NotFound:
    hint = suggestion(name, known, f"'{command}' shows all")
    return NotFound(f"there is no {noun} {name!r}; {hint}")
