"""Volumes: virtual disks, which can move between VMs."""

from __future__ import annotations

from functools import partial
from typing import Literal, overload

from cluster.api import values
from cluster.api.connection import Connection
from cluster.api.handles.datastores import Datastore
from cluster.api.handles.handle import Collection, Handle
from cluster.api.handles.names import name_in, optional_name
from cluster.api.handles.records import Records
from cluster.api.handles.reservations import Reservation
from cluster.api.handles.tasks import Orderable, Task, submitted
from cluster.api.handles.templates import Template
from cluster.api.handles.vms import Vm
from cluster.api.handles.volume_details import (
    VolumeAudit,
    VolumeKind,
    VolumeLimits,
    VolumeLoad,
    VolumeMember,
    VolumeState,
)
from cluster.api.handles.volume_snapshots import VolumeSnapshot, VolumeSnapshots
from cluster.api.operations import volumes as operations
from cluster.api.operations.reservations import read_reservation
from cluster.api.operations.rows import Row
from cluster.api.operations.volume_audit import audit_volumes
from cluster.api.operations.volume_limits import (
    limit_volume,
    load_volume,
    volume_limits,
    volume_load,
)
from cluster.api.operations.volumes import volume_row
from cluster.api.values import Size
from cluster.api.worlds.driver import Driver
from fusion.errors import NotFound

__all__ = ["Volume", "VolumeSource", "Volumes"]


class Volume(Orderable):
    """A virtual disk. An unnamed volume uses its ID as its ``name``."""

    _identity = "id"

    id: str
    state: VolumeState
    #: For a volume on host disks: ``stalled``, ``blocked`` or ``lost``; None while it is being
    #: served.
    unserved: str | None
    #: Name of the VM it is attached to; for a shared volume, see ``members``.
    vm: str | None
    vm_id: str | None
    #: Its position among that VM's disks, starting at 0.
    index: int | None
    shared: bool
    members: Records[VolumeMember]
    datastore: str
    array: str
    kind: VolumeKind
    size_bytes: int
    #: Space in use; None while its array isn't responding.
    allocated_bytes: int | None
    limits: VolumeLimits
    #: Its relative share when the array is overloaded.
    weight: float
    load: VolumeLoad | None

    async def _read(self, connection: Connection) -> Row:
        try:
            return volume_row(await operations.find_volume(connection, self._key))
        except NotFound:
            raise NotFound(f"volume {self._name} was deleted") from None

    def attach(self, vm: Vm | str, *, wait: bool = True) -> Task:
        """Attach it to a running or stopped VM; a shared volume can be attached to several."""
        wanted = name_in(self._driver, vm, Vm, "vm")
        return self._order(partial(operations.attach_volume, vm=wanted), wait)

    def detach(
        self, vm: Vm | str | None = None, *, drop_snapshots: bool = False, wait: bool = True
    ) -> Task:
        """Detach the volume, keeping its data. ``vm`` is required if several VMs share it.

        With ``drop_snapshots``, the volume is removed from the VM's snapshots, and its earlier
        states are lost.
        """
        wanted = optional_name(self._driver, vm, Vm, "vm")
        order = partial(operations.detach_volume, vm=wanted, drop_snapshots=drop_snapshots)
        return self._order(order, wait)

    def resize(self, size: Size, *, wait: bool = True) -> Task:
        """Enlarge the volume; a running guest sees the new size immediately."""
        order = partial(operations.resize_volume, size_bytes=values.size(size, "size"))
        return self._order(order, wait)

    def limit(
        self,
        *,
        read_iops: float | None = None,
        write_iops: float | None = None,
        total_iops: float | None = None,
        read_rate: float | str | None = None,
        write_rate: float | str | None = None,
        total_rate: float | str | None = None,
        weight: float | None = None,
        wait: bool = True,
    ) -> Task:
        """Replace all its limits with the given ones. Rates are bytes per second or ``"20MiB/s"``.

        The volume keeps its ``weight`` unless you specify one.
        """
        limits = volume_limits(
            read_iops=read_iops,
            write_iops=write_iops,
            total_iops=total_iops,
            read_rate=read_rate,
            write_rate=write_rate,
            total_rate=total_rate,
            weight=weight,
        )
        return self._order(partial(limit_volume, limits=limits), wait)

    def set_load(
        self,
        *,
        iops: float | None = None,
        rate: float | str | None = None,
        reads: float | None = None,
        profile: str | None = None,
        wait: bool = True,
    ) -> Task:
        """Replace the load that guests put on it; without options, remove the load.

        ``reads`` is in percent, by default 50. You can use a packaged ``profile`` instead of
        explicit values.
        """
        name = "" if profile is None else values.text(profile, "profile")
        load = volume_load(iops=iops, rate=rate, reads=reads, profile=name)
        return self._order(partial(load_volume, load=load), wait)

    def copy_from(self, source: VolumeSource, *, wait: bool = True) -> Task:
        """Replace its content with a copy of ``source``. It must not be attached to a VM."""
        order = partial(operations.copy_volume, source=_source(self._driver, source))
        return self._order(order, wait)

    def migrate(self, datastore: Datastore | str, *, wait: bool = True) -> Task:
        """Move it to another datastore, even on another array or while its VM is running."""
        wanted = name_in(self._driver, datastore, Datastore, "datastore")
        return self._order(partial(operations.migrate_volume, datastore=wanted), wait)

    def delete(self, *, wait: bool = True) -> Task:
        """Delete the volume and its data. It must not be attached to a VM."""
        return self._order(operations.delete_volume, wait)

    @overload
    def snapshot(self, name: str, *, wait: Literal[True] = ...) -> VolumeSnapshot: ...

    @overload
    def snapshot(self, name: str, *, wait: Literal[False]) -> Task: ...

    def snapshot(self, name: str, *, wait: bool = True) -> VolumeSnapshot | Task:
        """Take a snapshot of the volume, whether or not a VM is using it."""
        order = partial(operations.create_volume_snapshot, name=values.text(name, "name"))
        task = self._order(order, wait)
        return VolumeSnapshot(self._driver, {"volume": self._key, "name": name}) if wait else task

    @property
    def snapshots(self) -> VolumeSnapshots:
        """Its own snapshots, not including its VM's snapshots."""
        return VolumeSnapshots(self._driver, self._key)

    @property
    def reservation(self) -> Reservation:
        """Its keys and reservation, if it is shared."""
        return Reservation(self._driver, self._ask(read_reservation))


#: Content for a volume. A VM or template means its first disk; strings work as in the CLI.
VolumeSource = Volume | VolumeSnapshot | Vm | Template | str


class Volumes(Collection[Volume]):
    """A datacenter's volumes, by name or ID."""

    _handle, _noun = Volume, "volume"
    _counted = "volume"

    async def _read(self, connection: Connection) -> list[Row]:
        return [volume_row(volume) for volume in await operations.list_volumes(connection)]

    async def _find(self, connection: Connection, name: str) -> Row:
        return volume_row(await operations.find_volume(connection, name))

    def where(self, *, vm: Vm | str) -> Records[Volume]:
        """Return the volumes currently attached to a VM."""
        wanted = name_in(self._driver, vm, Vm, "vm")
        found = self._driver.read(lambda it: operations.list_volumes(it, wanted))
        return Records(Volume(self._driver, volume_row(volume)) for volume in found)

    @overload
    def create(
        self,
        name: str | None = ...,
        size: Size | None = ...,
        *,
        source: VolumeSource | None = ...,
        datastore: Datastore | str | None = ...,
        thick: bool = ...,
        shared: bool = ...,
        wait: Literal[True] = ...,
    ) -> Volume: ...

    @overload
    def create(
        self,
        name: str | None = ...,
        size: Size | None = ...,
        *,
        source: VolumeSource | None = ...,
        datastore: Datastore | str | None = ...,
        thick: bool = ...,
        shared: bool = ...,
        wait: Literal[False],
    ) -> Task: ...

    def create(
        self,
        name: str | None = None,
        size: Size | None = None,
        *,
        source: VolumeSource | None = None,
        datastore: Datastore | str | None = None,
        thick: bool = False,
        shared: bool = False,
        wait: bool = True,
    ) -> Volume | Task:
        """Create an unattached volume, either empty or with the content and size of ``source``.

        A ``thick`` volume allocates all its space up front. A ``shared`` volume can be attached to
        several VMs at the same time.
        """
        content = "" if source is None else _source(self._driver, source)
        order = partial(
            operations.create_volume,
            name="" if name is None else values.text(name, "name"),
            size_bytes=operations.new_size(size, content),
            source=content,
            datastore=optional_name(self._driver, datastore, Datastore, "datastore"),
            thick=thick,
            shared=shared,
        )
        task = submitted(self._driver, order, wait)
        return Volume(self._driver, {"id": task.entity, "name": name}) if wait else task

    @property
    def snapshots(self) -> Records[VolumeSnapshot]:
        """The snapshots of all individual volumes, oldest first."""
        rows = self._driver.read(operations.list_volume_snapshots)
        return Records(VolumeSnapshot(self._driver, row) for row in rows)

    def audit(self) -> VolumeAudit:
        """Compare attachments, sizes, limits and swap files across the VRM, arrays and hosts."""
        return VolumeAudit(self._driver.do(audit_volumes))


def _source(driver: Driver, given: VolumeSource) -> str:
    """Return a source with its kind, since parts of several kinds may have its name."""
    kinds = {Volume: "volume:", VolumeSnapshot: "volume:", Vm: "vm:", Template: "template:"}
    if isinstance(given, Handle) and type(given) in kinds:
        return kinds[type(given)] + name_in(driver, given, type(given), "source")
    return name_in(driver, given, Volume, "source")


COMMANDS = {
    "volume list": "Datacenter.volumes",
    "volume create": "Volumes.create",
    "volume audit": "Volumes.audit",
    "volume attach": "Volume.attach",
    "volume detach": "Volume.detach",
    "volume resize": "Volume.resize",
    "volume limit": "Volume.limit",
    "volume load": "Volume.set_load",
    "volume copy": "Volume.copy_from",
    "volume migrate": "Volume.migrate",
    "volume delete": "Volume.delete",
}
