"""State of a datacenter's time."""

from __future__ import annotations

from cluster.api.operations.rows import Row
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
    }
