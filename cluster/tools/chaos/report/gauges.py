"""Charts of the gauges that are relevant to an experiment, with those of the control."""

from __future__ import annotations

from cluster.files.reports.charts.axis import TimeAxis
from cluster.files.reports.charts.elements import Markup, element
from cluster.files.reports.charts.lanes import lane
from cluster.files.reports.charts.plots import Curve, curves
from cluster.files.reports.charts.values import short_value
from cluster.tools.chaos.report.left_out import approximation_of
from fusion.chaos.experiment.evidence import Evidence, Run
from fusion.chaos.experiment.figures import FIGURES, FigureKind
from fusion.chaos.experiment.formatting import FigureKey, format_bound
from fusion.chaos.experiment.spec import Condition

_MOST = 8
_LEAST_SHARE = 0.01
_SHARE = "_share"

#: Gauges that are shown only if balancing took part, or if a condition names them.
_OF_BALANCING = ("hosts_on", "cpu_deviation", "cpu_distance")


def gauge_lanes(axis: TimeAxis, evidence: Evidence) -> list[Markup]:
    """Return a lane per gauge."""
    return [_lane(axis, evidence, key) for key in shown_gauges(evidence)]


def shown_gauges(evidence: Evidence) -> list[FigureKey]:
    """Return the gauges of hypotheses and aborts, then those that changed during the run."""
    measured = dict.fromkeys(key for sample in evidence.run.samples for key in sample.values)
    asked = [str(FigureKey.of(condition)) for condition in _conditions(evidence)]
    changed = [key for key in measured if key in FIGURES and _moved(evidence.run, key)]
    if not evidence.run.recommendations:
        changed = [key for key in changed if key not in _OF_BALANCING]
    # A number and its share have the same curve.
    drawn = {*asked, *(key for key in changed if not key.endswith(_SHARE))}
    changed = [key for key in changed if _counterpart(key) not in drawn]
    keys = [FigureKey.parsed(key) for key in dict.fromkeys([*asked, *changed]) if key in measured]
    return [key for key in keys if FIGURES[key.figure].kind is FigureKind.GAUGE][:_MOST]


def _counterpart(key: str) -> str:
    return key.removesuffix(_SHARE) if key.endswith(_SHARE) else key + _SHARE


def _moved(run: Run, key: str) -> bool:
    """Return whether a gauge changed visibly."""
    values = [sample.values[key] for sample in run.samples if key in sample.values]
    least = _LEAST_SHARE if FIGURES[key].unit == "share" else 0.0
    return max(values) - min(values) > least


def _conditions(evidence: Evidence) -> list[Condition]:
    experiment = evidence.experiment
    return [each.condition for each in experiment.hypotheses] + list(experiment.aborts)


def _lane(axis: TimeAxis, evidence: Evidence, key: FigureKey) -> Markup:
    found = [each for each in _conditions(evidence) if FigureKey.of(each) == key]
    run, control = (
        Curve("run", _points(evidence.run, key)),
        Curve("control", _points(evidence.control, key)),
    )
    known = [value for curve in (run, control) for _, value in curve.points if value is not None]
    bounds = [condition.bound for condition in found]
    highest = 1.0 if key.unit == "share" else max([*known, *bounds, 0.0])
    top = 1.0 if key.unit == "share" else highest * 1.05 or 1.0
    values = key.between(min(known), max(known)) if known else "never measured"
    label = [
        element("span", key.title, title=key.meaning),
        element("small", values),
        element("small", error) if (error := approximation_of(key, evidence.run)) else None,
        [element("small", f"limit {format_bound(condition)}") for condition in found],
    ]
    ticks = [(0.0, "0"), (highest, short_value(key, highest))] if highest else [(0.0, "0")]
    drawn = curves(
        axis, f"{key.title}, {values}", (control, run), top=top, bounds=bounds, ticks=ticks
    )
    return lane(label, drawn, "gauge")


def _points(run: Run, key: FigureKey) -> list[tuple[float, float | None]]:
    return [(sample.at_s, sample.values.get(str(key))) for sample in run.samples]
