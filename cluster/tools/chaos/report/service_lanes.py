"""Services in reports: when each was down or degraded, and because of which group."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from heapq import nlargest

from cluster.files.reports.charts.elements import Markup
from cluster.files.reports.charts.lanes import Bar, Row, key_entry
from fusion.availability.services.outages import Step
from fusion.availability.services.spec import format_group
from fusion.base.names import some_of
from fusion.chaos.experiment.evidence import ServiceResult
from fusion.chaos.experiment.formatting import (
    format_count,
    format_period,
    format_seconds,
    format_share,
)

_DOWN, _PARTLY, _DEGRADED, _UNMEASURED = "broken", "doubtful", "wanted", "off"
_EXPLAINED = {
    _DOWN: "down for all users",
    _PARTLY: "down for some users",
    _DEGRADED: "degraded",
    _UNMEASURED: "not measured",
}

#: Limit of the periods that a sentence lists.
MOST_PERIODS = 3
#: Share of the longest period below which one is lost in the rounding of a sentence.
_LEAST_SHARE = 0.001


def service_rows(results: Sequence[ServiceResult]) -> list[Row]:
    """Return a row for each service that was ever down, degraded or not measured."""
    return [
        Row(each.name, _bars(each), ("≥ " if each.unknown else "") + format_seconds(each.lost_s))
        for each in results
        if each.outages or each.degraded or each.unmeasured
    ]


def other_services(results: Sequence[ServiceResult]) -> str:
    """Return a sentence about the services that were never down or degraded."""
    quiet = sum(not (each.outages or each.degraded or each.unknown) for each in results)
    return f"{format_count(quiet, 'other')} answered all the time" if quiet else ""


def key_of_services(results: Sequence[ServiceResult]) -> list[Markup]:
    """Return the key to the colours that occur."""
    found = {bar.style for row in service_rows(results) for bar in row.bars}
    return [key_entry(style, words) for style, words in _EXPLAINED.items() if style in found]


def periods(result: ServiceResult) -> str:
    """Return the periods in words, with the group that was missing in each, and new leaders."""
    leaders = [f"{it.vm} from {format_seconds(it.from_s)}" for it in result.leaders if it.from_s]
    parts = {
        "": _longest(result.outages, "needs"),
        "degraded ": _longest(result.degraded, "wants"),
        "led by ": _listed(leaders),
    }
    found = (words + text for words, text in parts.items() if text)
    return "; ".join(filter(None, (*found, result.unknown.removeprefix(f"{result.name} was "))))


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


def _when(step: Step) -> str:
    return format_period(step.from_s, step.to_s)


def _whom(step: Step) -> str:
    return f" for {format_share(1.0 - step.share)} of the users" if step.share else ""


def _cut_off(step: Step) -> str:
    return f"; {some_of(step.cut_off)} could not reach a majority" if step.cut_off else ""


def _longest(steps: Sequence[Step], verb: str) -> str:
    """Return the longest periods in their order, and the number of the others."""
    joined = _joined(steps)
    least_s = _LEAST_SHARE * max(map(_length_s, joined), default=0.0)
    joined = {step: groups for step, groups in joined.items() if _length_s(step) >= least_s}
    longest = nlargest(MOST_PERIODS, joined, key=_length_s)
    named = [
        f"{_when(step)}{_whom(step) * (verb == 'needs')} (it {verb} {' and '.join(groups)}"
        f"{_cut_off(step)})"
        for step, groups in joined.items()
        if step in longest
    ]
    more = len(joined) - len(named)
    others = [f"and {format_count(more, 'more period')}, none longer"] if more else []
    return ", ".join([*named, *others])


def _joined(steps: Sequence[Step]) -> dict[Step, list[str]]:
    """Return the periods with the groups that were missing. Steps that differ only in these are
    one period, or a single outage would read as several.
    """
    found: dict[Step, list[str]] = {}
    for step in steps:
        last, group = next(reversed(found), None), format_group(step.reason)
        if last is not None and (last.to_s, last.share) == (step.from_s, step.share):
            groups = found.pop(last)
            cut_off = tuple(dict.fromkeys((*last.cut_off, *step.cut_off)))
            found[replace(last, to_s=step.to_s, cut_off=cut_off)] = [
                *dict.fromkeys([*groups, group])
            ]
        else:
            found[step] = [group]
    return found


def _length_s(step: Step) -> float:
    return step.to_s - step.from_s


def _listed(several: Sequence[str]) -> str:
    more = len(several) - MOST_PERIODS
    return ", ".join(
        [*several[:MOST_PERIODS], *([f"and {format_count(more, 'more time')}"] if more > 0 else [])]
    )
