"""Lanes of a chart over time: a label, and bars beside it."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from cluster.files.reports.charts.axis import TimeAxis
from cluster.files.reports.charts.elements import Child, Markup, element, percent
from fusion.chaos.experiment.formatting import format_count

#: With more rows, bars get thin and lose their labels; beyond a second limit, rows are left out.
MOST_LABELLED = 24
MOST_DRAWN = 240

_ROW_HEIGHT = 16
_SEPARATE = 60  # with more thin rows there are no gaps between them
_SPOKEN = 6  # bars of a lane that a screen reader reads
_VISIBLE = 0.0025  # of the width
_WORTH_WORDS = 0.05  # bars of this share of the width have room for a label


@dataclass(frozen=True, slots=True)
class Bar:
    """A period; ``style`` is its style class, ``title`` its tooltip."""

    from_s: float
    to_s: float
    style: str
    title: str
    words: str = ""


@dataclass(frozen=True, slots=True)
class Row:
    """Bars of one entity; ``note`` follows its name."""

    name: str
    bars: Sequence[Bar]
    note: str = ""


def lane(label: Child, plot: Markup, style: str = "") -> Markup:
    """Return a lane of the chart; in narrow windows the label is above the plot."""
    return element(
        "div",
        element("div", label, class_="label"),
        element("div", plot, class_="plot"),
        class_=f"lane {style}".strip(),
    )


def group(
    title: str, lanes: Sequence[Markup], note: Child = None, key: Sequence[Markup] = ()
) -> Markup | None:
    """Return lanes under a heading, with the ``key`` to their colours; None without lanes."""
    if not lanes:
        return None
    heading = element("h3", title, element("small", note) if note else None, key)
    return element("div", heading, *lanes, class_="lanes")


def key_entry(style: str, words: str) -> Markup:
    """Return an entry of a key: a sample bar and its meaning."""
    sample = element("svg", _filled(style), class_=f"sample {style}", aria_hidden="true")
    return element("span", sample, words, class_="keyed")


def rows_as_lanes(axis: TimeAxis, rows: Sequence[Row], noun: str, note: str = "") -> list[Markup]:
    """Return a lane per row; many rows become one lane of thin rows, named by ``noun``."""
    if len(rows) <= MOST_LABELLED:
        return [lane([row.name, _note(row.note)], _plot(axis, row)) for row in rows]
    return [dense_lane(axis, rows, noun, note)]


def dense_lane(axis: TimeAxis, rows: Sequence[Row], noun: str, note: str = "") -> Markup:
    """Return one lane of thin rows, with their number."""
    drawn = rows[:MOST_DRAWN]
    left_out = len(rows) - len(drawn)
    notes = [note] if note else []
    notes += [f"{left_out} not shown"] if left_out else []
    label = [format_count(len(rows), noun), _note(", ".join(notes))]
    return lane(label, _dense_plot(axis, drawn), "dense")


def marks(axis: TimeAxis, name: str, bars: Sequence[Bar]) -> Markup:
    """Return a lane of instants."""
    drawn = [
        element(
            "rect",
            element("title", bar.title),
            x=percent(axis.place(bar.from_s)),
            y=1,
            width=2,
            height=_ROW_HEIGHT - 2,
            class_=bar.style,
        )
        for bar in bars
    ]
    return lane(name, picture(f"{name}: {len(bars)}", _ROW_HEIGHT, drawn))


def _note(text: str) -> Markup | None:
    return element("small", text) if text else None


def _plot(axis: TimeAxis, row: Row) -> Markup:
    bars = [_bar(axis, bar) for bar in row.bars]
    return picture(f"{row.name}: {_spoken(row.bars)}", _ROW_HEIGHT, bars)


def _bar(axis: TimeAxis, bar: Bar) -> Markup:
    width = _width(axis, bar)
    words = _words(bar.words) if bar.words and width >= _WORTH_WORDS else None
    # A nested picture cuts off labels that are longer than the bar.
    return element(
        "svg",
        element("title", bar.title),
        _filled(bar.style),
        words,
        x=percent(axis.place(bar.from_s)),
        y=1,
        width=percent(width),
        height=_ROW_HEIGHT - 4,
        class_=f"cut {bar.style}",
    )


def _words(text: str) -> Markup:
    """Return the label of a bar. It is HTML, whose background hides the texture behind it."""
    return element("foreignObject", element("span", text), width="100%", height="100%")


def _filled(style: str) -> list[Markup]:
    """Return the fill of a bar: a colour, and a texture that does not depend on colour vision."""
    return [
        element("rect", width="100%", height="100%", rx=1.5, class_=f"bar {style}"),
        element("line", x2="100%", y1="50%", y2="50%", class_="texture"),
    ]


def _dense_plot(axis: TimeAxis, rows: Sequence[Row]) -> Markup:
    height, gap = (4, 1) if len(rows) <= _SEPARATE else (2, 0)
    bars = [
        element(
            "rect",
            element("title", bar.title),
            x=percent(axis.place(bar.from_s)),
            y=number * height,
            width=percent(_width(axis, bar)),
            height=height - gap,
            class_=f"bar {bar.style}",
        )
        for number, row in enumerate(rows)
        for bar in row.bars
    ]
    text = f"{_spoken(rows[0].bars)}; and {len(rows) - 1} more"
    return picture(text, height * len(rows) + 4, bars)


def _width(axis: TimeAxis, bar: Bar) -> float:
    return max(axis.width(bar.from_s, bar.to_s), _VISIBLE)


def _spoken(bars: Sequence[Bar]) -> str:
    text = "; ".join(bar.title for bar in bars[:_SPOKEN])
    return text if len(bars) <= _SPOKEN else f"{text}; and {len(bars) - _SPOKEN} more"


def picture(label: str, height: int, children: Child) -> Markup:
    """Return a drawing as wide as its lane. Horizontal lengths are in per cent, so that text keeps
    its size in any window.
    """
    return element("svg", children, width="100%", height=height, role="img", aria_label=label)
