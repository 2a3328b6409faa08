"""``volume snapshot``: snapshots of single volumes."""

from __future__ import annotations

from functools import partial
from typing import Annotated

import typer

from cluster.api.operations import volumes as operations
from cluster.cli.resources.volume_orders import Volume, submit_order
from cluster.cli.terminal import output, tables
from cluster.cli.terminal.client import ask
from cluster.cli.terminal.columns import Column
from cluster.cli.terminal.options import DatacenterName, Json
from cluster.cli.terminal.submission import SubmitOptions, submits_tasks
from fusion.units import format_duration, format_size

snapshots = typer.Typer(
    help="Create, list and delete snapshots of individual volumes.", no_args_is_help=True
)

Name = Annotated[str, typer.Argument(metavar="NAME", help="Name of the snapshot.")]


@snapshots.command("create")
@submits_tasks
def create_snapshot(volume: Volume, name: Name, options: SubmitOptions) -> None:
    """Take a snapshot of a volume, attached or not."""
    order = partial(operations.create_volume_snapshot, name=name)
    done = f"snapshot {name} taken"
    submit_order(volume, order, done, options)


@snapshots.command("delete")
@submits_tasks
def delete_snapshot(volume: Volume, name: Name, options: SubmitOptions) -> None:
    """Delete a snapshot; the volume and its other snapshots are not affected."""
    order = partial(operations.delete_volume_snapshot, name=name)
    done = f"snapshot {name} deleted"
    submit_order(volume, order, done, options)


@snapshots.command("list")
def list_snapshots(
    volume: Annotated[
        str,
        typer.Argument(metavar="[VOLUME]", help="Name or ID of the volume; default: all volumes."),
    ] = "",
    datacenter: DatacenterName = None,
    json: Json = False,
) -> None:
    """List snapshots of individual volumes, oldest first."""
    rows = ask(datacenter, lambda client: operations.list_volume_snapshots(client, volume))
    if json:
        output.document({"snapshots": rows})
        return
    columns = [
        Column("VOLUME", [row["volume_name"] or row["volume"] for row in rows]),
        Column("SNAPSHOT", [row["name"] for row in rows]),
        Column("STATE", [row["state"] for row in rows]),
        Column("TAKEN AT", [format_duration(row["taken_s"]) for row in rows], right=True),
        Column("SIZE", [_size(row["stored_bytes"]) for row in rows], right=True),
    ]
    owner = f"Volume {volume} has" if volume else "Volumes have"
    tables.show(output.console(), columns, f"{owner} no volume-level snapshots.")


def _size(size_bytes: int | None) -> str:
    return "-" if size_bytes is None else format_size(size_bytes)
