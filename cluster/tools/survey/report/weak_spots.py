"""Weak spots: why services are down, and what happens from the failure to the repair."""

from __future__ import annotations

from cluster.files.reports.charts.axis import TimeAxis, union_of
from cluster.files.reports.charts.elements import Markup, element
from cluster.files.reports.charts.lanes import Bar, Row, key_entry, lane, rows_as_lanes
from cluster.files.reports.charts.plots import background, scale
from cluster.tools.survey.analysis.services import Basis
from cluster.tools.survey.result import Effect, SurveyResult, WeakSpot
from cluster.tools.survey.terminal.entries import Entry, entries_of, shown_spots
from cluster.tools.survey.terminal.spot_words import other_vms, outages, reasons
from cluster.tools.survey.terminal.words import in_brief, lasting, lost_data, remarks, span
from fusion.base.names import format_names
from fusion.chaos.experiment.formatting import format_count

#: Entries with a timeline, and services in each; the document has everything.
_MOST_DRAWN, _MOST_SERVICES, _MOST_NAMES, _MOST_REASONS = 40, 8, 12, 8

#: Share of users without an answer from which a service counts as down.
_DOWN = 0.99


def weak_spots(result: SurveyResult) -> list[Markup]:
    """Return an entry for each remedy, with the timeline of its first weak spot."""
    entries = entries_of(shown_spots(result))
    drawn, others = entries[:_MOST_DRAWN], entries[_MOST_DRAWN:]
    key = element(
        "p",
        key_entry("fault", "the failure, until repaired"),
        key_entry("gap", "down for all users"),
        key_entry("doubtful", "down for some users"),
        class_="legend",
    )
    note = element(
        "p", "Run these commands from the folder that contains this page.", class_="note"
    )
    spots = element("ol", [_entry(each, result.services_from) for each in drawn], class_="spots")
    found = [key, note, spots]
    if others:
        items = [element("li", _brief(it.first), _remedies(it), same_remedy(it)) for it in others]
        heading = element("summary", f"and {format_count(len(others), 'less harmful weak spot')}")
        found.append(element("details", heading, element("ul", items)))
    return found


def same_remedy(entry: Entry, *, commands: bool = True) -> Markup | None:
    """Return the further weak spots of ``entry``, folded."""
    if not entry.others:
        return None
    items = [
        element("li", _brief(each), _reasons(each), _command(each) if commands else None)
        for each in entry.others
    ]
    names = list(dict.fromkeys(each.name for spot in entry.others for each in spot.services))
    title = f"{format_count(len(items), 'more weak spot')} with the same remedy"
    heading = element("summary", title, element("small", format_names(names, _MOST_SERVICES)))
    return element("details", heading, element("ul", items), class_="same-remedy")


def _brief(spot: WeakSpot) -> Markup:
    return element("p", f"{spot.finding}. {in_brief(spot, _MOST_NAMES)}")


def _remedies(entry: Entry) -> list[Markup]:
    return [
        element("p", element("strong", "May help (not tested): "), each) for each in entry.remedies
    ]


def _command(spot: WeakSpot) -> Markup:
    return element("p", element("code", f"fusion chaos run finding-{spot.finding}.yaml"))


def _entry(entry: Entry, basis: Basis) -> Markup:
    spot = entry.first
    more = "; ".join(remarks(spot)) or None
    lost = element("p", lost_data(spot), class_="down") if lost_data(spot) else None
    vms = other_vms(spot, basis)
    return element(
        "li",
        element(
            "div",
            element("h3", entry.title, element("small", more)),
            lost,
            [element("p", each, class_="down") for each in outages(spot, _MOST_NAMES)],
            _reasons(spot),
            element("p", vms, class_="note") if vms else None,
            _remedies(entry),
            _command(spot),
        ),
        _timeline(spot),
        same_remedy(entry),
    )


def _reasons(spot: WeakSpot) -> list[Markup]:
    return [element("p", reason, class_="note") for reason in reasons(spot, _MOST_REASONS)]


def _timeline(spot: WeakSpot) -> Markup:
    axis = TimeAxis(spot.ends_s)
    failed = [
        Row(part.failure, [Bar(part.from_s, part.to_s, "fault", f"{part.failure}, then repaired")])
        for part in spot.parts
    ]
    effects = [*spot.services, *spot.beside]
    rows = [Row(each.name, _bars(each, spot.ends_s)) for each in effects[:_MOST_SERVICES]]
    more = len(effects) - len(rows)
    failure_periods = [(part.from_s, part.to_s) for part in spot.parts]
    return element(
        "div",
        background(axis, union_of(failure_periods), None),
        rows_as_lanes(axis, failed, "failure"),
        rows_as_lanes(axis, rows, "service"),
        lane(f"and {format_count(more, 'other service')}" if more else "", scale(axis), "scale"),
        class_="timeline",
        data_end=f"{axis.end_s:g}",
    )


def _bars(effect: Effect, ends_s: float) -> list[Bar]:
    """Return the outages. One that the repair doesn't end runs to the edge, as an arrow."""
    bars = [
        Bar(
            period.from_s,
            period.to_s,
            "gap" if period.lost >= _DOWN else "doubtful",
            f"{effect.name} not responding to {100 * period.lost:.0f} % of users for "
            f"{span(period.to_s - period.from_s)}",
        )
        for period in effect.periods
    ]
    if bars and effect.after_repair:
        last, title = bars.pop(), f"{effect.name} is down {lasting(effect)}"
        bars.append(Bar(last.from_s, ends_s, f"{last.style} open", title, "stays down"))
    return bars
