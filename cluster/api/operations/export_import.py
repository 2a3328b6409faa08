"""VMs as files, to move them between datacenters."""

from __future__ import annotations

import asyncio
import os
from collections.abc import AsyncIterator, Callable, Iterable, Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from typing import TYPE_CHECKING, BinaryIO

import grpc

from cluster.api import values
from cluster.api.connection import Connection
from cluster.api.operations.arguments import several
from cluster.api.operations.rows import Row
from cluster.files.output_files import title_of
from cluster.rpc.streams import closing_call
from cluster.rpc.v1 import transfers_pb2 as pb
from cluster.rpc.v1 import vrm_pb2 as vrm
from cluster.rpc.v1.transfers_pb2_grpc import VmTransfersStub
from fusion.errors import FusionError, InvalidInput

if TYPE_CHECKING:
    from cluster.files.vm_export import ExportFile

#: Word for a VM that is no longer pinned to a host.
ANY_HOST = "any"

#: Names to use here: one name for all, ``OLD=NAME`` strings, or a dictionary keyed by the names in
#: the file.
Renaming = str | Iterable[str] | Mapping[str, str]

#: Gets a progress in per cent.
type Progress = Callable[[int], None]


async def export_vm(
    connection: Connection,
    vm: str,
    stream: BinaryIO,
    made_s: float,
    *,
    memory: bool = False,
    progress: Progress = lambda _: None,
) -> Row:
    """Write a VM to ``stream``, dated ``made_s`` by the wall clock; return facts about it."""
    from cluster.files.vm_export import ExportWriter

    request = pb.ExportVmRequest(
        request_id=connection.request_id(), vm=vm, memory=values.switch(memory, "--memory")
    )
    writer, last = ExportWriter(stream, made_s), pb.TransferPiece()
    task = vrm.Task(entity_name=vm)
    with _failures(connection):
        call = VmTransfersStub(connection.channel).ExportVm(request)
        async with closing_call(call):
            async for last in call:
                if last.HasField("task"):
                    task = last.task
                writer.write(last)
                progress(last.progress_percent)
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


def export_row(file: Path, facts: Row) -> Row:
    """Return the result of ``export_vm`` with its file."""
    return {"file": os.fsencode(file).decode(errors="backslashreplace"), **facts}


def import_settings(
    name: str = "",
    *,
    cluster: str = "",
    datastore: Renaming | None = None,
    network: Renaming | None = None,
    port_group: Renaming | None = None,
    security_group: Renaming | None = None,
    host: str | None = None,
    new_addresses: bool = False,
) -> pb.ImportOrder:
    """Return what is to differ from the file, for ``import_vm``. Raises ``InvalidInput``."""
    return pb.ImportOrder(
        name=name,
        cluster=cluster,
        datastores=_mappings(datastore, "--datastore"),
        networks=_mappings(network, "--network"),
        port_groups=_mappings(port_group, "--port-group"),
        security_groups=_mappings(security_group, "--security-group"),
        pinned_to="" if host == ANY_HOST else host,
        new_addresses=values.switch(new_addresses, "--new-addresses"),
    )


async def import_vm(
    connection: Connection,
    exported: ExportFile,
    settings: pb.ImportOrder,
    progress: Progress = lambda _: None,
) -> vrm.Task:
    """Make a VM from a file, and return the task, which has ended."""
    order = pb.ImportOrder(
        request_id=connection.request_id(), vm=exported.vm, totals=exported.totals
    )
    order.MergeFrom(settings)
    total_bytes = sum(order.totals.stored_bytes) + order.totals.memory_bytes
    damage: list[FusionError] = []

    async def pieces() -> AsyncIterator[pb.TransferPiece]:
        sent_bytes = 0
        yield pb.TransferPiece(order=order)
        try:
            for piece in exported.pieces():
                yield piece
                sent_bytes += piece.memory.stored_bytes
                sent_bytes += sum(block.size_bytes for block in piece.blocks.blocks)
                progress(100 * sent_bytes // max(total_bytes, 1))
        except FusionError as problem:  # gRPC would only log it
            damage.append(problem)
            raise

    try:
        with _failures(connection):
            task: vrm.Task = await VmTransfersStub(connection.channel).ImportVm(pieces())
    except FusionError, asyncio.CancelledError:
        if damage:
            raise damage[0] from None
        raise
    return task


def _mappings(given: Renaming | None, option: str) -> list[pb.NameMapping]:
    if isinstance(given, Mapping):
        return [
            pb.NameMapping(exported=values.text(old, option), here=values.text(new, option))
            for old, new in given.items()
        ]
    found = []
    for each in [] if given is None else several(given):
        exported, separator, here = (each if isinstance(each, str) else "").rpartition("=")
        if not here or (separator and not exported):
            raise InvalidInput(f"{each!r}: expected NAME or OLD=NAME")
        found.append(pb.NameMapping(exported=exported, here=here))
    return found


@contextmanager
def opened_export(file: Path) -> Iterator[ExportFile]:
    """Yield the content of a file that was checked as a whole. Raises ``InvalidInput``."""
    from cluster.files.vm_export import ExportFile

    title = title_of(file)
    try:
        if file.is_dir():
            raise InvalidInput(f"{title} is a folder; specify a VM export file")
        stream = file.open("rb")
    except OSError as error:
        raise InvalidInput(f"{title} cannot be read: {error.strerror}") from error
    with stream:
        if not stream.seekable():
            raise InvalidInput(
                f"{title} is not a regular file; save it to a file first, because the whole "
                "export is checked before anything is created"
            )
        yield ExportFile(stream, title)


@contextmanager
def _failures(connection: Connection) -> Iterator[None]:
    """Convert a failed call to an error for operators."""
    try:
        yield
    except grpc.aio.AioRpcError as failure:
        if failure.code() is grpc.StatusCode.ABORTED:
            raise FusionError(failure.details()) from None
        raise connection.error_of(failure) from None
