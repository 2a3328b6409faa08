"""Hosts: their figures, power and maintenance mode."""

from __future__ import annotations

from cluster.api.operations.rows import Row
from cluster.api.operations.vms import vm_row
from cluster.rpc.enumerations import HOST_STATE_OF
from cluster.rpc.v1 import vrm_pb2 as vrm


def host_row(host: vrm.Host) -> Row:
    return {
        "name": host.spec.name,
        "state": host_state(host),
        "standby": host.standby,
        "pid": host.pid or None,
        "address": host.address or None,
        "metrics_url": host.metrics_url or None,
        "cluster": host.spec.cluster,
        "rack": host.spec.rack,
        "incarnation": host.incarnation,
        "cpu_capacity_mhz": host.cpu_capacity_mhz,
        "cpu_demand_mhz": host.cpu_demand_mhz,
        "cpu_used_mhz": host.cpu_used_mhz,
        "memory_bytes": host.memory_bytes,
        "memory_used_bytes": host.memory_used_bytes,
        "vms": host.vms,
        "last_report_s": host.last_report_s if host.last_report_s >= 0 else None,
    }


def host_details(host: vrm.Host, vms: list[vrm.Vm]) -> Row:
    """Return the row of a host with its hardware and the rows of its VMs."""
    spec = host.spec
    return {
        **host_row(host),
        "sockets": spec.sockets,
        "cores_per_socket": spec.cores_per_socket,
        "threads_per_core": spec.threads_per_core or 1,
        "numa_nodes": spec.numa_nodes or 1,
        "core_mhz": spec.core_mhz,
        "installed_memory_bytes": spec.memory_bytes,
        "dom0": {"vcpus": spec.dom0_vcpus, "memory_bytes": spec.dom0_memory_bytes},
        "nics": [{"name": nic.name, "link_bps": nic.link_bps} for nic in spec.nics],
        "cpu_generation": spec.cpu_generation or None,
        "migration_bps": spec.migration_bps or None,
        "networks": list(spec.networks) or None,
        "memory_saved_bytes": host.memory_saved_bytes
        if host.HasField("memory_saved_bytes")
        else None,
        "guests": [vm_row(vm) for vm in vms],
    }


def host_state(host: vrm.Host) -> str:
    state = HOST_STATE_OF.get(host.state)
    return state.value if state else "unknown"
