"""``host``: physical hosts, their power and their maintenance."""

from __future__ import annotations

from functools import partial
from typing import Annotated

import typer

from cluster.api.connection import only
from cluster.api.operations import hosts as operations
from cluster.api.operations.fault_tolerance import pairs_of_host
from cluster.api.operations.host_votes import explain_votes
from cluster.api.operations.hosts import host_details, host_row, host_state
from cluster.api.operations.rows import Row
from cluster.api.operations.tasks import ENDED, TaskOrder, task_status
from cluster.api.worlds.remote import RemoteConnection
from cluster.cli.resources import host_changes, host_rolls
from cluster.cli.resources.host_black_box import show_black_box
from cluster.cli.resources.host_crash import crash
from cluster.cli.resources.host_gpus import show_gpus
from cluster.cli.resources.host_memory import show_memory
from cluster.cli.resources.host_numa import show_numa
from cluster.cli.resources.host_processors import show_processors
from cluster.cli.terminal import output, submission, tables
from cluster.cli.terminal.client import ask, ask_parties
from cluster.cli.terminal.ft_facts import host_ft_facts
from cluster.cli.terminal.options import DatacenterName, InCluster, Json, WithDisks
from cluster.cli.terminal.submission import (
    SubmissionOutcome,
    SubmitOptions,
    submits_tasks,
)
from cluster.cli.terminal.task_lines import took
from cluster.live.run.machines import far_machine_of, machine_of, machines_by_party
from cluster.live.run.run_state import find
from cluster.live.run.spare_machine import find_in_cluster
from cluster.rpc.v1 import vrm_pb2 as vrm
from fusion.base.host_names import HostNames
from fusion.units import format_mhz, format_rate, format_size

hosts = typer.Typer(
    help="List, add, remove, power on and off, and maintain hosts.", no_args_is_help=True
)
maintenance = typer.Typer(
    help="Enter or exit maintenance mode, or run rolling maintenance.", no_args_is_help=True
)

Hosts = Annotated[list[str], typer.Argument(metavar="HOST...", help="Names of the hosts.")]
Migrate = Annotated[
    bool, typer.Option("--migrate", help="First migrate the running VMs to other hosts.")
]
ShutDown = Annotated[bool, typer.Option("--shut-down", help="First shut down the running VMs.")]
Force = Annotated[
    bool,
    typer.Option(
        "--force", help="Cut the power immediately; HA restarts protected VMs on other hosts."
    ),
]


@hosts.command("list")
def list_hosts(
    cluster: InCluster = "", datacenter: DatacenterName = None, json: Json = False
) -> None:
    """List hosts."""
    found = ask(datacenter, lambda client: client.hosts(cluster=cluster))
    if json:
        output.document({"hosts": [host_row(host) for host in found]})
    else:
        columns = tables.host_columns(found, machines_by_party(find(datacenter)))
        tables.show(output.console(), columns, "There are no hosts.")


@hosts.command("show")
def show_host(
    name: Annotated[str, typer.Argument(metavar="HOST", help="Name of the host.")],
    libvirt: Annotated[
        bool,
        typer.Option(
            "--libvirt", help="Print only the host's libvirt URI, for virsh and virt-manager."
        ),
    ] = False,
    datacenter: DatacenterName = None,
    json: Json = False,
) -> None:
    """Show a host's hardware, VMs and FT standbys."""
    if libvirt:
        run = find_in_cluster(datacenter)
        places = ask_parties(run, lambda it: operations.libvirt_addresses(it, name))
        if machine := far_machine_of(run, HostNames(run.addresses).full_name(name)):
            output.warning(f"{name} is running on machine {machine}, and this URI only works there")
        if json:
            output.document(places)
        else:
            output.file_content(f"{places['uri']}\n")
        return

    async def read(client: RemoteConnection) -> tuple[vrm.Host, list[vrm.Vm], Row]:
        host, guests = await operations.host_with_vms(client, name)
        return host, guests, await pairs_of_host(client, host.spec.name)

    host, guests, pairs = ask(datacenter, read)
    if json:
        output.document(host_details(host, guests) | pairs)
        return
    console = output.console()
    machine = machine_of(find(datacenter), host.spec.name)
    facts = _facts(host) | ({"Machine": machine} if machine else {}) | host_ft_facts(pairs)
    tables.show_facts(console, facts)
    console.print()
    tables.show(console, tables.vm_columns(guests), "The host has no VMs.")


hosts.command("memory")(show_memory)
hosts.command("numa")(show_numa)
hosts.command("cpu")(show_processors)
hosts.command("black-box")(show_black_box)
hosts.command("gpus")(show_gpus)
hosts.command("add")(host_changes.add)
hosts.command("remove")(host_changes.remove)


@hosts.command("on")
@submits_tasks
def power_on(names: Hosts, options: SubmitOptions) -> None:
    """Power on hosts and wait for them to connect to the VRM."""
    _submit(names, operations.power_on, options)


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
    """Power off hosts.

    If a host has running VMs, you must specify --migrate, --shut-down or --force. The command also
    interrupts a boot, and prevents power management from waking a host on standby.
    """
    _power_off(names, options, migrate=migrate, shut_down=shut_down, force=force, reboot=False)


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
    """Reboot hosts.

    If a host has running VMs, you must specify --migrate, --shut-down or --force.
    """
    _power_off(names, options, migrate=migrate, shut_down=shut_down, force=force, reboot=True)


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
            "--migrate/--shut-down",
            help="Migrate the running VMs to other hosts, or shut them down.",
        ),
    ] = True,
    with_disks: WithDisks = False,
) -> None:
    """Put hosts into maintenance mode: evacuate their VMs and keep new ones off them.

    VMs are migrated to other hosts, several at a time. If any VM can't be migrated, the command
    tells you why and doesn't move anything. 'fusion task cancel' returns the host to service; VMs
    that have already moved stay on their new hosts.

    Example: fusion host maintenance enter cna-01
    """
    order = partial(operations.enter_maintenance, shut_down=not migrate, with_disks=with_disks)
    _submit(names, order, options)


@maintenance.command("exit")
@submits_tasks
def exit_maintenance(
    names: Hosts,
    *,
    options: SubmitOptions,
    bring_back: Annotated[
        bool, typer.Option("--return", help="Also migrate the evacuated VMs back to the host.")
    ] = False,
) -> None:
    """Take hosts out of maintenance mode.

    Example: fusion host maintenance exit cna-01 --return
    """
    _submit(names, partial(operations.exit_maintenance, bring_back=bring_back), options)


maintenance.command("roll")(host_rolls.roll_hosts)
maintenance.command("list")(host_rolls.list_rolls)
hosts.add_typer(maintenance, name="maintenance")


def _power_off(names: list[str], options: SubmitOptions, *, reboot: bool, **vms: bool) -> None:
    operations.vms_of_host(**vms)  # a contradiction is one mistake, and not one for each host
    order = host_changes.with_warning(
        lambda it, host: operations.power_off(it, host, reboot=reboot, **vms),
        lambda it, host: explain_votes(it, host, reboot=reboot),
    )
    _submit(names, order, options)


def _submit(names: list[str], order: TaskOrder, options: SubmitOptions) -> None:
    submission.submit("host", names, order, _describe, options)


async def _describe(client: RemoteConnection, outcome: SubmissionOutcome) -> list[str]:
    """Return the state of each host whose task succeeded, and the ids of tasks under way."""
    lines = []
    for task in outcome.tasks:
        if task_status(task) == "succeeded":
            host = only(await client.hosts([task.entity]), "host", task.entity)
            lines.append(f"{task.entity}: {host_state(host)} after {took(task)}")
        elif task_status(task) not in ENDED:
            lines.append(f"{task.entity}: {task.kind} is running as task {task.id}")
    return lines


def _facts(host: vrm.Host) -> dict[str, str]:
    spec = host.spec
    last_report = (
        f"{tables.clock(host.last_report_s)} after launch" if host.last_report_s >= 0 else "never"
    )
    saved = f"{format_size(host.memory_saved_bytes)}, through page sharing between linked clones"
    nics = ", ".join(f"{nic.name} {format_rate(nic.link_bps)}" for nic in spec.nics)
    return {
        "Host": spec.name,
        "State": tables.host_phrase(host_row(host)),
        "Cluster": spec.cluster,
        "Rack": spec.rack,
        "CPUs": f"{spec.sockets} x {spec.cores_per_socket} cores at {format_mhz(spec.core_mhz)} "
        f"{spec.cpu_generation}".rstrip()
        + (", 2 threads per core" if spec.threads_per_core > 1 else ""),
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
        "Agent": _agent(host),
        "Metrics": host.metrics_url or "none",
        "Incarnation": str(host.incarnation),
        "Last report": last_report,
    }


def _agent(host: vrm.Host) -> str:
    if not host.address:
        return "none"
    if host_state(host) in ("faulty", "powered-off"):
        return f"unreachable; last seen at {host.address}"
    process = f"in a Ray actor with PID {host.pid}" if host.pid else "simulated"
    return f"gRPC at {host.address}, {process}"
