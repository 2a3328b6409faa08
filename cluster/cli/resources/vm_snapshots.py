"""``vm snapshot``: snapshots of VMs."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from functools import partial
from typing import Annotated

import typer

from cluster.api.connection import Connection
from cluster.api.operations import vm_snapshots as operations
from cluster.api.operations.rows import Row
from cluster.api.worlds.remote import RemoteConnection
from cluster.cli.terminal import output, tables
from cluster.cli.terminal.client import ask
from cluster.cli.terminal.columns import Column
from cluster.cli.terminal.options import DatacenterName, Json
from cluster.cli.terminal.submission import (
    SubmitOptions,
    submits_tasks,
)
from cluster.cli.terminal.task_lines import submit_timed
from cluster.cli.terminal.vm_orders import submit_orders
from cluster.rpc.v1 import vrm_pb2 as vrm
from fusion.errors import FusionError
from fusion.units import format_count, format_duration, format_size

snapshots = typer.Typer(help="Create, restore, list and delete VM snapshots.", no_args_is_help=True)

Vm = Annotated[str, typer.Argument(metavar="VM", help="Name or ID of the VM.")]
Name = Annotated[str, typer.Argument(metavar="NAME", help="Name of the snapshot.")]

#: Before the name of a snapshot in the list, for each one above it.
INDENT = "  "


@snapshots.command("create")
@submits_tasks
def create_snapshot(
    vm: Vm,
    name: Name,
    options: SubmitOptions,
    memory: Annotated[
        bool, typer.Option("--memory", help="Include the VM's memory; the VM must be running.")
    ] = False,
    consistent: Annotated[
        bool,
        typer.Option(
            "--consistent", help="Quiesce the guest: flush its unwritten data to disk first."
        ),
    ] = False,
) -> None:
    """Take a snapshot of a running or stopped VM."""

    async def order(client: Connection, vm: str) -> vrm.Task:
        task = await operations.create_snapshot(
            client, vm, name, memory=memory, consistent=consistent
        )
        if consistent and memory:
            output.note("--consistent was ignored: the snapshot includes guest memory")
        elif consistent:
            rows = await operations.list_snapshots(client, vm)
            if any(row["name"] == name and not row["consistent"] for row in rows):
                output.note("--consistent was ignored: the VM is off, so there is nothing to flush")
        return task

    submit_timed("vm", [vm], order, f"snapshot {name} taken in", options)


@snapshots.command("restore")
@submits_tasks
def restore_snapshot(
    vm: Vm,
    name: Name,
    options: SubmitOptions,
    without_memory: Annotated[
        bool,
        typer.Option(
            "--without-memory", help="Restore only the disks; the guest boots at its next start."
        ),
    ] = False,
) -> None:
    """Revert a VM to a snapshot; everything written since then is lost.

    If the snapshot includes memory, the VM resumes from that point. Otherwise, you must stop the VM
    first.
    """
    order = partial(operations.restore_snapshot, name=name, without_memory=without_memory)
    submit_orders([vm], order, f"reverted to snapshot {name}", options)


@snapshots.command("delete")
@submits_tasks
def delete_snapshot(vm: Vm, name: Name, options: SubmitOptions) -> None:
    """Delete a snapshot; the VM and its other snapshots are not affected."""
    order = partial(operations.delete_snapshot, name=name)
    submit_timed("vm", [vm], order, f"snapshot {name} deleted in", options)


@snapshots.command("list")
def list_snapshots(vm: Vm, datacenter: DatacenterName = None, json: Json = False) -> None:
    """List a VM's snapshots as a tree."""
    found = ask(datacenter, lambda client: operations.list_snapshots(client, vm))
    if json:
        output.document({"snapshots": found})
        return
    tree = _tree(found)
    rows = [snapshot for _, snapshot in tree]
    columns = [
        Column("SNAPSHOT", [f"{INDENT * depth}{row['name']}" for depth, row in tree]),
        Column("POSITION", ["current" if row["current"] else "" for row in rows]),
        Column("STATE", [row["state"] for row in rows]),
        Column("MEMORY", ["yes" if row["memory"] else "-" for row in rows], dispensable=1),
        Column("TAKEN AT", [format_duration(row["taken_s"]) for row in rows], right=True),
        Column("SIZE", [_size(row["stored_bytes"]) for row in rows], right=True),
    ]
    tables.show(output.console(), columns, f"VM {vm} has no snapshots.")


def confirm_loss_of_snapshots(vms: Sequence[str], datacenter: str | None) -> None:
    """Ask whether the snapshots of ``vms`` may be deleted, if there are any; a no ends the command.

    A VM that cannot be asked about is left to the request that follows.
    """

    async def question(client: RemoteConnection) -> dict[str, int]:
        counts = {}
        for vm in dict.fromkeys(vms):
            with suppress(FusionError):
                counts[vm] = len(await operations.list_snapshots(client, vm))
        return counts

    found = {vm: count for vm, count in ask(datacenter, question).items() if count}
    if found:
        named = ", ".join(f"{vm} ({format_count(n, 'snapshot')})" for vm, n in found.items())
        typer.confirm(f"Delete {named}, including all snapshots?", abort=True, err=True)


def _tree(found: Sequence[Row]) -> list[tuple[int, Row]]:
    """Return snapshots with their depths, each directly before its descendants."""
    children: dict[str | None, list[Row]] = {}
    for row in found:
        children.setdefault(row["parent"], []).append(row)
    tree = []
    waiting = [(0, root) for root in reversed(children.get(None, []))]
    while waiting:
        depth, row = waiting.pop()
        tree.append((depth, row))
        waiting += [(depth + 1, child) for child in reversed(children.pop(row["name"], []))]
    return tree


def _size(size_bytes: int | None) -> str:
    return "-" if size_bytes is None else format_size(size_bytes)
