"""The configuration and the usage of a VM, as text."""

from __future__ import annotations

from typing import Any

from cluster.api.operations.rows import Row
from cluster.api.operations.vm_details import counted_bytes, used_bytes, workload_row
from cluster.api.operations.vms import has_disk_load
from cluster.cli.terminal.ft_facts import vm_ft_facts
from cluster.cli.terminal.tables import vm_phrase
from cluster.cli.terminal.vm_changes import changes_at_restart
from cluster.rpc.convert import numa_from_message, plan_from_message, vm_from_message
from cluster.rpc.enumerations import GUEST_FAULT_RESPONSE_OF, VNIC_KIND_OF
from cluster.rpc.v1 import common_pb2 as common
from cluster.rpc.v1 import vrm_pb2 as vrm
from fusion.hosts.numa.rules import numa_text
from fusion.settings.guest_faults import GuestFault
from fusion.settings.hibernation import format_plan
from fusion.units import format_count, format_duration, format_mhz, format_size


def _cpu_used(vm: vrm.Vm) -> str:
    if vm.state == common.VM_STATE_UNKNOWN:
        return "unknown: its host is not reporting"
    return f"{format_mhz(vm.cpu_used_mhz)}, demand {format_mhz(vm.cpu_demand_mhz)}"


def _disk(vm: vrm.Vm) -> str:
    wanted, served = vm.disk_wanted_iops, vm.disk_served_iops
    waits = 100.0 * (1.0 - served / wanted) if wanted else 0.0
    return f"{served:.0f} of {wanted:.0f} IOPS, {waits:.0f} % I/O wait"


def vm_facts(vm: vrm.Vm, pair: Row | None) -> dict[str, str]:
    """Return the lines of ``vm show``; ``pair`` is the VM's fault tolerance, if it has that."""
    spec, cpu = vm.spec, vm.spec.cpu
    share = (
        f", shared: {spec.gpu_percent:g} % of one GPU under full load" if spec.gpu_shared else ""
    )
    ha_off = f"off; turn it on with 'fusion vm set {spec.name} --ha'"
    binding = "Home host" if spec.belongs_to_host else "Pinned to"
    bound = {binding: spec.pinned_to, "GPU": spec.gpu and f"{spec.gpu}{share}"}
    return {
        "VM": f"{spec.name} ({vm.id})",
        "State": vm_phrase(vm),
        "Cluster": spec.cluster,
        "Host": vm.host or "none",
        "Group": vm.group or "none",
        "CPUs": f"{format_count(spec.vcpus, 'vCPU')} at {format_mhz(spec.vcpu_mhz)}",
        "Memory": _memory(vm),
        **({"At next restart": changes_at_restart(vm)} if vm.HasField("at_restart") else {}),
        **(
            {"Autoscaling": f"{spec.auto_scale.least}..{spec.auto_scale.most} vCPUs"}
            if spec.HasField("auto_scale")
            else {}
        ),
        **(
            {"Memory reservation": format_size(vm_from_message(spec).reserved_bytes)}
            if spec.memory_reservation_bytes
            else {}
        ),
        **({"NUMA": numa_text(numa_from_message(spec.numa))} if spec.HasField("numa") else {}),
        "Guest": _guest(vm),
        **({"Container": "yes, so it restarts to migrate"} if spec.container else {}),
        "HA": "on, if its cluster has HA" if spec.ha else ha_off,
        **vm_ft_facts(spec.name, pair),
        "Autostart": _autostart(spec),
        **(
            {"Start": f"abandoned because storage {vm.given_up_for} was unavailable"}
            if vm.given_up_for
            else {}
        ),
        **({"Boot dependencies": _needs(spec)} if spec.boot_needs else {}),
        "CPU shares": str(cpu.shares),
        "CPU limit": format_mhz(cpu.limit_mhz) if cpu.limit_mhz else "none",
        "CPU reservation": format_mhz(cpu.reservation_mhz) if cpu.reservation_mhz else "none",
        **({"CPU scheduling": "realtime"} if cpu.realtime else {}),
        **({"Disk device": spec.disk_device} if spec.disk_device else {}),
        "CPU used": _cpu_used(vm),
        "CPU ready": f"{format_duration(vm.cpu_ready_s)} (time spent waiting for a CPU)",
        **({"Disk": _disk(vm)} if has_disk_load(vm) else {}),
        "Workload": _workload(workload_row(spec.workload)),
        "Boot, shutdown": f"{format_duration(spec.boot_s)}, {format_duration(spec.shutdown_s)}",
        "Networks": ", ".join(map(_network, spec.vnics)) or "none",
        "Hibernation": format_plan(plan_from_message(spec.hibernation)),
        **{name: value for name, value in bound.items() if value},
    }


def _autostart(spec: common.VmSpec) -> str:
    if spec.autostart and spec.autostart_delay_s:
        return f"on, after {format_duration(spec.autostart_delay_s)}"
    return "on" if spec.autostart else "off"


def _needs(spec: common.VmSpec) -> str:
    """Return a phrase such as ``db, dc-*; gives up after 30s``."""
    needs = ", ".join(spec.boot_needs)
    if spec.boot_needs_timeout_s:
        return f"{needs}; gives up after {format_duration(spec.boot_needs_timeout_s)}"
    return needs


def _guest(vm: vrm.Vm) -> str:
    """Return a phrase such as ``hangs; on a fault: leave``."""
    response = GUEST_FAULT_RESPONSE_OF[vm.spec.on_guest_fault]
    clause = GuestFault(vm.guest_fault).clause if vm.guest_fault else "no fault"
    phrase = f"{clause}; on a fault: {response}"
    if vm.spec.disk_timeout_s:
        phrase += f"; disk timeout: {format_duration(vm.spec.disk_timeout_s)}"
    return phrase


def _network(card: common.Vnic) -> str:
    """Return a phrase such as ``production (virtio)``."""
    return f"{card.network or card.port_group or 'default'} ({VNIC_KIND_OF[card.kind]})"


def _memory(vm: vrm.Vm) -> str:
    """Return a phrase such as ``2 GiB, web-server, 1.8 GiB in use``, and what clones share."""
    size, profile = format_size(vm.spec.memory_bytes), vm.spec.memory.profile
    if profile in ("", "none"):
        profile = "no profile"
    shared, clones = format_size(vm.shared_memory.bytes), vm.shared_memory.clones
    phrase = f"{size}, {profile}, {format_size(used_bytes(vm.spec))} in use"
    if vm.spec.counts_used_memory:
        phrase += f"; counts as {format_size(counted_bytes(vm.spec))} on its host"
    if not clones:
        return phrase
    return f"{phrase}; {shared} of it shared with {format_count(clones, 'clone')}"


def _workload(row: Row) -> str:
    """Return a phrase such as ``sine: mean 40 %, amplitude 30 %, period 1h, phase 0s``."""
    figures = [_figure(key, value) for key, value in row.items() if key != "kind"]
    return f"{row['kind']}: {', '.join(figures)}" if figures else str(row["kind"])


def _figure(key: str, value: Any) -> str:
    if key == "levels":
        steps = (f"{step['percent']:g} % from {format_duration(step['from_s'])}" for step in value)
        return ", ".join(steps)
    if key.endswith("percent"):
        return f"{key.removesuffix('percent').rstrip('_')} {value:g} %".strip().replace("_", " ")
    if key.endswith("_s"):
        return f"{key.removesuffix('_s')} {format_duration(value)}".replace("_", " ")
    return f"{key} {value}"
