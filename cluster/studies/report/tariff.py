"""Charts of energy over time: the power of each variant, beside its price and carbon intensity."""

from __future__ import annotations

from collections.abc import Callable, Sequence

import numpy as np

from cluster.files.reports.charts.axis import TimeAxis
from cluster.files.reports.charts.elements import Markup
from cluster.files.reports.charts.lanes import group, lane
from cluster.files.reports.charts.plots import Curve, curves
from cluster.studies.comparison import Compared
from fusion.arrays import Floats, Ints
from fusion.studies.tariff import Rate, Tariff

#: Draws a chart with a line for each variant, with a noun for its values.
Lanes = Callable[[Sequence[Floats | Ints], str], list[Markup]]


def energy_over_time(
    axis: TimeAxis, results: Sequence[Compared], tariff: Tariff, lanes: Lanes
) -> list[Markup | None]:
    """Return the charts of a study whose ``tariff`` changes with time; else there are none."""
    rates = (
        ("Price per kWh", tariff.price, f"in {tariff.currency}" if tariff.currency else ""),
        ("CO2 per kWh", tariff.carbon, "in grams"),
    )
    found = [
        group(title, [_rate(axis, title, rate)], note)
        for title, rate, note in rates
        if rate is not None and len(rate.course(axis.end_s)) > 1
    ]
    kilowatts = [each.course.watts / 1000 for each in results]
    if found and all(np.isfinite(each).all() for each in kilowatts):
        found.insert(0, group("Power", lanes(kilowatts, "kW"), "in kW"))
    return found


def _rate(axis: TimeAxis, title: str, rate: Rate) -> Markup:
    """Return the curve of a rate, on a scale that reaches below 0 if the rate does. A line is
    at 0 then.
    """
    points = rate.course(axis.end_s)
    values = [value for _, value in points]
    low, high = min(*values, 0.0), max(*values, 0.0)
    drawn = [(at_s, value - low) for at_s, value in points]
    drawn.append((axis.end_s, drawn[-1][1]))
    label = f"{title}: {min(values):,.3g} to {max(values):,.3g}"
    plot = curves(
        axis,
        label,
        [Curve("run", drawn)],
        top=high - low or 1.0,
        bounds=[-low] if low else (),
        ticks=[(high - low, f"{high:,.3g}"), (0.0, f"{low:,.3g}")],
    )
    return lane("", plot, "gauge")
