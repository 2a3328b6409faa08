"""State machine of pre-copy: the next round, its rate, and the end. It does no I/O."""

from __future__ import annotations

import copy
import math
from dataclasses import dataclass

from fusion.base.reasons import ObstacleKind, blocked_by
from fusion.settings.migration import AdaptiveRate, MigrationSettings, NoConvergence
from fusion.units import format_count, format_duration, format_size

#: Auto-converge as in QEMU. The guest is slowed down by the first share, then by one more step each
#: time, up to the last (``cpu-throttle-initial``, ``cpu-throttle-increment``,
#: ``max-cpu-throttle``). A step follows whenever two rounds left more than this share of what they
#: sent (``throttle-trigger-threshold``).
FIRST_THROTTLE_SHARE = 0.2
THROTTLE_STEP_SHARE = 0.1
MOST_THROTTLE_SHARE = 0.99
TRIGGER_SHARE = 0.5
TRIGGER_ROUNDS = 2


@dataclass(frozen=True, slots=True)
class SendRound:
    """Send the written pages, at no more than ``rate_bytes_s`` on the wire (infinite: at full
    speed), with the guest slowed down by ``throttle_share``.
    """

    rate_bytes_s: float = math.inf
    throttle_share: float = 0.0


@dataclass(frozen=True, slots=True)
class LastRound:
    """Pause the guest and send the rest at full speed."""


@dataclass(frozen=True, slots=True)
class GiveUp:
    """End the migration; the guest continues at the source."""

    reason: str


PrecopyStep = SendRound | LastRound | GiveUp


@dataclass(frozen=True, slots=True)
class RoundFacts:
    """Result of a round.

    ``raw_bytes`` of memory were sent in ``duration_s``. ``left_bytes`` are the distinct pages
    written since the round began; sending them at full speed would take ``left_s``, which is
    finite. ``zero_bytes`` of the memory that was sent were zero pages.
    """

    duration_s: float
    raw_bytes: int
    left_bytes: int
    left_s: float
    zero_bytes: int = 0


class Precopy:
    """Returns the first step of a migration, and after every round the next one.

    The last round follows once the rest can be sent within the downtime target or, at an adaptive
    rate, once the guest writes faster than the ceiling. If the rounds or bytes of the settings are
    used up, the guest is paused, slowed down or left at the source, as configured. Auto-converge
    also starts after two rounds that left more than half of what they sent. Beyond the limits it
    slows the guest down further after every round, and pauses it once it cannot. So there are at
    most ten rounds more than configured.
    """

    def __init__(self, settings: MigrationSettings, memory_bytes: int) -> None:
        self._settings = settings
        self._most_bytes = settings.sent_share * memory_bytes
        self._rounds = 0
        self._sent_bytes = 0
        self._throttle_share = 0.0
        self._high_rounds = 0  # since the last throttle step

    def first_step(self) -> PrecopyStep:
        rate = self._settings.rate
        return SendRound(rate.floor_bps / 8 if rate else math.inf)

    def next_step(self, facts: RoundFacts) -> PrecopyStep:
        """Return the step that follows a round with these results."""
        self._rounds += 1
        self._sent_bytes += facts.raw_bytes - facts.zero_bytes
        if facts.left_s <= self._settings.downtime_s:
            return LastRound()
        if self._used_up():
            match self._settings.no_convergence:
                case NoConvergence.GIVE_UP:
                    return GiveUp(self._why(facts))
                case NoConvergence.STOP_AND_COPY:
                    return LastRound()
                case NoConvergence.AUTO_CONVERGE:
                    if self._throttle_share >= MOST_THROTTLE_SHARE:
                        return LastRound()
                    self._throttle()
        elif self._settings.no_convergence is NoConvergence.AUTO_CONVERGE:
            self._high_rounds += facts.left_bytes > TRIGGER_SHARE * facts.raw_bytes
            if self._high_rounds >= TRIGGER_ROUNDS:
                self._throttle()
        rate_bytes_s = math.inf
        if self._settings.rate is not None:
            rate_bytes_s = _next_rate_bytes_s(self._settings.rate, facts)
            if rate_bytes_s > self._settings.rate.ceiling_bps / 8:
                return LastRound()
        return SendRound(rate_bytes_s, self._throttle_share)

    def copy(self) -> Precopy:
        """Return an independent copy."""
        return copy.copy(self)

    def _used_up(self) -> bool:
        return self._rounds >= self._settings.rounds or self._sent_bytes >= self._most_bytes

    def _throttle(self) -> None:
        share = self._throttle_share + THROTTLE_STEP_SHARE if self._throttle_share else 0.0
        # Rounded, since ten steps of a tenth add up to slightly less than one.
        share = round(max(share, FIRST_THROTTLE_SHARE), 2)
        self._throttle_share = min(share, MOST_THROTTLE_SHARE)
        self._high_rounds = 0

    def _why(self, facts: RoundFacts) -> str:
        return blocked_by(
            ObstacleKind.SETTING,
            f"{format_size(facts.left_bytes)} is still left after "
            f"{format_count(self._rounds, 'round')} and {format_size(self._sent_bytes)} of used "
            f"memory sent; it would take {format_duration(facts.left_s)}, but the downtime target "
            f"is {format_duration(self._settings.downtime_s)}: raise the limits, or choose "
            "auto-converge or stop-and-copy",
        )


def _next_rate_bytes_s(rate: AdaptiveRate, facts: RoundFacts) -> float:
    """Return the rate of the next round, from the rate at which pages were written in the last
    one.
    """
    written_bytes_s = facts.left_bytes / facts.duration_s if facts.duration_s > 0 else math.inf
    return max(rate.floor_bps / 8, written_bytes_s + rate.step_bps / 8)
