"""``vm``: virtual machines, their life cycle and their configuration."""

from __future__ import annotations

import math
import sys
import uuid
from collections.abc import Callable
from dataclasses import replace
from enum import StrEnum
from functools import partial
from typing import Annotated, Any

import typer

from cluster.api.connection import only
from cluster.api.operations.rows import Row
from cluster.api.operations.tasks import task_status
from cluster.api.operations.vms import has_disk_load, vm_row, vm_state
from cluster.api.values import duration, frequency, size
from cluster.api.worlds.remote import RemoteConnection
from cluster.cli.resources.vm_hibernation import (
    HibernateAt,
    Idle,
    IdleLoad,
    OnRequest,
    WakeAt,
    set_plan,
)
from cluster.cli.resources.vm_numa import (
    Cpus,
    NumaNodes,
    PinCpus,
    VirtualNodes,
    binding,
    set_binding,
)
from cluster.cli.resources.vm_size import (
    MAX_VCPUS,
    AtRestart,
    AutoScale,
    GuestName,
    MemoryReservation,
    NewMemory,
    NewVcpus,
    reserved_bytes,
    set_size,
)
from cluster.cli.resources.vm_snapshots import confirm_loss_of_snapshots, snapshots
from cluster.cli.terminal import output, submission, tables
from cluster.cli.terminal.client import ask
from cluster.cli.terminal.options import (
    DatacenterName,
    InCluster,
    Json,
    Mode,
    limit,
    percentage,
    scale_bounds,
)
from cluster.cli.terminal.submission import (
    Send,
    SubmissionOutcome,
    SubmitOptions,
    submits_tasks,
)
from cluster.cli.terminal.task_lines import task_lines, took
from cluster.cli.terminal.vm_details import changes_at_restart, vm_details, workload_row
from cluster.rpc.convert import (
    disk_to_message,
    numa_from_message,
    plan_from_message,
    vm_from_message,
    vm_to_message,
)
from cluster.rpc.enumerations import GUEST_FAULT_RESPONSE_OF, GUEST_FAULT_RESPONSES, VNIC_KIND_OF
from cluster.rpc.v1 import common_pb2 as common
from cluster.rpc.v1 import vrm_pb2 as vrm
from cluster.rpc.v1.vrm_pb2_grpc import VrmStub
from fusion.errors import FusionError, InvalidInput, NotFound
from fusion.hosts.devices.disks import DiskDevice
from fusion.hosts.numa.rules import numa_text
from fusion.policy.hibernation_plan import format_plan
from fusion.spec import SHARES_PER_VCPU, Constant, CpuQos, VmSpec
from fusion.storage.load_spec import DISK_PROFILES, DiskLoad
from fusion.units import format_count, format_duration, format_mhz, format_size
from fusion.vms.guest_faults.faults import GuestFault, GuestFaultResponse
from fusion.vms.properties import word_of

#: Limit of the protocol.
MAX_SHARES = (1 << 32) - 1

vms = typer.Typer(help="Virtual machines.", no_args_is_help=True)
vms.add_typer(snapshots, name="snapshot")

Vm = Annotated[str, typer.Argument(metavar="VM", help="Name or id.")]
Vms = Annotated[list[str], typer.Argument(metavar="VM...", help="Names or ids.")]
StopMode = Annotated[
    Mode, typer.Option(help="safe shuts the guest down first; force stops it at once.")
]


class SchedulingClass(StrEnum):
    NORMAL = "normal"
    REALTIME = "realtime"


CpuScheduling = Annotated[
    SchedulingClass | None,
    typer.Option(
        case_sensitive=False,
        help="realtime: its vCPUs interrupt those of other VMs when they wake.",
    ),
]
CpuShares = Annotated[
    int | None,
    typer.Option(
        min=1,
        max=MAX_SHARES,
        metavar="N",
        help=f"CPU weight; {SHARES_PER_VCPU} per vCPU is standard.",
    ),
]
CpuLimit = Annotated[
    str | None, typer.Option(metavar="MHZ", help="Upper limit, such as 3000, 3GHz or none.")
]
CpuReservation = Annotated[
    str | None, typer.Option(metavar="MHZ", help="Guaranteed CPU, such as 500 or 0.5GHz.")
]


OnGuestFault = Annotated[
    GuestFaultResponse | None,
    typer.Option(help="Response of its host if the guest hangs or crashes."),
]

#: Name of no disk load, and of no automatic scaling.
NO_LOAD = "none"
Disk = Annotated[
    str | None,
    typer.Option(metavar="LOAD", help=f"Disk load: {', '.join((*DISK_PROFILES, NO_LOAD))}."),
]
Device = Annotated[
    DiskDevice | None,
    typer.Option(case_sensitive=False, help="Controller of the disks, which costs Dom0 time."),
]


@vms.command("list")
def list_vms(
    cluster: InCluster = "",
    host: Annotated[str, typer.Option(metavar="NAME", help="Only those on this host.")] = "",
    datacenter: DatacenterName = None,
    json: Json = False,
) -> None:
    """List the VMs."""
    found = ask(datacenter, lambda client: client.vms(cluster=cluster, host=host))
    if json:
        output.document({"vms": [vm_row(vm) for vm in found]})
    else:
        tables.show(output.console(), tables.vm_columns(found), "There are no VMs.")


@vms.command("show")
def show_vm(name: Vm, datacenter: DatacenterName = None, json: Json = False) -> None:
    """Show a VM, its configuration and its CPU usage."""

    async def question(client: RemoteConnection) -> vrm.Vm:
        return only(await client.vms([name], shared_memory=True), "VM", name)

    vm = ask(datacenter, question)
    if json:
        output.document(vm_details(vm))
    else:
        tables.show_facts(output.console(), _facts(vm))


@vms.command("create")
@submits_tasks
def create_vm(
    name: Annotated[str, typer.Argument(metavar="NAME", help="Name of the new VM.")],
    *,
    options: SubmitOptions,
    cluster: Annotated[
        str,
        typer.Option(
            "--cluster", "-c", metavar="NAME", help="Cluster; needed if there are several."
        ),
    ] = "",
    vcpus: Annotated[
        int, typer.Option(min=1, max=MAX_VCPUS, metavar="N", help="Number of vCPUs.")
    ] = 1,
    mhz: Annotated[str, typer.Option(metavar="MHZ", help="Frequency of each vCPU.")] = "2000",
    memory: Annotated[str, typer.Option(metavar="SIZE", help="Memory size.")] = "2GiB",
    percent: Annotated[
        float,
        typer.Option(
            parser=percentage,
            metavar="P",
            help="CPU load of the guest, in per cent of its vCPUs.",
        ),
    ] = 10.0,
    cpu_shares: CpuShares = None,
    cpu_limit: CpuLimit = None,
    cpu_reservation: CpuReservation = None,
    cpu_scheduling: CpuScheduling = None,
    boot: Annotated[str, typer.Option(metavar="TIME", help="Boot time of the guest.")] = "10s",
    shutdown: Annotated[
        str, typer.Option(metavar="TIME", help="Shutdown time of the guest.")
    ] = "5s",
    memory_reservation: MemoryReservation = None,
    numa: NumaNodes = None,
    pin_cpus: PinCpus = None,
    cpus: Cpus = None,
    virtual_nodes: VirtualNodes = None,
    on_guest_fault: OnGuestFault = None,
    disk: Disk = None,
    guest: GuestName = None,
    auto_scale: AutoScale = None,
    disk_device: Device = None,
    start: Annotated[bool, typer.Option("--start", help="Start the VM as well.")] = False,
) -> None:
    """Create a VM with a constant load; the datacenter file offers other loads."""
    cpu = CpuQos(
        shares=cpu_shares or SHARES_PER_VCPU * vcpus,
        limit_mhz=limit(cpu_limit or "none", "--cpu-limit") or math.inf,
        reservation_mhz=frequency(cpu_reservation or "0", "--cpu-reservation"),
        realtime=cpu_scheduling is SchedulingClass.REALTIME,
    )
    spec = VmSpec(
        name=name,
        cluster=cluster,
        vcpus=vcpus,
        vcpu_mhz=frequency(mhz, "--mhz"),
        memory_bytes=size(memory, "--memory"),
        cpu=cpu,
        workload=Constant(percent),
        boot_s=duration(boot, "--boot"),
        shutdown_s=duration(shutdown, "--shutdown"),
        disk=_disk_load(disk or NO_LOAD),
        disk_device=disk_device or DiskDevice.VIRTIO,
        memory_reservation_bytes=reserved_bytes(
            memory_reservation or "0", size(memory, "--memory")
        ),
        numa=binding(numa, pin_cpus, cpus, virtual_nodes),
        guest_system=word_of("guest_system", guest or "", "--guest"),
        auto_scale=scale_bounds(auto_scale or NO_LOAD, "--auto-scale"),
        on_guest_fault=on_guest_fault or GuestFaultResponse.RESTART,
    )

    def sender(client: RemoteConnection) -> Send:
        async def send(_: str) -> vrm.Task:
            there = cluster or await _sole_cluster(client)
            return await client.create_vm(vm_to_message(replace(spec, cluster=there)), start)

        return send

    submit_orders([name], sender, "created", options)


async def _sole_cluster(client: RemoteConnection) -> str:
    names = [cluster.name for cluster in await client.clusters()]
    if not names:
        raise NotFound("the datacenter has no cluster for the VM")
    if len(names) > 1:
        raise InvalidInput(f"--cluster: there are several; give one of {', '.join(names)}")
    return names[0]


@vms.command("start")
@submits_tasks
def start_vms(
    names: Vms,
    options: SubmitOptions,
    host: Annotated[
        str, typer.Option("--host", metavar="HOST", help="Start them on this host or not at all.")
    ] = "",
) -> None:
    """Start VMs, each on the host that the placement policy prefers."""
    _change_state("start", names, "started", options, host=host)


@vms.command("stop")
@submits_tasks
def stop_vms(names: Vms, options: SubmitOptions, mode: StopMode = Mode.SAFE) -> None:
    """Stop VMs."""
    _change_state("stop", names, "stopped", options, mode)


@vms.command("reboot")
@submits_tasks
def reboot_vms(names: Vms, options: SubmitOptions, mode: StopMode = Mode.SAFE) -> None:
    """Reboot VMs."""
    _change_state("reboot", names, "rebooted", options, mode)


@vms.command("pause")
@submits_tasks
def pause_vms(names: Vms, options: SubmitOptions) -> None:
    """Pause VMs: they keep their memory and use no CPU."""
    _change_state("pause", names, "paused", options)


@vms.command("resume")
@submits_tasks
def resume_vms(names: Vms, options: SubmitOptions) -> None:
    """Resume paused VMs."""
    _change_state("resume", names, "resumed", options)


@vms.command("hibernate")
@submits_tasks
def hibernate_vms(names: Vms, options: SubmitOptions) -> None:
    """Hibernate running VMs: their memory is stored, and they leave their hosts."""
    _order("hibernate", names, "hibernated", options)


@vms.command("wake")
@submits_tasks
def wake_vms(names: Vms, options: SubmitOptions) -> None:
    """Wake hibernated VMs on any host with room; they go on where they were."""
    _order("wake", names, "awake", options)


@vms.command("delete")
@submits_tasks
def delete_vms(
    names: Vms,
    options: SubmitOptions,
    yes: Annotated[
        bool, typer.Option("--yes", "-y", help="Do not ask whether snapshots may be lost.")
    ] = False,
) -> None:
    """Delete stopped VMs with their volumes and snapshots.

    In a terminal it asks first if there are snapshots.
    """
    if not yes and sys.stdin.isatty():
        confirm_loss_of_snapshots(names, options.datacenter)
    _change_state("delete", names, "deleted", options)


@vms.command("set")
@submits_tasks
def set_vms(
    names: Vms,
    *,
    options: SubmitOptions,
    cpu_shares: CpuShares = None,
    cpu_limit: CpuLimit = None,
    cpu_reservation: CpuReservation = None,
    cpu_scheduling: CpuScheduling = None,
    hibernate_at: HibernateAt = None,
    wake_at: WakeAt = None,
    idle: Idle = None,
    idle_load: IdleLoad = None,
    wake_on_request: OnRequest = None,
    memory_reservation: MemoryReservation = None,
    numa: NumaNodes = None,
    pin_cpus: PinCpus = None,
    cpus: Cpus = None,
    virtual_nodes: VirtualNodes = None,
    on_guest_fault: OnGuestFault = None,
    disk: Disk = None,
    vcpus: NewVcpus = None,
    memory: NewMemory = None,
    auto_scale: AutoScale = None,
    guest: GuestName = None,
    at_restart: AtRestart = False,
    disk_device: Device = None,
) -> None:
    """Change settings of VMs, with effect from the next tick.

    What a running guest does not accept changes at its next restart, and the output says so. The
    disk load and its device can only be changed while a VM is stopped.
    """
    values = common.VmSpec()
    fields = set_size(values, vcpus=vcpus, memory=memory, guest=guest, auto_scale=auto_scale)
    fields += _set_cpu(
        values.cpu,
        shares=cpu_shares,
        most=cpu_limit,
        reservation=cpu_reservation,
        scheduling=cpu_scheduling,
    )
    if on_guest_fault is not None:
        values.on_guest_fault = GUEST_FAULT_RESPONSES[on_guest_fault]
        fields.append("on_guest_fault")
    fields += set_plan(
        values.hibernation,
        at=hibernate_at,
        wake_at=wake_at,
        idle=idle,
        idle_load=idle_load,
        wake_on_request=wake_on_request,
    )
    if memory_reservation is not None:
        values.memory_reservation_bytes = reserved_bytes(memory_reservation, values.memory_bytes)
        fields.append("memory_reservation_bytes")
    bound = binding(numa, pin_cpus, cpus, virtual_nodes)
    fields += set_binding(values, bound, numa, pin_cpus or cpus, virtual_nodes)
    if disk_device is not None:
        values.disk_device = disk_device
        fields.append("disk_device")
    if disk is not None:
        fields.append("disk")
        load = _disk_load(disk)
        if load is not None:
            values.disk.CopyFrom(disk_to_message(load))
    if not fields:
        raise InvalidInput(
            "nothing to change: give --cpu-shares, --vcpus or another option; "
            "'fusion vm set --help' shows all"
        )

    def sender(client: RemoteConnection) -> Send:
        async def send(vm: str) -> vrm.Task:
            if "%" in (memory_reservation or "") and memory is None:
                (there,) = await client.vms([vm])
                values.memory_reservation_bytes = reserved_bytes(
                    memory_reservation or "", there.spec.memory_bytes
                )
            return await client.reconfigure_vm(vm, values, fields, at_restart=at_restart)

        return send

    submit_orders(names, sender, "changed", options)


def _set_cpu(
    cpu: common.CpuQos,
    *,
    shares: int | None,
    most: str | None,
    reservation: str | None,
    scheduling: SchedulingClass | None,
) -> list[str]:
    """Set what the options change, and return its fields."""
    fields = []
    if shares is not None:
        cpu.shares = shares
        fields.append("cpu.shares")
    if most is not None:
        cpu.limit_mhz = limit(most, "--cpu-limit")
        fields.append("cpu.limit_mhz")
    if reservation is not None:
        cpu.reservation_mhz = frequency(reservation, "--cpu-reservation")
        fields.append("cpu.reservation_mhz")
    if scheduling is not None:
        cpu.realtime = scheduling is SchedulingClass.REALTIME
        fields.append("cpu.realtime")
    return fields


def _change_state(
    operation: str,
    names: list[str],
    done: str,
    options: SubmitOptions,
    mode: Mode = Mode.SAFE,
    *,
    host: str = "",
) -> None:
    stop_mode = common.STOP_MODE_FORCE if mode is Mode.FORCE else common.STOP_MODE_SAFE

    def sender(client: RemoteConnection) -> Send:
        return lambda vm: client.change_vm_state(operation, vm, stop_mode, host)

    submit_orders(names, sender, done, options)


def _order(operation: str, names: list[str], done: str, options: SubmitOptions) -> None:
    def sender(client: RemoteConnection) -> Send:
        stub = VrmStub(client.channel)
        method = stub.HibernateVm if operation == "hibernate" else stub.WakeVm
        return lambda vm: client.call(method, vrm.VmOrder(request_id=uuid.uuid4().hex, vm=vm))

    submit_orders(names, sender, done, options)


def submit_orders(
    names: list[str], sender: Callable[[RemoteConnection], Send], done: str, options: SubmitOptions
) -> None:
    """Send a request for every VM of ``names``; ``done`` describes the VMs afterwards."""
    submission.submit("vm", names, sender, partial(_describe, done=done), options)


async def _describe(client: RemoteConnection, outcome: SubmissionOutcome, done: str) -> list[str]:
    """Return the state of each VM whose task succeeded, and the ids of tasks under way."""
    now: dict[str, vrm.Vm] = {}
    ended = [task for task in outcome.tasks if task_status(task) == "succeeded"]
    if ended and done != "deleted":
        try:
            now = {vm.id: vm for vm in await client.vms([task.entity for task in ended])}
        except FusionError:
            now = {}  # one of them was deleted since
    return task_lines(
        outcome,
        lambda task: (
            f"{done} in {took(task)}{_state_now(now.get(task.entity), done)}"
            f"{_waiting(now.get(task.entity), done)}"
        ),
    )


def _waiting(vm: vrm.Vm | None, done: str) -> str:
    """Return the changes that a changed VM will have after its next restart."""
    if vm is None or done != "changed" or not vm.HasField("at_restart"):
        return ""
    return f"; at its next restart: {changes_at_restart(vm)}"


def _state_now(vm: vrm.Vm | None, done: str) -> str:
    if vm is None or vm_state(vm) == done:
        return ""
    return f"; {vm_state(vm)}" + (f" on {vm.host}" if vm.host else "")


def _cpu_used(vm: vrm.Vm) -> str:
    if vm.state == common.VM_STATE_UNKNOWN:
        return "unknown: its host does not report"
    return f"{format_mhz(vm.cpu_used_mhz)} of a demand of {format_mhz(vm.cpu_demand_mhz)}"


def _disk_load(name: str) -> DiskLoad | None:
    """Return the packaged load ``name``. Raises ``InvalidInput``."""
    if name == NO_LOAD:
        return None
    if name not in DISK_PROFILES:
        names = ", ".join((*DISK_PROFILES, NO_LOAD))
        raise InvalidInput(f"--disk: {name!r} is not a disk load; there are: {names}")
    return DISK_PROFILES[name].load


def _disk(vm: vrm.Vm) -> str:
    wanted, served = vm.disk_wanted_iops, vm.disk_served_iops
    waits = 100.0 * (1.0 - served / wanted) if wanted else 0.0
    return f"{served:.0f} of {wanted:.0f} IOPS, waits for {waits:.0f} %"


def _facts(vm: vrm.Vm) -> dict[str, str]:
    spec, cpu = vm.spec, vm.spec.cpu
    share = f", shared: {spec.gpu_percent:g} % of one under full load" if spec.gpu_shared else ""
    bound = {"Pinned to": spec.pinned_to, "GPU": spec.gpu and f"{spec.gpu}{share}"}
    return {
        "VM": f"{spec.name} ({vm.id})",
        "State": vm_state(vm),
        "Cluster": spec.cluster,
        "Host": vm.host or "none",
        "Group": vm.group or "none",
        "Processors": f"{spec.vcpus} vCPU of {format_mhz(spec.vcpu_mhz)}",
        "Memory": _memory(vm),
        **({"At the next restart": changes_at_restart(vm)} if vm.HasField("at_restart") else {}),
        **(
            {"Automatic scaling": f"{spec.auto_scale.least}..{spec.auto_scale.most} vCPUs"}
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
        "CPU shares": str(cpu.shares),
        "CPU limit": format_mhz(cpu.limit_mhz) if cpu.limit_mhz else "none",
        "CPU reservation": format_mhz(cpu.reservation_mhz) if cpu.reservation_mhz else "none",
        **({"CPU scheduling": "realtime"} if cpu.realtime else {}),
        **({"Disk device": spec.disk_device} if spec.disk_device else {}),
        "CPU used": _cpu_used(vm),
        "CPU ready": f"{format_duration(vm.cpu_ready_s)} (time spent waiting for a processor)",
        **({"Disk": _disk(vm)} if has_disk_load(vm) else {}),
        "Workload": _workload(workload_row(spec.workload)),
        "Boot, shutdown": f"{format_duration(spec.boot_s)}, {format_duration(spec.shutdown_s)}",
        "Networks": ", ".join(map(_network, spec.vnics)) or "none",
        "Hibernation": format_plan(plan_from_message(spec.hibernation)),
        **{name: value for name, value in bound.items() if value},
    }


def _guest(vm: vrm.Vm) -> str:
    """Return a phrase such as ``hangs; on a fault: leave``."""
    response = GUEST_FAULT_RESPONSE_OF[vm.spec.on_guest_fault]
    clause = GuestFault(vm.guest_fault).clause if vm.guest_fault else "no fault"
    return f"{clause}; on a fault: {response}"


def _network(card: common.Vnic) -> str:
    """Return a phrase such as ``production (virtio)``."""
    return f"{card.network or card.port_group or 'default'} ({VNIC_KIND_OF[card.kind]})"


def _memory(vm: vrm.Vm) -> str:
    """Return a phrase such as ``2 GiB, web-server; 1.7 GiB of it shared with 3 clones``."""
    size, profile = format_size(vm.spec.memory_bytes), vm.spec.memory.profile
    if profile in ("", "none"):
        profile = "no profile"
    shared, clones = format_size(vm.shared_memory.bytes), vm.shared_memory.clones
    if not clones:
        return f"{size}, {profile}"
    return f"{size}, {profile}; {shared} of it shared with {format_count(clones, 'clone')}"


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
