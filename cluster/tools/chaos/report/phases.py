"""Phases of failovers, as stacked bars."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from statistics import median

from cluster.files.reports.charts.axis import TimeAxis
from cluster.files.reports.charts.elements import Markup, element
from cluster.files.reports.charts.lanes import Bar, Row, key_entry, lane, rows_as_lanes
from cluster.files.reports.charts.plots import background, scale
from fusion.chaos.experiment.evidence import ObservedFailover
from fusion.chaos.experiment.formatting import format_seconds

_COLOURS = 7  # in the style sheet


@dataclass(frozen=True, slots=True)
class PhaseColours:
    """Colours of the phases of a run, in their order of appearance."""

    names: tuple[str, ...]

    @classmethod
    def of(cls, recoveries: Sequence[ObservedFailover]) -> PhaseColours:
        return cls(tuple(dict.fromkeys(name for each in recoveries for name, _ in each.phases)))

    def style(self, phase: str) -> str:
        return f"phase-{self.names.index(phase) % _COLOURS}"

    def key(self) -> list[Markup]:
        return [key_entry(self.style(phase), phase) for phase in self.names]


def phase_bars(recovery: ObservedFailover, colours: PhaseColours, from_s: float) -> list[Bar]:
    """Return the phases of ``recovery`` as consecutive bars."""
    bars, total = [], format_seconds(lasting_s(recovery))
    for phase, lasted_s in recovery.phases:
        title = f"{recovery.vm}, {phase}: {format_seconds(lasted_s)} of {total}"
        if lasted_s > 0:
            bars.append(Bar(from_s, from_s + lasted_s, colours.style(phase), title))
        from_s += lasted_s
    return bars


def lasting_s(recovery: ObservedFailover) -> float:
    return sum(lasted_s for _, lasted_s in recovery.phases)


def stacked(recoveries: Sequence[ObservedFailover]) -> Markup:
    """Return all of ``recoveries``, at least one, aligned at their beginning; the longest comes
    first.
    """
    colours = PhaseColours.of(recoveries)
    ordered = sorted(recoveries, key=lambda recovery: (-lasting_s(recovery), recovery.vm))
    axis = TimeAxis(max(lasting_s(ordered[0]), 0.1))
    rows = [
        Row(each.vm, phase_bars(each, colours, 0.0), format_seconds(lasting_s(each)))
        for each in ordered
    ]
    return element(
        "div",
        _legend(recoveries, colours),
        element(
            "div",
            background(axis, [], None),
            lane("Since the loss", scale(axis), "scale"),
            rows_as_lanes(axis, rows, "restart"),
            class_="timeline",
            data_end=f"{axis.end_s:g}",
        ),
    )


def _legend(recoveries: Sequence[ObservedFailover], colours: PhaseColours) -> Markup:
    """Return the key of the colours, with the median of each phase."""
    return element(
        "ul",
        [
            element(
                "li",
                key_entry(colours.style(name), name),
                element("small", f"median {format_seconds(_median_s(recoveries, name))}"),
            )
            for name in colours.names
        ],
        class_="legend",
    )


def _median_s(recoveries: Sequence[ObservedFailover], phase: str) -> float:
    return median(
        lasted_s for each in recoveries for name, lasted_s in each.phases if name == phase
    )
