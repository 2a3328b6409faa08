"""State of a datacenter's time, in the words that all commands and pages use for it."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass

from fusion.base.skipped_time import SkippedTime
from fusion.errors import InvalidInput
from fusion.units import format_duration

#: Speeds that operators can set.
LEAST_SPEED, MOST_SPEED = 0.01, 1000.0

#: A machine that reaches less than this share of the speed is behind.
BEHIND_BELOW = 0.9


def check_new_speed(speed: float) -> None:
    """Raise ``InvalidInput`` unless operators can set ``speed``."""
    if not LEAST_SPEED <= speed <= MOST_SPEED:
        raise InvalidInput(
            f"speed: {speed:g} is out of range; must be from {LEAST_SPEED:g} to {MOST_SPEED:g}"
        )


@dataclass(frozen=True, slots=True)
class TimeStatus:
    """Time of a datacenter. ``speed`` is an upper limit, and ``reached_speed`` the recent mean.

    ``paused_s`` and the following seconds are the wall time for which time has stood still since
    the launch, by cause.
    """

    now_s: float
    speed: float
    reached_speed: float
    follows_wall_clock: bool = False  # on several machines
    paused: bool = False
    waits_for_disk: bool = False
    waits_for_start: bool = False  # of a process, for more than a moment
    waits_for: str = ""  # the slowest process, while time waits for it
    folder: str = ""  # of the stores
    paused_s: float = 0.0
    disk_s: float = 0.0
    starting_s: float = 0.0
    behind_s: float = 0.0
    stalled_s: float = 0.0
    quiet: SkippedTime | None = None  # of an advance that skips quiet time

    @property
    def is_held(self) -> bool:
        """Whether time stands still until somebody resumes it or makes room."""
        return self.paused or self.waits_for_disk

    @property
    def is_behind(self) -> bool:
        """Whether the machine is too slow for the speed."""
        return not self.is_held and self.reached_speed < BEHIND_BELOW * self.speed

    @property
    def waited_s(self) -> dict[str, float]:
        """Wall time for which time has stood still, by cause."""
        causes = ("paused", "disk", "starting", "behind", "stalled")
        return {cause: getattr(self, f"{cause}_s") for cause in causes}

    @property
    def hindrance(self) -> str:
        """Why time does not pass at its speed; empty if it does."""
        if self.waits_for_disk:
            return f"time is paused: the disk holding {self.folder} is full"
        if self.paused:
            return "paused"
        if self.waits_for_start and not self.is_behind:
            return f"time is paused while {self.waits_for or 'a process'} starts"
        if self.is_behind:
            reached = float(f"{self.reached_speed:.2g}")
            return (
                f"running at speed {reached:g} instead of {self.speed:g}: this machine can't keep "
                "up"
            )
        return ""


def format_waits(waited_s: Mapping[str, float]) -> str:
    """Return for how long time has stood still and why; empty if that was less than a second."""
    reasons = {
        "while paused": ("paused",),
        "for this machine": ("behind", "stalled"),
        "for processes to start": ("starting",),
        "for free space": ("disk",),
    }
    sums = {why: sum(waited_s.get(each, 0.0) for each in causes) for why, causes in reasons.items()}
    return ", ".join(f"{format_duration(round(s))} {why}" for why, s in sums.items() if s >= 1.0)
