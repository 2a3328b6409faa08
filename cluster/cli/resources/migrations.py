"""``migration``: past and current migrations, with their results and rounds."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Annotated, Any

import typer

from cluster.api.operations import migrations as operations
from cluster.api.operations.rows import Row
from cluster.cli.terminal import output, tables
from cluster.cli.terminal.client import ask
from cluster.cli.terminal.columns import Column
from cluster.cli.terminal.migration_figures import (
    forecast_lines,
    percent,
    progress_phrase,
    result_lines,
)
from cluster.cli.terminal.options import DatacenterName, Json, WithForecast
from cluster.rpc.v1 import vrm_pb2 as vrm
from fusion.base.reasons import about
from fusion.migration.result import format_ratio
from fusion.units import format_duration, format_size

migrations = typer.Typer(
    help="Show live migrations (vMotion): their downtime, rounds and compression.",
    no_args_is_help=True,
)


@migrations.command("list")
def list_migrations(
    vm: Annotated[str, typer.Option(metavar="VM", help="Only show this VM's migrations.")] = "",
    verbose: WithForecast = False,
    datacenter: DatacenterName = None,
    json: Json = False,
) -> None:
    """List live migrations, oldest first."""
    rows = ask(datacenter, lambda client: operations.list_migrations(client, vm))
    if json:
        output.document({"migrations": rows})
    else:
        tables.show(output.console(), _columns(rows, verbose), "There have been no migrations.")
    output.note_kept("migrations", len(rows))


@migrations.command("show")
def show_migration(
    wanted: Annotated[
        str,
        typer.Argument(
            metavar="[VM]",
            help="VM name (for its latest migration), or a number from 'fusion migration list'; "
            "default: the latest migration.",
        ),
    ] = "",
    verbose: WithForecast = False,
    datacenter: DatacenterName = None,
    json: Json = False,
) -> None:
    """Show a live migration's result and pre-copy rounds."""
    record = ask(datacenter, lambda client: operations.find_migration(client, wanted))
    row = operations.migration_row(record)
    if json:
        output.document(row)
        return
    for line in _summary_lines(record) + (forecast_lines(record) if verbose else []):
        output.sentence(line)
    if row["rounds"]:
        print(flush=True)
        tables.show(output.console(), _round_columns(row["rounds"]), "")


def _summary_lines(record: vrm.MigrationRecord) -> list[str]:
    vm, source = record.vm_name or record.vm, record.source
    if record.outcome == "moved":
        return result_lines(record)
    if record.ended_s >= 0:
        outcome, _, reason = record.outcome.partition(": ")
        reason = reason or f"the migration was {outcome}"
        return [about(vm, f"didn't migrate from {source}: {reason}")]
    if record.started_s < 0:
        return [f"{vm}: queued for migration from {source}"]
    migrating = f"{vm}: migrating from {source} to {record.destination}"
    return [migrating, f"  {progress_phrase(record.progress)}"]


def _round_columns(rounds: Sequence[Row]) -> list[Column]:
    return [
        Column("ROUND", [str(number) for number in range(1, len(rounds) + 1)], right=True),
        Column("GUEST", ["paused" if each["is_paused"] else "running" for each in rounds]),
        Column("TO COPY", _cells(rounds, "due_bytes", format_size), right=True),
        Column("ZERO PAGES", _cells(rounds, "zero_bytes", format_size), right=True),
        Column("SENT", _cells(rounds, "wire_bytes", format_size), right=True),
        Column("TOOK", _cells(rounds, "duration_s", format_duration), right=True),
    ]


def _columns(rows: Sequence[Row], verbose: bool) -> list[Column]:
    outcomes = [row["outcome"].partition(": ")[::2] for row in rows]
    # A migration that is in progress, or has failed, has no result but may have got some way.
    progress, results = [row["progress"] for row in rows], [row["result"] for row in rows]
    is_slowed = any(each and each["throttle_share"] for each in progress)
    throttle = Column("THROTTLE", _cells(progress, "throttle_share", percent), right=True)
    return [
        Column("#", [str(row["number"]) for row in rows], right=True, dispensable=2),
        Column("VM", [row["vm_name"] or row["vm"] for row in rows]),
        Column("FROM", [row["source"] for row in rows]),
        Column("TO", [row["destination"] or "-" for row in rows]),
        Column("AT", [tables.clock(row["queued_s"]) for row in rows], right=True, dispensable=5),
        Column("TOOK", _cells(progress, "elapsed_s", format_duration), right=True),
        Column("DOWNTIME", _cells(progress, "downtime_s", format_duration), right=True),
        *(_forecast_columns([row["forecast"] for row in rows]) if verbose else []),
        Column("ROUNDS", _cells(progress, "round", str), right=True, dispensable=1),
        *([throttle] if is_slowed else []),
        Column("ZERO PAGES", _cells(results, "zero_bytes", format_size), right=True, dispensable=4),
        Column("COMPRESSION", [_compression(each) for each in results], dispensable=3),
        Column("SENT", _cells(progress, "wire_bytes", format_size), right=True, dispensable=6),
        Column("OUTCOME", [outcome for outcome, _ in outcomes], coloured=True),
        Column("REASON", [reason for _, reason in outcomes]),
    ]


def _forecast_columns(forecasts: Sequence[Row | None]) -> list[Column]:
    return [
        Column("FORECAST TIME", _cells(forecasts, "duration_s", format_duration), right=True),
        Column("FORECAST DOWNTIME", _cells(forecasts, "downtime_s", format_duration), right=True),
    ]


def _compression(result: Row | None) -> str:
    if result is None:
        return "-"
    ratio = result["compression_ratio"]
    return "none" if ratio is None else f"{result['compression']} {format_ratio(ratio)}"


def _cells(rows: Sequence[Row | None], key: str, formatted: Callable[[Any], str]) -> list[str]:
    """Return the value of ``key`` in each row as text, or ``-`` where there is none."""
    return ["-" if row is None or row[key] is None else formatted(row[key]) for row in rows]
