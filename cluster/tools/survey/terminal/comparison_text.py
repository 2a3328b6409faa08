"""Comparison of two designs for a terminal."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from cluster.tools.survey.comparison import Comparison, ServiceChange
from cluster.tools.survey.result import WeakSpot
from cluster.tools.survey.terminal.entries import entries_of
from cluster.tools.survey.terminal.text import MOST_NAMES, Line, other_lines
from cluster.tools.survey.terminal.words import downtime, span
from cluster.tools.survey.yearly.year import Difference
from fusion.base.names import format_names
from fusion.chaos.experiment.formatting import format_count

#: Limits of what is shown; the document has everything.
_MOST_SERVICES, _MOST_SPOTS = 20, 10

NOT_SURVEYED = "was not surveyed because the time limit was reached"

#: A difference that is below every digit shown.
_NOTHING_S = 0.05


def comparison_lines(comparison: Comparison) -> Iterator[Line]:
    """Yield the effect of the change."""
    yield "", ""
    if not comparison.changed.runs:
        yield "", f"{comparison.name} {NOT_SURVEYED}"
        return
    yield "", f"With {comparison.name}"
    for change in comparison.services[:_MOST_SERVICES]:
        yield "  ", f"{change.name}: {describe(change)}"
    if (more := len(comparison.services) - _MOST_SERVICES) > 0:
        yield "  ", f"and {format_count(more, 'other service')}"
    for sentence in comparison.assumptions:
        yield "  assumed there: ", sentence
    for title, spots in titled(comparison):
        yield "", ""
        yield "", title
        entries = entries_of(spots)
        for entry in entries[:_MOST_SPOTS]:
            spot = entry.first
            names = format_names([effect.name for effect in spot.services], MOST_NAMES)
            yield entry.line(f"{spot.failure}: {names}")
            yield from other_lines(entry)
        if (more := len(entries) - _MOST_SPOTS) > 0:
            yield "     ", f"and {more} more"


def titled(comparison: Comparison) -> list[tuple[str, Sequence[WeakSpot]]]:
    """Return the weak spots by what becomes of them, under a title each."""
    lists = (
        ("Fixed weak spots", comparison.gone),
        ("Remaining weak spots", comparison.remaining),
        ("New weak spots", comparison.new),
        (
            "Not compared because their services or VMs are missing from that design",
            comparison.not_compared,
        ),
        ("Possibly fixed, but not everything was tested", comparison.unsure[0]),
        ("Possibly new, but not everything was tested", comparison.unsure[1]),
    )
    return [(title, spots) for title, spots in lists if spots]


def describe(change: ServiceChange) -> str:
    """Return in words how much time a service loses in a year, and how much more or less."""
    before, after = change.before, change.after
    if after is None:
        return "does not exist in that design"
    if before is None:
        return f"new, {downtime(after)} a year"
    times = f"from {downtime(before)} to {downtime(after)} a year"
    if change.difference and _is_nothing(change.difference) and before.at_least == after.at_least:
        times = f"{downtime(before)} a year"
    if change.difference is None:
        return f"{times} so far; not every failure was tested"
    verdicts = ""
    if before.verdict is not after.verdict:
        verdicts = f"; objective {after.verdict} (was {before.verdict})"
    counted = " in the counted downtime" if before.at_least or after.at_least else ""
    return f"{times}: {saved(change.difference)}{counted}{verdicts}"


def saved(more: Difference) -> str:
    """Return a difference with its interval: ``10 min less (4.8 min to 34 min)``."""
    if _is_nothing(more):
        return "no difference"
    if more.low_s < 0.0 < more.high_s:
        return f"between {span(-more.low_s)} less and {span(more.high_s)} more"
    low_s, high_s = sorted((abs(more.low_s), abs(more.high_s)))
    word = "less" if more.expected_s < 0 else "more"
    return f"{span(abs(more.expected_s))} {word} ({span(low_s)} to {span(high_s)})"


def _is_nothing(more: Difference) -> bool:
    return max(abs(more.low_s), abs(more.high_s)) < _NOTHING_S
