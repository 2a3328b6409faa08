"""Messages of the VRM as ``--json`` prints them; units are in the names."""

from __future__ import annotations

from typing import Any

from cluster.cli.terminal.service_rows import service_row
from cluster.rpc.enumerations import (
    HOST_STATE_OF,
    VM_STATE_OF,
)
from cluster.rpc.pauses import paused_s
from cluster.rpc.v1 import agent_pb2 as agent
from cluster.rpc.v1 import common_pb2 as common
from cluster.rpc.v1 import vrm_pb2 as vrm

Row = dict[str, Any]

#: Final states of tasks.
ENDED = frozenset({"succeeded", "failed", "cancelled"})


def status_row(status: vrm.Status) -> Row:
    return {
        "datacenter": status.datacenter,
        "world": status.world,
        "now_s": status.now_s,
        "speed": status.speed,
        "vrm": {
            "address": status.vrm_address,
            "pid": status.vrm_pid,
            "metrics_url": status.vrm_metrics_url,
            "generation": status.vrm_generation,
        },
        "clusters": [cluster_row(cluster) for cluster in status.clusters],
        "hosts": [host_row(host) for host in status.hosts],
        "vms": [vm_row(vm) for vm in status.vms],
        "services": [service_row(service) for service in status.services],
    }


def cluster_row(cluster: vrm.Cluster) -> Row:
    return {
        "name": cluster.name,
        "placement": cluster.placement,
        "ha": cluster.ha,
        "drs": cluster.drs,
        "memory_overcommit": cluster.memory_overcommit,
        "cpu_baseline": cluster.cpu_baseline or None,
        "hosts": cluster.hosts,
        "hosts_normal": cluster.hosts_normal,
        "hosts_standby": cluster.hosts_standby,
        "vms": cluster.vms,
        "vms_running": cluster.vms_running,
        "vms_unknown": cluster.vms_unknown,
        "cpu_capacity_mhz": cluster.cpu_capacity_mhz,
        "cpu_used_mhz": cluster.cpu_used_mhz,
        "memory_bytes": cluster.memory_bytes,
        "memory_used_bytes": cluster.memory_used_bytes,
    }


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


def task_row(task: vrm.Task) -> Row:
    row = {
        "id": task.id,
        "kind": task.kind,
        "entity": task.entity,
        "entity_name": task.entity_name or task.entity,
        "status": task_status(task),
        "progress_percent": task.progress_percent,
        "reason": task.reason or None,
        "started_s": task.started_s,
        "ended_s": task.ended_s if task.ended_s >= 0 else None,
        "cancellable": task.cancellable,
    }
    if task.HasField("migration"):
        row["migration"] = progress_row(task.migration)
    return row


def progress_row(progress: agent.MigrationProgress) -> Row:
    """Return the progress of a migration; all sizes but ``wire_bytes`` are uncompressed."""
    phase = agent.MigrationPhase.Name(progress.phase).removeprefix("MIGRATION_PHASE_")
    return {
        "phase": phase.lower().replace("_", "-"),
        "round": progress.round,
        "raw_bytes": progress.raw_bytes,
        "wire_bytes": progress.wire_bytes,
        "remaining_bytes": progress.remaining_bytes,
        "rate_bytes_s": progress.rate_bytes_s,
        "dirty_bytes_s": progress.dirty_bytes_s,
        "throttle_share": progress.throttle_share,
        "elapsed_s": progress.elapsed_s,
        "left_s": progress.left_s if progress.left_s >= 0 else None,
        "downtime_s": paused_s(progress),
        "zero_pages": progress.zero_pages,
        "checked_pages": progress.checked_pages,
    }


def event_row(event: vrm.Event) -> Row:
    return {
        "number": event.number,
        "time_s": event.time_s,
        "severity": event_severity(event),
        "kind": event.kind,
        "message": event.message,
        "cluster": event.cluster or None,
        "host": event.host or None,
        "vm": event.vm or None,
        "task": event.task or None,
    }


def host_state(host: vrm.Host) -> str:
    state = HOST_STATE_OF.get(host.state)
    return state.value if state else "unknown"


def vm_state(vm: vrm.Vm) -> str:
    state = VM_STATE_OF.get(vm.state)
    return state.value if state else "unknown"


def task_status(task: vrm.Task) -> str:
    return vrm.TaskStatus.Name(task.status).removeprefix("TASK_STATUS_").lower()


def event_severity(event: vrm.Event) -> str:
    return vrm.Severity.Name(event.severity).removeprefix("SEVERITY_").lower()
