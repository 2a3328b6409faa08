"""Words for times, frequencies and shares in results of surveys."""

from __future__ import annotations

import math
from collections.abc import Sequence

from cluster.tools.survey.rates import YEAR_S
from cluster.tools.survey.result import Effect, ServiceYear, SurveyResult, Verdict
from fusion.chaos.experiment.formatting import format_count

UNTIL_REPAIR = "until the repair"

#: Causes with a smaller share of the downtime are only in the tables.
LEAST_SHARE = 0.005


def span(seconds: float) -> str:
    """Return a duration in words, with two figures."""
    for size, unit in ((86_400.0, "d"), (3_600.0, "h"), (60.0, "min"), (1.0, "s")):
        if seconds >= size * (1.5 if unit in "dh" else 1.0):
            number = seconds / size
            return f"{number:.0f} {unit}" if number >= 9.95 else f"{number:.1f} {unit}"
    return f"{seconds:.1f} s" if seconds >= 0.05 else "0 s"


def often(a_year: float) -> str:
    """Return a frequency in words."""
    if a_year >= 1.5:
        return f"{a_year:.0f} times a year"
    years = 1.0 / a_year
    return "once a year" if years < 1.5 else f"every {float(f'{years:.2g}'):,.0f} years"


def share(seconds: float) -> str:
    """Return the share of a year without ``seconds``, with two figures of what is missing."""
    lost = 100.0 * seconds / YEAR_S
    if not lost:
        return "100 %"
    digits = max(2, 1 - math.floor(math.log10(lost)))
    return f"{100.0 - lost:.{digits}f} %"


def percent(objective: float) -> str:
    """Return an objective as it is written in files."""
    return f"{100.0 * objective:.10g} %"


def lasting(effect: Effect) -> str:
    if effect.after_repair:
        return f"{UNTIL_REPAIR}, and after it"
    return UNTIL_REPAIR if effect.until_repair else f"for {span(effect.lost_s)}"


def headline(services: Sequence[ServiceYear]) -> str:
    """Return the most important result: the objectives that are missed."""
    for verdict, one, several in (
        (Verdict.MISSED, "will miss its objective", "will miss their objectives"),
        (Verdict.UNCERTAIN, "may miss its objective", "may miss their objectives"),
    ):
        names = [service.name for service in services if service.verdict is verdict]
        if len(names) == 1:
            return f"{names[0]} {one}"
        if names:
            of = f"{len(names)} of {len(services)} services"
            return f"{' and '.join(names) if len(names) == 2 else of} {several}"
    if any(service.verdict is Verdict.UNKNOWN for service in services):
        return "Not every failure was tried"
    return "All services meet their objectives"


def extent(result: SurveyResult) -> list[str]:
    """Return sentences about everything that was tried, and what was not."""
    if not result.runs:
        return [f"None of {format_count(result.failures, 'failure')} was tried."]
    left = result.different - len(result.singles)
    pairs = "" if left else f", and {format_count(result.pairs, 'pair')}"
    found = [
        f"{format_count(result.failures, 'failure')}, of which {result.different:,} differ{pairs}: "
        f"{format_count(result.runs, 'simulated run')}."
    ]
    if left:
        found.append(f"{format_count(left, 'failure')}, and all pairs, were not tried.")
    elif left := result.pairs - result.pairs_tried:
        found.append(f"{format_count(left, 'pair')} {'was' if left == 1 else 'were'} not tried.")
    if lost := result.runs_with_lost_data:
        found.append(f"Acknowledged data was lost in {format_count(lost, 'run')}.")
    else:
        found.append("No run lost acknowledged data.")
    return found
