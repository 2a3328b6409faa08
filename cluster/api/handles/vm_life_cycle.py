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
from cluster.api.operations.down_vms import checked_vms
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

    _identity, _of_outages = "id", ("health",)

    async def _find(self, connection: Connection, *, shared_memory: bool = False) -> vrm_pb2.Vm:
        try:
            return await operations.find_vm(connection, self._key, shared_memory=shared_memory)
        except NotFound:
            raise NotFound(f"VM {self._name} ({self._key}) was deleted") from None

    async def _read(self, connection: Connection) -> Row:
        return vm_details(await self._find(connection))

    async def _checked(self, connection: Connection) -> vrm_pb2.Vm:
        return (await checked_vms(connection, [await self._find(connection)]))[0]

    def to_dict(self) -> dict[str, Json]:
        """Return the VM as ``fusion vm list --json`` lists it; ``show()`` adds its settings."""
        return operations.vm_row(self._driver.read(self._checked))

    def show(self) -> VmDetails:
        """Return all its attributes in one call. This queries its host, so it takes a moment."""
        return VmDetails(self._driver.do(self._show))

    async def _show(self, connection: Connection) -> Row:
        (vm,) = await checked_vms(connection, [await self._find(connection, shared_memory=True)])
        pair = await pair_of_vm(connection, vm)
        return vm_details(vm) | {"program": program_row(connection, vm), "ft_pair": pair}

    def start(self, host: Host | str | None = None, *, wait: bool = True) -> Task:
        """Start the VM on ``host``, with no fallback; by default the placement policy chooses."""
        wanted = optional_name(self._driver, host, Host, "host")
        return self._order(partial(operations.start_vm, host=wanted), wait)

    def stop(self, mode: StopMode | str = "safe", *, wait: bool = True) -> Task:
        """Stop the VM: ``safe`` shuts the guest down first, and ``force`` stops it immediately."""
        return self._order(partial(operations.stop_vm, mode=mode), wait)

    def reboot(self, mode: StopMode | str = "safe", *, wait: bool = True) -> Task:
        """Reboot the VM; ``mode`` is the same as for ``stop``."""
        return self._order(partial(operations.reboot_vm, mode=mode), wait)

    def pause(self, *, wait: bool = True) -> Task:
        """Pause the VM: it keeps its memory but doesn't use any CPU."""
        return self._order(operations.pause_vm, wait)

    def resume(self, *, wait: bool = True) -> Task:
        """Resume the VM after a pause."""
        return self._order(operations.resume_vm, wait)

    def hibernate(self, *, wait: bool = True) -> Task:
        """Save the VM's memory to disk, and take the VM off its host."""
        return self._order(operations.hibernate_vm, wait)

    def wake(self, *, wait: bool = True) -> Task:
        """Wake the VM on any host that has room; it resumes where it left off."""
        return self._order(operations.wake_vm, wait)

    def delete(self, *, wait: bool = True) -> Task:
        """Delete the VM with its volumes and snapshots. It must be stopped or hibernated."""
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
