"""Life cycle of a VM."""

from __future__ import annotations

from functools import partial

from cluster.api.connection import Connection
from cluster.api.handles.hosts import Host
from cluster.api.handles.names import optional_name
from cluster.api.handles.records import Json
from cluster.api.handles.tasks import Orderable, Task
from cluster.api.handles.vm_details import VmDetails, VmFields
from cluster.api.operations import vms as operations
from cluster.api.operations.fault_tolerance import pair_of_vm
from cluster.api.operations.programs import program_row
from cluster.api.operations.rows import Row
from cluster.api.operations.vm_details import vm_details
from cluster.api.operations.vms import StopMode
from cluster.rpc.v1 import vrm_pb2
from fusion.errors import NotFound

__all__ = ["StopMode"]


class VmHandle(Orderable, VmFields):
    """Part of ``Vm``, and the base of its other parts."""

    _identity = "id"

    async def _find(self, connection: Connection, *, shared_memory: bool = False) -> vrm_pb2.Vm:
        try:
            return await operations.find_vm(connection, self._key, shared_memory=shared_memory)
        except NotFound:
            raise NotFound(f"VM {self._name} ({self._key}) was deleted") from None

    async def _read(self, connection: Connection) -> Row:
        return vm_details(await self._find(connection))

    def to_dict(self) -> dict[str, Json]:
        """Return the VM as ``fusion vm list --json`` has it; ``show()`` adds its settings."""
        return operations.vm_row(self._driver.read(self._find))

    def show(self) -> VmDetails:
        """Return all its attributes at once. Its host is asked, so that takes a moment."""
        return VmDetails(self._driver.do(self._show))

    async def _show(self, connection: Connection) -> Row:
        vm = await self._find(connection, shared_memory=True)
        pair = await pair_of_vm(connection, vm)
        return vm_details(vm) | {"program": program_row(connection, vm), "ft_pair": pair}

    def start(self, host: Host | str | None = None, *, wait: bool = True) -> Task:
        """Start it on ``host`` or not at all; by default where the placement policy prefers."""
        wanted = optional_name(self._driver, host, Host, "host")
        return self._order(partial(operations.start_vm, host=wanted), wait)

    def stop(self, mode: StopMode | str = "safe", *, wait: bool = True) -> Task:
        """Stop it: ``safe`` shuts the guest down first, ``force`` stops it at once."""
        return self._order(partial(operations.stop_vm, mode=mode), wait)

    def reboot(self, mode: StopMode | str = "safe", *, wait: bool = True) -> Task:
        """Reboot it; ``mode`` is as for ``stop``."""
        return self._order(partial(operations.reboot_vm, mode=mode), wait)

    def pause(self, *, wait: bool = True) -> Task:
        """Pause it: it keeps its memory and uses no CPU."""
        return self._order(operations.pause_vm, wait)

    def resume(self, *, wait: bool = True) -> Task:
        """Resume it after a pause."""
        return self._order(operations.resume_vm, wait)

    def hibernate(self, *, wait: bool = True) -> Task:
        """Store its memory, and let it leave its host."""
        return self._order(operations.hibernate_vm, wait)

    def wake(self, *, wait: bool = True) -> Task:
        """Wake it on any host with room; it goes on where it was."""
        return self._order(operations.wake_vm, wait)

    def delete(self, *, wait: bool = True) -> Task:
        """Delete it with its volumes and snapshots. It has to be stopped or hibernated."""
        return self._order(operations.delete_vm, wait)


COMMANDS = {
    "vm show": "Vm.show",
    "vm start": "Vm.start",
    "vm stop": "Vm.stop",
    "vm reboot": "Vm.reboot",
    "vm pause": "Vm.pause",
    "vm resume": "Vm.resume",
    "vm hibernate": "Vm.hibernate",
    "vm wake": "Vm.wake",
    "vm delete": "Vm.delete",
}
