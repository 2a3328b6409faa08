"""Chart over time with a line for each variant of a comparison."""

from __future__ import annotations

from collections.abc import Sequence

from cluster.files.reports.charts.axis import TimeAxis
from cluster.files.reports.charts.elements import Markup, element
from cluster.files.reports.charts.lanes import lane
from cluster.files.reports.charts.plots import Curve, curves
from fusion.arrays import Floats, Ints

#: Colours and strokes of the style sheet. Dashes and dots let an equal line below show through.
_COLOURS, _STROKES = 4, 3

#: Heights in pixels: of a single line, and for each entry of the key.
_HEIGHT, _ENTRY_HEIGHT, _LEAST_ENTRIES = 56, 20, 6


def lines_of(
    axis: TimeAxis,
    names: Sequence[str],
    values: Sequence[Floats | Ints],
    noun: str,
    unit: str = "",
) -> list[Markup]:
    """Return one lane with the ``values`` of all variants on a scale from 0, and their key."""
    top = max(float(each.max(initial=0.0)) for each in values) or 1.0
    drawn, key = [], []
    for place, (name, column) in enumerate(zip(names, values, strict=True)):
        style = f"variant series-{place % _COLOURS} stroke-{place % _STROKES}"
        length_s = axis.end_s / len(column)
        points = [(at * length_s, float(value)) for at, value in enumerate(column)]
        drawn.append(Curve(style, [*points, (axis.end_s, points[-1][1])]))
        key.append(element("span", element("i", class_=f"key {style}"), name, class_="entry"))
    label = "; ".join(
        f"{name}: at most {column.max():,.4g} {noun}"
        for name, column in zip(names, values, strict=True)
    )
    highest = f"{top:,.0f}" if top >= 100 else f"{top:.3g}"
    ticks = [(top, f"{highest} {unit}".rstrip()), (0.0, "0")]
    height = _HEIGHT if len(names) == 1 else _ENTRY_HEIGHT * max(len(names), _LEAST_ENTRIES)
    return [lane(key, curves(axis, label, drawn, top=top, ticks=ticks, height=height), "gauge")]
