"""Expected downtime of services, with interval, objective and causes."""

from __future__ import annotations

from collections.abc import Sequence

from cluster.files.reports.charts.elements import Markup, element, percent
from cluster.files.reports.charts.lanes import picture
from cluster.files.reports.tables import Cells, folded_table
from cluster.tools.chaos.report.findings import badge
from cluster.tools.survey.result import ServiceYear, Verdict
from cluster.tools.survey.terminal.words import downtime, main_causes, often, share, span, untried
from cluster.tools.survey.terminal.words import percent as objective
from fusion.chaos.experiment.evidence import Judgement
from fusion.chaos.experiment.formatting import format_count

#: Services that are shown at once; the others are folded.
_MOST_OPEN, _MOST_CAUSES = 12, 3

_JUDGEMENTS = {
    Verdict.MET: Judgement.PASS,
    Verdict.MISSED: Judgement.FAIL,
    Verdict.UNCERTAIN: Judgement.INCONCLUSIVE,
    Verdict.UNKNOWN: Judgement.ABORTED,
}


def services(years: Sequence[ServiceYear]) -> list[Markup]:
    """Return a card for each service, the worst first."""
    others = years[_MOST_OPEN:]
    found = [_key(), _cards(years[:_MOST_OPEN])]
    if others:
        heading = element("summary", f"and {format_count(len(others), 'other service')}")
        found.append(element("details", heading, _cards(others)))
    return found


def _cards(years: Sequence[ServiceYear]) -> Markup:
    return element("ul", [_card(year) for year in years], class_="services")


def _card(year: ServiceYear) -> Markup:
    causes = [
        element(
            "li",
            element("strong", f"{100 * cause.seconds / year.expected_s:.0f} %"),
            element("span", cause.failure),
        )
        for cause in main_causes(year, _MOST_CAUSES)
    ]
    between = f"likely range: {span(year.low_s)} to {span(year.high_s)}"
    return element(
        "li",
        element("h3", year.name),
        element(
            "p",
            downtime(year),
            element("small", f"a year: {_kept(share(year.expected_s))}"),
            class_="downtime",
        ),
        element("p", f"could be much higher: {year.at_least}", class_="note")
        if year.at_least
        else None,
        element("p", more, class_="note") if (more := untried(year)) else None,
        element("p", between, class_="note"),
        element("p", f"one year in 20: over {span(year.bad_s)}", class_="note"),
        _scale(year),
        element(
            "p",
            badge(_JUDGEMENTS[year.verdict], str(year.verdict)),
            element("small", f"{_kept(objective(year.objective))}: {_budget(year)}"),
            class_="objective",
        ),
        element("ol", causes) if causes else None,
    )


def _budget(year: ServiceYear) -> str:
    return f"error budget of {span(year.allowed_s)} a year"


def _scale(year: ServiceYear) -> Markup:
    """Return the interval, the expected downtime, and what the objective allows, on one scale."""
    most_s = 1.1 * max(year.high_s, year.allowed_s, 1.0)
    low, mean, high, allowed = (
        each / most_s for each in (year.low_s, year.expected_s, year.high_s, year.allowed_s)
    )
    drawn = [
        element("rect", width="100%", y=7, height=4, rx=2, class_="ground"),
        element(
            "rect", x=percent(low), width=percent(high - low), y=4, height=10, class_="interval"
        ),
        element("circle", cx=percent(mean), cy=9, r=4.5, class_="expected"),
        element("line", x1=percent(allowed), x2=percent(allowed), y1=0, y2=18, class_="allowed"),
    ]
    words = (
        f"{span(year.expected_s)} expected, {span(year.low_s)} to {span(year.high_s)}; "
        f"{_budget(year)}"
    )
    return picture(words, 18, drawn)


def _key() -> Markup:
    """Return the key to the scales."""
    entries = (
        (element("circle", cx="50%", cy=7, r=4.5, class_="expected"), "expected downtime"),
        (
            element("rect", width="100%", y=2, height=10, class_="interval"),
            "likely range for an average year (90 % confidence)",
        ),
        (
            element("line", x1="50%", x2="50%", y1=0, y2=14, class_="allowed"),
            "error budget: downtime that the objective allows",
        ),
    )
    return element(
        "ul",
        [
            element(
                "li",
                element("svg", drawn, width=18, height=14, class_="sample", aria_hidden="true"),
                words,
            )
            for drawn, words in entries
        ],
        class_="legend",
    )


def causes(years: Sequence[ServiceYear]) -> Markup | None:
    """Return a table with all causes of downtime."""
    rows: list[Cells] = [
        (
            year.name,
            cause.failure,
            often(cause.a_year),
            span(cause.seconds / cause.a_year),
            span(cause.seconds),
            f"{100 * cause.seconds / year.expected_s:.1f} %",
            "; ".join(cause.sources),
        )
        for year in years
        for cause in year.causes
    ]
    headings = (
        "Service",
        "Cause",
        "#How often",
        "#Each",
        "#Per year",
        "#Share",
        "Source",
    )
    return folded_table("Causes of downtime", format_count(len(rows), "cause"), headings, rows)


def _kept(text: str) -> str:
    """Return ``text`` with spaces at which no line is broken."""
    return text.replace(" ", "\N{NO-BREAK SPACE}")
