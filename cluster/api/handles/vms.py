"""Virtual machines."""

from __future__ import annotations

from collections.abc import Iterable
from functools import partial
from os import PathLike
from typing import Literal, TypedDict, Unpack, overload

from cluster.api import values
from cluster.api.connection import Connection
from cluster.api.handles.clusters import Cluster
from cluster.api.handles.datastores import Datastore
from cluster.api.handles.fault_tolerance import ProtectableVm
from cluster.api.handles.ft_records import FtPair
from cluster.api.handles.handle import Collection, Driven, Handle
from cluster.api.handles.hosts import Host
from cluster.api.handles.migrations import MigratableVm, Migration
from cluster.api.handles.names import name_in, optional_name
from cluster.api.handles.network_parts import PortGroup, SecurityGroup
from cluster.api.handles.programs import VmWithProgram
from cluster.api.handles.records import Json, Records
from cluster.api.handles.tasks import Task, Tasks, submitted
from cluster.api.handles.vm_details import (
    DiskDevice,
    GuestFaultResponse,
    GuestSystem,
    SchedulingClass,
)
from cluster.api.handles.vm_exports import ExportableVm
from cluster.api.handles.vm_settings import ConfigurableVm
from cluster.api.handles.vm_snapshots import Snapshot, VmWithSnapshots
from cluster.api.operations import export_import
from cluster.api.operations.clones import clone_settings, clone_vm
from cluster.api.operations.down_vms import checked_vms
from cluster.api.operations.export_import import Renaming
from cluster.api.operations.fault_tolerance import list_pairs
from cluster.api.operations.migrations import list_migrations
from cluster.api.operations.rows import Row
from cluster.api.operations.vm_numa import Numbers
from cluster.api.operations.vm_settings import NewVmSettings, new_vm
from cluster.api.operations.vms import create_vm, find_vm, vm_row
from cluster.api.values import Duration, Frequency, Size
from cluster.api.worlds.driver import Driver
from fusion.errors import InvalidInput
from fusion.vms.clones import clone_names

__all__ = ["Vm", "VmOptions", "Vms"]


class Vm(ConfigurableVm, MigratableVm, ProtectableVm, VmWithSnapshots, ExportableVm, VmWithProgram):
    """A virtual machine."""

    @overload
    def clone(
        self,
        name: str,
        *,
        count: None = ...,
        from_snapshot: Snapshot | str | None = ...,
        linked: bool = ...,
        start: bool = ...,
        cluster: Cluster | str | None = ...,
        datastore: Datastore | str | None = ...,
        wait: Literal[True] = ...,
    ) -> Vm: ...

    @overload
    def clone(
        self,
        name: str,
        *,
        count: int,
        from_snapshot: Snapshot | str | None = ...,
        linked: bool = ...,
        start: bool = ...,
        cluster: Cluster | str | None = ...,
        datastore: Datastore | str | None = ...,
        wait: Literal[True] = ...,
    ) -> Records[Vm]: ...

    @overload
    def clone(
        self,
        name: str,
        *,
        count: int | None = ...,
        from_snapshot: Snapshot | str | None = ...,
        linked: bool = ...,
        start: bool = ...,
        cluster: Cluster | str | None = ...,
        datastore: Datastore | str | None = ...,
        wait: Literal[False],
    ) -> Task: ...

    def clone(
        self,
        name: str,
        *,
        count: int | None = None,
        from_snapshot: Snapshot | str | None = None,
        linked: bool = False,
        start: bool = False,
        cluster: Cluster | str | None = None,
        datastore: Datastore | str | None = None,
        wait: bool = True,
    ) -> Vm | Records[Vm] | Task:
        """Clone the VM with its disks and settings; with ``count``, create all clones or none.

        With ``count``, the result is a list, and multiple clones get numbered names. A ``linked``
        clone's first disk reads from the image instead of a copy, and its other disks are empty.
        """
        clones = clone_settings(
            values.name(name, "name"),
            count=1 if count is None else count,
            linked=linked,
            start=start,
            cluster=optional_name(self._driver, cluster, Cluster, "cluster"),
            datastore=optional_name(self._driver, datastore, Datastore, "datastore"),
        )
        snapshot = optional_name(self._driver, from_snapshot, Snapshot, "from_snapshot")
        if isinstance(from_snapshot, Snapshot):
            if from_snapshot._vm != self:
                raise InvalidInput(
                    f"from_snapshot: {from_snapshot!r} is not a snapshot of VM {self}"
                )
            snapshot = from_snapshot.name
        task = self._order(partial(clone_vm, clones=clones, snapshot=snapshot), wait)
        return made_clones(self._driver, name, count) if wait else task


def made_clones(driver: Driver, name: str, count: int | None) -> Vm | Records[Vm]:
    """Return the VMs that an order for clones has made."""
    found = driver.read(lambda it: it.vms(clone_names(name, count or 1)))
    made = Records(Vm(driver, vm_row(vm)) for vm in found)
    return made[0] if count is None else made


class VmOptions(TypedDict, total=False):
    """Options for ``Vms.create``."""

    cluster: Cluster | str | None
    vcpus: int
    mhz: Frequency
    memory: Size
    memory_used: Size | None
    memory_profile: str | None
    percent: float | str
    boot: Duration
    shutdown: Duration
    container: bool
    cpu_shares: int | None
    cpu_limit: Frequency | None
    cpu_reservation: Frequency | None
    cpu_scheduling: SchedulingClass | str | None
    memory_reservation: Size | None
    numa: Numbers | None
    pin_cpus: Numbers | None
    virtual_nodes: int | str | None
    on_guest_fault: GuestFaultResponse | str | None
    disk_timeout: Duration | None
    ha: bool | None
    autostart: bool | None
    autostart_delay: Duration | None
    boot_needs: str | Iterable[str] | None
    boot_needs_timeout: Duration | None
    disk: str | None
    disk_device: DiskDevice | str | None
    guest: GuestSystem | str | None
    auto_scale: tuple[int, int] | str | None
    start: bool


class Vms(Collection[Vm]):
    """A datacenter's VMs, by name or ID."""

    _handle, _noun = Vm, "VM"
    _counted = "vm"

    async def _read(self, connection: Connection) -> list[Row]:
        return [vm_row(vm) for vm in await connection.vms()]

    async def _find(self, connection: Connection, name: str) -> Row:
        return vm_row(await find_vm(connection, name))

    def to_dicts(self) -> list[dict[str, Json]]:
        """Return all VMs as ``fusion vm list --json`` lists them."""

        async def read(connection: Connection) -> list[Row]:
            return [vm_row(vm) for vm in await checked_vms(connection, await connection.vms())]

        return list(self._driver.read(read))

    def where(
        self, *, cluster: Cluster | str | None = None, host: Host | str | None = None
    ) -> Records[Vm]:
        """Return the VMs that are currently in a cluster or on a host."""
        within = optional_name(self._driver, cluster, Cluster, "cluster")
        on = optional_name(self._driver, host, Host, "host")
        found = self._driver.read(lambda it: it.vms(cluster=within, host=on))
        return Records(Vm(self._driver, vm_row(vm)) for vm in found)

    @overload
    def create(
        self, name: str, *, wait: Literal[True] = ..., **options: Unpack[VmOptions]
    ) -> Vm: ...

    @overload
    def create(self, name: str, *, wait: Literal[False], **options: Unpack[VmOptions]) -> Task: ...

    def create(
        self,
        name: str,
        *,
        cluster: Cluster | str | None = None,
        vcpus: int = 1,
        mhz: Frequency = 2000,
        memory: Size = "2GiB",
        memory_used: Size | None = None,
        memory_profile: str | None = None,
        percent: float | str = 10,
        boot: Duration | None = None,
        shutdown: Duration | None = None,
        container: bool = False,
        cpu_shares: int | None = None,
        cpu_limit: Frequency | None = None,
        cpu_reservation: Frequency | None = None,
        cpu_scheduling: SchedulingClass | str | None = None,
        memory_reservation: Size | None = None,
        numa: Numbers | None = None,
        pin_cpus: Numbers | None = None,
        virtual_nodes: int | str | None = None,
        on_guest_fault: GuestFaultResponse | str | None = None,
        disk_timeout: Duration | None = None,
        ha: bool | None = None,
        autostart: bool | None = None,
        autostart_delay: Duration | None = None,
        boot_needs: str | Iterable[str] | None = None,
        boot_needs_timeout: Duration | None = None,
        disk: str | None = None,
        disk_device: DiskDevice | str | None = None,
        guest: GuestSystem | str | None = None,
        auto_scale: tuple[int, int] | str | None = None,
        start: bool = False,
        wait: bool = True,
    ) -> Vm | Task:
        """Create a VM whose guest runs a constant load of ``percent`` of its vCPUs.

        ``cluster`` is required if there are several. ``boot``, ``shutdown``, ``memory_used`` (a
        size or a share) and ``memory_profile`` work as in the file, and default to the platform's
        values. A ``container`` restarts to migrate. The other options are the same as for
        ``Vm.set``.
        """
        name = values.name(name, "name")
        cluster = optional_name(self._driver, cluster, Cluster, "cluster")
        spec = new_vm(name, NewVmSettings.from_arguments(locals()))
        task = submitted(self._driver, lambda it: create_vm(it, spec, start), wait)
        return self._made_by(task) if wait else task

    def import_(
        self,
        file: str | PathLike[str],
        name: str | None = None,
        *,
        cluster: Cluster | str | None = None,
        datastore: Datastore | Renaming | None = None,
        network: Renaming | None = None,
        port_group: PortGroup | Renaming | None = None,
        security_group: SecurityGroup | Renaming | None = None,
        host: Host | str | None = None,
        new_addresses: bool = False,
        start: bool = False,
    ) -> Vm:
        """Import a VM from a ``Vm.export`` file. If the file includes memory, the VM is hibernated.

        Names that you omit are taken from the file. ``host`` applies to a VM that is pinned to a
        host, and can be ``"any"``. ``new_addresses`` gives its NICs new addresses.
        """
        driver = self._driver
        settings = export_import.import_settings(
            "" if name is None else values.name(name, "name"),
            cluster=optional_name(driver, cluster, Cluster, "cluster"),
            datastore=self._renaming(datastore, Datastore, "datastore"),
            network=network,
            port_group=self._renaming(port_group, PortGroup, "port_group"),
            security_group=self._renaming(security_group, SecurityGroup, "security_group"),
            host=optional_name(driver, host, Host, "host") or None,
            new_addresses=new_addresses,
        )
        values.switch(start, "start")
        with export_import.opened_export(values.path(file, "file")) as exported:
            order = partial(export_import.import_vm, exported=exported, settings=settings)
            vm = self._made_by(submitted(driver, order, wait=True))
        if start:
            vm.start()
        return vm

    def _renaming(
        self, given: Handle | Renaming | None, kind: type[Handle], place: str
    ) -> Renaming | None:
        return name_in(self._driver, given, kind, place) if isinstance(given, Handle) else given

    def _made_by(self, task: Task) -> Vm:
        return Vm(self._driver, {"id": task.entity, "name": task.entity_name})


class WithVms(Driven):
    """Part of ``Datacenter``."""

    @property
    def vms(self) -> Vms:
        """Its virtual machines."""
        return Vms(self._driver)

    @property
    def tasks(self) -> Tasks:
        """Its tasks."""
        return Tasks(self._driver)

    @property
    def migrations(self) -> Records[Migration]:
        """The migrations that its VRM has retained, oldest first."""
        return Records(map(Migration, self._driver.read(list_migrations)))

    @property
    def ft_pairs(self) -> Records[FtPair]:
        """Its protected VMs with their standbys."""
        return Records(map(FtPair, self._driver.read(list_pairs)))


COMMANDS = {
    "vm list": "Datacenter.vms",
    "vm create": "Vms.create",
    "vm clone": "Vm.clone",
    "vm import": "Vms.import_",
}
