"""Periods in which a condition on a gauge did not hold. A tolerance limits their length."""

from __future__ import annotations

from collections.abc import Container, Sequence
from dataclasses import dataclass

from fusion.chaos.experiment.evidence import Measurement
from fusion.chaos.experiment.formatting import key_of
from fusion.chaos.experiment.missing_requests import OF_LATENCY
from fusion.chaos.experiment.spec import Condition

#: Good requests in a row that end a failure of a latency. A 95th percentile allows one slow request
#: in 20, so fewer prove nothing.
GOOD_REQUESTS = 20


@dataclass(slots=True)
class FailingPeriod:
    """A failure of a condition, with the value that was farthest from its bound.

    That of a latency lasts until its last bad measurement. Any other lasts until the next good
    measurement, or until the last one.
    """

    from_s: float
    to_s: float
    worst: float
    #: Whether the next bad measurement would continue it.
    is_open: bool = True

    @property
    def lasted_s(self) -> float:
        return self.to_s - self.from_s


def failing_periods(
    condition: Condition, samples: Sequence[Measurement], bad_rows: Container[int] = ()
) -> list[FailingPeriod]:
    """Return the failures in ``samples``, ignoring those without a value except ``bad_rows``."""
    key = key_of(condition)
    is_latency = condition.figure in OF_LATENCY
    periods: list[FailingPeriod] = []
    good_requests = 0
    for row, sample in enumerate(samples):
        value = sample.values.get(key)
        is_bad = row in bad_rows if value is None else not condition.holds(value)
        if is_bad:
            _add_failure(periods, sample.at_s, value, condition.bound)
            good_requests = 0
        elif not (periods and periods[-1].is_open):
            continue
        elif not is_latency:
            periods[-1].to_s = sample.at_s
            periods[-1].is_open = value is None
        elif value is not None:
            good_requests += sample.answers.get(key, 0)
            periods[-1].is_open = good_requests < GOOD_REQUESTS
    return periods


def _add_failure(
    periods: list[FailingPeriod], at_s: float, value: float | None, bound: float
) -> None:
    if not (periods and periods[-1].is_open):
        periods.append(FailingPeriod(at_s, at_s, bound))
    period = periods[-1]
    period.to_s = at_s
    if value is not None and abs(value - bound) > abs(period.worst - bound):
        period.worst = value
