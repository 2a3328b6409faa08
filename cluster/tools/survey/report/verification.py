"""Forecast of each service beside what it lost in simulated years."""

from __future__ import annotations

from cluster.files.reports.charts.elements import Markup, element
from cluster.files.reports.tables import Cells, folded_table, grid
from cluster.tools.survey.terminal.verification_text import by_chance, judgement, notes, simulated
from cluster.tools.survey.terminal.words import span
from cluster.tools.survey.yearly.verification import Verification
from fusion.chaos.experiment.formatting import format_count

_HEADINGS = (
    "Service",
    "#Forecast",
    "#Simulated",
    "#Range of random variation",
    "#Forecast for these failures",
    "Result",
)


def simulated_years(verification: Verification) -> list[Markup | None]:
    """Return a table of services, one of the failures that occurred, and the assumptions."""
    sentences = [element("p", each, class_="note") for each in notes(verification)]
    if not verification.years:
        return [*sentences]
    rows: list[Cells] = [
        (
            each.name,
            span(each.forecast_s),
            simulated(each),
            by_chance(each),
            span(each.forecast_of_drawn_s),
            judgement(each),
        )
        for each in verification.services
    ]
    kinds: list[Cells] = [(kind, f"{count:,}") for kind, count in verification.kinds.items()]
    count = format_count(verification.failures, "failure")
    return [
        grid("Downtime per year, forecast and simulated", _HEADINGS, rows),
        *sentences,
        folded_table("Failures in these years", count, ("Failure", "#Count"), kinds),
    ]
