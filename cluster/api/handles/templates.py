"""Templates: frozen images from which VMs are made."""

from __future__ import annotations

from functools import partial
from typing import Literal, overload

from cluster.api import values
from cluster.api.connection import Connection
from cluster.api.handles.clusters import Cluster
from cluster.api.handles.datastores import Datastore
from cluster.api.handles.handle import Collection
from cluster.api.handles.names import name_in, optional_name
from cluster.api.handles.records import Records
from cluster.api.handles.tasks import Orderable, Task, submitted
from cluster.api.handles.vm_snapshots import Snapshot
from cluster.api.handles.vms import Vm, made_clones
from cluster.api.operations import clones as operations
from cluster.api.operations.clones import clone_settings
from cluster.api.operations.rows import Row
from cluster.api.worlds.driver import Driver

__all__ = ["Template", "Templates"]


class Template(Orderable):
    """A read-only image for deploying VMs."""

    #: Name of the VM that its image was taken from.
    vm: str
    taken_s: float
    #: Whether the image includes memory.
    memory: bool
    #: Number of linked clones.
    clones: int
    #: Number of linked clones that still use an earlier image.
    outdated: int

    async def _read(self, connection: Connection) -> Row:
        return await Templates(self._driver)._find(connection, self._key)

    @overload
    def deploy(
        self,
        name: str,
        *,
        count: None = ...,
        linked: bool = ...,
        start: bool = ...,
        cluster: Cluster | str | None = ...,
        datastore: Datastore | str | None = ...,
        wait: Literal[True] = ...,
    ) -> Vm: ...

    @overload
    def deploy(
        self,
        name: str,
        *,
        count: int,
        linked: bool = ...,
        start: bool = ...,
        cluster: Cluster | str | None = ...,
        datastore: Datastore | str | None = ...,
        wait: Literal[True] = ...,
    ) -> Records[Vm]: ...

    @overload
    def deploy(
        self,
        name: str,
        *,
        count: int | None = ...,
        linked: bool = ...,
        start: bool = ...,
        cluster: Cluster | str | None = ...,
        datastore: Datastore | str | None = ...,
        wait: Literal[False],
    ) -> Task: ...

    def deploy(
        self,
        name: str,
        *,
        count: int | None = None,
        linked: bool = False,
        start: bool = False,
        cluster: Cluster | str | None = None,
        datastore: Datastore | str | None = None,
        wait: bool = True,
    ) -> Vm | Records[Vm] | Task:
        """Deploy a VM, or a list of VMs with ``count``. The options are as for ``Vm.clone``."""
        clones = clone_settings(
            values.text(name, "name"),
            count=1 if count is None else count,
            linked=linked,
            start=start,
            cluster=optional_name(self._driver, cluster, Cluster, "cluster"),
            datastore=optional_name(self._driver, datastore, Datastore, "datastore"),
        )
        task = self._order(partial(operations.deploy_template, clones=clones), wait)
        return made_clones(self._driver, name, count) if wait else task

    def update(self, source: Vm | Snapshot | str, *, wait: bool = True) -> Task:
        """Replace the template's image.

        Its linked clones get the new image the next time they start, and lose everything they have
        written to their first disks.
        """
        order = partial(operations.update_template, source=_source(self._driver, source))
        return self._order(order, wait)

    def delete(self, *, wait: bool = True) -> Task:
        """Delete the template, which must not have any linked clones."""
        return self._order(operations.delete_template, wait)


class Templates(Collection[Template]):
    """A datacenter's templates, by name, oldest first."""

    _handle, _noun = Template, "template"
    _counted = "template"

    async def _read(self, connection: Connection) -> list[Row]:
        return await operations.list_templates(connection)

    async def _read_named(self, connection: Connection, name: str) -> list[Row]:
        return await operations.list_templates(connection, name)

    @overload
    def create(
        self, name: str, source: Vm | Snapshot | str, *, wait: Literal[True] = ...
    ) -> Template: ...

    @overload
    def create(self, name: str, source: Vm | Snapshot | str, *, wait: Literal[False]) -> Task: ...

    def create(
        self, name: str, source: Vm | Snapshot | str, *, wait: bool = True
    ) -> Template | Task:
        """Create a template from a VM, even a running one, or a snapshot (``"VM/SNAPSHOT"``)."""
        order = partial(
            operations.create_template,
            template=values.text(name, "name"),
            source=_source(self._driver, source),
        )
        task = submitted(self._driver, order, wait)
        return Template(self._driver, {"name": name}) if wait else task


def _source(driver: Driver, given: Vm | Snapshot | str) -> str:
    return name_in(driver, given, Snapshot if isinstance(given, Snapshot) else Vm, "source")


COMMANDS = {
    "template list": "Datacenter.templates",
    "template create": "Templates.create",
    "template update": "Template.update",
    "template deploy": "Template.deploy",
    "template delete": "Template.delete",
}
