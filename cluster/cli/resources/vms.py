"""``vm``: virtual machines and their life cycle."""

from __future__ import annotations

import sys
from functools import partial
from typing import Annotated

import typer

from cluster.api.connection import Connection
from cluster.api.operations import vms as operations
from cluster.api.operations.down_vms import checked_vms
from cluster.api.operations.vms import StopMode, vm_row
from cluster.cli.resources.vm_snapshots import confirm_loss_of_snapshots, snapshots
from cluster.cli.terminal import output, tables
from cluster.cli.terminal.client import ask
from cluster.cli.terminal.options import DatacenterName, InCluster, Json
from cluster.cli.terminal.submission import (
    SubmitOptions,
    submits_tasks,
)
from cluster.cli.terminal.vm_orders import submit_orders
from cluster.rpc.v1 import vrm_pb2 as vrm

vms = typer.Typer(
    help="List, create, start, stop, migrate, clone and change VMs.", no_args_is_help=True
)
vms.add_typer(snapshots, name="snapshot")

Vm = Annotated[str, typer.Argument(metavar="VM", help="Name or ID of the VM.")]
Vms = Annotated[list[str], typer.Argument(metavar="VM...", help="Names or IDs of the VMs.")]
_MODES = "safe: shut down the guest OS first. force: power off immediately."


@vms.command("list")
def list_vms(
    cluster: InCluster = "",
    host: Annotated[str, typer.Option(metavar="HOST", help="Only show VMs on this host.")] = "",
    datacenter: DatacenterName = None,
    json: Json = False,
) -> None:
    """List VMs."""

    async def read(client: Connection) -> list[vrm.Vm]:
        return await checked_vms(client, await client.vms(cluster=cluster, host=host))

    found = ask(datacenter, read)
    if json:
        output.document({"vms": [vm_row(vm) for vm in found]})
    else:
        tables.show(output.console(), tables.vm_columns(found), "There are no VMs.")


@vms.command("start")
@submits_tasks
def start_vms(
    names: Vms,
    options: SubmitOptions,
    host: Annotated[
        str,
        typer.Option(
            "--host",
            metavar="HOST",
            help="Start the VMs on this host, or fail if that is not possible.",
        ),
    ] = "",
) -> None:
    """Power on VMs; the placement policy chooses their hosts."""
    submit_orders(names, partial(operations.start_vm, host=host), "started", options)


@vms.command("stop")
@submits_tasks
def stop_vms(
    names: Vms,
    options: SubmitOptions,
    mode: Annotated[StopMode | None, typer.Option(help=f"{_MODES} Default: safe.")] = None,
    force: Annotated[bool, typer.Option("--force", help="Same as --mode force.")] = False,
) -> None:
    """Shut down or power off VMs."""
    submit_orders(names, partial(operations.stop_vm, mode=mode, force=force), "stopped", options)


@vms.command("reboot")
@submits_tasks
def reboot_vms(
    names: Vms,
    options: SubmitOptions,
    mode: Annotated[StopMode, typer.Option(help=_MODES)] = StopMode.SAFE,
) -> None:
    """Reboot VMs."""
    submit_orders(names, partial(operations.reboot_vm, mode=mode), "rebooted", options)


@vms.command("pause")
@submits_tasks
def pause_vms(names: Vms, options: SubmitOptions) -> None:
    """Pause VMs; they stay in memory but don't use any CPU."""
    submit_orders(names, operations.pause_vm, "paused", options)


@vms.command("resume")
@submits_tasks
def resume_vms(names: Vms, options: SubmitOptions) -> None:
    """Resume paused VMs."""
    submit_orders(names, operations.resume_vm, "resumed", options)


@vms.command("hibernate")
@submits_tasks
def hibernate_vms(names: Vms, options: SubmitOptions) -> None:
    """Hibernate running VMs (suspend to disk), freeing their host resources."""
    submit_orders(names, operations.hibernate_vm, "hibernated", options)


@vms.command("wake")
@submits_tasks
def wake_vms(names: Vms, options: SubmitOptions) -> None:
    """Wake hibernated VMs on any host with capacity; they resume where they left off."""
    submit_orders(names, operations.wake_vm, "awake", options)


@vms.command("delete")
@submits_tasks
def delete_vms(
    names: Vms,
    options: SubmitOptions,
    yes: Annotated[
        bool, typer.Option("--yes", "-y", help="Do not ask before deleting snapshots.")
    ] = False,
) -> None:
    """Delete stopped VMs with their volumes and snapshots.

    In a terminal, the command asks for confirmation if a VM has snapshots.
    """
    if not yes and sys.stdin.isatty():
        confirm_loss_of_snapshots(names, options.datacenter)
    submit_orders(names, operations.delete_vm, "deleted", options)
