"""``vm snapshot``: snapshots of VMs."""

from __future__ import annotations

import uuid
from collections.abc import Awaitable, Callable, Mapping, Sequence
from contextlib import suppress
from typing import Annotated

import typer

from cluster.api.operations.rows import Row
from cluster.api.worlds.remote import RemoteConnection
from cluster.cli.terminal import output, submission, tables
from cluster.cli.terminal.client import ask
from cluster.cli.terminal.columns import Column
from cluster.cli.terminal.options import DatacenterName, Json
from cluster.cli.terminal.submission import (
    Send,
    SubmissionOutcome,
    SubmitOptions,
    submits_tasks,
)
from cluster.cli.terminal.task_lines import task_lines, took
from cluster.rpc.v1 import snapshots_pb2 as pb
from cluster.rpc.v1 import vrm_pb2 as vrm
from cluster.rpc.v1.snapshots_pb2_grpc import VmSnapshotsStub
from fusion.errors import FusionError
from fusion.units import format_count, format_duration, format_size

snapshots = typer.Typer(help="Snapshots of VMs.", no_args_is_help=True)

Vm = Annotated[str, typer.Argument(metavar="VM", help="Name or id.")]
Name = Annotated[str, typer.Argument(metavar="NAME", help="Name of the snapshot.")]

#: Before the name of a snapshot in the list, for each one above it.
INDENT = "  "

#: Returns the method of the VRM for an order.
_Method = Callable[[VmSnapshotsStub], Callable[..., Awaitable[vrm.Task]]]


@snapshots.command("create")
@submits_tasks
def create_snapshot(
    vm: Vm,
    name: Name,
    options: SubmitOptions,
    memory: Annotated[
        bool, typer.Option("--memory", help="With the memory of the VM, which has to run.")
    ] = False,
    consistent: Annotated[
        bool, typer.Option("--consistent", help="Let the guest write unwritten data first.")
    ] = False,
) -> None:
    """Take a snapshot of a running or stopped VM."""

    async def note(client: RemoteConnection) -> None:
        if consistent and memory:
            output.note("--consistent was ignored: the snapshot has the memory of the guest")
        elif consistent:
            rows = (await _listed(client, vm)).snapshots
            if any(row.name == name and not row.consistent for row in rows):
                output.note("--consistent was ignored: the VM is off, with nothing in its memory")

    order = pb.SnapshotOrder(name=name, memory=memory, consistent=consistent)
    _order(
        lambda stub: stub.CreateSnapshot, vm, order, f"snapshot {name} taken", options, note=note
    )


@snapshots.command("restore")
@submits_tasks
def restore_snapshot(
    vm: Vm,
    name: Name,
    options: SubmitOptions,
    without_memory: Annotated[
        bool, typer.Option("--without-memory", help="Leave the memory; the next start boots.")
    ] = False,
) -> None:
    """Return a VM to a snapshot; what it has written since is undone.

    With memory the VM runs on from that instant. Otherwise it has to be stopped.
    """
    order = pb.SnapshotOrder(name=name, without_memory=without_memory)
    _order(lambda stub: stub.RestoreSnapshot, vm, order, f"returned to snapshot {name}", options)


@snapshots.command("delete")
@submits_tasks
def delete_snapshot(vm: Vm, name: Name, options: SubmitOptions) -> None:
    """Delete a snapshot; the VM and its other snapshots stay as they are."""
    order = pb.SnapshotOrder(name=name)
    _order(lambda stub: stub.DeleteSnapshot, vm, order, f"snapshot {name} deleted", options)


@snapshots.command("list")
def list_snapshots(vm: Vm, datacenter: DatacenterName = None, json: Json = False) -> None:
    """List the snapshots of a VM, each below the one that it came from."""
    found = ask(datacenter, lambda client: _listed(client, vm)).snapshots
    if json:
        name_of = {snapshot.number: snapshot.name for snapshot in found}
        output.document({"snapshots": [_row(each, name_of) for each in found]})
        return
    tree = _tree(found)
    rows = [snapshot for _, snapshot in tree]
    columns = [
        Column("SNAPSHOT", [f"{INDENT * depth}{snapshot.name}" for depth, snapshot in tree]),
        Column("VM", ["is here" if row.current else "" for row in rows]),
        Column("STATE", [_state(row) for row in rows]),
        Column("MEMORY", ["yes" if row.memory else "-" for row in rows], dispensable=1),
        Column("TAKEN AT", [format_duration(row.taken_s) for row in rows], right=True),
        Column("SIZE", [_size(_stored_bytes(row)) for row in rows], right=True),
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
                counts[vm] = len((await _listed(client, vm)).snapshots)
        return counts

    found = {vm: count for vm, count in ask(datacenter, question).items() if count}
    if found:
        named = ", ".join(f"{vm} ({format_count(n, 'snapshot')})" for vm, n in found.items())
        typer.confirm(f"Delete with all snapshots: {named}?", abort=True, err=True)


async def _listed(client: RemoteConnection, vm: str) -> pb.ListVmSnapshotsReply:
    stub = VmSnapshotsStub(client.channel)
    return await client.call(stub.ListVmSnapshots, pb.ListVmSnapshotsRequest(vm=vm))


def _tree(found: Sequence[pb.VmSnapshot]) -> list[tuple[int, pb.VmSnapshot]]:
    """Return snapshots with their depths, each directly before its descendants."""
    numbers = {snapshot.number for snapshot in found}
    children: dict[int, list[pb.VmSnapshot]] = {}
    for snapshot in found:
        parent = snapshot.parent if snapshot.parent in numbers else 0
        children.setdefault(parent, []).append(snapshot)
    tree = []
    waiting = [(0, root) for root in reversed(children.get(0, []))]
    while waiting:
        depth, snapshot = waiting.pop()
        tree.append((depth, snapshot))
        waiting += [(depth + 1, child) for child in reversed(children.get(snapshot.number, []))]
    return tree


def _row(snapshot: pb.VmSnapshot, name_of: Mapping[int, str]) -> Row:
    """Return a snapshot as ``--json`` prints it; a size that is not known is null."""
    return {
        "name": snapshot.name,
        "state": _state(snapshot),
        "taken_s": snapshot.taken_s,
        "stored_bytes": _stored_bytes(snapshot),
        "parent": name_of.get(snapshot.parent),
        "memory": snapshot.memory,
        "consistent": snapshot.consistent,
        "current": snapshot.current,
    }


def _state(snapshot: pb.VmSnapshot) -> str:
    return pb.SnapshotState.Name(snapshot.state).removeprefix("SNAPSHOT_STATE_").lower()


def _stored_bytes(snapshot: pb.VmSnapshot) -> int | None:
    return snapshot.stored_bytes if snapshot.HasField("stored_bytes") else None


def _size(size_bytes: int | None) -> str:
    return "-" if size_bytes is None else format_size(size_bytes)


async def _no_note(_: RemoteConnection) -> None:
    """Print nothing."""


def _order(
    method: _Method,
    vm: str,
    order: pb.SnapshotOrder,
    done: str,
    options: SubmitOptions,
    *,
    note: Callable[[RemoteConnection], Awaitable[None]] = _no_note,
) -> None:
    """Send ``order`` for ``vm``; ``note`` is called once it has been accepted."""

    def sender(client: RemoteConnection) -> Send:
        async def send(vm: str) -> vrm.Task:
            order.request_id, order.vm = uuid.uuid4().hex, vm
            task = await client.call(method(VmSnapshotsStub(client.channel)), order)
            await note(client)
            return task

        return send

    async def describe(_: RemoteConnection, outcome: SubmissionOutcome) -> list[str]:
        return task_lines(outcome, lambda task: f"{done} in {took(task)}")

    submission.submit("vm", [vm], sender, describe, options)
