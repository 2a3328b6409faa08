"""Comparison of the forecast with simulated years, in which the rates are exactly as stated."""

from __future__ import annotations

import math
import statistics
from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from enum import StrEnum

from cluster.tools.survey.costs.rates import YEAR_S, rates_of
from cluster.tools.survey.costs.sources import name_of
from cluster.tools.survey.survey import Survey
from cluster.tools.survey.yearly.causes import DowntimeCause, by_service, causes_of, costs_of
from cluster.tools.survey.yearly.drawn_failures import DrawnFailure
from cluster.tools.survey.yearly.moves import Shifts, shifts_of
from cluster.tools.survey.yearly.simulated_years import SimulatedYear
from cluster.tools.survey.yearly.year import lost_within

#: Chance that any service is outside of its range although the forecast is right, and the least one
#: for each service that the draws resolve.
FALSE_ALARM, _LEAST_CHANCE = 0.01, 0.002

#: Error that the forecast may have, as a share and in a year; requests come twice a second.
TOLERANCE, _SLACK_S = 0.1, 1.0

#: Widest range that tells anything, relative to the forecast.
WIDEST = 1.5

#: Width of a range with ``FALSE_ALARM``, in standard deviations.
_DEVIATIONS = 5.2


class Agreement(StrEnum):
    """Judgement of a forecast; ``UNDECIDED`` if too few failures occurred to tell."""

    DIFFERS = "differs"
    UNDECIDED = "undecided"
    AGREES = "agrees"


@dataclass(frozen=True, slots=True)
class VerifiedService:
    """Seconds that a service loses in a year: by the forecast, and in the simulated years.

    If the forecast is right, chance alone puts ``simulated_s`` between ``low_s`` and ``high_s``.
    ``error_s`` is its standard error among several years. ``forecast_of_drawn_s`` is the forecast
    for the failures that occurred, each by itself. About ``years_needed`` would decide.
    """

    name: str
    forecast_s: float
    simulated_s: float
    low_s: float
    high_s: float
    error_s: float | None
    forecast_of_drawn_s: float
    agreement: Agreement
    years_needed: float | None = None


@dataclass(frozen=True, slots=True)
class Verification:
    """Results of ``years``, of which more were ``planned`` if there is a ``problem``.

    ``kinds`` has the number of failures of each kind that the forecast counts.
    """

    planned: float
    years: float
    failures: int
    kinds: Mapping[str, int]
    services: tuple[VerifiedService, ...]
    skipped_s: float = 0.0
    problem: str = ""


def verified(
    survey: Survey, years: Sequence[SimulatedYear], planned: float, problem: str = ""
) -> Verification:
    """Compare the forecast of ``survey`` with ``years`` of equal length."""
    datacenter = survey.run.datacenter
    if not years:
        return Verification(planned, 0.0, 0, {}, (), problem=problem)
    shifts = shifts_of(survey, years[0].lasts_s)
    causes = by_service(causes_of(datacenter, survey.measured, shifts))
    drawn = [each for year in years for each in year.failures]
    of_drawn_s = _forecast_s(survey, shifts, drawn)
    chance = max(FALSE_ALARM / len(datacenter.services), _LEAST_CHANCE)
    services = [
        judged(service.name, causes[service.name], years, of_drawn_s.get(service.name, 0.0), chance)
        for service in datacenter.services
    ]
    counted = (name_of(one, rate) for one in survey.failures for rate in rates_of(datacenter, one))
    occurred = Counter(name_of(each.failure, each.rate) for each in drawn)
    return Verification(
        planned=planned,
        years=round(sum(year.lasts_s for year in years) / YEAR_S, 9),
        failures=len(drawn),
        kinds={name: occurred[name] for name in counted},
        services=tuple(sorted(services, key=_rank)),
        skipped_s=sum(year.skipped_s for year in years),
        problem=problem,
    )


def judged(
    service: str,
    causes: Sequence[DowntimeCause],
    years: Sequence[SimulatedYear],
    of_drawn_s: float = 0.0,
    chance: float = FALSE_ALARM,
) -> VerifiedService:
    """Compare what ``service`` lost in ``years`` with ``causes``."""
    ours = [cause for cause in causes if cause.service == service]
    count = sum(year.lasts_s for year in years) / YEAR_S
    each_s = [year.lost_s[service] * YEAR_S / year.lasts_s for year in years]
    forecast_s, simulated_s = (
        min(sum(each.seconds for each in ours), YEAR_S),
        statistics.fmean(each_s),
    )
    bounds_s = lost_within(service, ours, count * YEAR_S, exact_rates=True, outside=chance)
    low_s, high_s = (each / count for each in bounds_s)
    agreement, needed = Agreement.AGREES, None
    if not (1 - TOLERANCE) * low_s - _SLACK_S <= simulated_s <= (1 + TOLERANCE) * high_s + _SLACK_S:
        agreement = Agreement.DIFFERS
    elif not any(year.failures for year in years) or (
        forecast_s and not (low_s and high_s - low_s <= WIDEST * forecast_s)
    ):
        variance = sum(cause.a_year * float((cause.each_s**2).mean()) for cause in ours)
        least = variance * (_DEVIATIONS / WIDEST / forecast_s) ** 2 if forecast_s else 0.0
        agreement, needed = Agreement.UNDECIDED, float(f"{max(least, 2 * count):.2g}")
    error_s = statistics.stdev(each_s) / math.sqrt(len(years)) if len(years) > 1 else None
    return VerifiedService(
        service,
        forecast_s,
        simulated_s,
        low_s,
        high_s,
        error_s,
        of_drawn_s / count,
        agreement,
        needed,
    )


def _forecast_s(survey: Survey, shifts: Shifts, drawn: Iterable[DrawnFailure]) -> dict[str, float]:
    """Return what ``drawn`` failures cost each service by the forecast, with their repair times."""
    measured = {failure: each for each in survey.measured for failure in each.alike}
    found: dict[str, float] = {}
    for each in drawn:
        costs = costs_of(survey.impact, measured[each.failure], shifts, each.rate, each.repair_s)
        for service, lost_s in costs.items():
            found[service] = found.get(service, 0.0) + float(lost_s.mean())
    return found


def _rank(service: VerifiedService) -> tuple[int, float]:
    return list(Agreement).index(service.agreement), -service.forecast_s
