"""VMs: their rows and their life cycle."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from enum import StrEnum

from cluster.api import values
from cluster.api.connection import Connection, only
from cluster.api.operations.rows import Row
from cluster.rpc.enumerations import VM_STATE_OF
from cluster.rpc.v1 import common_pb2 as common
from cluster.rpc.v1 import vrm_pb2 as vrm
from cluster.rpc.v1.vrm_pb2_grpc import VrmStub
from fusion.errors import InvalidInput, NotFound


class StopMode(StrEnum):
    """Way to stop a guest: ``safe`` shuts it down first, ``force`` stops it at once."""

    SAFE = "safe"
    FORCE = "force"


def vm_row(vm: vrm.Vm) -> Row:
    """Return the row of a VM; its usage is null while its host does not report."""
    reported = vm.state != common.VM_STATE_UNKNOWN
    return {
        "id": vm.id,
        "name": vm.spec.name,
        "state": vm_state(vm),
        "health": vm.health,
        "cluster": vm.spec.cluster,
        "host": vm.host or None,
        "vcpus": vm.spec.vcpus,
        "memory_bytes": vm.spec.memory_bytes,
        "cpu_demand_mhz": vm.cpu_demand_mhz if reported else None,
        "cpu_used_mhz": vm.cpu_used_mhz if reported else None,
        "cpu_ready_s": vm.cpu_ready_s,
        "disk_wanted_iops": vm.disk_wanted_iops if has_disk_load(vm) else None,
        "disk_served_iops": vm.disk_served_iops if has_disk_load(vm) else None,
        "group": vm.group or None,
        "copy": vm.copy,
    }


def has_disk_load(vm: vrm.Vm) -> bool:
    """Return whether a VM has a load on any of its volumes."""
    return vm.spec.HasField("disk") or any(each.HasField("disk") for each in vm.spec.volumes)


def vm_state(vm: vrm.Vm) -> str:
    state = VM_STATE_OF.get(vm.state)
    return state.value if state else "unknown"


async def find_vm(connection: Connection, vm: str, *, shared_memory: bool = False) -> vrm.Vm:
    """Return a VM by its name or id. For ``shared_memory``, the VRM asks its host."""
    return only(await connection.vms([vm], shared_memory=shared_memory), "VM", vm)


async def create_vm(connection: Connection, spec: common.VmSpec, start: bool = False) -> vrm.Task:
    """Create a VM, by default in the only cluster."""
    request = vrm.CreateVmRequest(
        request_id=connection.request_id(), spec=spec, start=values.switch(start, "--start")
    )
    request.spec.cluster = spec.cluster or await _sole_cluster(connection)
    return await connection.call(VrmStub(connection.channel).CreateVm, request)


async def _sole_cluster(connection: Connection) -> str:
    names = [cluster.name for cluster in await connection.clusters()]
    if not names:
        raise NotFound("the datacenter has no cluster for the VM")
    if len(names) > 1:
        raise InvalidInput(
            f"--cluster: the datacenter has several clusters; specify one of {', '.join(names)}"
        )
    return names[0]


async def start_vm(connection: Connection, vm: str, host: str = "") -> vrm.Task:
    """Start a VM on ``host``, or on the one that the placement policy prefers."""
    return await _order(connection, VrmStub(connection.channel).StartVm, vm, host=host)


async def stop_vm(
    connection: Connection, vm: str, mode: str | None = None, force: bool = False
) -> vrm.Task:
    """Stop a VM, by default safely. ``force`` is short for the mode of that name."""
    if mode is None:
        mode = StopMode.FORCE if force else StopMode.SAFE
    elif force and values.word(StopMode, mode, "--mode") is not StopMode.FORCE:
        raise InvalidInput(f"--force conflicts with --mode {mode}; use only one")
    return await _order(connection, VrmStub(connection.channel).StopVm, vm, mode)


async def reboot_vm(connection: Connection, vm: str, mode: str = StopMode.SAFE) -> vrm.Task:
    """Reboot a VM."""
    return await _order(connection, VrmStub(connection.channel).RebootVm, vm, mode)


async def pause_vm(connection: Connection, vm: str) -> vrm.Task:
    """Pause a VM, which keeps its memory."""
    return await _order(connection, VrmStub(connection.channel).PauseVm, vm)


async def resume_vm(connection: Connection, vm: str) -> vrm.Task:
    """Resume a paused VM."""
    return await _order(connection, VrmStub(connection.channel).ResumeVm, vm)


async def hibernate_vm(connection: Connection, vm: str) -> vrm.Task:
    """Store the memory of a running VM, which leaves its host."""
    return await _order(connection, VrmStub(connection.channel).HibernateVm, vm)


async def wake_vm(connection: Connection, vm: str) -> vrm.Task:
    """Wake a hibernated VM."""
    return await _order(connection, VrmStub(connection.channel).WakeVm, vm)


async def delete_vm(connection: Connection, vm: str) -> vrm.Task:
    """Delete a stopped VM with its volumes and snapshots."""
    return await _order(connection, VrmStub(connection.channel).DeleteVm, vm)


async def _order(
    connection: Connection,
    method: Callable[..., Awaitable[vrm.Task]],
    vm: str,
    mode: str = StopMode.SAFE,
    host: str = "",
) -> vrm.Task:
    forced = values.word(StopMode, mode, "--mode") is StopMode.FORCE
    order = vrm.VmOrder(request_id=connection.request_id(), vm=vm, host=host)
    order.mode = common.STOP_MODE_FORCE if forced else common.STOP_MODE_SAFE
    return await connection.call(method, order)
