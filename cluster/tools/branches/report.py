"""Page of branches: their figures beside those of the original, events, and VMs."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from cluster.files.reports.charts.elements import Child, Markup, element
from cluster.files.reports.page import document, provenance, section, timers_note
from cluster.files.reports.tables import Cells, folded_table
from cluster.tools.branches.comparison import BranchComparison, ComparedFigure, rows
from cluster.tools.branches.words import (
    highlights,
    place,
    problems,
    sentence,
    title,
    without_events,
)
from fusion.chaos.experiment.formatting import NOTHING, format_count, format_seconds

#: Names of the page and of the document with everything, in the folder of the runs.
PAGE, DOCUMENT = "report.html", "report.json"

#: Events of a branch that its list has; the table has all.
_MOST_LISTED = 6

#: Tables that are longer are folded.
_FOLDED = 12


def page(
    comparisons: Sequence[BranchComparison],
    name: str,
    command: str,
    versions: Mapping[str, str],
    shown: str = "",
) -> Markup:
    """Return the page of branches of the run ``name``; equal input results in equal bytes.

    ``command`` makes the branches again, and ``shown`` is the address of a page with the runs.
    """
    several = len(comparisons) > 1
    heading = (
        f"{format_count(len(comparisons), 'branch')} of {name}"
        if several
        else _headline(comparisons[0])
    )
    return document(
        heading,
        element(
            "header",
            element(
                "p", f"Branches of {name}" if several else f"Branch of {name}", class_="kicker"
            ),
            element("h1", heading),
        ),
        element("p", element("a", "Replay the runs second by second", href=shown))
        if shown
        else None,
        section("Side by side", _figures(comparisons)),
        timers_note(comparisons[0].branch.outcome.timers),
        [section(title(each.branch), _branch(each)) for each in comparisons],
        section("How to reproduce", provenance(command, versions)),
        more_style="ol + details, header + p { margin-top: 1rem; }",
    )


def _headline(comparison: BranchComparison) -> str:
    if not comparison.events:
        return without_events(comparison).capitalize()
    return f"First difference at {sentence(comparison.events[0])}"


def _figures(comparisons: Sequence[BranchComparison]) -> list[Child]:
    """Return a table with a row for each run, and a column for each figure that differs."""
    differing, same = rows(comparisons)
    names = ", ".join(key.phrase for key in same)
    note = element("p", f"Little or no difference in {names}.", class_="note") if same else None
    if not differing:
        return [note]
    head = [element("th", row[0].key.title, scope="col", class_="number") for row in differing]
    original = [
        _cell(next((f for f in row if f.original is not None), row[0])) for row in differing
    ]
    body = [
        _row("Original", original),
        *(
            _row(comparison.branch.name, [_cell(row[number], branch=True) for row in differing])
            for number, comparison in enumerate(comparisons)
        ),
    ]
    table = element(
        "table", element("thead", element("tr", element("td"), head)), element("tbody", body)
    )
    return [
        element(
            "div",
            table,
            class_="scroll overview",
            tabindex="0",
            role="region",
            aria_label="Side by side",
        ),
        note,
    ]


def _row(name: str, cells: Sequence[Child]) -> Markup:
    found = [element("td", cell, class_="number") for cell in cells]
    return element("tr", element("th", name, scope="row"), found)


def _cell(figure: ComparedFigure, *, branch: bool = False) -> Child:
    """Return a value; that of a branch has its difference below it."""
    value = figure.branch if branch else figure.original
    shown = element("strong", figure.key.shown(value))
    return [shown, element("em", figure.shown_difference)] if branch and figure.differs else shown


def _branch(comparison: BranchComparison) -> list[Child]:
    """Return what differs in a branch: problems, the first events, and tables of everything."""
    events = comparison.events
    listed = [element("li", text) for text in highlights(events, _MOST_LISTED)[0]]
    return [
        [element("p", problem, class_="warnings") for problem in problems(comparison)],
        element("ol", listed) if listed else element("p", without_events(comparison)),
        folded_table(
            "Events that differ",
            format_count(len(events), "event"),
            ("#Original", "#Branch", "Event"),
            [(_at(each.original_s), _at(each.branch_s), each.text) for each in events],
            least=1,
        ),
        folded_table(
            "VMs that end up differently",
            format_count(len(comparison.vms), "VM"),
            ("VM", "Original", "Branch"),
            _vms(comparison),
            least=_FOLDED,
        ),
    ]


def _vms(comparison: BranchComparison) -> list[Cells]:
    return [(vm.name, place(vm.original), place(vm.branch)) for vm in comparison.vms]


def _at(instant_s: float | None) -> str:
    return NOTHING if instant_s is None else format_seconds(instant_s)
