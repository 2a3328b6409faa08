"""Effect of a change: downtime of each service before and after it, and its weak spots."""

from __future__ import annotations

from collections.abc import Sequence

from cluster.files.reports.charts.elements import Markup, element
from cluster.files.reports.tables import Cells, grid
from cluster.tools.survey.comparison import Comparison, ServiceChange
from cluster.tools.survey.report.weak_spots import same_remedy
from cluster.tools.survey.result import ServiceYear, WeakSpot
from cluster.tools.survey.terminal.comparison_text import NOT_SURVEYED, saved, titled
from cluster.tools.survey.terminal.entries import Entry, entries_of
from cluster.tools.survey.terminal.words import downtime
from fusion.base.names import format_names
from fusion.chaos.experiment.formatting import NOTHING, format_count

_MOST_NAMES = 12


def changes(comparison: Comparison, name: str, page: str) -> list[Markup]:
    """Return a table of services, and lists of weak spots.

    ``name`` is that of the first design, and ``page`` the address of the page of the changed one.
    """
    if not comparison.changed.runs:
        return [element("p", f"{comparison.name} {NOT_SURVEYED}.")]
    headings = ("Service", f"#{name}", f"#{comparison.name}", "#Difference (90 %)", "Objective")
    rows = [_row(change) for change in comparison.services]
    return [
        element(
            "p",
            "Expected downtime per year. Both designs are compared using the same uncertain "
            "failure rates.",
        ),
        grid("Effect on services", headings, rows),
        *(
            element("p", f"Assumed for that design: {each}", class_="note")
            for each in comparison.assumptions
        ),
        element(
            "p",
            "Remaining and new weak spots are numbered as on the ",
            element("a", f"{comparison.name} page", href=page),
            ".",
        ),
        *(_list(title, spots) for title, spots in titled(comparison)),
    ]


def _row(change: ServiceChange) -> Cells:
    """Return the downtime of a service in both designs, and the difference with its interval."""
    more = change.difference
    verdicts = [str(each.verdict) for each in (change.before, change.after) if each]
    return (
        change.name,
        _downtime(change.before),
        _downtime(change.after),
        saved(more) if more else NOTHING,
        " → ".join(dict.fromkeys(verdicts)),
    )


def _downtime(service: ServiceYear | None) -> str:
    return downtime(service) if service else "does not exist"


def _item(entry: Entry) -> Markup:
    spot = entry.first
    return element(
        "li",
        element("strong", entry.title),
        format_names([effect.name for effect in spot.services], _MOST_NAMES),
        element("small", spot.services[0].why),
        same_remedy(entry, commands=False),
    )


def _list(title: str, spots: Sequence[WeakSpot]) -> Markup:
    items = [_item(each) for each in entries_of(spots)]
    count = element("small", format_count(len(spots), "weak spot"))
    return element(
        "details", element("summary", title, count), element("ul", items, class_="changes"), open=""
    )
