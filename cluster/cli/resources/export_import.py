"""``vm export`` and ``vm import``: VMs as files, to move them between datacenters."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, BinaryIO

import typer

from cluster.api.operations import export_import as operations
from cluster.api.operations.export_import import ANY_HOST, Progress
from cluster.api.operations.rows import Row
from cluster.api.operations.tasks import task_row
from cluster.api.operations.vms import start_vm
from cluster.cli.resources.vms import Vm
from cluster.cli.terminal import output, submission
from cluster.cli.terminal.client import connect
from cluster.cli.terminal.options import DatacenterName, Json
from cluster.cli.terminal.submission import SubmissionOutcome
from cluster.files.output_files import STANDARD_OUTPUT, title_of, whole_file
from cluster.rpc.v1 import vrm_pb2 as vrm
from fusion.errors import InvalidInput
from fusion.units import format_duration, format_size

if TYPE_CHECKING:
    from cluster.files.vm_export import ExportFile

vm_transfers = typer.Typer()

Mappings = list[str] | None


def _mapping(option: str, noun: str) -> typer.models.OptionInfo:
    """Return an option that replaces names in the file."""
    text = (
        f"{noun} to use: NAME replaces all those in the file, OLD=NAME just one; can be repeated."
    )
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
    force: Annotated[bool, typer.Option("--force", help="Overwrite FILE if it exists.")] = False,
    datacenter: DatacenterName = None,
    json: Json = False,
) -> None:
    """Export a VM and its disks to a file; the VM keeps running."""
    if json and str(file) == STANDARD_OUTPUT:
        raise InvalidInput(
            "--json: can't be used when exporting to standard output; remove --json, or specify a "
            "file"
        )
    with whole_file(file, force=force) as stream:
        facts = asyncio.run(_export(vm, memory, stream, datacenter))
    if json:
        output.document(operations.export_row(file, facts))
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
    async with connect(datacenter) as client:
        with _progress(vrm.Task(kind="vm.export", entity_name=vm)) as show:
            return await operations.export_vm(
                client, vm, stream, time.time(), memory=memory, progress=show
            )


@vm_transfers.command("import")
def import_vm(
    file: Annotated[
        Path, typer.Argument(metavar="FILE", help="File written by 'fusion vm export'.")
    ],
    name: Annotated[
        str,
        typer.Argument(metavar="[NAME]", help="Name of the new VM; default: the name in the file."),
    ] = "",
    *,
    cluster: Annotated[
        str, typer.Option("--cluster", "-c", metavar="CLUSTER", help="Cluster for the new VM.")
    ] = "",
    datastore: Annotated[Mappings, _mapping("--datastore", "Datastore")] = None,
    network: Annotated[Mappings, _mapping("--network", "Network")] = None,
    port_group: Annotated[Mappings, _mapping("--port-group", "Port group")] = None,
    security_group: Annotated[Mappings, _mapping("--security-group", "Security group")] = None,
    host: Annotated[
        str | None,
        typer.Option(
            metavar="HOST",
            help=f"New host for a VM that is pinned to a host, or '{ANY_HOST}'.",
        ),
    ] = None,
    new_addresses: Annotated[
        bool, typer.Option("--new-addresses", help="Assign new addresses to the NICs.")
    ] = False,
    start: Annotated[bool, typer.Option("--start", help="Also start or wake the VM.")] = False,
    datacenter: DatacenterName = None,
    json: Json = False,
) -> None:
    """Import a VM from an exported file.

    If the file includes memory, the VM is imported in the hibernated state, and resumes where it
    left off when you wake it.
    """
    settings = operations.import_settings(
        name,
        cluster=cluster,
        datastore=datastore,
        network=network,
        port_group=port_group,
        security_group=security_group,
        host=host,
        new_addresses=new_addresses,
    )

    async def session(exported: ExportFile) -> list[vrm.Task]:
        shown = vrm.Task(kind="vm.import", entity_name=name or exported.vm.spec.name)
        async with connect(datacenter) as client:
            with _progress(shown) as show:
                task = await operations.import_vm(client, exported, settings, show)
            if not start:
                return [task]
            return [task, *await submission.watch(client, [await start_vm(client, task.entity)])]

    with operations.opened_export(file) as exported:
        tasks = asyncio.run(session(exported))
    outcome = SubmissionOutcome("vm", tasks)
    imported = tasks[0]
    if not json:
        took = format_duration(max(0.0, imported.ended_s - imported.started_s))
        print(f"{imported.entity_name}: imported as {imported.entity} in {took}")
    outcome.check()
    if json:
        output.document({"vm": imported.entity_name, "tasks": [task_row(task) for task in tasks]})


@contextmanager
def _progress(task: vrm.Task) -> Iterator[Progress]:
    """Yield a function that shows the progress of ``task`` on a terminal, in per cent."""
    console = output.error_console()
    if not output.watched(console):
        yield lambda percent: None
        return
    from cluster.cli.terminal.task_progress import TaskProgress

    with TaskProgress(console, [task]) as bar:
        yield lambda percent: bar.update(vrm.Task(id=task.id, progress_percent=min(percent, 100)))
