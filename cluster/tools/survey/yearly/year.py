"""Downtime of a year, with an interval.

The interval is that of an average year: with 90 %, the mean of many years is in it. It is as wide
as the rates are uncertain. A single year depends on chance besides: a rack that fails every ten
years costs nothing in most of them, and much in a bad one.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from functools import cache

import numpy as np
from numpy.typing import NDArray

from cluster.tools.survey.costs.pair_costs import ByRates
from cluster.tools.survey.costs.rates import DRAWS, YEAR_S, Rate
from cluster.tools.survey.yearly.causes import DowntimeCause
from fusion.arrays import Floats
from fusion.base.repeatable import dot, power
from fusion.base.seeds import generator

#: Standard deviations of a normal distribution with 90 % in between.
_NINETY = 1.645

#: Failures in all draws above which their sum counts as normally distributed.
_MANY = 200_000


@dataclass(frozen=True, slots=True)
class Year:
    """Seconds without answers in an average year, and bounds that hold with 90 %.

    One year in twenty loses more than ``bad_s``.
    """

    expected_s: float
    low_s: float
    high_s: float
    bad_s: float = 0.0


@dataclass(frozen=True, slots=True)
class Difference:
    """Seconds that one design loses more than another in an average year, less if negative.

    The bounds hold with 90 %. They are closer than those of both designs, which have the same
    unknown rates.
    """

    expected_s: float
    low_s: float
    high_s: float


def year_of(service: str, causes: Sequence[DowntimeCause]) -> Year:
    """Return the downtime of ``service`` in a year."""
    low_s, high_s = np.percentile(_average(service, causes), (5, 95))
    _, bad_s = lost_within(service, causes, YEAR_S)
    return Year(_expected_s(service, causes), float(low_s), float(high_s), bad_s)


def high_with_s(service: str, causes: Sequence[DowntimeCause], more_s: ByRates) -> float:
    """Return the upper end of the interval if ``service`` lost ``more_s`` besides."""
    lost_s = _average(service, causes) + sum(
        it * _rate_factors(rates) for rates, it in more_s.items()
    )
    return min(float(np.percentile(lost_s, 95)), YEAR_S)


def difference(
    service: str, before: Sequence[DowntimeCause], after: Sequence[DowntimeCause]
) -> Difference:
    """Return how much more time ``service`` loses in an average year with the causes ``after``."""
    more_s = _average(service, after) - _average(service, before)
    low_s, high_s = np.percentile(more_s, (5, 95))
    expected_s = _expected_s(service, after) - _expected_s(service, before)
    return Difference(expected_s, float(low_s), float(high_s))


def lost_within(
    service: str,
    causes: Sequence[DowntimeCause],
    lasts_s: float,
    *,
    exact_rates: bool = False,
    outside: float = 0.1,
) -> tuple[float, float]:
    """Return the bounds of the downtime in a period of ``lasts_s``; a share is ``outside``.

    Failures occur by chance, and some last longer than others. In addition, rates are as uncertain
    as for an average year, unless they are ``exact_rates``.
    """
    groups: dict[tuple[Rate, ...], list[DowntimeCause]] = {}
    for cause in causes:
        if cause.service == service:
            groups.setdefault(cause.rates, []).append(cause)
    rng, lost_s = generator(1, "survey", "chance", service), np.zeros(DRAWS)
    for rates, group in groups.items():
        often = np.array([cause.a_year for cause in group]) * lasts_s / YEAR_S
        factors = np.ones(DRAWS) if exact_rates else _rate_factors(rates)
        counts = rng.poisson(often.sum() * factors)
        lost_s += _sums(rng, counts, often / often.sum(), group)
    low_s, high_s = np.percentile(np.minimum(lost_s, lasts_s), (50 * outside, 100 - 50 * outside))
    return float(low_s), float(high_s)


def _sums(
    rng: np.random.Generator,
    counts: NDArray[np.int64],
    shares: Floats,
    group: Sequence[DowntimeCause],
) -> Floats:
    """Return the cost of ``counts`` failures of ``group``, each cause with its share of them."""
    costs_s = np.array([cause.each_s for cause in group])
    if counts.sum() > _MANY:
        mean_s = float(dot(shares, costs_s.mean(axis=1)))
        spread_s = float(dot(shares, (costs_s**2).mean(axis=1)) - mean_s**2) ** 0.5
        drawn = counts * mean_s + np.sqrt(counts) * spread_s * rng.standard_normal(DRAWS)
        return np.asarray(np.maximum(drawn, 0.0))
    which = rng.choice(len(group), counts.sum(), p=shares)
    each_s = costs_s[which, rng.integers(costs_s.shape[1], size=len(which))]
    found = np.bincount(np.repeat(np.arange(DRAWS), counts), each_s, minlength=DRAWS)
    return found.astype(np.float64)


def _expected_s(service: str, causes: Sequence[DowntimeCause]) -> float:
    seconds = sum(cause.seconds for cause in causes if cause.service == service)
    return min(seconds, YEAR_S)  # failures that overlap are counted twice


def _average(service: str, causes: Sequence[DowntimeCause]) -> Floats:
    """Return what ``service`` loses in an average year, for each draw of the unknown rates."""
    lost_s = np.zeros(DRAWS)
    for cause in causes:
        if cause.service == service:
            lost_s += cause.seconds * _rate_factors(cause.rates)
    return np.minimum(lost_s, YEAR_S)


@cache
def _rate_factors(rates: tuple[Rate, ...]) -> Floats:
    """Return by which factor each draw of the unknown ``rates`` differs from the stated ones.

    The draws are the same for all services and designs.
    """
    found = np.ones(DRAWS)
    for rate in rates:
        spread = generator(1, "survey", "rate", rate.kind).standard_normal(DRAWS)
        found *= power(rate.factor, spread / _NINETY)
    return found
