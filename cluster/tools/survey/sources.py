"""Rates behind a forecast, and where each comes from."""

from __future__ import annotations

import math
from collections.abc import Iterable
from dataclasses import dataclass

from cluster.tools.survey.failures import Failure
from cluster.tools.survey.rates import rates_of
from fusion.chaos.faults.distributions import Duration, Exponential, Fixed, LogNormal, Uniform
from fusion.spec import Datacenter


@dataclass(frozen=True, slots=True)
class FailureRate:
    """Failures of one part in a year; half of the repairs take less than ``repair_s``.

    The rate is within ``factor`` with 90 %. Without a ``source``, none is known: such failures are
    no part of the forecast.
    """

    failure: str
    a_year: float = 0.0
    repair_s: float = 0.0
    factor: float = 1.0
    source: str = ""


def sources_of(datacenter: Datacenter, failures: Iterable[Failure]) -> list[FailureRate]:
    """Return the rates of each kind of failure; those of parts may differ in the file."""
    found: dict[FailureRate, None] = {}
    for failure in failures:
        name = f"{failure.part.role} {failure.words}"
        for rate in rates_of(datacenter, failure):
            repair_s = _median_s(rate.repair)
            found[FailureRate(name, rate.a_year, repair_s, rate.factor, rate.source)] = None
        if not rates_of(datacenter, failure):
            found[FailureRate(name)] = None
    return list(found)


def _median_s(duration: Duration) -> float:
    match duration:
        case Fixed(always_s):
            return always_s
        case Uniform(low_s, high_s):
            return (low_s + high_s) / 2
        case Exponential(mean_s):
            return mean_s * math.log(2)
        case LogNormal(median_s, _):
            return median_s
    return float(duration.scale_s * math.log(2) ** (1 / duration.shape))
