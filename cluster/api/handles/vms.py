"""Virtual machines."""

from __future__ import annotations

from cluster.api.connection import Connection, only
from cluster.api.handles.handle import Collection, Driven, Handle, name_of
from cluster.api.handles.hosts import Host
from cluster.api.handles.tasks import Task, Tasks, submitted
from cluster.api.operations.migrations import migrate_vm
from cluster.api.operations.rows import Row
from cluster.api.operations.vms import vm_row
from cluster.rpc.v1 import common_pb2
from fusion.vms.states import VmState

__all__ = ["Vm", "VmState", "Vms"]


class Vm(Handle):
    """A virtual machine."""

    _identity = "id"

    id: str
    state: VmState
    cluster: str
    #: Name of its host; None while it is on none.
    host: str | None
    vcpus: int
    memory_bytes: int

    async def _read(self, connection: Connection) -> Row:
        return vm_row(only(await connection.vms([self._key]), "VM", self._name))

    def migrate(self, to: Host | str | None = None, *, wait: bool = True) -> Task:
        """Migrate it while it runs, by default to the best host."""
        host = "" if to is None else name_of(to, Host, "to")
        settings = common_pb2.MigrationSettings()
        return submitted(self._driver, lambda it: migrate_vm(it, self._key, host, settings), wait)


class Vms(Collection[Vm]):
    """The VMs of a datacenter, by their names or ids."""

    _handle, _noun = Vm, "VM"

    async def _read(self, connection: Connection) -> list[Row]:
        return [vm_row(vm) for vm in await connection.vms()]

    async def _find(self, connection: Connection, name: str) -> Row:
        return vm_row(only(await connection.vms([name]), "VM", name))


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
