"""VMs: their life cycle and their configuration."""

from __future__ import annotations

from cluster.api.operations.rows import Row
from cluster.rpc.enumerations import VM_STATE_OF
from cluster.rpc.v1 import common_pb2 as common
from cluster.rpc.v1 import vrm_pb2 as vrm


def vm_row(vm: vrm.Vm) -> Row:
    """Return the row of a VM; its usage is null while its host does not report."""
    reported = vm.state != common.VM_STATE_UNKNOWN
    return {
        "id": vm.id,
        "name": vm.spec.name,
        "state": vm_state(vm),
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
