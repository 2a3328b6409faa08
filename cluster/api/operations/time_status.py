"""State of a datacenter's time."""

from __future__ import annotations

from dataclasses import asdict

from cluster.api.operations.rows import Row
from fusion.base.skipped_time import SkippedTime
from fusion.base.time_status import TimeStatus


def time_row(status: TimeStatus) -> Row:
    return {
        "now_s": status.now_s,
        "speed": status.speed,
        "reached_speed": status.reached_speed,
        "paused": status.paused,
        "behind": status.is_behind,
        "waits_for": status.waits_for or None,
        "waits_for_disk": status.waits_for_disk,
        "follows_wall_clock": status.follows_wall_clock,
        **{f"{cause}_s": waited_s for cause, waited_s in status.waited_s.items()},
        **({} if status.quiet is None else skipped_row(status.quiet)),
    }


def skipped_row(skipped: SkippedTime) -> Row:
    return asdict(skipped) | {"not_skipped": [*map(asdict, skipped.not_skipped)]}
