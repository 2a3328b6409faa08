"""Settings of a fault-tolerant pair, and their limits."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass

from fusion.base.violation import Violation
from fusion.units import format_duration

#: Shortest and longest time between two checkpoints. Remus took up to 40 a second (NSDI 2008).
LEAST_INTERVAL_S, MOST_INTERVAL_S = 0.01, 10.0
#: Longest silence that is tolerated.
MOST_TIMEOUT_S = 60.0
#: A host needs this real time to take a checkpoint, and for a late heartbeat, however fast emulated
#: time passes.
LEAST_REAL_INTERVAL_S, LEAST_REAL_TIMEOUT_S = 0.02, 0.25


@dataclass(frozen=True, slots=True)
class PairSettings:
    """Time from one checkpoint to the next, and the silence after which either host suspects the
    other.
    """

    interval_s: float = 0.05
    timeout_s: float = 0.5


def pair_violations(
    settings: PairSettings | None,
    speed: float = 0.0,
    *,
    gpu: str = "",
    pinned_to: str = "",
    local_host: str = "",
) -> Iterator[Violation]:
    """Yield the rules that ``settings`` break, in real time at ``speed`` (0: in simulated time),
    for a VM with this ``gpu`` or host.
    """
    if settings is None:
        return
    for obstacle in (
        gpu and "uses a host GPU",
        pinned_to and f"is pinned to {pinned_to}",
        local_host and f"has local volumes on host {local_host}",
    ):
        if obstacle:
            yield Violation(
                "fault_tolerance",
                f"a VM that {obstacle} can't have a standby on another host",
                "remove one of the two settings",
            )
    interval_s, timeout_s = settings.interval_s, settings.timeout_s
    least_s = max(LEAST_INTERVAL_S, LEAST_REAL_INTERVAL_S * speed)
    if not least_s <= interval_s <= MOST_INTERVAL_S:
        yield Violation(
            "fault_tolerance.interval",
            f"{interval_s:g} s is out of range{_at(speed)}",
            f"must be from {format_duration(least_s)} to {format_duration(MOST_INTERVAL_S)}",
        )
    least_s = max(2 * interval_s, LEAST_REAL_TIMEOUT_S * speed)
    if not least_s <= timeout_s <= MOST_TIMEOUT_S:
        yield Violation(
            "fault_tolerance.timeout",
            f"{timeout_s:g} s is out of range for an interval of {interval_s:g} s{_at(speed)}",
            f"must be from {format_duration(least_s)} (at least two intervals) to "
            f"{format_duration(MOST_TIMEOUT_S)}",
        )


def _at(speed: float) -> str:
    return f" at speed {speed:g}" if speed > 1 else ""
