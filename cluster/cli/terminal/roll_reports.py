"""Plans and reports of rolling maintenance, as text."""

from __future__ import annotations

from collections.abc import Iterable

from cluster.api.operations.rows import Row
from cluster.cli.terminal import output, tables
from cluster.cli.terminal.columns import SHORTEST_NAME, Column
from cluster.cli.terminal.migration_figures import percent
from cluster.cli.terminal.roll_overview import cluster_line, overview
from cluster.cli.terminal.text import paragraph
from fusion.units import format_count, format_duration


def show_plan(plan: Row) -> None:
    if not plan["passed"] and len(plan["clusters"]) > 1:
        print("\n".join(overview(plan)))
        return
    hosts = format_count(len(plan["hosts"]), "host")
    if len(plan["clusters"]) == 1:
        hosts += f" in cluster {plan['clusters'][0]['name']}"
    if plan["passed"]:
        _print("", [f"{hosts} would take {format_duration(plan['duration_s'])}, in this order:"])
    else:
        _print("", [f"{hosts} in this order; times only cover the VMs that can be migrated:"])
    tables.show(output.console(), _columns(plan), "")
    if len(plan["clusters"]) > 1:
        _print("", map(cluster_line, plan["clusters"]))
    _print("obstacle: ", (each["reason"] for each in plan["refusals"]))
    _print("note: ", [*_unprotected(plan), *plan["notes"]])


def show_roll(roll: Row, *, with_reason: bool = False) -> None:
    forecast = format_duration(roll["plan"]["duration_s"])
    _print(f"{roll['task']} {roll['status']}: ", [f"{_done(roll)} (forecast total: {forecast})"])
    columns = _columns(roll)
    if roll["status"] != "succeeded":
        columns.insert(1, Column("REACHED", [*(it["phase"] for it in roll["hosts"]), ""]))
        if with_reason and roll["reason"]:
            _print("now: " if roll["ended_s"] is None else "reason: ", [roll["reason"]])
    tables.show(output.console(), columns, "")
    if roll["remaining"]:
        _print("remaining: ", [" ".join(roll["remaining"])])
    _print("warning: ", roll["warnings"])
    _print("note: ", [*_unprotected(roll), *roll["plan"]["notes"]])


def progress_line(roll: Row) -> str:
    """Return the state of a roll that is under way."""
    state = "; ".join(filter(None, (_done(roll), roll["reason"])))
    return f"rolling maintenance {roll['task']}: {state}"


def _done(roll: Row) -> str:
    hosts, took = len(roll["hosts"]), format_duration(roll["duration_s"])
    return f"{hosts - len(roll['remaining'])} of {format_count(hosts, 'host')} done in {took}"


def _columns(whole: Row) -> list[Column]:
    total: Row = whole | {"host": "total"}
    rows = [*whole["hosts"], total]

    def times(title: str, key: str, dispensable: int = 0) -> Column:
        cells = ["unknown" if row[key] is None else format_duration(row[key]) for row in rows]
        return Column(title, cells, right=True, dispensable=dispensable)

    phases = [it for it in ("wait", "evacuation", "work", "boot", "return") if whole[f"{it}_s"]]
    # A narrow terminal keeps the phases that explain most of the time.
    by_time = sorted(phases, key=lambda phase: -whole[f"{phase}_s"])
    return [
        Column("HOST", [row["host"] for row in rows], shortest=SHORTEST_NAME),
        times("TIME", "duration_s"),
        *(times(it.upper(), f"{it}_s", 1 + by_time.index(it)) for it in phases),
        Column("MIGRATIONS", [str(row["migrations"]) for row in rows], right=True),
        times("PAUSE", "longest_pause_s"),
        Column("THROTTLE", [percent(row["throttle_share"]) for row in rows], right=True),
        times("NO RESERVE", "without_reserve_s"),
    ]


def _unprotected(whole: Row) -> list[str]:
    time_s = whole["unprotected_s"]
    return [f"protected VMs have no standby for {format_duration(time_s)}"] if time_s else []


def _print(label: str, texts: Iterable[str]) -> None:
    for text in texts:
        print("\n".join(paragraph(text, label, indent=2)))
