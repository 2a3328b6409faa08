"""Lanes of migrations by their causes, and of hosts that power management switched."""

from __future__ import annotations

from collections.abc import Sequence

from cluster.files.reports.charts.axis import TimeAxis
from cluster.files.reports.charts.elements import Markup
from cluster.files.reports.charts.lanes import (
    MOST_LABELLED,
    Bar,
    Row,
    dense_lane,
    key_entry,
    rows_as_lanes,
)
from fusion.chaos.experiment.evidence import (
    EVACUATION,
    REQUEST,
    ObservedMigration,
    ObservedRecommendation,
)
from fusion.chaos.experiment.formatting import format_seconds

MOVED = "moved"

#: Style classes of migrations, with their meaning, in the order of the key.
_STYLES = {
    "moved": "on request",
    "evacuated": "to evacuate a host",
    "balanced": "by DRS or DPM",
    "unmoved": "did not move",
}
_SWITCHES = {"power-on": ("coming", "powered on"), "power-off": ("off", "powered off")}


def migration_lanes(axis: TimeAxis, migrations: Sequence[ObservedMigration]) -> list[Markup]:
    """Return a lane for each migration, or for each cause if there are many."""
    if len(migrations) <= MOST_LABELLED:
        return rows_as_lanes(axis, [_row(moved) for moved in migrations], "migration")
    by_cause: dict[str, list[Row]] = {}
    for moved in migrations:
        by_cause.setdefault(moved.cause, []).append(_row(moved))
    return [dense_lane(axis, rows, "migration", cause) for cause, rows in by_cause.items()]


def _row(moved: ObservedMigration) -> Row:
    bar = Bar(moved.began_s, moved.ended_s, _style_of(moved), _title(moved), _words(moved))
    return Row(moved.vm, [bar], _note(moved))


def key_of_migrations(migrations: Sequence[ObservedMigration]) -> list[Markup]:
    """Return the key to the causes that occur."""
    styles = {_style_of(moved) for moved in migrations}
    return [key_entry(style, text) for style, text in _STYLES.items() if style in styles]


def switch_rows(recommendations: Sequence[ObservedRecommendation]) -> list[Row]:
    """Return a row for each host that power management switched."""
    bars: dict[str, list[Bar]] = {}
    for each in recommendations:
        if not each.vm:
            style, words = _SWITCHES[each.action]
            title = f"{each.why} ({each.outcome} in {format_seconds(each.ended_s - each.began_s)})"
            bars.setdefault(each.host, []).append(
                Bar(each.began_s, each.ended_s, style, title, words)
            )
    return [Row(host, of_host) for host, of_host in bars.items()]


def key_of_switches(recommendations: Sequence[ObservedRecommendation]) -> list[Markup]:
    """Return the key to the actions that occur."""
    actions = {each.action for each in recommendations}
    return [key_entry(*_SWITCHES[action]) for action in _SWITCHES if action in actions]


def _style_of(moved: ObservedMigration) -> str:
    if moved.outcome != MOVED:
        return "unmoved"
    return {REQUEST: "moved", EVACUATION: "evacuated"}.get(moved.cause, "balanced")


def _note(moved: ObservedMigration) -> str:
    return moved.destination if moved.cause == REQUEST else f"{moved.destination}, {moved.cause}"


def _words(moved: ObservedMigration) -> str:
    return moved.outcome if moved.outcome != MOVED or moved.cause == REQUEST else moved.cause


def _title(moved: ObservedMigration) -> str:
    took = format_seconds(moved.ended_s - moved.began_s)
    paused = (
        "downtime unknown"
        if moved.downtime_s is None
        else f"paused for {format_seconds(moved.downtime_s)}"
    )
    title = (
        f"{moved.vm} from {moved.source} to {moved.destination}: {moved.outcome} after {took}, "
        f"{paused}"
    )
    return f"{title}. Reason: {moved.why or moved.cause}"
