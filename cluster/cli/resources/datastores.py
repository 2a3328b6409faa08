"""``datastore``: space for volumes, on arrays or on the disks of hosts."""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial
from typing import Annotated

import typer

from cluster.api.operations import datastores as operations
from cluster.api.operations.rows import Row
from cluster.cli.terminal import output, tables
from cluster.cli.terminal.client import ask
from cluster.cli.terminal.columns import Column
from cluster.cli.terminal.options import DatacenterName, Json
from cluster.cli.terminal.submission import SubmitOptions, submits_tasks
from cluster.cli.terminal.task_lines import submit_timed
from cluster.rpc.pools import condition_phrase
from fusion.units import format_size

datastores = typer.Typer(help="List, create, expand and evacuate datastores.", no_args_is_help=True)

Datastore = Annotated[str, typer.Argument(metavar="DATASTORE", help="Name of the datastore.")]
Devices = Annotated[
    list[str] | None,
    typer.Option(
        "--device", metavar="DEVICE", help="Free array device (LUN) to use; can be repeated."
    ),
]
To = Annotated[
    list[str] | None,
    typer.Option(
        "--to",
        metavar="DATASTORE",
        help="Move volumes only to this datastore; can be repeated. Default: any.",
    ),
]


@datastores.command("list")
def list_datastores(datacenter: DatacenterName = None, json: Json = False) -> None:
    """List datastores with their space usage, and pools with their health and rebuild status."""
    rows = ask(datacenter, operations.list_datastores)
    if json:
        output.document({"datastores": rows})
    else:
        tables.show(output.console(), _columns(rows), "There are no datastores.")
        for row in rows:
            if row["reason"]:
                output.sentence(f"{row['name']}: {row['reason']}")


@datastores.command("devices")
def list_devices(datacenter: DatacenterName = None, json: Json = False) -> None:
    """List array devices (LUNs) and the datastores that use them."""
    rows = ask(datacenter, operations.list_devices)
    if json:
        output.document({"devices": rows})
        return
    columns = [
        Column("DEVICE", [row["name"] for row in rows]),
        Column("ARRAY", [row["array"] for row in rows]),
        Column("SIZE", [format_size(row["size_bytes"]) for row in rows], right=True),
        Column("DATASTORE", [row["datastore"] or "(free)" for row in rows]),
    ]
    none = (
        "The datacenter file doesn't list any devices; use --size to create and expand datastores."
    )
    tables.show(output.console(), columns, none)


@datastores.command("create")
@submits_tasks
def create_datastore(
    name: Datastore,
    options: SubmitOptions,
    devices: Devices = None,
    size: Annotated[
        str,
        typer.Option(
            "--size", help="Capacity, such as 2TiB; an alternative to --device.", metavar="SIZE"
        ),
    ] = "",
    array: Annotated[
        str,
        typer.Option(
            "--array",
            help="Storage array; needed only if there is more than one candidate.",
            metavar="ARRAY",
        ),
    ] = "",
) -> None:
    """Create a datastore from free devices on one array."""
    space = operations.space_of(devices or [], size or None)
    order = partial(operations.create_datastore, space=space, array=array)
    submit_timed("datastore", [name], order, "created in", options)


@datastores.command("expand")
@submits_tasks
def expand_datastore(
    name: Datastore,
    options: SubmitOptions,
    devices: Devices = None,
    size: Annotated[
        str,
        typer.Option(
            "--size",
            help="New capacity, such as 3TiB; this grows the datastore's last device.",
            metavar="SIZE",
        ),
    ] = "",
) -> None:
    """Expand a datastore while it is in use; VMs that were waiting for space resume."""
    space = operations.space_of(devices or [], size or None)
    order = partial(operations.expand_datastore, space=space)
    submit_timed("datastore", [name], order, "expanded in", options)


@datastores.command("evacuate")
@submits_tasks
def evacuate_datastore(
    name: Datastore,
    options: SubmitOptions,
    to: To = None,
) -> None:
    """Move all volumes off a datastore without stopping their VMs, and block new volumes.

    This is maintenance mode for a datastore; use 'fusion datastore reopen' to exit it.
    """
    order = partial(operations.evacuate_datastore, to=to or ())
    submit_timed("datastore", [name], order, "evacuated in", options)


@datastores.command("reopen")
@submits_tasks
def reopen_datastore(name: Datastore, options: SubmitOptions) -> None:
    """Allow new volumes on a datastore again after an evacuation."""
    submit_timed("datastore", [name], operations.reopen_datastore, "reopened in", options)


@datastores.command("delete")
@submits_tasks
def delete_datastore(name: Datastore, options: SubmitOptions) -> None:
    """Delete an empty datastore and release its devices."""
    submit_timed("datastore", [name], operations.delete_datastore, "deleted in", options)


def _columns(rows: Sequence[Row]) -> list[Column]:
    columns = [
        Column("DATASTORE", [row["name"] for row in rows]),
        *_state_columns(rows),
        Column("VOLUMES", [str(row["volumes"]) for row in rows], right=True),
        Column("CAPACITY", [format_size(row["capacity_bytes"]) for row in rows], right=True),
        Column("USED", [_share(row, "allocated_bytes") for row in rows], right=True),
        Column("PROVISIONED", [_share(row, "provisioned_bytes") for row in rows], right=True),
    ]
    if any(row["swap_bytes"] for row in rows):
        columns.append(Column("SWAP", [format_size(row["swap_bytes"]) for row in rows], right=True))
    if any(row["devices"] for row in rows):
        devices = [",".join(row["devices"]) or "-" for row in rows]
        columns.append(Column("DEVICES", devices, dispensable=1))
    if not all(row["admits_volumes"] for row in rows):
        columns.append(
            Column("NEW VOLUMES", ["yes" if row["admits_volumes"] else "no" for row in rows])
        )
    return columns


def _state_columns(rows: Sequence[Row]) -> list[Column]:
    if not any(row["hosts"] for row in rows):
        return [
            Column("ARRAY", [row["array"] for row in rows]),
            Column("REACHABLE", ["yes" if row["reachable"] else "no" for row in rows]),
        ]
    kinds = [row["kind"] if row["hosts"] else f"array {row['array']}" for row in rows]
    conditions = [
        condition_phrase(row["condition"] or "unreachable", row["rebuild"], row["rebuild_progress"])
        for row in rows
    ]
    return [Column("KIND", kinds, dispensable=1), Column("CONDITION", conditions)]


def _share(row: Row, figure: str) -> str:
    capacity_bytes = row["capacity_bytes"]
    return f"{100 * row[figure] / capacity_bytes:.0f} %" if capacity_bytes else "-"
