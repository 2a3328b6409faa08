"""Rules for the bandwidth settings of a port.

``violations`` states broken rules without the place of the settings, which the caller adds.
"""

from __future__ import annotations

from collections.abc import Iterator

from fusion.base.violation import Violation
from fusion.networks.shaping.settings import (
    FIRST_PRIORITY,
    LAST_PRIORITY,
    LEAST,
    LEAST_WEIGHT,
    MBIT,
    MOST,
    MOST_WEIGHT,
    USUAL_WEIGHT,
    PortShaping,
    RateLimit,
)


def violations(shaping: PortShaping) -> Iterator[Violation]:
    """Yield the rules that the settings of a port break."""
    yield from _limit_violations("sent", shaping.sent)
    yield from _limit_violations("received", shaping.received)
    if not FIRST_PRIORITY <= shaping.priority <= LAST_PRIORITY:
        yield Violation(
            "priority",
            f"{shaping.priority} is not a valid priority",
            f"must be from {FIRST_PRIORITY} (served first) to {LAST_PRIORITY} (the default)",
        )
    elif shaping.priority != LAST_PRIORITY and not shaping.sent.average_bps:
        yield Violation(
            "priority",
            "a port without a limit can't have priority over others",
            "set sent.average as well, or remove the priority",
        )
    if not LEAST_WEIGHT <= shaping.weight <= MOST_WEIGHT:
        yield Violation(
            "weight",
            f"{shaping.weight} is not a valid weight",
            f"must be from {LEAST_WEIGHT} to {MOST_WEIGHT}; the default is {USUAL_WEIGHT}",
        )


def _limit_violations(direction: str, limit: RateLimit) -> Iterator[Violation]:
    values = (
        ("average", limit.average_bps, "Mbit/s"),
        ("peak", limit.peak_bps, "Mbit/s"),
        ("burst", limit.burst_bits, "Mbit"),
    )
    for name, value, unit in values:
        field = f"{direction}.{name}"
        if value and not LEAST <= value <= MOST:
            yield Violation(
                field,
                f"{_mbit(value)} {unit} is out of range",
                f"must be from {_mbit(LEAST)} to {_mbit(MOST)} {unit}",
            )
        elif value and not limit.average_bps:
            yield Violation(
                field,
                f"a {name} needs an average",
                f"set {direction}.average as well, or remove the {name}",
            )
    if LEAST <= limit.peak_bps < limit.average_bps <= MOST:
        yield Violation(
            f"{direction}.peak",
            f"{_mbit(limit.peak_bps)} Mbit/s is below the average of "
            f"{_mbit(limit.average_bps)} Mbit/s",
            "raise it to at least the average, or remove the peak",
        )


def _mbit(value: float) -> str:
    return f"{value / MBIT:.12g}"
