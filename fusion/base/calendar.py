"""Calendar of a datacenter: the date of an emulated instant."""

from __future__ import annotations

from datetime import datetime, timedelta

#: Date of emulated second 0 by default, a Monday.
DEFAULT_START = datetime(2024, 1, 1)  # noqa: DTZ001  # local time of the datacenter


def date_of(starts_at: datetime, now_s: float) -> datetime:
    """Return the date of the emulated instant ``now_s``."""
    return starts_at + timedelta(seconds=now_s)


def day_s_of(starts_at: datetime, now_s: float) -> float:
    """Return the seconds from midnight to the emulated instant ``now_s``."""
    now = date_of(starts_at, now_s)
    return (now - now.replace(hour=0, minute=0, second=0, microsecond=0)).total_seconds()


def hour_of(starts_at: datetime, now_s: float) -> int:
    """Return the hour of the day, 0 to 23, of the emulated instant ``now_s``."""
    return date_of(starts_at, now_s).hour
