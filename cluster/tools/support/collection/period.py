"""Time of a run on its own clock and on the calendar, and the part of it that is collected."""

from __future__ import annotations

import math
from contextlib import suppress
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

from cluster.live.run.ending import end_of
from cluster.live.timing.calendar import Calendar, calendar_of
from cluster.live.timing.shared_clock import clock_of
from cluster.tools.support.runs import Run


@dataclass(frozen=True, slots=True)
class Period:
    """Emulated seconds from ``from_s`` to ``to_s``, the present or the end of the run."""

    calendar: Calendar
    from_s: float
    to_s: float

    @property
    def speed(self) -> float:
        return self.calendar.speed

    def instant_s(self, unix_s: float) -> float:
        return self.calendar.instant_s(unix_s)

    def date(self, at_s: float) -> str:
        """Return an instant as logs have it, in UTC."""
        with suppress(ValueError, OverflowError, OSError):
            date = datetime.fromtimestamp(self.calendar.unix_s(at_s), UTC)
            return f"{date:%Y-%m-%dT%H:%M:%S.%f}"[:-5] + "Z"
        return "unknown"


def period_of(run: Run, datacenter: dict[str, Any], last_s: float | None) -> Period:
    """Return the ``last_s`` emulated seconds of a run, or all of it."""
    if run.state is not None:
        launched_at, speed = run.state.launched_at, run.state.speed
    else:
        # The datacenter is saved at the instant of the launch.
        saved = [*run.folder.glob("datacenter.*"), *run.folder.glob("logs/*"), run.folder]
        launched_at, speed = _written_at(saved[0]), datacenter.get("speed", 1.0)
    if not (isinstance(speed, int | float) and speed > 0):
        speed = 1.0
    calendar, to_s = calendar_of(run.folder, launched_at, speed), None
    with suppress(OSError, ValueError):
        to_s = clock_of(run.state).now() if run.state and run.running else end_of(run.folder)
    if to_s is None:  # it was killed
        files = [*run.folder.glob("logs/*"), *run.folder.rglob("*.sqlite-wal")]
        to_s = calendar.instant_s(max(map(_written_at, files), default=launched_at))
    return Period(calendar, -math.inf if last_s is None else to_s - last_s, to_s)


def _written_at(file: Path) -> float:
    try:
        return file.stat().st_mtime
    except OSError:
        return 0.0
