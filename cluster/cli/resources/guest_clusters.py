"""``guest-cluster``: VMs that serve clients from one shared volume, and planned takeovers."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Annotated

import typer

from cluster.api.operations import guest_clusters as operations
from cluster.api.operations.rows import Row
from cluster.cli.terminal import output, tables
from cluster.cli.terminal.client import ask
from cluster.cli.terminal.columns import Column
from cluster.cli.terminal.file_hints import needs_key
from cluster.cli.terminal.options import DatacenterName, Json

guest_clusters = typer.Typer(
    help="Guest failover clusters: VMs that serve clients from a shared volume.",
    no_args_is_help=True,
)


@guest_clusters.command("list")
def list_guest_clusters(datacenter: DatacenterName = None, json: Json = False) -> None:
    """List guest clusters with their member roles and takeovers."""
    rows = ask(datacenter, operations.list_guest_clusters)
    if json:
        output.document({"guest_clusters": rows})
    else:
        nothing = f"There are no guest clusters; {needs_key('guest_clusters')}."
        tables.show(output.console(), _columns(rows), nothing)


@guest_clusters.command("switch")
def switch(
    name: Annotated[
        str, typer.Argument(metavar="GUEST_CLUSTER", help="Name of the guest cluster.")
    ],
    to: Annotated[
        str,
        typer.Option(
            "--to", metavar="VM", help="Standby member to switch to; default: the next one."
        ),
    ] = "",
    datacenter: DatacenterName = None,
    json: Json = False,
) -> None:
    """Switch over to a standby member, and wait until it is active."""
    row = ask(datacenter, lambda client: operations.switch_guest_cluster(client, name, to))
    if json:
        output.document(row)
    else:
        output.sentence(f"{name}: {', '.join(row['active']) or 'no member'} is active")


def _columns(clusters: Sequence[Row]) -> list[Column]:
    rows = [cluster | member for cluster in clusters for member in cluster["members"]]
    return [
        Column("GUEST CLUSTER", [row["name"] for row in rows]),
        Column("MODE", [row["mode"] for row in rows], dispensable=1),
        Column("STATE", [row["state"] for row in rows]),
        Column("TAKEOVERS", [str(row["takeovers"]) for row in rows], right=True),
        Column("VM", [row["vm"] for row in rows]),
        Column("HOST", [row["host"] or "-" for row in rows], dispensable=2),
        Column("ROLE", [row["role"] for row in rows]),
    ]
