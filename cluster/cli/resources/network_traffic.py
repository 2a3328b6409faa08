"""``net traffic``: requests between VMs, with their answers and gaps."""

from __future__ import annotations

from typing import Annotated

import typer

from cluster.api.operations import network_traffic as operations
from cluster.api.operations.rows import Row
from cluster.cli.terminal import output, tables
from cluster.cli.terminal.client import ask
from cluster.cli.terminal.columns import Column
from cluster.cli.terminal.options import DatacenterName, Json
from cluster.cli.terminal.unsent import unsent_columns
from fusion.units import format_duration


def add_to(net: typer.Typer) -> None:
    """Add the commands to ``net``."""
    net.command("traffic")(traffic)


def traffic(
    name: Annotated[
        str,
        typer.Argument(
            metavar="[NAME]",
            help="Only show traffic for this VM, or for this entry under 'traffic' in the "
            "datacenter file.",
        ),
    ] = "",
    datacenter: DatacenterName = None,
    json: Json = False,
) -> None:
    """List traffic between VMs: responses, lost requests, latency and the longest gap.

    --json also lists every gap longer than the request interval plus the timeout.
    """
    rows = ask(datacenter, lambda it: operations.traffic(it, name))
    if json:
        output.document({"traffic": rows})
    else:
        tables.show(output.console(), _columns(rows), "There is no traffic between VMs.")


def _columns(rows: list[Row]) -> list[Column]:
    return [
        Column("NAME", [row["name"] for row in rows], dispensable=3),
        Column("FROM", [row["from"] for row in rows]),
        Column("TO", [row["to"] for row in rows]),
        Column("PORT", [str(row["port"]) for row in rows], right=True, dispensable=2),
        Column("REQUESTS", [str(row["requests"]) for row in rows], right=True, dispensable=4),
        Column("ANSWERED", [str(row["answered"]) for row in rows], right=True),
        Column("LOST", [str(row["lost"]) for row in rows], right=True),
        *unsent_columns(rows),
        Column("P50", [_time(row["latency_p50_s"]) for row in rows], right=True, dispensable=2),
        Column("P99", [_time(row["latency_p99_s"]) for row in rows], right=True, dispensable=1),
        Column("LONGEST GAP", [_time(row["longest_gap_s"]) for row in rows], right=True),
    ]


def _time(time_s: float | None) -> str:
    if time_s is None:
        return "-"
    return f"{1000 * time_s:.1f}ms" if time_s < 0.9995 else format_duration(time_s)
