"""``host``: physical hosts, their power and their maintenance."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path
from typing import Annotated

import typer

from cluster.api.connection import only
from cluster.api.operations.hosts import host_details, host_row, host_state
from cluster.api.operations.tasks import ENDED, task_status
from cluster.api.worlds.remote import RemoteConnection
from cluster.cli.resources.host_black_box import show_black_box
from cluster.cli.resources.host_crash import crash
from cluster.cli.resources.host_gpus import show_gpus
from cluster.cli.resources.host_memory import show_memory
from cluster.cli.resources.host_numa import show_numa
from cluster.cli.resources.host_processors import show_processors
from cluster.cli.terminal import output, submission, tables
from cluster.cli.terminal.client import ask
from cluster.cli.terminal.options import DatacenterName, InCluster, Json
from cluster.cli.terminal.submission import (
    Send,
    SubmissionOutcome,
    SubmitOptions,
    submits_tasks,
)
from cluster.cli.terminal.task_lines import took
from cluster.live.run import run_state
from cluster.live.run.libvirt_places import LibvirtPlaces
from cluster.live.run.run_state import RunState
from cluster.rpc.v1 import vrm_pb2 as vrm
from fusion.base.names import closest
from fusion.errors import InvalidInput, NotFound, Refused
from fusion.units import format_mhz, format_rate, format_size

hosts = typer.Typer(help="Physical hosts.", no_args_is_help=True)
maintenance = typer.Typer(help="Take hosts out of service, and back.", no_args_is_help=True)

Hosts = Annotated[list[str], typer.Argument(metavar="HOST...", help="Names of hosts.")]
Migrate = Annotated[
    bool, typer.Option("--migrate", help="Migrate its running VMs to other hosts first.")
]
ShutDown = Annotated[bool, typer.Option("--shut-down", help="Shut its VMs down first.")]
Force = Annotated[
    bool,
    typer.Option(
        "--force", help="Cut the power at once; protected VMs are restarted on other hosts."
    ),
]


@hosts.command("list")
def list_hosts(
    cluster: InCluster = "", datacenter: DatacenterName = None, json: Json = False
) -> None:
    """List the hosts."""
    found = ask(datacenter, lambda client: client.hosts(cluster=cluster))
    if json:
        output.document({"hosts": [host_row(host) for host in found]})
    else:
        tables.show(output.console(), tables.host_columns(found), "There are no hosts.")


@hosts.command("show")
def show_host(
    name: Annotated[str, typer.Argument(metavar="HOST", help="Name.")],
    libvirt: Annotated[
        bool,
        typer.Option("--libvirt", help="Print only its address for virsh and virt-manager."),
    ] = False,
    datacenter: DatacenterName = None,
    json: Json = False,
) -> None:
    """Show a host, its hardware and its VMs."""
    if libvirt:
        places = libvirt_places(run_state.find(datacenter), name)
        if json:
            output.document(places.addresses(name))
        else:
            print(places.uri(name))
        return

    async def question(client: RemoteConnection) -> tuple[vrm.Host, list[vrm.Vm]]:
        found = only(await client.hosts([name], shared_memory=True), "host", name)
        return found, await client.vms(host=name)

    host, guests = ask(datacenter, question)
    if json:
        output.document(host_details(host, guests))
        return
    console = output.console()
    tables.show_facts(console, _facts(host))
    console.print()
    tables.show(console, tables.vm_columns(guests), "It has no VMs.")


def libvirt_places(run: RunState, host: str) -> LibvirtPlaces:
    """Return the places at which ``host`` and others answer. Raises ``FusionError``."""
    from cluster.live.run.saved_datacenter import load_datacenter  # slow to load

    names = [each.name for each in load_datacenter(Path(run.folder)).hosts]
    if host not in names:
        close = closest(host, names)
        raise NotFound(f"there is no host {host!r}" + (f"; did you mean {close}?" if close else ""))
    if run.libvirt is None:
        raise Refused(
            f"hosts of {run.datacenter} do not answer clients of libvirt; launch it with "
            "'fusion up --libvirt'"
        )
    return run.libvirt


hosts.command("memory")(show_memory)
hosts.command("numa")(show_numa)
hosts.command("cpu")(show_processors)
hosts.command("black-box")(show_black_box)
hosts.command("gpus")(show_gpus)


@hosts.command("on")
@submits_tasks
def power_on(names: Hosts, options: SubmitOptions) -> None:
    """Power hosts on, and wait until their agents have registered."""
    _power(names, vrm.POWER_ACTION_ON, vrm.VMS_OF_HOST_REFUSE, options)


@hosts.command("off")
@submits_tasks
def power_off(
    names: Hosts,
    *,
    options: SubmitOptions,
    migrate: Migrate = False,
    shut_down: ShutDown = False,
    force: Force = False,
) -> None:
    """Power hosts off.

    A host that still has running VMs is refused without --migrate, --shut-down or --force.
    """
    _power(names, vrm.POWER_ACTION_OFF, _vms_of_host(migrate, shut_down, force), options)


@hosts.command("reboot")
@submits_tasks
def reboot(
    names: Hosts,
    *,
    options: SubmitOptions,
    migrate: Migrate = False,
    shut_down: ShutDown = False,
    force: Force = False,
) -> None:
    """Power hosts off and on again.

    A host that still has running VMs is refused without --migrate, --shut-down or --force.
    """
    _power(names, vrm.POWER_ACTION_REBOOT, _vms_of_host(migrate, shut_down, force), options)


hosts.command("crash")(crash)


@maintenance.command("enter")
@submits_tasks
def enter_maintenance(
    names: Hosts,
    *,
    options: SubmitOptions,
    migrate: Annotated[
        bool,
        typer.Option(
            "--migrate/--shut-down", help="Migrate its running VMs to other hosts, or stop them."
        ),
    ] = True,
) -> None:
    """Take hosts out of service: they get no VMs until they leave maintenance.

    Their VMs are migrated to other hosts first, several at a time. If a VM cannot be migrated, the
    request is refused with the reason, and nothing moves. 'fusion task cancel' returns the host to
    service; VMs that have already moved stay on their new hosts.

    Example: fusion host maintenance enter cna-01
    """
    vms = vrm.VMS_OF_HOST_MIGRATE if migrate else vrm.VMS_OF_HOST_SHUT_DOWN
    _submit(names, lambda client: lambda host: client.enter_maintenance(host, vms), options)


@maintenance.command("exit")
@submits_tasks
def exit_maintenance(
    names: Hosts,
    *,
    options: SubmitOptions,
    bring_back: Annotated[
        bool, typer.Option("--return", help="Migrate the VMs back that were moved away for it.")
    ] = False,
) -> None:
    """Return hosts to service.

    Example: fusion host maintenance exit cna-01 --return
    """
    _submit(names, lambda client: lambda host: client.exit_maintenance(host, bring_back), options)


hosts.add_typer(maintenance, name="maintenance")


def _vms_of_host(migrate: bool, shut_down: bool, force: bool) -> vrm.VmsOfHost.ValueType:
    if migrate + shut_down + force > 1:
        raise InvalidInput(
            "--migrate, --shut-down and --force exclude each other; give one of them"
        )
    if migrate:
        return vrm.VMS_OF_HOST_MIGRATE
    if shut_down:
        return vrm.VMS_OF_HOST_SHUT_DOWN
    return vrm.VMS_OF_HOST_ABANDON if force else vrm.VMS_OF_HOST_REFUSE


def _power(
    names: list[str],
    action: vrm.PowerAction.ValueType,
    vms: vrm.VmsOfHost.ValueType,
    options: SubmitOptions,
) -> None:
    _submit(names, lambda client: lambda host: client.power_host(host, action, vms), options)


def _submit(
    names: list[str], sender: Callable[[RemoteConnection], Send], options: SubmitOptions
) -> None:
    submission.submit("host", names, sender, _describe, options)


async def _describe(client: RemoteConnection, outcome: SubmissionOutcome) -> list[str]:
    """Return the state of each host whose task succeeded, and the ids of tasks under way."""
    lines = []
    for task in outcome.tasks:
        if task_status(task) == "succeeded":
            host = only(await client.hosts([task.entity]), "host", task.entity)
            lines.append(f"{task.entity}: {host_state(host)} after {took(task)}")
        elif task_status(task) not in ENDED:
            lines.append(f"{task.entity}: {task.kind} continues as task {task.id}")
    return lines


def _facts(host: vrm.Host) -> dict[str, str]:
    spec = host.spec
    last_report = (
        f"{tables.clock(host.last_report_s)} after the launch"
        if host.last_report_s >= 0
        else "never"
    )
    saved = f"{format_size(host.memory_saved_bytes)}, since linked clones share pages"
    nics = ", ".join(f"{nic.name} {format_rate(nic.link_bps)}" for nic in spec.nics)
    return {
        "Host": spec.name,
        "State": tables.host_phrase(host_row(host)),
        "Cluster": spec.cluster,
        "Rack": spec.rack,
        "Processors": f"{spec.sockets} x {spec.cores_per_socket} cores of "
        f"{format_mhz(spec.core_mhz)} {spec.cpu_generation}".rstrip()
        + (", with 2 threads each" if spec.threads_per_core > 1 else ""),
        **({"NUMA nodes": str(spec.numa_nodes)} if spec.numa_nodes else {}),
        "Memory": format_size(spec.memory_bytes),
        "Dom0": f"{spec.dom0_vcpus} vCPUs, {format_size(spec.dom0_memory_bytes)}",
        "NICs": nics or "none",
        "Networks": ", ".join(spec.networks) or "all",
        "Migration network": format_rate(spec.migration_bps) if spec.migration_bps else "unlimited",
        "CPU for VMs": tables.share(host.cpu_used_mhz, host.cpu_capacity_mhz, format_mhz),
        "CPU demand": format_mhz(host.cpu_demand_mhz),
        "Memory for VMs": tables.share(host.memory_used_bytes, host.memory_bytes, format_size),
        **({"Memory saved": saved} if host.memory_saved_bytes else {}),
        "Agent": f"{host.address} (pid {host.pid})" if host.address else "none",
        "Metrics": host.metrics_url or "none",
        "Incarnation": str(host.incarnation),
        "Last report": last_report,
    }
