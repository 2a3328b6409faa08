"""Figures of services at the end of a run. Of several services, the worst one counts."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from fnmatch import fnmatchcase

from fusion.availability.services.error_budget import format_budget, name_budget
from fusion.chaos.experiment.evidence import Run, ServiceResult
from fusion.chaos.experiment.figures import DOWNTIME, ERROR_BUDGET_USED, SERVICE_AVAILABILITY
from fusion.chaos.experiment.formatting import FigureKey, format_seconds

#: Figures of outages, of a service that was out for some seconds more than was measured.
OF_OUTAGES: dict[str, Callable[[ServiceResult, float], float]] = {
    DOWNTIME: lambda it, more_s: it.lost_s + more_s,
    "service_lost_s": lambda it, more_s: it.lost_s + more_s,
    SERVICE_AVAILABILITY: lambda it, more_s: availability(it.lost_s + more_s, it.period_s),
    ERROR_BUDGET_USED: lambda it, more_s: (it.lost_s + more_s) / it.error_budget_s,
    "service_longest_outage_s": lambda it, more_s: it.longest_outage_s + more_s,
    "service_degraded_s": lambda it, more_s: it.degraded_s + more_s,
}


def availability(lost_s: float, period_s: float) -> float:
    """Return the share of ``period_s`` that was not lost."""
    return (period_s - lost_s) / period_s if lost_s < period_s else 0.0


def matching(results: Sequence[ServiceResult], pattern: str) -> list[ServiceResult]:
    """Return the services that match ``pattern``; all if it is empty."""
    return [each for each in results if fnmatchcase(each.name, pattern or "*")]


def worst_of(
    results: Sequence[ServiceResult], figure: str, pattern: str, missed: int = 0
) -> float | None:
    """Return a figure of outages in the measured time; None for other figures.

    With ``missed``, the requests of each service are taken to have missed that many outages.
    """
    if figure not in OF_OUTAGES:
        return None
    values = [OF_OUTAGES[figure](it, missed * it.missable_s) for it in matching(results, pattern)]
    if not values:
        return None
    return min(values) if figure == SERVICE_AVAILABILITY else max(values)


def service_outcomes(results: Sequence[ServiceResult], pattern: str) -> Iterator[tuple[str, float]]:
    """Yield the outcomes of the services that match ``pattern``.

    If one of them was not measured all the time, there is only the unmeasured time.
    """
    ours = matching(results, pattern)
    if ours:
        yield str(FigureKey("service_unmeasured_s", pattern)), max(it.unmeasured_s for it in ours)
    if any(each.unknown or not each.period_s for each in ours):
        return
    for figure in OF_OUTAGES:
        # ``downtime_s`` would only repeat ``service_lost_s`` for each service.
        if figure != DOWNTIME and (value := worst_of(ours, figure, "")) is not None:
            yield str(FigureKey(figure, pattern)), value


def budget_use(result: ServiceResult) -> str:
    """Return ``0.81 % of its 30-day error budget``."""
    used, period_s = result.error_budget_used, result.error_budget_period_s
    return format_budget(used, period_s, at_least=bool(result.unknown))


def period_of(figure: str, run: Run) -> str:
    """Return the words that name the period of a share: ``over 2m``; empty for other figures."""
    if figure == SERVICE_AVAILABILITY and run.services:
        return f"over {format_seconds(run.services[0].period_s)}"
    if figure == ERROR_BUDGET_USED and run.services:
        return f"of the {name_budget(run.services[0].error_budget_period_s)}"
    return ""
