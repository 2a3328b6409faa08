"""Simulated years beside the forecast, in words and for a terminal."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator

from cluster.tools.survey.terminal.text import MOST_SERVICES, Line
from cluster.tools.survey.terminal.words import span
from cluster.tools.survey.yearly.verification import Agreement, Verification, VerifiedService
from fusion.chaos.experiment.formatting import format_count


def verification_lines(verification: Verification | None, name: str = "") -> Iterator[Line]:
    """Yield both figures of each service; ``name`` is that of a second design."""
    if verification is None:
        return
    yield "", ""
    yield "", f"{title(verification)}{name and f' for {name}'}"
    for each in verification.services[:MOST_SERVICES]:
        figures = f"forecast {span(each.forecast_s)} a year, simulated {simulated(each)}"
        yield "  ", f"{each.name}: {figures}: {judgement(each)}"
        yield (
            "    ",
            f"expected random variation: {by_chance(each)}; forecast for the failures that "
            f"occurred: {span(each.forecast_of_drawn_s)}",
        )
    if others := verification.services[MOST_SERVICES:]:
        counts = Counter(each.agreement for each in others)
        words = ", ".join(f"{each} for {counts[each]}" for each in Agreement if counts[each])
        yield "  ", f"and {format_count(len(others), 'other service')}: the forecast {words}"
    yield from (("  ", sentence) for sentence in notes(verification))


def title(verification: Verification) -> str:
    if not verification.years:
        return "No years were simulated"
    failures = format_count(verification.failures, "failure")
    return f"Forecast compared with {_years(verification.years, 'simulated ')} ({failures})"


def simulated(service: VerifiedService) -> str:
    """Return the mean of the simulated years, with its standard error."""
    error = f" ± {span(service.error_s)}" if service.error_s else ""
    return f"{span(service.simulated_s)}{error}"


def by_chance(service: VerifiedService) -> str:
    return f"{span(service.low_s)} to {span(service.high_s)}"


def judgement(service: VerifiedService) -> str:
    if service.years_needed is not None:
        return f"too few failures to tell; about {_years(service.years_needed)} needed"
    return "they agree" if service.agreement is Agreement.AGREES else "they differ"


def notes(verification: Verification) -> Iterator[str]:
    """Yield what was not simulated, and what the years take for granted."""
    if verification.problem:
        done = f"{verification.years:g} of {_years(verification.planned)}"
        yield f"Simulated {done}: {verification.problem}."
    if not verification.years:
        return
    if missing := [f"'{kind}'" for kind, count in verification.kinds.items() if not count]:
        yield f"Possible, but did not occur: {', '.join(missing)}."
    yield (
        "Each year starts from the initial placement and uses exactly the forecast's failure "
        "rates. After a repair, an operator starts any VMs that don't restart automatically."
    )


def _years(count: float, adjective: str = "") -> str:
    number = f"{count:,.0f}" if count >= 1000 else f"{count:.3g}"
    return f"{number} {adjective}year{'' if count == 1 else 's'}"
