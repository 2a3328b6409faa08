"""Real programs and probes as tables."""

from __future__ import annotations

import shlex
import signal
from collections.abc import Sequence
from contextlib import suppress

from cluster.api.operations.rows import Row
from cluster.cli.terminal.columns import SHORTEST_NAME, Column
from cluster.cli.terminal.unsent import unsent_columns
from cluster.programs.tail import printable
from fusion.units import format_count, format_duration


def program_columns(rows: Sequence[Row]) -> list[Column]:
    return [
        Column("VM", [row["vm"] for row in rows], shortest=SHORTEST_NAME),
        Column("STATE", [row["state"] for row in rows], coloured=True),
        Column("STARTS", [str(row["starts"]) for row in rows], right=True),
        Column("LAST EXIT", [_last_exit(row) or "-" for row in rows]),
        Column("ADDRESS", [row["address"] or "-" for row in rows], dispensable=1),
        Column("REASON", [row["cause"] or "-" for row in rows]),
    ]


def program_facts(row: Row) -> dict[str, str]:
    """Return the lines that ``vm show`` has of a program."""
    because = f", because {row['cause']}" if row["cause"] else ""
    last = f", last exit: {_last_exit(row)}" if _last_exit(row) else ""
    return {
        "Program": f"{row['state']}{because}; {format_count(row['starts'], 'start')}{last}",
        "Command": printable(shlex.join(row["command"])),
        "Address": row["address"] or "none",
        "DATA": printable(row["data"]),
    }


def probe_columns(rows: Sequence[Row]) -> list[Column]:
    def times(title: str, key: str, dispensable: int = 0) -> Column:
        cells = [_time(row[key]) for row in rows]
        return Column(title, cells, right=True, dispensable=dispensable)

    failures = [printable(row["failure"] or "-") for row in rows]
    return [
        Column("PROBE", [row["name"] for row in rows], shortest=SHORTEST_NAME),
        Column("STATE", [row["state"] for row in rows], coloured=True),
        Column("ATTEMPTS", [f"{row['attempts']:,}" for row in rows], right=True, dispensable=2),
        Column("FAILED", [f"{row['attempts'] - row['answered']:,}" for row in rows], right=True),
        *unsent_columns(rows),
        Column("AVAILABILITY", [_share(row["availability"]) for row in rows], right=True),
        times("LONGEST GAP", "longest_gap_s"),
        times("P50", "latency_p50_s", 3),
        times("P99", "latency_p99_s", 4),
        Column("FAILURE", failures),
    ]


def _time(time_s: float | None) -> str:
    if time_s is None:
        return "-"
    return f"{1000 * time_s:.1f}ms" if time_s < 0.01 else format_duration(time_s)


def _share(share: float | None) -> str:
    """Return a percentage that is rounded down, so that 100 means all."""
    return "-" if share is None else f"{int(round(10_000 * share, 6)) / 100:.2f} %"


def _last_exit(row: Row) -> str:
    if (code := row["exit_code"]) is None:
        return ""
    with suppress(ValueError):
        return signal.Signals(-code).name
    return f"code {code}" if code >= 0 else f"signal {-code}"
