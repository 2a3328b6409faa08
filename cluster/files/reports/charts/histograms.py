"""Histograms of a figure over many seeds: one per experiment on a common scale, with its mean."""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import dataclass
from functools import partial

import numpy as np

from cluster.files.reports.charts.axis import ValueAxis, round_step
from cluster.files.reports.charts.elements import Markup, element, percent
from cluster.files.reports.charts.lanes import lane, picture
from cluster.files.reports.charts.plots import background, scale, scale_labels
from cluster.files.reports.charts.values import is_counted, short_value
from fusion.chaos.experiment.formatting import FigureKey, format_count
from fusion.chaos.experiment.statistics import Distribution

COLOURS = 4  # in the style sheet; a fifth experiment has the colour of the first

#: Edges of bins are rounded to 12 decimals, which would make those of narrower charts equal.
LEAST_WIDTH = 1e-9

_MOST_BINS, _LEAST_BINS = 36, 10
_HEIGHT = 64  # of the highest bar
_MEAN_Y = _HEIGHT + 9


@dataclass(frozen=True, slots=True)
class Spread:
    """Values of one figure of one experiment under many seeds."""

    name: str
    found: Distribution


def varies(spreads: Sequence[Spread]) -> bool:
    """Return whether the values differ by enough to have round edges of bins between them."""
    values = [value for spread in spreads for value in spread.found.values]
    return bool(values) and max(values) - min(values) > LEAST_WIDTH


def spread_picture(key: FigureKey, spreads: Sequence[Spread]) -> Markup:
    """Return a histogram of each of ``spreads``, which vary, on a common axis and scale."""
    edges = _edges(key, spreads)
    counts = [_counts(spread, edges) for spread in spreads]
    axis = ValueAxis(edges[0], edges[-1], partial(short_value, key), whole=is_counted(key))
    chart = _Chart(key, axis, edges, max(max(each) for each in counts))
    return element(
        "div",
        background(axis, [], None),
        [
            lane(_label(key, spread, number), chart.histogram(spread, counts[number], number))
            for number, spread in enumerate(spreads)
        ],
        lane(key.unit if is_counted(key) else "", scale(axis, key.title), "scale"),
        class_="picture",
    )


@dataclass(frozen=True, slots=True)
class _Chart:
    """Common properties of the histograms of a figure: bins, and the height of the highest bar."""

    key: FigureKey
    axis: ValueAxis
    edges: list[float]
    highest: int

    def histogram(self, spread: Spread, counts: Sequence[int], number: int) -> Markup:
        """Return the histogram with this ``number``."""
        found, place = spread.found, self.axis.place
        bars = [
            self._bar(count, low, high, f"bar series-{number % COLOURS}")
            for count, low, high in zip(counts, self.edges[:-1], self.edges[1:], strict=True)
            if count
        ]
        low, mean, high = found.interval.low, found.mean, found.interval.high
        mark = _mean(percent(place(low)), percent(place(mean)), percent(place(high)), y=_MEAN_Y)
        ground = element("line", x1=0, x2="100%", y1=_HEIGHT, y2=_HEIGHT, class_="ground")
        seeds = format_count(len(found.values), "seed")
        label = f"{spread.name}: mean {self.key.shown(found.mean)}, {seeds}"
        ticks = scale_labels([(0.0, f"{self.highest:,}"), (float(_HEIGHT), "0")])
        return picture(label, _MEAN_Y + 8, [ground, bars, mark, ticks])

    def _bar(self, count: int, low: float, high: float, style: str) -> Markup:
        height, left, right = _HEIGHT * count / self.highest, *map(self.axis.place, (low, high))
        return element(
            "rect",
            element("title", f"{_range(self.key, low, high)}: {format_count(count, 'seed')}"),
            x=percent(left + 0.001),
            width=percent(right - left - 0.002),
            y=_HEIGHT - height,
            height=height,
            class_=style,
        )


def legend() -> Markup:
    """Return the key to bars and marks."""
    bar = element("rect", x=5, y=1, width=8, height=12, class_="bar series-0")
    return element(
        "ul",
        element("li", _sample(bar), "number of seeds with this value (scale on the right)"),
        element(
            "li",
            _sample(_mean("15%", "50%", "85%", y=7)),
            "mean, with its 95 % confidence interval",
        ),
        class_="legend",
    )


def _sample(drawn: Markup) -> Markup:
    return element("svg", drawn, width=18, height=14, class_="sample", aria_hidden="true")


def _edges(key: FigureKey, spreads: Sequence[Spread]) -> list[float]:
    """Return round edges of bins; integers lie in the middle of their bins."""
    values = [value for spread in spreads for value in spread.found.values]
    low, high = min(values), max(values)
    wanted = min(max(2 * math.isqrt(len(values)), _LEAST_BINS), _MOST_BINS)
    step = round_step((high - low) / wanted)
    shift = 0.0
    if is_counted(key):
        step = max(step, 1.0)
        shift = -0.5 if step == 1.0 else 0.0
    first, last = math.floor((low - shift) / step), math.ceil((high - shift) / step)
    return [round(number * step + shift, 12) for number in range(first, last + 1)]


def _counts(spread: Spread, edges: Sequence[float]) -> list[int]:
    """Return the number of seeds in each bin; values that rounding moves outside are included."""
    within = np.clip(spread.found.values, edges[0], edges[-1])
    counts: list[int] = np.histogram(within, edges)[0].tolist()
    return counts


def _label(key: FigureKey, spread: Spread, number: int) -> list[Markup]:
    found = spread.found
    return [
        element("i", class_=f"key series-{number % COLOURS}"),
        element("span", spread.name),
        element("small", f"mean {key.shown(found.mean)}", class_="line"),
        element("small", format_count(len(found.values), "seed"), class_="line"),
    ]


def _range(key: FigureKey, low: float, high: float) -> str:
    if is_counted(key) and high - low == 1.0:
        return key.shown(low + 0.5)
    return f"{key.shown(low)} to {key.shown(high)}"


def _mean(low: str, mean: str, high: str, *, y: int) -> Markup:
    return element(
        "g",
        element("line", x1=low, x2=high, y1=y, y2=y),
        [element("line", x1=end, x2=end, y1=y - 3, y2=y + 3) for end in (low, high)],
        element("circle", cx=mean, cy=y, r=3.5),
        class_="mean",
    )
