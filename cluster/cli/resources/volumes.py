"""``volume``: virtual disks, which can move between VMs."""

from __future__ import annotations

from functools import partial
from typing import Annotated

import typer

from cluster.api import values
from cluster.api.connection import Connection
from cluster.api.operations import volumes as operations
from cluster.api.operations.rows import Row
from cluster.cli.resources.volume_audit import audit_volumes
from cluster.cli.resources.volume_limits import limit_volume, load_columns, load_volume
from cluster.cli.resources.volume_orders import Volume, submit_order
from cluster.cli.resources.volume_reservations import show_reservation
from cluster.cli.resources.volume_snapshots import snapshots
from cluster.cli.terminal import output, tables
from cluster.cli.terminal.client import ask
from cluster.cli.terminal.columns import Column
from cluster.cli.terminal.options import DatacenterName, Json
from cluster.cli.terminal.submission import SubmitOptions, submits_tasks
from cluster.rpc.v1 import vrm_pb2 as vrm
from fusion.units import format_size

volumes = typer.Typer(
    help="Manage virtual disks: create, attach, resize, migrate, limit.", no_args_is_help=True
)
volumes.add_typer(snapshots, name="snapshot")
volumes.command("reservation")(show_reservation)


@volumes.command("list")
def list_volumes(
    vm: Annotated[
        str, typer.Option("--vm", help="Only show this VM's volumes.", metavar="VM")
    ] = "",
    datacenter: DatacenterName = None,
    json: Json = False,
) -> None:
    """List volumes with their VMs, used space, I/O load and limits."""
    found = ask(datacenter, lambda client: operations.list_volumes(client, vm))
    rows = [operations.volume_row(volume) for volume in found]
    if json:
        output.document({"volumes": rows})
        return
    columns = [
        Column("VOLUME", [row["id"] for row in rows]),
        Column("NAME", [row["name"] or "-" for row in rows]),
        Column("STATE", [row["unserved"] or row["state"] for row in rows]),
        Column("VM", [_place(row) for row in rows]),
        Column("DATASTORE", [row["datastore"] for row in rows]),
        Column("KIND", [_kind(row) for row in rows], dispensable=2),
        Column("SIZE", [format_size(row["size_bytes"]) for row in rows], right=True),
        Column("USED", [_size(row["allocated_bytes"]) for row in rows], right=True),
        *load_columns(found),
    ]
    tables.show(output.console(), columns, "There are no volumes.")


@volumes.command("create")
@submits_tasks
def create_volume(
    options: SubmitOptions,
    words: Annotated[
        list[str] | None,
        typer.Argument(
            metavar="[NAME] [SIZE]",
            help="Optional name, then the size, such as 100GiB. With --from, the default is the "
            "size of the source.",
        ),
    ] = None,
    *,
    source: Annotated[
        str,
        typer.Option(
            "--from",
            metavar="SOURCE",
            help="Copy the data from VOLUME or VOLUME/SNAPSHOT, or from the first disk of a VM or "
            "TEMPLATE.",
        ),
    ] = "",
    datastore: Annotated[
        str,
        typer.Option(
            "--datastore",
            help="Datastore for the volume; default: the source's datastore if there is one, "
            "otherwise the first datastore.",
            metavar="DATASTORE",
        ),
    ] = "",
    thick: Annotated[
        bool,
        typer.Option("--thick", help="Thick provisioning: allocate all space now. Default: thin."),
    ] = False,
    shared: Annotated[
        bool,
        typer.Option(
            "--shared",
            help="Allow several VMs to attach the volume at the same time (multi-writer).",
        ),
    ] = False,
) -> None:
    """Create an unattached volume, either empty or as a copy."""
    name, size = operations.name_and_size(words or [], sized=not source)
    size_bytes = operations.new_size(size, source)

    async def order(client: Connection, _: str) -> vrm.Task:
        return await operations.create_volume(
            client, name, size_bytes, source=source, datastore=datastore, thick=thick, shared=shared
        )

    submit_order(name or "new volume", order, "created", options)


@volumes.command("attach")
@submits_tasks
def attach_volume(
    volume: Volume,
    vm: Annotated[str, typer.Argument(metavar="VM", help="Name or ID of the VM.")],
    options: SubmitOptions,
) -> None:
    """Attach a volume to a running or stopped VM; several VMs can attach a shared volume."""
    order = partial(operations.attach_volume, vm=vm)
    submit_order(volume, order, f"attached to {vm}", options)


@volumes.command("detach")
@submits_tasks
def detach_volume(
    volume: Volume,
    options: SubmitOptions,
    vm: Annotated[
        str,
        typer.Argument(
            metavar="[VM]", help="VM to detach from; needed only if several VMs share the volume."
        ),
    ] = "",
    drop_snapshots: Annotated[
        bool,
        typer.Option(
            "--drop-snapshots",
            help="Detach even if the VM's snapshots include the volume. The volume is removed "
            "from those snapshots, and its earlier states are lost.",
        ),
    ] = False,
) -> None:
    """Detach a volume from a running or stopped VM; the volume keeps its data."""
    order = partial(operations.detach_volume, drop_snapshots=drop_snapshots, vm=vm)
    submit_order(volume, order, "detached", options)


@volumes.command("resize")
@submits_tasks
def resize_volume(
    volume: Volume,
    size: Annotated[
        str,
        typer.Argument(
            metavar="SIZE",
            help="New size, such as 200GiB; it must be larger than the current size.",
        ),
    ],
    options: SubmitOptions,
) -> None:
    """Expand a volume; a running guest sees the new size immediately."""
    order = partial(operations.resize_volume, size_bytes=values.size(size, "SIZE"))
    submit_order(volume, order, f"expanded to {size}", options)


volumes.command("limit")(limit_volume)
volumes.command("load")(load_volume)
volumes.command("audit")(audit_volumes)


@volumes.command("copy")
@submits_tasks
def copy_volume(
    source: Annotated[
        str,
        typer.Argument(
            metavar="SOURCE",
            help="VOLUME or VOLUME/SNAPSHOT to copy, or a VM or TEMPLATE for its first disk.",
        ),
    ],
    volume: Volume,
    options: SubmitOptions,
) -> None:
    """Overwrite an unattached volume with a copy of another volume."""
    order = partial(operations.copy_volume, source=source)
    submit_order(volume, order, f"overwritten with a copy of {source}", options)


@volumes.command("migrate")
@submits_tasks
def migrate_volume(
    volume: Volume,
    datastore: Annotated[str, typer.Argument(metavar="DATASTORE", help="Destination datastore.")],
    options: SubmitOptions,
) -> None:
    """Move a volume to another datastore or array, even while in use (Storage vMotion)."""
    order = partial(operations.migrate_volume, datastore=datastore)
    submit_order(volume, order, f"moved to {datastore}", options)


@volumes.command("delete")
@submits_tasks
def delete_volume(volume: Volume, options: SubmitOptions) -> None:
    """Delete an unattached volume and its data."""
    submit_order(volume, operations.delete_volume, "deleted", options)


def _place(row: Row) -> str:
    places = row["members"] or ([row] if row["vm"] else [])
    return ", ".join(f"{each['vm']} ({each['index']})" for each in places) or "-"


def _kind(row: Row) -> str:
    return f"{row['kind']}, shared" if row["shared"] else row["kind"]


def _size(size_bytes: int | None) -> str:
    return "-" if size_bytes is None else format_size(size_bytes)
