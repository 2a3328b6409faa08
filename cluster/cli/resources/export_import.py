"""``vm export`` and ``vm import``: VMs as files, to move them between datacenters."""

from __future__ import annotations

import asyncio
import os
import time
import uuid
from collections.abc import AsyncIterator, Callable, Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, BinaryIO

import grpc
import typer

from cluster.api.operations.rows import Row
from cluster.api.operations.tasks import task_row
from cluster.api.worlds.remote import RemoteConnection, connect
from cluster.cli.resources.vms import Vm
from cluster.cli.terminal import output, submission
from cluster.cli.terminal.options import DatacenterName, Json
from cluster.cli.terminal.submission import SubmissionOutcome
from cluster.files.output_files import STANDARD_OUTPUT, title_of, whole_file
from cluster.rpc.v1 import transfers_pb2 as pb
from cluster.rpc.v1 import vrm_pb2 as vrm
from cluster.rpc.v1.transfers_pb2_grpc import VmTransfersStub
from fusion.errors import FusionError, InvalidInput
from fusion.units import format_duration, format_size

if TYPE_CHECKING:
    from cluster.cli.terminal.task_progress import TaskProgress

vm_transfers = typer.Typer()

#: Word for a VM that is no longer pinned to a host.
ANY_HOST = "any"

#: Shows a progress in per cent.
_Show = Callable[[int], None]

Mappings = list[str] | None


def _mapping(option: str, noun: str) -> typer.models.OptionInfo:
    """Return an option that replaces names in the file."""
    text = f"{noun} to use here: NAME for all, or OLD=NAME for one in the file; repeatable."
    made: typer.models.OptionInfo = typer.Option(option, metavar="[OLD=]NAME", help=text)
    return made


@vm_transfers.command("export")
def export_vm(
    vm: Vm,
    file: Annotated[
        Path, typer.Argument(metavar="FILE", help="File to write; - for standard output.")
    ],
    *,
    memory: Annotated[
        bool,
        typer.Option("--memory", help="Include the memory of a running or hibernated VM."),
    ] = False,
    force: Annotated[bool, typer.Option("--force", help="Replace an existing file.")] = False,
    datacenter: DatacenterName = None,
    json: Json = False,
) -> None:
    """Write a VM to a file, with the content of its disks; it runs on meanwhile."""
    if json and str(file) == STANDARD_OUTPUT:
        raise InvalidInput("--json: standard output gets the VM; leave out --json, or name a file")
    with whole_file(file, force=force) as stream:
        facts = asyncio.run(_export(vm, memory, stream, datacenter))
    if json:
        shown = os.fsencode(file).decode(errors="backslashreplace")
        output.document({"file": shown, **facts})
        return
    text = (
        f"{facts['vm']}: exported {'with its memory ' if memory else ''}to {title_of(file)}, "
        f"{format_size(facts['size_bytes'])}"
    )
    if str(file) == STANDARD_OUTPUT:
        output.note(text)
    else:
        print(text)


async def _export(vm: str, memory: bool, stream: BinaryIO, datacenter: str | None) -> Row:
    """Write ``vm`` to ``stream``; return facts about the export."""
    from cluster.files.vm_export import ExportWriter

    writer, last = ExportWriter(stream, time.time()), pb.TransferPiece()
    task = vrm.Task(kind="vm.export", entity_name=vm)
    async with connect(datacenter) as client:
        request = pb.ExportVmRequest(request_id=uuid.uuid4().hex, vm=vm, memory=memory)
        with _progress(task) as show, _failures(client):
            async for last in VmTransfersStub(client.channel).ExportVm(request):
                if last.HasField("task"):
                    task.CopyFrom(last.task)
                writer.write(last)
                show(last.progress_percent)
    totals = last.end
    return {
        "vm": task.entity_name,
        "task": task.id,
        "memory": memory,
        "size_bytes": writer.size_bytes,
        "disks": [
            {"blocks": blocks, "stored_bytes": stored_bytes}
            for blocks, stored_bytes in zip(totals.blocks, totals.stored_bytes, strict=True)
        ],
    }


@vm_transfers.command("import")
def import_vm(
    file: Annotated[Path, typer.Argument(metavar="FILE", help="File of an exported VM.")],
    name: Annotated[
        str, typer.Argument(metavar="[NAME]", help="Name of the new VM; default: as in the file.")
    ] = "",
    *,
    cluster: Annotated[
        str, typer.Option("--cluster", "-c", metavar="NAME", help="Cluster for the VM.")
    ] = "",
    datastore: Annotated[Mappings, _mapping("--datastore", "Datastore")] = None,
    network: Annotated[Mappings, _mapping("--network", "Network")] = None,
    port_group: Annotated[Mappings, _mapping("--port-group", "Port group")] = None,
    security_group: Annotated[Mappings, _mapping("--security-group", "Security group")] = None,
    host: Annotated[
        str | None,
        typer.Option(metavar="NAME", help=f"Host for a VM that is pinned to one, or {ANY_HOST}."),
    ] = None,
    new_addresses: Annotated[
        bool, typer.Option("--new-addresses", help="Give the network cards other addresses.")
    ] = False,
    start: Annotated[bool, typer.Option("--start", help="Start or wake the VM as well.")] = False,
    datacenter: DatacenterName = None,
    json: Json = False,
) -> None:
    """Make a VM from a file; with its memory, it is hibernated, and goes on where it was."""
    order = pb.ImportOrder(
        request_id=uuid.uuid4().hex,
        name=name,
        cluster=cluster,
        datastores=_mappings(datastore),
        networks=_mappings(network),
        port_groups=_mappings(port_group),
        security_groups=_mappings(security_group),
        new_addresses=new_addresses,
    )
    if host is not None:
        order.pinned_to = "" if host == ANY_HOST else host
    with _opened(file) as stream:
        tasks = asyncio.run(_import(order, stream, title_of(file), datacenter, start=start))
    outcome = SubmissionOutcome("vm", list(tasks))
    imported = tasks[0]
    if not json:
        took = format_duration(max(0.0, imported.ended_s - imported.started_s))
        print(f"{imported.entity_name}: imported as {imported.entity} in {took}")
    outcome.check()
    if json:
        output.document({"vm": imported.entity_name, "tasks": [task_row(task) for task in tasks]})


async def _import(
    order: pb.ImportOrder, stream: BinaryIO, title: str, datacenter: str | None, *, start: bool
) -> Sequence[vrm.Task]:
    """Check the whole file, then send it; return the tasks."""
    from cluster.files.vm_export import ExportFile

    exported = ExportFile(stream, title)
    order.vm.CopyFrom(exported.vm)
    order.totals.CopyFrom(exported.totals)
    total_bytes = sum(order.totals.stored_bytes) + order.totals.memory_bytes
    shown = vrm.Task(kind="vm.import", entity_name=order.name or order.vm.spec.name)
    damage: list[FusionError] = []
    async with connect(datacenter) as client:
        with _progress(shown) as show:

            async def pieces() -> AsyncIterator[pb.TransferPiece]:
                sent_bytes = 0
                yield pb.TransferPiece(order=order)
                try:
                    for piece in exported.pieces():
                        yield piece
                        sent_bytes += piece.memory.stored_bytes
                        sent_bytes += sum(block.size_bytes for block in piece.blocks.blocks)
                        show(100 * sent_bytes // max(total_bytes, 1))
                except FusionError as problem:  # gRPC would only log it
                    damage.append(problem)
                    raise

            try:
                with _failures(client):
                    imported = await VmTransfersStub(client.channel).ImportVm(pieces())
            except (FusionError, asyncio.CancelledError):
                if damage:
                    raise damage[0] from None
                raise
        if not start:
            return [imported]
        started = await client.change_vm_state("start", imported.entity)
        return [imported, *await submission.watch(client, [started])]


def _mappings(given: Mappings) -> Iterator[pb.NameMapping]:
    for each in given or ():
        exported, separator, here = each.rpartition("=")
        if not here or (separator and not exported):
            raise InvalidInput(f"{each!r}: write NAME, or OLD=NAME")
        yield pb.NameMapping(exported=exported, here=here)


@contextmanager
def _opened(file: Path) -> Iterator[BinaryIO]:
    title = title_of(file)
    try:
        if file.is_dir():
            raise InvalidInput(f"{title} is a folder; name the file of an exported VM")
        stream = file.open("rb")
    except OSError as error:
        raise InvalidInput(f"{title} cannot be read: {error.strerror}") from error
    with stream:
        if not stream.seekable():
            raise InvalidInput(
                f"{title} is no ordinary file; save it first, since it is checked as a whole "
                "before anything is created"
            )
        yield stream


@contextmanager
def _failures(client: RemoteConnection) -> Iterator[None]:
    """Convert a failed call to an error for operators."""
    try:
        yield
    except grpc.aio.AioRpcError as failure:
        if failure.code() is grpc.StatusCode.ABORTED:
            raise FusionError(failure.details()) from failure
        raise client.error_of(failure) from failure


@contextmanager
def _progress(task: vrm.Task) -> Iterator[_Show]:
    """Yield a function that shows the progress of ``task`` on a terminal, in per cent."""
    console = output.error_console()
    if not output.watched(console):
        yield lambda percent: None
        return
    from cluster.cli.terminal.task_progress import TaskProgress

    with TaskProgress(console, [task]) as bar:
        shown = task.id  # it may get another one
        yield lambda percent: _update(bar, shown, percent)


def _update(bar: TaskProgress, task: str, percent: int) -> None:
    bar.update(vrm.Task(id=task, progress_percent=min(percent, 100)))
