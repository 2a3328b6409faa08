"""Alarms and thresholds as rows and tables."""

from __future__ import annotations

from collections.abc import Sequence

from cluster.api.operations.rows import Row
from cluster.cli.terminal import tables
from cluster.cli.terminal.columns import Column
from cluster.rpc.alarms import LEVELS

#: Characters that a terminal would execute; messages contain names that users chose.
_CONTROL = dict.fromkeys((*range(32), *range(127, 160)), "\N{REPLACEMENT CHARACTER}")


def plain(text: str) -> str:
    """Return ``text`` without control characters."""
    return text.translate(_CONTROL)


def about(row: Row) -> str:
    """Return the object of an alarm."""
    return plain(row["vm"] or row["object"] or row["host"] or row["cluster"] or "-")


def status(row: Row) -> str:
    if row["cleared_s"] is not None:
        return "cleared"
    return "acknowledged" if row["acknowledged_s"] is not None else "active"


def alarm_columns(rows: Sequence[Row]) -> list[Column]:
    return [
        Column("SERIAL", [str(row["serial"]) for row in rows], right=True),
        Column(
            "RAISED", [tables.clock(row["raised_s"]) for row in rows], right=True, dispensable=1
        ),
        Column("LEVEL", [row["level"] for row in rows]),
        Column("ALARM", [row["name"] for row in rows]),
        Column("OBJECT", [about(row) for row in rows]),
        Column("STATUS", [status(row) for row in rows]),
        Column("NUMBER", [row["number"] for row in rows], dispensable=2),
        Column("MESSAGE", [plain(row["message"]) for row in rows]),
    ]


def threshold_columns(rows: Sequence[Row]) -> list[Column]:
    def cells(key: str) -> list[str]:
        return ["-" if row[key] is None else f"{row[key]:g} %" for row in rows]

    return [
        Column("ALARM", [row["name"] for row in rows]),
        *(Column(level.upper(), cells(f"{level}_percent"), right=True) for level in LEVELS),
        Column("OFFSET", cells("offset_percent"), right=True),
    ]
