"""Curves and scatter plots over time."""

from __future__ import annotations

import math
from collections.abc import Iterable, Sequence
from dataclasses import dataclass

from cluster.files.reports.charts.axis import Axis
from cluster.files.reports.charts.elements import Markup, element, percent, short
from cluster.files.reports.charts.lanes import picture
from fusion.chaos.experiment.formatting import format_seconds

#: Units of the box in which lines and points are drawn; it is stretched over the lane.
WIDTH, HEIGHT = 1000, 100

_MOST_COLUMNS = 400  # of a curve; each keeps its lowest and its highest value
_CELLS = (330, 50)  # of a scatter plot; each shows one point
_DECADES_S = [(10.0**power, format_seconds(10.0**power)) for power in range(-4, 4)]

Point = tuple[float, float]


@dataclass(frozen=True, slots=True)
class Curve:
    """Values at instants; None interrupts the line."""

    style: str
    points: Sequence[tuple[float, float | None]]


def curves(
    axis: Axis,
    label: str,
    drawn: Sequence[Curve],
    *,
    top: float,
    bounds: Iterable[float] = (),
    ticks: Iterable[tuple[float, str]] = (),
    height: int = 56,
) -> Markup:
    """Return the curves ``drawn`` on a scale from 0 to ``top``, with a line at each of ``bounds``
    and labels at ``ticks``.
    """
    lines = [
        _line("bound", f"M0 {short(_up(bound, top))}H{WIDTH}")
        for bound in bounds
        if 0 <= bound <= top
    ]
    lines += [_line(f"curve {curve.style}", _steps(axis, curve, top)) for curve in drawn]
    words = scale_labels(((_up(value, top) + 2) / 104 * height, text) for value, text in ticks)
    return picture(label, height, [_box(lines, height), *words])


def scatter(axis: Axis, label: str, points: Sequence[Point], *, height: int = 96) -> Markup:
    """Return a scatter plot of ``points``, in seconds on a logarithmic scale."""
    values = [value for _, value in points if value > 0]
    low = math.floor(math.log10(min(values)))
    high = max(math.ceil(math.log10(max(values))), low + 1)

    def up(value_s: float) -> float:
        return HEIGHT * (1 - (math.log10(value_s) - low) / (high - low))

    shown = [
        (value_s, words) for value_s, words in _DECADES_S if low <= math.log10(value_s) <= high
    ]
    rules = [_line("rule", f"M0 {short(up(value_s))}H{WIDTH}") for value_s, _ in shown]
    words = scale_labels((up(value_s) * height / HEIGHT, text) for value_s, text in shown)
    cells = {
        (round(axis.place(at_s) * _CELLS[0]), round(up(value_s) / HEIGHT * _CELLS[1]))
        for at_s, value_s in points
        if value_s > 0
    }
    dots = "".join(
        f"M{short(x * WIDTH / _CELLS[0])} {short(y * HEIGHT / _CELLS[1])}h0"
        for x, y in sorted(cells)
    )
    return picture(label, height, [_box([*rules, _line("dots", dots)], height), *words])


def background(axis: Axis, faults: Sequence[tuple[float, float]], ended_s: float | None) -> Markup:
    """Return the background of all lanes: round instants, faults, and the time after the end."""
    bands = [_band(axis, from_s, to_s, "band") for from_s, to_s in faults]
    if ended_s is not None:
        bands.append(_band(axis, ended_s, math.inf, "never"))
    rules = [
        element("line", x1=place, x2=place, y1=0, y2="100%", class_="rule")
        for place in (percent(axis.place(at_s)) for at_s, _ in axis.ticks())
    ]
    return element(
        "svg", *bands, *rules, class_="background", width="100%", height="100%", aria_hidden="true"
    )


def scale(axis: Axis, label: str = "Time") -> Markup:
    """Return the labels of the axis."""
    ticks = axis.ticks()
    words = [
        element(
            "text",
            text,
            x=percent(axis.place(at_s)),
            y=14,
            class_="tick",
            text_anchor=_anchor(axis.place(at_s)),
        )
        for at_s, text in ticks
    ]
    return picture(f"{label} from {ticks[0][1]} to {ticks[-1][1]}", 20, words)


def scale_labels(values: Iterable[tuple[float, str]]) -> list[Markup]:
    """Return the labels of a vertical scale, at the right of a plot."""
    return [
        element("text", words, x="100%", dx=6, y=y, dy="0.32em", class_="tick")
        for y, words in values
    ]


def _band(axis: Axis, from_s: float, to_s: float, style: str) -> Markup:
    return element(
        "rect",
        x=percent(axis.place(from_s)),
        width=percent(axis.place(to_s) - axis.place(from_s)),
        y=0,
        height="100%",
        class_=style,
    )


def _anchor(place: float) -> str:
    return "start" if place < 0.03 else "end" if place > 0.97 else "middle"


def _box(lines: Sequence[Markup], height: int) -> Markup:
    return element(
        "svg",
        *lines,
        width="100%",
        height=height,
        viewBox=f"0 -2 {WIDTH} {HEIGHT + 4}",
        preserveAspectRatio="none",
    )


def _line(style: str, path: str) -> Markup:
    return element("path", d=path, class_=style, vector_effect="non-scaling-stroke")


def _up(value: float, top: float) -> float:
    return HEIGHT * (1 - min(value / top, 1.0))


def _steps(axis: Axis, curve: Curve, top: float) -> str:
    """Return the path of a curve that keeps each value until the next."""
    path, drawing = [], False
    for at_s, value in _thinned(curve.points):
        if value is None or not math.isfinite(value):
            drawing = False
            continue
        x, y = short(axis.place(at_s) * WIDTH), short(_up(value, top))
        path.append(f"H{x}V{y}" if drawing else f"M{x} {y}")
        drawing = True
    return "".join(path)


def _thinned(
    points: Sequence[tuple[float, float | None]],
) -> Iterable[tuple[float, float | None]]:
    """Return ``points`` with at most the lowest and the highest of each column, and the
    interruptions.
    """
    if len(points) <= 2 * _MOST_COLUMNS:
        return points
    kept: list[tuple[float, float | None]] = []
    size = math.ceil(len(points) / _MOST_COLUMNS)
    for start in range(0, len(points), size):
        column = points[start : start + size]
        known = [(value, at_s) for at_s, value in column if value is not None]
        if len(known) < len(column):
            kept.append((column[0][0], None))
        if known:
            kept += [(at_s, value) for value, at_s in sorted({min(known), max(known)}, key=_at)]
    return kept


def _at(point: tuple[float, float]) -> float:
    return point[1]
