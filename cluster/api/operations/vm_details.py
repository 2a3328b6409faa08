"""The configuration of a VM as a row."""

from __future__ import annotations

from cluster.api.operations.rows import Row
from cluster.api.operations.vms import vm_row
from cluster.rpc.convert import RESTART_PRIORITY_OF, memory_from_message
from cluster.rpc.enumerations import GUEST_FAULT_RESPONSE_OF, VNIC_KIND_OF, WAKE_ON_REQUEST_OF
from cluster.rpc.v1 import common_pb2 as common
from cluster.rpc.v1 import vrm_pb2 as vrm
from fusion.settings.guest_faults import GuestFault
from fusion.settings.hibernation import format_times
from fusion.spec import Constant, CpuQos, VmSpec
from fusion.vms.properties import PLAIN, WORDS


def vm_details(vm: vrm.Vm) -> Row:
    """Return the row of a VM with its configuration; what it shares is null if unknown."""
    spec = vm.spec
    shared = vm.shared_memory if vm.HasField("shared_memory") else None
    return {
        **vm_row(vm),
        "vcpu_mhz": spec.vcpu_mhz,
        "cpu_shares": spec.cpu.shares,
        "cpu_limit_mhz": spec.cpu.limit_mhz or None,
        "cpu_reservation_mhz": spec.cpu.reservation_mhz,
        "cpu_scheduling": "realtime" if spec.cpu.realtime else "normal",
        "workload": workload_row(spec.workload),
        **_plain_values(spec),
        "memory_profile": spec.memory.profile or None,
        "memory_used_bytes": used_bytes(spec),
        "memory_counted_bytes": counted_bytes(spec),
        "numa_nodes": list(spec.numa.nodes) or None,
        "cpus": list(spec.numa.cpus) or None,
        "virtual_nodes": spec.numa.virtual_nodes or None,
        "guest_fault": GuestFault(vm.guest_fault).name.lower() if vm.guest_fault else None,
        "given_up_for": vm.given_up_for or None,
        "boot_needs": list(spec.boot_needs),
        "memory_shared_bytes": shared.bytes if shared else None,
        "memory_shared_clones": shared.clones if shared else None,
        "nics": nics_rows(spec),
        "gpu": spec.gpu or None,
        "pinned_to": spec.pinned_to or None,
        "hibernation": hibernation_row(spec.hibernation),
        "auto_scale": (
            {"least": spec.auto_scale.least, "most": spec.auto_scale.most}
            if spec.HasField("auto_scale")
            else None
        ),
        "at_restart": at_restart_row(vm.at_restart) or None,
    }


def used_bytes(spec: common.VmSpec) -> int:
    """Return the memory that the guest fills."""
    return memory_from_message(spec.memory).used_bytes(spec.memory_bytes)


def counted_bytes(spec: common.VmSpec) -> int:
    """Return the memory that the VM takes of its host."""
    # Other fields may have words of a later version, which this one cannot read.
    known = VmSpec(
        name=spec.name,
        cluster=spec.cluster,
        vcpus=spec.vcpus,
        vcpu_mhz=spec.vcpu_mhz,
        cpu=CpuQos(shares=1),
        workload=Constant(0.0),
        memory_bytes=spec.memory_bytes,
        memory=memory_from_message(spec.memory),
        memory_reservation_bytes=spec.memory_reservation_bytes,
        counts_used_memory=spec.counts_used_memory,
        gpu=spec.gpu,
        gpu_shared=spec.gpu_shared,
    )
    return known.counted_bytes


def _plain_values(spec: common.VmSpec) -> Row:
    """Return flags, numbers and words by name; a word that this version does not know as it is."""
    return {
        **{name: getattr(spec, name) for name in PLAIN},
        **{name: getattr(spec, name) or usual.value for name, usual in WORDS.items()},
        "restart_priority": RESTART_PRIORITY_OF[spec.restart_priority].value,
        "on_guest_fault": GUEST_FAULT_RESPONSE_OF[spec.on_guest_fault].value,
    }


def at_restart_row(change: vrm.ReconfigureVmOrder) -> Row:
    """Return the fields that change at the next restart of a VM, with their new values."""
    spec = change.spec
    values = {
        "vcpus": spec.vcpus,
        "memory_bytes": spec.memory_bytes,
        "vnics": nics_rows(spec),
        "gpu": spec.gpu or None,
        "gpu_shared": spec.gpu_shared,
    }
    return {field: value for field, value in values.items() if field in change.mask.paths}


def hibernation_row(plan: common.HibernationPlan) -> Row:
    idle = bool(plan.idle_s)
    return {
        "at": format_times(plan.at) or None,
        "wake_at": format_times(plan.wake_at) or None,
        "idle_s": plan.idle_s if idle else None,
        "idle_percent": plan.idle_percent if idle else None,
        "wake_on_request": WAKE_ON_REQUEST_OF[plan.wake_on_request].value,
    }


def nics_rows(spec: common.VmSpec) -> list[Row]:
    return [{"network": nic.network, "kind": VNIC_KIND_OF[nic.kind].value} for nic in spec.vnics]


def workload_row(workload: common.Workload) -> Row:
    """Return the kind of a workload and its figures; of a trace its source, not its samples."""
    kind = workload.WhichOneof("kind") or "none"
    row: Row = {"kind": kind}
    match kind:
        case "constant":
            row["percent"] = workload.constant.percent
        case "sine":
            sine = workload.sine
            row |= {
                "mean_percent": sine.mean_percent,
                "amplitude_percent": sine.amplitude_percent,
                "period_s": sine.period_s,
                "phase_s": sine.phase_s,
            }
        case "step":
            step = workload.step
            row["levels"] = [
                {"from_s": at, "percent": percent}
                for at, percent in zip(step.from_s, step.percent, strict=True)
            ]
        case "bursts":
            bursts = workload.bursts
            row |= {
                "base_percent": bursts.base_percent,
                "peak_percent": bursts.peak_percent,
                "mean_gap_s": bursts.mean_gap_s,
                "mean_burst_s": bursts.mean_burst_s,
            }
        case "trace":
            trace = workload.trace
            row |= {
                "source": trace.source or None,
                "interval_s": trace.interval_s,
                "samples": len(trace.percents),
            }
    return row
