"""Services in reports: when each was down or degraded, and because of which group."""

from __future__ import annotations

from collections.abc import Sequence

from cluster.files.reports.charts.elements import Markup
from cluster.files.reports.charts.lanes import Bar, Row, key_entry
from fusion.availability.services.outages import OutagePeriod
from fusion.base.names import some_of
from fusion.chaos.experiment.evidence import ServiceResult, Verdict
from fusion.chaos.experiment.formatting import (
    format_count,
    format_period,
    format_seconds,
    format_share,
)
from fusion.settings.services import format_group

_DOWN, _PARTLY, _DEGRADED, _UNMEASURED = "broken", "doubtful", "wanted", "off"
_EXPLAINED = {
    _DOWN: "down for all users",
    _PARTLY: "down for some users",
    _DEGRADED: "degraded",
    _UNMEASURED: "not measured",
}


def service_rows(results: Sequence[ServiceResult]) -> list[Row]:
    """Return a row for each service that was ever down, degraded or not measured."""
    return [
        Row(each.name, _bars(each), format_least(each.lost_s, each))
        for each in results
        if each.outages or each.degraded or each.unmeasured
    ]


def format_least(value_s: float, result: ServiceResult) -> str:
    """Return a time of ``result``, which is a lower bound unless all was measured."""
    if not result.unknown:
        return format_seconds(value_s)
    return f"≥ {format_seconds(value_s)}" if value_s else "unknown"


def other_services(results: Sequence[ServiceResult]) -> str:
    """Return a sentence about the services that were never down or degraded."""
    quiet = sum(not (each.outages or each.degraded or each.unknown) for each in results)
    return f"{format_count(quiet, 'other')} up throughout" if quiet else ""


def key_of_services(results: Sequence[ServiceResult]) -> list[Markup]:
    """Return the key to the colours that occur."""
    found = {bar.style for row in service_rows(results) for bar in row.bars}
    return [key_entry(style, words) for style, words in _EXPLAINED.items() if style in found]


def service_notes(result: ServiceResult, verdict: Verdict) -> str:
    """Return what its account lacks: degraded time, new leaders, and time without measurements."""
    notes = []
    if wanted := list(dict.fromkeys(format_group(step.reason) for step in result.degraded)):
        notes.append(f"degraded for {format_seconds(result.degraded_s)} without {some_of(wanted)}")
    if leaders := [
        f"{it.vm} from {format_seconds(it.from_s)}" for it in result.leaders if it.from_s
    ]:
        notes.append(f"led by {some_of(leaders)}")
    is_in_finding = any(result.unknown in finding.sentence for finding in verdict.findings)
    if result.unknown and not is_in_finding:
        notes.append(result.unknown.removeprefix(f"{result.name} "))  # its line has the name
    return "; ".join(notes)


def _bars(result: ServiceResult) -> list[Bar]:
    """Return the periods of a service. Those in which it was down cover others."""
    bars = []
    for step in result.degraded:
        what = f"{result.name} degraded without {format_group(step.reason)}, {_when(step)}"
        covered = any(
            down.from_s < step.to_s and down.to_s > step.from_s for down in result.outages
        )
        words = "" if covered else format_group(step.reason)
        bars.append(Bar(step.from_s, step.to_s, _DEGRADED, what, words))
    for step in result.outages:
        what = (
            f"{result.name} down{_whom(step)} because of {format_group(step.reason)}, {_when(step)}"
        )
        style = _PARTLY if step.share else _DOWN
        bars.append(Bar(step.from_s, step.to_s, style, what, format_group(step.reason)))
    for step in result.unmeasured:
        what = f"{result.name} not measured {_when(step)}"
        bars.append(Bar(step.from_s, step.to_s, _UNMEASURED, what, _EXPLAINED[_UNMEASURED]))
    return bars


def _when(step: OutagePeriod) -> str:
    return format_period(step.from_s, step.to_s)


def _whom(step: OutagePeriod) -> str:
    return f" for {format_share(1.0 - step.share)} of users" if step.share else ""
