"""Answers to the question when clusters are full, as text or JSON."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any

from cluster.cli.terminal import columns
from cluster.cli.terminal.columns import SHORTEST_NAME, Column
from cluster.cli.terminal.text import paragraph, table_width
from cluster.studies.resource_names import limited_by, resource_name
from fusion.studies.growth import MOST_MONTHS, FullWhen, Runway, shown_months, soonest_first
from fusion.units import format_count


def full_when_text(found: Sequence[FullWhen], tolerated: int | None) -> Iterator[str]:
    """Yield a table of clusters, and what decides about the first that is full."""
    found = soonest_first(found, tolerated)
    runways = [each.after_a_failure if tolerated else each.now for each in found]
    failing = "host" if tolerated == 1 else f"{tolerated} hosts"
    yield "months until full" + (
        f", allowing for the failure of any {failing}" if tolerated else ""
    )
    table = [
        Column("CLUSTER", [each.cluster for each in found], shortest=SHORTEST_NAME),
        Column("MONTHS", [shown_months(each.months) for each in runways], right=True),
    ]
    if tolerated is None:
        later = [shown_months(each.after_a_failure.months) for each in found]
        table.append(Column("WITH N+1 RESERVE", later, right=True))
    names = dict.fromkeys(name for each in runways for name in each.resources)
    for place, name in enumerate(names, 1):
        cells = [
            shown_months(each.resources[name]) if name in each.resources else "-"
            for each in runways
        ]
        table.append(Column(resource_name(name).upper(), cells, right=True, dispensable=place))
    yield from columns.lines(table, table_width())
    yield from paragraph(_first(found, runways))


def _first(found: Sequence[FullWhen], runways: Sequence[Runway]) -> str:
    """Return a sentence on the cluster that is full first."""
    months, place = min(
        (MOST_MONTHS + 1 if each.months is None else each.months, place)
        for place, each in enumerate(runways)
    )
    if months > MOST_MONTHS:
        return f"no cluster will be full within {MOST_MONTHS // 12} years"
    first = " first," if len(found) > 1 else ""
    when = (
        f"will be full{first} in {format_count(months, 'month')}" if months else "is already full"
    )
    return f"{found[place].cluster} {when}; {limited_by(runways[place].limit)}"


def full_when_document(found: Sequence[FullWhen]) -> list[dict[str, Any]]:
    """Return the JSON document of the answer; ``null`` is longer than is studied."""
    return [
        {
            "cluster": each.cluster,
            **_runway(each.now),
            "if_any_host_may_fail": _runway(each.after_a_failure),
        }
        for each in found
    ]


def _runway(runway: Runway) -> dict[str, Any]:
    return {
        "months": runway.months,
        "limit": runway.limit,
        "resources": dict(runway.resources),
    }
