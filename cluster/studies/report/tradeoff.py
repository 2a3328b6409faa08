"""Chart of two measures against each other, with a point for each variant."""

from __future__ import annotations

from collections.abc import Callable, Sequence

from cluster.files.reports.charts.axis import ValueAxis
from cluster.files.reports.charts.elements import Child, Markup, element, percent
from cluster.files.reports.charts.histograms import COLOURS
from cluster.files.reports.charts.lanes import lane, picture
from cluster.files.reports.charts.plots import background, scale, scale_labels
from cluster.studies.comparison import Compared
from fusion.studies.figures import FIGURES, TOLD
from fusion.studies.intervals import Estimate

_HEIGHT = 300
_MARGIN = 0.06  # around the points, of the range of their values

#: Pairs of measures, lower is better in both; the first pair that varies is drawn.
_ACROSS = ("energy_kwh", "hosts_on")
_UP = ("ready_share", "migrations")

#: Smaller differences are of no importance.
_LEAST = {"ready_share": 1e-4}


def tradeoff(results: Sequence[Compared], *, published: bool) -> tuple[str, Markup] | None:
    """Return the title and the chart; None where the measures do not differ visibly.

    Studies by the rules of ``published`` ones show the measure that these have.
    """
    across = next((name for name in _ACROSS if _varies(name, results)), None)
    vertical_ones = ("slav", *_UP) if published else _UP
    up = next((name for name in vertical_ones if _varies(name, results)), None)
    if across is None or up is None:
        return None
    drawn = [each for each in results if across in each.measures and up in each.measures]
    policies = list(dict.fromkeys(each.variant.policy for each in drawn))
    horizontal, vertical = _axis(across, drawn, _number), _axis(up, drawn, FIGURES[up].shown)
    colour = {policy: f"series-{place % COLOURS}" for place, policy in enumerate(policies)}
    places = [
        (horizontal.place(_value(each, across)), _y(vertical, _value(each, up))) for each in drawn
    ]
    joints = [
        element(
            "line",
            x1=percent(x1),
            y1=y1,
            x2=percent(x2),
            y2=y2,
            class_=f"joint {colour[one.variant.policy]}",
        )
        for one, other, (x1, y1), (x2, y2) in zip(
            drawn[:-1], drawn[1:], places[:-1], places[1:], strict=True
        )
        if one.variant.policy == other.variant.policy
    ]
    points = [
        _point(each, (across, horizontal), (up, vertical), colour[each.variant.policy])
        for each in drawn
    ]
    ticks = scale_labels([(_y(vertical, value), text) for value, text in vertical.ticks()])
    title = f"{FIGURES[across].title} vs. {_lower(FIGURES[up].title)}"
    keys = [
        element("span", element("i", class_=f"key {colour[policy]}"), policy, class_="keyed")
        for policy in policies
    ]
    label = [FIGURES[up].title, element("small", FIGURES[up].meaning, class_="line"), keys]
    chart = element(
        "div",
        background(horizontal, [], None),
        lane(label, picture(title, _HEIGHT, [joints, points, ticks])),
        lane(_with_unit(across, drawn), scale(horizontal, FIGURES[across].title), "scale"),
        class_="picture tradeoff",
    )
    return title, chart


def _varies(name: str, results: Sequence[Compared]) -> bool:
    values = [each.measures[name].value for each in results if name in each.measures]
    return max(values, default=0.0) - min(values, default=0.0) > _LEAST.get(name, 0.0)


def _value(result: Compared, name: str) -> float:
    return result.measures[name].value


def _ends(found: Estimate) -> tuple[float, float]:
    return (
        found.value if found.low is None else found.low,
        found.value if found.high is None else found.high,
    )


def _number(value: float) -> str:
    """Return ``value`` without its unit, which would make labels too long for narrow windows."""
    return f"{value:,.5g}"


def _with_unit(name: str, results: Sequence[Compared]) -> str:
    """Return the title of a measure with its unit: ``Energy, kWh``."""
    _, _, unit = FIGURES[name].shown(_value(results[0], name)).partition(" ")
    return f"{FIGURES[name].title}{unit and f', {unit}'}"


def _axis(name: str, results: Sequence[Compared], shown: Callable[[float], str]) -> ValueAxis:
    values = [value for each in results for value in _ends(each.measures[name])]
    low, high = min(values), max(values)
    margin = _MARGIN * (high - low)
    return ValueAxis(max(low - margin, 0.0), high + margin, shown)


def _y(axis: ValueAxis, value: float) -> float:
    return _HEIGHT * (1 - axis.place(value))


def _point(
    result: Compared, across: tuple[str, ValueAxis], up: tuple[str, ValueAxis], style: str
) -> Markup:
    """Return a point with its confidence intervals and its label; measures have their axes."""
    (across_name, horizontal), (up_name, vertical) = across, up
    x = percent(horizontal.place(_value(result, across_name)))
    y = _y(vertical, _value(result, up_name))
    left, right = (percent(horizontal.place(end)) for end in _ends(result.measures[across_name]))
    bottom, top = (_y(vertical, end) for end in _ends(result.measures[up_name]))
    values = result.variant.values
    label = ", ".join(f"{value:g}" for _, value in values) if values else result.variant.policy
    facts: Child = "; ".join(
        f"{FIGURES[name].title} {FIGURES[name].shown(found.value)}"
        for name, found in result.measures.items()
        if name in (across_name, up_name, *TOLD)
    )
    return element(
        "g",
        element("title", f"{result.variant.name}: ", facts),
        element("line", x1=left, x2=right, y1=y, y2=y),
        element("line", x1=x, x2=x, y1=bottom, y2=top),
        element("circle", cx=x, cy=y, r=5),
        element("text", label, x=x, y=y, dx=8, dy=-7),
        class_=f"point {style}",
    )


def _lower(title: str) -> str:
    return title if title[:2].isupper() else f"{title[:1].lower()}{title[1:]}"
