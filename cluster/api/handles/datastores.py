"""Datastores of the storage arrays."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from functools import partial
from typing import Literal, overload

from cluster.api import values
from cluster.api.connection import Connection
from cluster.api.handles.arrays import Array
from cluster.api.handles.handle import Collection
from cluster.api.handles.names import name_in, optional_name
from cluster.api.handles.records import Record, Records
from cluster.api.handles.tasks import Orderable, Task, submitted
from cluster.api.operations import datastores as operations
from cluster.api.operations.arguments import several
from cluster.api.operations.rows import Row
from cluster.api.values import Size

__all__ = ["Datastore", "Datastores", "Devices", "StorageDevice"]


class StorageDevice(Record):
    """A device (LUN) on an array."""

    name: str
    array: str
    size_bytes: int
    #: None while it is free.
    datastore: str | None

    def __str__(self) -> str:
        return self.name


#: One or more devices or device names.
Devices = StorageDevice | str | Iterable[StorageDevice | str]


class Datastore(Orderable):
    """Space for volumes: a partition of an array, a pool, or a local datastore."""

    array: str
    #: Whether its array is responding.
    reachable: bool
    capacity_bytes: int
    #: Space in use.
    allocated_bytes: int
    #: Space that its volumes would need if they were full.
    provisioned_bytes: int
    #: Number of volumes.
    volumes: int
    swap_bytes: int
    devices: list[str]
    #: How many times it has been expanded.
    expansions: int
    #: False after an evacuation, until it is reopened.
    admits_volumes: bool
    #: ``array``, ``local``, or the product that a pool is modelled on.
    kind: str
    #: Hosts whose disks held it at launch.
    hosts: list[str]
    #: Condition of its worst volume: ``healthy``, ``degraded``, ``stalled``, ``blocked`` or
    #: ``lost``. ``None`` if it is unreachable.
    condition: str | None
    #: Hosts whose copies are missing.
    missing_hosts: list[str]
    #: Why it is not healthy.
    reason: str | None
    #: Witness state of a two-host vSAN: ``up`` or ``missing``.
    witness: str | None
    #: Rebuild state while a pool is missing a host: ``running``, ``waiting``, ``no space``, ``no
    #: spare domain`` or ``no source``.
    rebuild: str | None
    #: Share of that host's data that has been rebuilt, from 0 to 1.
    rebuild_progress: float | None

    async def _read(self, connection: Connection) -> Row:
        return await operations.find_datastore(connection, self._key)

    def expand(self, size: Size | None = None, *, device: Devices = (), wait: bool = True) -> Task:
        """Expand it, even while in use: to a new ``size``, or by each free ``device`` you pass."""
        return self._order(partial(operations.expand_datastore, space=_space(device, size)), wait)

    def evacuate(
        self, to: Datastore | str | Iterable[Datastore | str] = (), *, wait: bool = True
    ) -> Task:
        """Stop accepting volumes, and move existing ones ``to`` these datastores, or to any."""
        targets = [name_in(self._driver, each, Datastore, "to") for each in several(to)]
        return self._order(partial(operations.evacuate_datastore, to=targets), wait)

    def reopen(self, *, wait: bool = True) -> Task:
        """Accept new volumes again after an evacuation."""
        return self._order(operations.reopen_datastore, wait)

    def delete(self, *, wait: bool = True) -> Task:
        """Delete the datastore, which must be empty; its devices become free."""
        return self._order(operations.delete_datastore, wait)


class Datastores(Collection[Datastore]):
    """The datastores on all arrays, by name."""

    _handle, _noun = Datastore, "datastore"

    async def _read(self, connection: Connection) -> list[Row]:
        return await operations.list_datastores(connection)

    async def _read_named(self, connection: Connection, name: str) -> list[Row]:
        return [await operations.find_datastore(connection, name)]

    def _hosts_in(self, rows: Sequence[Row]) -> list[str]:
        return [host for row in rows for host in row["hosts"]]

    @property
    def devices(self) -> Records[StorageDevice]:
        """The devices on all arrays, whether free or used by a datastore."""
        return Records(map(StorageDevice, self._driver.read(operations.list_devices)))

    @overload
    def create(
        self,
        name: str,
        size: Size | None = ...,
        *,
        device: Devices = ...,
        array: Array | str | None = ...,
        wait: Literal[True] = ...,
    ) -> Datastore: ...

    @overload
    def create(
        self,
        name: str,
        size: Size | None = ...,
        *,
        device: Devices = ...,
        array: Array | str | None = ...,
        wait: Literal[False],
    ) -> Task: ...

    def create(
        self,
        name: str,
        size: Size | None = None,
        *,
        device: Devices = (),
        array: Array | str | None = None,
        wait: bool = True,
    ) -> Datastore | Task:
        """Create a datastore of a given ``size``, or on one or more free devices.

        ``device`` selects the devices, and ``array`` the array.
        """
        order = partial(
            operations.create_datastore,
            name=values.text(name, "name"),
            space=_space(device, size),
            array=optional_name(self._driver, array, Array, "array"),
        )
        task = submitted(self._driver, order, wait)
        return Datastore(self._driver, {"name": name}) if wait else task


def _space(devices: Devices, size: Size | None) -> operations.Space:
    names = [
        each.name if isinstance(each, StorageDevice) else values.text(each, "device")
        for each in several(devices)
    ]
    return operations.space_of(names, size)


COMMANDS = {
    "datastore list": "Datacenter.datastores",
    "datastore devices": "Datastores.devices",
    "datastore create": "Datastores.create",
    "datastore expand": "Datastore.expand",
    "datastore evacuate": "Datastore.evacuate",
    "datastore reopen": "Datastore.reopen",
    "datastore delete": "Datastore.delete",
}
