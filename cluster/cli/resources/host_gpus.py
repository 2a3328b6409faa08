"""``host gpus``: GPUs of hosts, and what each VM gets of them."""

from __future__ import annotations

from typing import Annotated

import typer

from cluster.api.operations.host_gpus import list_gpus
from cluster.api.operations.rows import Row
from cluster.cli.terminal import output, tables
from cluster.cli.terminal.client import ask
from cluster.cli.terminal.columns import Column
from cluster.cli.terminal.file_hints import needs_key
from cluster.cli.terminal.options import DatacenterName, Json


def show_gpus(
    name: Annotated[
        str,
        typer.Argument(metavar="[HOST]", help="Name of the host; default: all hosts with GPUs."),
    ] = "",
    datacenter: DatacenterName = None,
    json: Json = False,
) -> None:
    """Show host GPUs, the VMs using them, and each VM's share.

    Example: fusion host gpus cna-01
    """
    rows = ask(datacenter, lambda client: list_gpus(client, name))
    if json:
        output.document({"hosts": rows})
        return
    lines = [(row, user) for row in rows for user in row["users"] or [None]]
    columns = [
        Column("HOST", [row["host"] for row, _ in lines]),
        Column("GPUS", [_gpus(row) for row, _ in lines]),
        Column("VM", [user["vm"] if user else "-" for _, user in lines]),
        Column("DEMAND", [_percent(user, "wanted_percent") for _, user in lines], right=True),
        Column("USED", [_percent(user, "used_percent") for _, user in lines], right=True),
    ]
    tables.show(output.console(), columns, f"There are no GPUs; {needs_key('gpus', 'a host')}.")


def _gpus(row: Row) -> str:
    if row["model"] is None:
        return "not configured"
    return f"{row['model']}: {row['passthrough']} passthrough, {row['shared']} shared"


def _percent(user: Row | None, key: str) -> str:
    if user is None:
        return "-"
    return f"{user[key]:.0f} %" if user["shared"] else "one GPU"
