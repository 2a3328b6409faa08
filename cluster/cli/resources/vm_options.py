"""Options of ``vm create`` and ``vm set``.

``with_groups`` makes an option of each field of these classes. A field has the name of the setting
that it gives, and reaches the operation by that name.
"""

from __future__ import annotations

from dataclasses import asdict, dataclass
from typing import Annotated

import typer

from cluster.api.operations.vm_numa import COUNT_OF_VCPUS, binding
from cluster.api.operations.vm_settings import (
    DISK_LOADS,
    MAX_SHARES,
    MAX_VCPUS,
    ChangedVmSettings,
    NewVmSettings,
    SchedulingClass,
)
from cluster.cli.terminal import output
from cluster.cli.terminal.options import percentage
from fusion.settings.disk_devices import DiskDevice
from fusion.settings.guest_faults import GuestFaultResponse
from fusion.settings.hibernation import WakeOnRequest
from fusion.spec import SHARES_PER_VCPU

AtRestart = Annotated[
    bool,
    typer.Option(
        "--at-restart",
        help="Apply the hardware change at the next restart, instead of hot-plugging it.",
    ),
]

_TIMES = "such as 20:00 or 'mon-fri 7:30'; can be repeated. 'none' removes all."

#: Options of ``vm create`` for which an empty text means the default.
_MAY_BE_EMPTY = ("cpu_limit", "cpu_reservation", "memory_reservation", "disk", "auto_scale")


@dataclass(frozen=True)
class CommonOptions:
    """Options of both commands: one for each field of ``VmSettings``."""

    cpu_shares: Annotated[
        int | None,
        typer.Option(
            min=1,
            max=MAX_SHARES,
            metavar="N",
            help="CPU shares (relative weight under contention); the standard is "
            f"{SHARES_PER_VCPU} per vCPU.",
        ),
    ] = None
    cpu_limit: Annotated[
        str | None,
        typer.Option(
            metavar="MHZ", help="CPU limit in MHz, such as 3000 or 3GHz; 'none' removes it."
        ),
    ] = None
    cpu_reservation: Annotated[
        str | None,
        typer.Option(metavar="MHZ", help="Guaranteed CPU in MHz, such as 500 or 0.5GHz."),
    ] = None
    cpu_scheduling: Annotated[
        SchedulingClass | None,
        typer.Option(
            case_sensitive=False,
            help="CPU scheduling class; realtime vCPUs preempt those of other VMs when they wake.",
        ),
    ] = None
    memory_reservation: Annotated[
        str | None,
        typer.Option(
            metavar="SIZE",
            help="Memory that the host never reclaims from the VM, such as 3GiB or 100%; 0 for no "
            "reservation. Smaller values are raised to 70 % of the VM's memory.",
        ),
    ] = None
    numa: Annotated[
        str | None,
        typer.Option(
            "--numa",
            metavar="NODES",
            help="Pin the VM to these host NUMA nodes, such as 0 or 0,1; or 'auto'.",
        ),
    ] = None
    pin_cpus: Annotated[
        str | None,
        typer.Option(
            "--pin-cpus",
            metavar="CPUS",
            help="Pin the vCPUs to these physical host CPUs, such as 0-3,8; or 'auto'.",
        ),
    ] = None
    #: Named like Docker's number of processors, for which it is often taken.
    cpus: Annotated[
        str | None,
        typer.Option(
            "--cpus",
            metavar="CPUS",
            help="Same as --pin-cpus. To set the number of vCPUs, use --vcpus.",
        ),
    ] = None
    virtual_nodes: Annotated[
        str | None,
        typer.Option(
            "--virtual-nodes",
            metavar="N",
            help="Number of NUMA nodes that the guest sees (vNUMA), or 'auto'; takes effect at "
            "the next start.",
        ),
    ] = None
    on_guest_fault: Annotated[
        GuestFaultResponse | None,
        typer.Option(help="What the host does if the guest hangs or crashes (VM monitoring)."),
    ] = None
    disk_timeout: Annotated[
        str | None,
        typer.Option(
            metavar="TIME",
            help="How long the guest can survive without storage, such as 180s; or 'never'.",
        ),
    ] = None
    ha: Annotated[
        bool | None,
        typer.Option(
            "--ha/--no-ha", help="Restart the VM elsewhere if its host dies; enabled for new VMs."
        ),
    ] = None
    autostart: Annotated[
        bool | None,
        typer.Option(
            "--autostart/--no-autostart",
            help="Without HA, start the VM again after its own host reboots (onboot).",
        ),
    ] = None
    autostart_delay: Annotated[
        str | None,
        typer.Option(
            metavar="TIME",
            help="How long to wait after the host is back before autostarting the VM.",
        ),
    ] = None
    boot_needs: Annotated[
        str | None,
        typer.Option(
            metavar="VMS",
            help="VMs that the guest waits for after booting, such as db,dc-*; or 'none'.",
        ),
    ] = None
    boot_needs_timeout: Annotated[
        str | None,
        typer.Option(
            metavar="TIME", help="How long the guest waits for them before giving up; or 'none'."
        ),
    ] = None
    disk: Annotated[
        str | None,
        typer.Option(metavar="LOAD", help=f"Disk I/O profile: {', '.join(DISK_LOADS)}."),
    ] = None
    disk_device: Annotated[
        DiskDevice | None,
        typer.Option(
            case_sensitive=False,
            help="Disk controller type, which determines the CPU cost of I/O in Dom0.",
        ),
    ] = None
    guest: Annotated[
        str | None,
        typer.Option(
            "--guest",
            metavar="SYSTEM",
            help="Guest OS: linux, windows or other. It determines what can be hot-plugged.",
        ),
    ] = None
    auto_scale: Annotated[
        str | None,
        typer.Option(
            metavar="BOUNDS",
            help="Scale the number of vCPUs with the load, within a range such as 2..8; 'none' "
            "turns this off.",
        ),
    ] = None


@dataclass(frozen=True)
class CreateOptions:
    """Options that only ``vm create`` has."""

    cluster: Annotated[
        str,
        typer.Option(
            "--cluster",
            "-c",
            metavar="CLUSTER",
            help="Cluster for the VM; needed only if there are several.",
        ),
    ] = ""
    vcpus: Annotated[
        int, typer.Option(min=1, max=MAX_VCPUS, metavar="N", help="Number of vCPUs.")
    ] = 1
    mhz: Annotated[str, typer.Option(metavar="MHZ", help="Clock speed of each vCPU, in MHz.")] = (
        "2000"
    )
    memory: Annotated[str, typer.Option(metavar="SIZE", help="Memory size, such as 4GiB.")] = "2GiB"
    memory_used: Annotated[
        str | None,
        typer.Option(
            metavar="SIZE",
            help="Memory in use by the guest, such as 3GiB or 80%. Default: the profile's value, "
            "or else 80% (half with platform none).",
        ),
    ] = None
    memory_profile: Annotated[
        str | None,
        typer.Option(
            metavar="PROFILE",
            help="Memory contents and write rates: a packaged profile such as database, or one "
            "from the datacenter file. Default: idle-linux (no writes with platform none).",
        ),
    ] = None
    percent: Annotated[
        float,
        typer.Option(
            parser=percentage,
            metavar="P",
            help="Guest CPU load, as a percentage of its vCPUs.",
        ),
    ] = 10.0
    boot: Annotated[
        str | None, typer.Option(metavar="TIME", help="Guest boot time. Default: the platform's.")
    ] = None
    shutdown: Annotated[
        str | None,
        typer.Option(metavar="TIME", help="Guest shutdown time. Default: the platform's."),
    ] = None
    container: Annotated[
        bool, typer.Option("--container", help="Create a container, which restarts to migrate.")
    ] = False


@dataclass(frozen=True)
class SetOptions:
    """Options that only ``vm set`` has."""

    vcpus: Annotated[
        int | None, typer.Option(min=1, max=MAX_VCPUS, metavar="N", help="Number of vCPUs.")
    ] = None
    memory: Annotated[
        str | None, typer.Option(metavar="SIZE", help="Memory size, such as 4GiB.")
    ] = None
    at_restart: AtRestart = False
    hibernate_at: Annotated[
        list[str] | None,
        typer.Option(metavar="TIME", help=f"When to hibernate the VM, {_TIMES}"),
    ] = None
    wake_at: Annotated[
        list[str] | None, typer.Option(metavar="TIME", help=f"When to wake the VM, {_TIMES}")
    ] = None
    idle: Annotated[
        str | None,
        typer.Option(
            metavar="TIME",
            help="Hibernate the VM after it has been idle for this long, such as 45m; or 'none'.",
        ),
    ] = None
    idle_load: Annotated[
        float | None,
        typer.Option(
            parser=percentage,
            metavar="P",
            help="The VM counts as idle below this CPU load, in percent.",
        ),
    ] = None
    wake_on_request: Annotated[
        WakeOnRequest | None,
        typer.Option(
            help="Wake the VM on the first client request. 'always' also wakes it after 'fusion "
            "vm hibernate'."
        ),
    ] = None


def new_vm_settings(creation: CreateOptions, common: CommonOptions) -> NewVmSettings:
    """Return the settings that the options of ``vm create`` give."""
    given = asdict(creation) | asdict(common)
    for name in _MAY_BE_EMPTY:
        given[name] = given[name] or None
    return NewVmSettings(**given)


def changed_vm_settings(changes: SetOptions, common: CommonOptions) -> ChangedVmSettings:
    """Return the settings that the options of ``vm set`` give."""
    given = asdict(changes) | asdict(common)
    # An option that can be repeated may arrive as an empty list if it is not given.
    for name in ("hibernate_at", "wake_at"):
        given[name] = given[name] or None
    return ChangedVmSettings(**given)


def explain_cpus(cpus: str | None) -> None:
    """Print the effect of ``--cpus``, which looks like a number of vCPUs."""
    count = len(binding(None, None, cpus, None).cpus)
    if count:
        wish = f"for {cpus} vCPUs, use '--vcpus {cpus}'" if count == 1 else COUNT_OF_VCPUS
        output.note(f"--cpus pins vCPUs to physical host CPU{'s' * (count > 1)} {cpus}; {wish}")
