"""``ft``: fault-tolerant pairs, and planned takeovers by their standbys."""

from __future__ import annotations

import typer

from cluster.api.operations import fault_tolerance as operations
from cluster.cli.resources.vms import Vms
from cluster.cli.terminal import output, tables
from cluster.cli.terminal.client import ask
from cluster.cli.terminal.columns import Column
from cluster.cli.terminal.options import DatacenterName, Json
from cluster.cli.terminal.submission import (
    SubmitOptions,
    submits_tasks,
)
from cluster.cli.terminal.task_lines import submit_timed
from fusion.units import format_duration, format_percent

fault_tolerance = typer.Typer(
    help="Fault tolerance (FT): VMs with a live standby on another host.", no_args_is_help=True
)


@fault_tolerance.command("list")
def list_pairs(datacenter: DatacenterName = None, json: Json = False) -> None:
    """List fault-tolerant VMs with their standbys and overhead.

    INTERVAL is the time between checkpoints, and PAUSE is how long each one pauses the guest. DELAY
    is the latency added to the guest's responses. OVERHEAD is how much longer its work takes.
    """
    rows = ask(datacenter, operations.list_pairs)
    if json:
        output.document({"pairs": rows})
        return
    columns = [
        Column("VM", [row["vm_name"] for row in rows]),
        Column("PRIMARY", [row["primary"] or "-" for row in rows]),
        Column("STANDBY", [row["standby"] or "-" for row in rows]),
        Column("STATE", [row["state"] for row in rows], coloured=True),
        Column("INTERVAL", [_time(row["interval_s"]) for row in rows], right=True, dispensable=2),
        Column("DELAY", [_time(row["latency_s"]) for row in rows], right=True),
        Column("PAUSE", [_time(row["pause_s"]) for row in rows], right=True, dispensable=4),
        Column("OVERHEAD", [_share(row["slowdown"]) for row in rows], right=True, dispensable=1),
        Column("TAKEOVERS", [str(row["takeovers"]) for row in rows], right=True, dispensable=3),
    ]
    if any(row["reason"] for row in rows):
        columns.append(Column("REASON", [row["reason"] or "" for row in rows]))
    tables.show(
        output.console(),
        columns,
        "No VMs have fault tolerance; turn it on with 'fusion vm protect'.",
    )


@fault_tolerance.command("switch")
@submits_tasks
def switch_vms(names: Vms, options: SubmitOptions) -> None:
    """Test failover by switching VMs over to their standbys after a final checkpoint."""
    submit_timed("vm", names, operations.switch_vm, "switched over to its standby in", options)


def _time(duration_s: float | None) -> str:
    return "-" if duration_s is None else format_duration(duration_s)


def _share(value: float | None) -> str:
    return "-" if value is None else format_percent(value)
