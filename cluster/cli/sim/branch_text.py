"""Comparison of branches for a terminal of any width."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from cluster.cli.terminal.columns import GAP, Column, lines
from cluster.cli.terminal.text import paragraph, table_width
from cluster.tools.branches.comparison import BranchComparison, ComparedFigure, rows
from cluster.tools.branches.words import (
    describe,
    ends,
    highlights,
    problems,
    title,
    without_events,
)
from fusion.base.names import format_names
from fusion.chaos.experiment.formatting import format_count

#: Limits of what is shown of each branch; the page and the JSON document have more.
MOST_EVENTS, MOST_VMS = 4, 4

#: In place of a difference.
SAME = "same"


def comparison_lines(comparisons: Sequence[BranchComparison]) -> Iterator[str]:
    """Yield the differences of each branch, and a table of the figures in which any differs."""
    for number, comparison in enumerate(comparisons, start=1):
        yield from _branch(comparison, f"{number}  " if len(comparisons) > 1 else "")
    differing, same = rows(comparisons)
    if differing:
        yield ""
        yield from _table(differing, table_width())
    if same and any(comparison.differs for comparison in comparisons):
        yield from paragraph(
            f"little or no difference in {', '.join(key.phrase for key in same)}", indent=2
        )
    if timers := comparisons[0].branch.outcome.timers:
        yield from paragraph(timers, indent=2)


def _branch(comparison: BranchComparison, label: str) -> Iterator[str]:
    """Yield the events and the VMs in which a branch differs."""
    yield from paragraph(title(comparison.branch), label, indent=4)
    for problem in problems(comparison):
        yield from paragraph(problem, "  ", indent=4)
    if not comparison.events:
        yield from paragraph(without_events(comparison), "  ")
    sentences, more = highlights(comparison.events, MOST_EVENTS)
    for sentence in sentences:
        yield from paragraph(sentence, "  ", indent=4)
    if more:
        yield f"  and {format_count(more, 'other event')}"
    for words, vms in ends(comparison.vms):
        names = format_names([describe(vm) for vm in vms], MOST_VMS)
        yield from paragraph(f"{format_count(len(vms), 'VM')} {words}: {names}", "  ", indent=4)


def _table(differing: Sequence[Sequence[ComparedFigure]], width: int) -> Iterator[str]:
    """Yield a table with a row for each figure, in several parts if it is too wide."""
    figures = Column("MEASUREMENT", [row[0].key.title for row in differing])
    rest = [Column("ORIGINAL", [_original(row) for row in differing], right=True)]
    branches = list(zip(*differing, strict=True))
    if len(branches) == 1:
        (branch,) = branches
        values = [figure.key.shown(figure.branch) for figure in branch]
        rest.append(Column("BRANCH", values, right=True))
    for number, branch in enumerate(branches, start=1):
        heading = "DIFFERENCE" if len(branches) == 1 else str(number)
        rest.append(Column(heading, [_difference(figure) for figure in branch], right=True))
    while rest:
        part, left = [figures], width - figures.width
        while rest and (len(part) == 1 or rest[0].width + GAP <= left):
            left -= rest[0].width + GAP
            part.append(rest.pop(0))
        yield from lines(part, max(width, figures.width + GAP + part[1].width))


def _original(row: Sequence[ComparedFigure]) -> str:
    known = next((figure for figure in row if figure.original is not None), row[0])
    return known.key.shown(known.original)


def _difference(figure: ComparedFigure) -> str:
    return figure.shown_difference if figure.differs or figure.branch is None else SAME
