"""Figures of experiments over many seeds, as tables of distributions and comparisons."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass

from cluster.cli.terminal.columns import hidden_note
from cluster.cli.terminal.text import padded, paragraph, table_width, width_of
from cluster.files.reports.charts.values import short_difference, short_value
from cluster.tools.chaos.report import ReportedCampaign, Trials
from fusion.chaos.experiment.formatting import NOTHING, FigureKey
from fusion.chaos.experiment.statistics import Difference, Distribution

GAP = "  "

#: Longer names of figures, and of experiments above their columns, continue on the next line.
NAME_WIDTH = 30
HEADING_WIDTH = 24

#: Columns of a distribution that a narrow terminal drops, in this order.
_DISPENSABLE = ("95 % confidence interval of the mean", "p99", "p50", "min")


@dataclass(frozen=True, slots=True)
class FigureColumn:
    """A column of figures: a heading, and a cell for each row."""

    heading: str
    cells: tuple[str, ...]

    @property
    def lines(self) -> list[str]:
        return folded(self.heading, max(HEADING_WIDTH, *map(len, self.cells)))

    @property
    def width(self) -> int:
        return max(map(len, (*self.lines, *self.cells)))


def distribution_lines(trials: Trials) -> Iterator[str]:
    """Yield the distribution of each figure of one experiment."""
    nonzero = _ranked(each for each in trials.distributions if any(each.values))
    if nonzero:
        names = [_name(each.key) for each in nonzero]
        columns = _distribution_columns(nonzero)
        room = table_width() - len(GAP) - min(max(map(width_of, names)), NAME_WIDTH)
        hidden = []
        for heading in _DISPENSABLE:
            if sum(column.width + len(GAP) for column in columns) > room:
                columns = [column for column in columns if column.heading != heading]
                hidden.append(heading)
        yield from _table("", names, columns)
        yield from hidden_note(hidden, table_width())
    yield from _zero_figures(trials.distributions, nonzero)


def _distribution_columns(distributions: Sequence[Distribution]) -> list[FigureColumn]:
    def column(heading: str, value: Callable[[Distribution], float]) -> FigureColumn:
        return FigureColumn(heading, tuple(_value(each.key, value(each)) for each in distributions))

    intervals = (
        f"{_value(each.key, each.interval.low)} to {_value(each.key, each.interval.high)}"
        for each in distributions
    )
    return [
        column("mean", lambda each: each.mean),
        FigureColumn(_DISPENSABLE[0], tuple(intervals)),
        column("min", lambda each: min(each.values)),
        column("p50", lambda each: each.percentile(50)),
        column("p99", lambda each: each.percentile(99)),
        column("max", lambda each: max(each.values)),
    ]


def comparison_lines(campaign: ReportedCampaign) -> Iterator[str]:
    """Yield the means of each figure side by side, with significant differences to the first
    experiment. Experiments for which there is no room follow in a table of their own.
    """
    everything = [each for trials in campaign.trials for each in trials.distributions]
    found = {(each.other, each.key): each for each in campaign.differences}
    nonzero = _ranked(each for each in everything if any(each.values))
    keys = list(dict.fromkeys(each.key for each in nonzero))
    names = [_name(key) for key in keys]
    columns = []
    for trials in campaign.trials:
        means = {each.key: each.mean for each in trials.distributions}
        cells = (_cell(key, means.get(key), found.get((trials.name, key))) for key in keys)
        columns.append(FigureColumn(trials.name, tuple(cells)))
    if keys:
        room = table_width() - len(GAP) - min(max(map(width_of, names)), NAME_WIDTH)
        for number, part in enumerate(_parts(columns, room)):
            if number:
                yield ""
            yield from _table("mean of", names, part)
    yield from _zero_figures(everything, nonzero)
    yield from paragraph(
        f"in brackets: difference from {campaign.trials[0].name} with the same seeds, where "
        "statistically significant",
        indent=2,
        width=table_width(),
    )


def _parts(columns: Sequence[FigureColumn], room: int) -> list[list[FigureColumn]]:
    """Return ``columns`` in as few parts of width ``room`` as possible, each with at least one."""
    parts: list[list[FigureColumn]] = []
    left = 0
    for column in columns:
        needed = column.width + len(GAP)
        if not parts or needed > left:
            parts.append([])
            left = room
        parts[-1].append(column)
        left -= needed
    return parts


def _ranked(distributions: Iterable[Distribution]) -> list[Distribution]:
    """Return the figures of all VMs first, then those of each class, each time services first."""
    return sorted(
        distributions, key=lambda each: ("@" in each.key, not each.key.startswith("service_"))
    )


def _cell(key: str, mean: float | None, difference: Difference | None) -> str:
    if mean is None:
        return NOTHING
    if difference is None or not difference.significant:
        return _value(key, mean)
    return f"{_value(key, mean)} ({short_difference(FigureKey.parsed(key), difference.mean)})"


def _zero_figures(
    everything: Iterable[Distribution], nonzero: Iterable[Distribution]
) -> Iterator[str]:
    """Yield one line with all figures that were 0 for every seed. A figure of a class is left out
    where that of all VMs is in the line.
    """
    shown = {each.key for each in nonzero}
    keys = dict.fromkeys(each.key for each in everything if each.key not in shown)
    names = [_name(key) for key in keys if "@" not in key or key.partition("@")[0] not in keys]
    if names:
        yield from paragraph(", ".join(names), f"{GAP}always 0: ", indent=4, width=table_width())


def _table(title: str, names: Sequence[str], columns: Sequence[FigureColumn]) -> Iterator[str]:
    """Yield a table of ``columns``, a row for each of ``names``; long names take several lines."""
    left = table_width() - len(GAP) - sum(len(GAP) + column.width for column in columns)
    folded_names = [folded(name, max(NAME_WIDTH, left)) for name in names]
    width = max(width_of(line) for lines in ([title], *folded_names) for line in lines)
    height = max(len(column.lines) for column in columns)
    for line in range(height):
        above = [[""] * (height - len(column.lines)) + column.lines for column in columns]
        first = title if line == height - 1 else ""
        yield _row(first, width, columns, [lines[line] for lines in above])
    for row, (first, *others) in enumerate(folded_names):
        yield _row(first, width, columns, [column.cells[row] for column in columns])
        yield from (f"{GAP}{GAP}{other}" for other in others)


def _row(name: str, width: int, columns: Sequence[FigureColumn], cells: Sequence[str]) -> str:
    aligned = (cell.rjust(each.width) for cell, each in zip(cells, columns, strict=True))
    return f"{GAP}{GAP.join([padded(name, width), *aligned])}".rstrip()


def folded(name: str, width: int) -> list[str]:
    """Return ``name`` in lines of ``width``, broken between words.

    A word that is longer than a line is broken after hyphens, dots and slashes if possible.
    """
    lines = [""]
    word = rf"(?<![^ ])[^ ]{{1,{width}}}(?: |$)"
    for part in re.findall(rf"{word}|[^-_./ ]{{1,{width - 1}}}[-_./ ]?|[-_./ ]", name):
        if len(lines[-1]) + len(part.rstrip()) > width:
            lines.append("")
        lines[-1] += part
    return [line.rstrip() for line in lines]


def _value(key: str, value: float) -> str:
    return short_value(FigureKey.parsed(key), value)


def _name(key: str) -> str:
    """Return a figure as it is written in experiment files."""
    figure, _, pattern = key.partition("@")
    return f"{figure} of {pattern}" if pattern else figure
