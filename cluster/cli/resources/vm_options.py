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

Disk = Annotated[
    str | None,
    typer.Option(metavar="LOAD", help=f"Disk load: {', '.join(DISK_LOADS)}."),
]
Device = Annotated[
    DiskDevice | None,
    typer.Option(case_sensitive=False, help="Controller of the disks, which costs Dom0 time."),
]

NewVcpus = Annotated[
    int | None, typer.Option(min=1, max=MAX_VCPUS, metavar="N", help="Number of vCPUs.")
]
NewMemory = Annotated[str | None, typer.Option(metavar="SIZE", help="Memory size.")]
GuestName = Annotated[
    str | None,
    typer.Option(
        "--guest",
        metavar="SYSTEM",
        help="linux, windows or other: the guest determines what can change while it runs.",
    ),
]
AutoScale = Annotated[
    str | None,
    typer.Option(
        metavar="BOUNDS",
        help="Numbers of vCPUs between which they follow the load, such as 2..8; or none.",
    ),
]
AtRestart = Annotated[
    bool, typer.Option("--at-restart", help="Change vCPUs and memory at the next restart only.")
]


MemoryReservation = Annotated[
    str | None,
    typer.Option(
        metavar="SIZE",
        help="Memory that its host never takes from it, such as 3GiB or 100%; 0 for none. At least "
        "70 % of its memory is reserved.",
    ),
]


NumaNodes = Annotated[
    str | None,
    typer.Option(
        "--numa", metavar="NODES", help="NUMA nodes of its host, such as 0 or 0,1; or auto."
    ),
]
PinCpus = Annotated[
    str | None,
    typer.Option(
        "--pin-cpus",
        metavar="CPUS",
        help="Physical processors of its host for its vCPUs, such as 0-3,8; or auto.",
    ),
]
#: Named like Docker's number of processors, for which it is often taken.
Cpus = Annotated[
    str | None,
    typer.Option(
        "--cpus", metavar="CPUS", help="The same as --pin-cpus; the number of vCPUs is --vcpus."
    ),
]
VirtualNodes = Annotated[
    str | None,
    typer.Option(
        "--virtual-nodes",
        metavar="N",
        help="NUMA nodes that its guest sees, from its next start; or auto.",
    ),
]


_TIMES = "such as 20:00 or 'mon-fri 7:30'; repeat it for several, or write none."

HibernateAt = Annotated[
    list[str] | None,
    typer.Option(metavar="TIME", help=f"Time at which the VM hibernates, {_TIMES}"),
]
WakeAt = Annotated[
    list[str] | None, typer.Option(metavar="TIME", help=f"Time at which the VM wakes, {_TIMES}")
]
Idle = Annotated[
    str | None,
    typer.Option(metavar="TIME", help="Idle time after which the VM hibernates, or none."),
]
IdleLoad = Annotated[
    float | None,
    typer.Option(
        parser=percentage, metavar="P", help="CPU load below which the VM is idle, in per cent."
    ),
]
OnRequest = Annotated[
    WakeOnRequest | None,
    typer.Option(
        help="Wake at the first request of a client; 'always' also after 'fusion vm hibernate'."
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
