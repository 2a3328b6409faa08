"""``client``: clients of VMs, with the requests that were answered, failed or lost."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Annotated

import typer

from cluster.api.operations import clients as operations
from cluster.api.operations.rows import Row
from cluster.api.worlds.silence import find_living
from cluster.cli.terminal import output, tables
from cluster.cli.terminal.client import ask_parties
from cluster.cli.terminal.columns import Column
from cluster.cli.terminal.file_hints import needs_key
from cluster.cli.terminal.options import DatacenterName, Json
from cluster.cli.terminal.unsent import unsent_columns
from fusion.units import format_duration

clients = typer.Typer(
    help="Emulated clients that measure downtime and data loss.", no_args_is_help=True
)


@clients.callback()
def _group() -> None:
    """Keep ``list`` a subcommand, since typer would merge a single one into its group."""


@clients.command("list")
def list_clients(
    verify: Annotated[
        bool,
        typer.Option(
            "--verify",
            help="Also check for data loss: count acknowledged entries that the VMs no longer "
            "have.",
        ),
    ] = False,
    datacenter: DatacenterName = None,
    json: Json = False,
) -> None:
    """List clients with their response times and longest gap without a response."""
    rows = ask_parties(
        find_living(datacenter), lambda it: operations.list_clients(it, verify=verify)
    )
    if json:
        output.document({"clients": rows})
    else:
        tables.show(
            output.console(), _columns(rows), f"There are no clients; {needs_key('clients')}."
        )
        if any("summed" in row for row in rows):
            output.note(
                "Older requests are aggregated; their latencies have three significant digits."
            )
    for row in rows if verify else ():
        _warn_of_losses(row)


def _warn_of_losses(row: Row) -> None:
    server = f"{'guest cluster' if 'guest_cluster' in row else 'VM'} {row['vm']}"
    if "memory_only" in row:
        output.warning(
            f"the array for {server} did not respond, so client {row['name']}'s entries were only "
            "checked against guest memory"
        )
    if row["lost"] is None:
        output.warning(f"the entries that client {row['name']} wrote to {server} could not be read")
    elif row["lost_durable"]:
        output.warning(
            f"{server} lost {row['lost_durable']} entries from client {row['name']} after "
            "acknowledging them as written to disk"
        )


def _columns(rows: Sequence[Row]) -> list[Column]:
    return [
        Column("CLIENT", [row["name"] for row in rows]),
        Column("VM", [row["vm"] for row in rows]),
        Column("DURABILITY", [row["durability"] for row in rows], dispensable=2),
        Column("REQUESTS", [str(row["requests"]) for row in rows], right=True, dispensable=3),
        Column("ANSWERED", [str(row["answered"]) for row in rows], right=True),
        Column("FAILED", [str(row["failed"]) for row in rows], right=True),
        *unsent_columns(rows),
        Column("P50", [_latency(row["latency_p50_s"]) for row in rows], right=True, dispensable=2),
        Column("P99", [_latency(row["latency_p99_s"]) for row in rows], right=True, dispensable=1),
        Column("LONGEST GAP", [_gap(row["longest_gap_s"]) for row in rows], right=True),
        Column("LOST", [_lost(row) for row in rows], right=True),
    ]


def _latency(latency_s: float | None) -> str:
    if latency_s is None:
        return "-"
    return f"{1000 * latency_s:.1f}ms" if latency_s < 0.9995 else format_duration(latency_s)


def _gap(gap_s: float | None) -> str:
    return "-" if gap_s is None else format_duration(gap_s)


def _lost(row: Row) -> str:
    return "-" if row["lost"] is None else str(row["lost"])
