"""Options of ``vm create`` and ``vm set``."""

from __future__ import annotations

from typing import Annotated

import typer

from cluster.api.operations.vm_numa import COUNT_OF_VCPUS, binding
from cluster.api.operations.vm_settings import DISK_LOADS, MAX_SHARES, MAX_VCPUS, SchedulingClass
from cluster.cli.terminal import output
from cluster.cli.terminal.options import percentage
from fusion.hosts.devices.disks import DiskDevice
from fusion.policy.hibernation_plan import WakeOnRequest
from fusion.spec import SHARES_PER_VCPU
from fusion.vms.guest_faults.faults import GuestFaultResponse

CpuScheduling = Annotated[
    SchedulingClass | None,
    typer.Option(
        case_sensitive=False,
        help="CPU scheduling class; realtime vCPUs preempt those of other VMs when they wake.",
    ),
]
CpuShares = Annotated[
    int | None,
    typer.Option(
        min=1,
        max=MAX_SHARES,
        metavar="N",
        help=f"CPU shares, the weight under contention; {SHARES_PER_VCPU} per vCPU is standard.",
    ),
]
CpuLimit = Annotated[
    str | None,
    typer.Option(metavar="MHZ", help="CPU limit in MHz, such as 3000 or 3GHz; 'none' removes it."),
]
CpuReservation = Annotated[
    str | None, typer.Option(metavar="MHZ", help="Guaranteed CPU in MHz, such as 500 or 0.5GHz.")
]


OnGuestFault = Annotated[
    GuestFaultResponse | None,
    typer.Option(help="Action of the host when the guest hangs or crashes (VM monitoring)."),
]
Ha = Annotated[
    bool | None,
    typer.Option("--ha/--no-ha", help="Restart it elsewhere if its host dies; new VMs have HA."),
]
Autostart = Annotated[
    bool | None,
    typer.Option(
        "--autostart/--no-autostart",
        help="Without HA, start it again when its own host has rebooted (onboot).",
    ),
]

Disk = Annotated[
    str | None,
    typer.Option(metavar="LOAD", help=f"Disk I/O profile: {', '.join(DISK_LOADS)}."),
]
Device = Annotated[
    DiskDevice | None,
    typer.Option(
        case_sensitive=False,
        help="Type of the disk controller, which determines the CPU cost of I/O in Dom0.",
    ),
]

NewVcpus = Annotated[
    int | None, typer.Option(min=1, max=MAX_VCPUS, metavar="N", help="Number of vCPUs.")
]
NewMemory = Annotated[str | None, typer.Option(metavar="SIZE", help="Memory size, such as 4GiB.")]
GuestName = Annotated[
    str | None,
    typer.Option(
        "--guest",
        metavar="SYSTEM",
        help="Guest OS: linux, windows or other. It determines what can be hot-plugged.",
    ),
]
AutoScale = Annotated[
    str | None,
    typer.Option(
        metavar="BOUNDS",
        help="Scale the number of vCPUs with the load, within a range such as 2..8; 'none' "
        "turns this off.",
    ),
]
AtRestart = Annotated[
    bool,
    typer.Option(
        "--at-restart",
        help="Apply the hardware change at the next restart, instead of hot-plugging it.",
    ),
]


MemoryReservation = Annotated[
    str | None,
    typer.Option(
        metavar="SIZE",
        help="Memory that the host never reclaims from the VM, such as 3GiB or 100%; 0 for no "
        "reservation. Smaller values are raised to 70 % of the VM's memory.",
    ),
]


NumaNodes = Annotated[
    str | None,
    typer.Option(
        "--numa",
        metavar="NODES",
        help="Pin the VM to these NUMA nodes of its host, such as 0 or 0,1; or 'auto'.",
    ),
]
PinCpus = Annotated[
    str | None,
    typer.Option(
        "--pin-cpus",
        metavar="CPUS",
        help="Pin the vCPUs to these physical CPUs of the host, such as 0-3,8; or 'auto'.",
    ),
]
#: Named like Docker's number of processors, for which it is often taken.
Cpus = Annotated[
    str | None,
    typer.Option(
        "--cpus",
        metavar="CPUS",
        help="Same as --pin-cpus. To set the number of vCPUs, use --vcpus.",
    ),
]
VirtualNodes = Annotated[
    str | None,
    typer.Option(
        "--virtual-nodes",
        metavar="N",
        help="Number of NUMA nodes that the guest sees (vNUMA), from its next start; or 'auto'.",
    ),
]


_TIMES = "such as 20:00 or 'mon-fri 7:30'; can be repeated. 'none' removes all."

HibernateAt = Annotated[
    list[str] | None,
    typer.Option(metavar="TIME", help=f"Time at which the VM hibernates, {_TIMES}"),
]
WakeAt = Annotated[
    list[str] | None, typer.Option(metavar="TIME", help=f"Time at which the VM wakes, {_TIMES}")
]
Idle = Annotated[
    str | None,
    typer.Option(
        metavar="TIME",
        help="Hibernate the VM after it has been idle for this long, such as 45m; or 'none'.",
    ),
]
IdleLoad = Annotated[
    float | None,
    typer.Option(
        parser=percentage,
        metavar="P",
        help="CPU load in per cent below which the VM counts as idle.",
    ),
]
OnRequest = Annotated[
    WakeOnRequest | None,
    typer.Option(
        help="Wake the VM at the first request of a client. 'always' also wakes it after "
        "'fusion vm hibernate'."
    ),
]


def explain_cpus(cpus: str | None) -> None:
    """Print the effect of ``--cpus``, which looks like a number of vCPUs."""
    count = len(binding(None, None, cpus, None).cpus)
    if count:
        wish = f"for {cpus} vCPUs, give '--vcpus {cpus}'" if count == 1 else COUNT_OF_VCPUS
        output.note(
            f"--cpus pins vCPUs to physical processor{'s' * (count > 1)} {cpus} of their host; "
            f"{wish}"
        )
