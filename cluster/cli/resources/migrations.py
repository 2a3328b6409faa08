"""``migration``: record of migrations, each with its forecast."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Annotated, Any

import typer

from cluster.api.operations import migrations as operations
from cluster.api.operations.rows import Row
from cluster.cli.terminal import output, tables
from cluster.cli.terminal.client import ask
from cluster.cli.terminal.columns import Column
from cluster.cli.terminal.migration_figures import percent, with_forecast
from cluster.cli.terminal.options import DatacenterName, Json
from fusion.units import format_duration, format_size

migrations = typer.Typer(
    help="List live migrations (vMotion) and their downtime.", no_args_is_help=True
)


@migrations.callback()
def _group() -> None:
    """Keep ``list`` a subcommand, since typer would merge a single one into its group."""


@migrations.command("list")
def list_migrations(
    vm: Annotated[str, typer.Option(metavar="VM", help="Only the migrations of this VM.")] = "",
    datacenter: DatacenterName = None,
    json: Json = False,
) -> None:
    """List the live migrations, oldest first; predicted values are in brackets."""
    rows = ask(datacenter, lambda client: operations.list_migrations(client, vm))
    if json:
        output.document({"migrations": rows})
    else:
        tables.show(output.console(), _columns(rows), "There were no migrations.")
    output.note_kept("migrations", len(rows))


def _columns(rows: Sequence[Row]) -> list[Column]:
    outcomes = [row["outcome"].partition(": ")[::2] for row in rows]
    is_slowed = any(row["progress"] and row["progress"]["throttle_share"] for row in rows)
    return [
        Column("#", [str(row["number"]) for row in rows], right=True, dispensable=6),
        Column("VM", [row["vm_name"] or row["vm"] for row in rows]),
        Column("FROM", [row["source"] for row in rows]),
        Column("TO", [row["destination"] or "-" for row in rows]),
        Column("AT", [tables.clock(row["queued_s"]) for row in rows], right=True, dispensable=4),
        _figures("ROUNDS", rows, "rounds", str, dispensable=3),
        _figures("TOOK", rows, "duration_s", format_duration),
        _figures("PAUSED", rows, "downtime_s", format_duration),
        *([_figures("THROTTLE", rows, "throttle_share", percent)] if is_slowed else []),
        _figures("MEMORY SENT", rows, "raw_bytes", format_size, dispensable=2),
        _figures("ON THE NETWORK", rows, "wire_bytes", format_size, dispensable=1),
        Column("OUTCOME", [outcome for outcome, _ in outcomes], coloured=True),
        Column("REASON", [reason for _, reason in outcomes]),
    ]


def _figures(
    title: str,
    rows: Sequence[Row],
    figure: str,
    formatted: Callable[[Any], str],
    dispensable: int = 0,
) -> Column:
    cells = [with_forecast(row, figure, formatted) for row in rows]
    return Column(title, cells, right=True, dispensable=dispensable)
