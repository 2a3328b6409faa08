"""Page of a comparison of designs: the headline, one table, and the assumptions."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from importlib.resources import files

from cluster.files.reports.charts.elements import Markup, element
from cluster.files.reports.page import document, provenance, section
from cluster.tools.survey.designs.changes import Change
from cluster.tools.survey.designs.column import Column
from cluster.tools.survey.designs.rows import (
    Cell,
    Row,
    Section,
    limits_of,
    reading_notes,
    sections_of,
)
from cluster.tools.survey.designs.side_by_side import Point, SideBySide, warnings_of
from cluster.tools.survey.designs.words import HEADINGS, Direction
from cluster.tools.survey.report.page import PAGE, design_folder
from fusion.settings.platforms import NO_PLATFORM
from fusion.units import format_count

#: Signs in cells, so that colour is not the only difference.
_SIGNS = {Direction.BETTER: "✓", Direction.WORSE: "✗"}
_SHARE = re.compile(r"([0-9]+ %)")
_LEGEND = "✓ is better and ✗ is worse than {}. Each name links to that design's survey."


def designs_page(comparison: SideBySide, command: str, versions: Mapping[str, str]) -> Markup:
    """Return the page of ``comparison``; ``command`` repeats it."""
    first, *others = comparison.columns
    sections = sections_of(comparison.columns)
    limits = element("p", " ".join(limits_of(sections)), class_="note limits")
    legend = " ".join((_LEGEND.format(first.name), *reading_notes(sections)))
    warnings = [_listed(it.name, own) for it in comparison.columns if (own := warnings_of(it))]
    return document(
        comparison.title,
        element(
            "header",
            element("p", f"Comparison of {len(comparison.columns)} designs", class_="kicker"),
            element("h1", comparison.title),
            element("p", f"{first.name}: {_in_brief(first)}.", class_="explained"),
        ),
        element("ul", [_card(comparison, each) for each in others], class_="headlines"),
        limits,
        section(
            "Side by side", [_table(comparison, sections), element("p", legend, class_="note")]
        ),
        section("Warnings", warnings) if warnings else None,
        section("Assumptions", _assumptions(comparison), "these could change the answer"),
        section("How to reproduce", provenance(command, versions)),
        more_style=files(__package__).joinpath("designs.css").read_text(encoding="utf-8"),
    )


def _in_brief(column: Column) -> str:
    setup = column.setup
    vms, hosts = format_count(len(setup.vms), "VM"), format_count(setup.hosts, "host")
    platform = "" if setup.platform == NO_PLATFORM else f" with {setup.platform}"
    return "; ".join((f"{vms} on {hosts}{platform}", *setup.storage))


def _card(comparison: SideBySide, column: Column) -> Markup:
    lists = [
        element(
            "div",
            element("h3", HEADINGS[direction]),
            element("ul", map(_point, points)),
            class_=direction,
        )
        for direction, points in comparison.headline(column).items()
    ]
    heading = element("h2", column.name, element("small", _in_brief(column)))
    return element("li", heading, lists)


def _point(point: Point) -> Markup:
    if not point.clauses:
        return element("li", _with_whole_shares(point.text))
    return element(
        "li", f"{point.text}:", element("ul", [element("li", it) for it in point.clauses])
    )


def _with_whole_shares(text: str) -> list[str]:
    """Return ``text`` in parts, so that no line breaks between a number and its per cent sign."""
    parts = _SHARE.split(text)
    parts[1::2] = [element("span", each, class_="number") for each in parts[1::2]]
    return parts


def _table(comparison: SideBySide, sections: Sequence[Section]) -> Markup:
    links = (
        element("a", column.name, href=f"{design_folder(number)}/{PAGE}")
        for number, column in enumerate(comparison.columns, 1)
    )
    head = [element("th", each, scope="col") for each in ("File", *links)]
    bodies = [element("tbody", list(_section_rows(comparison, each))) for each in sections]
    table = element("table", element("thead", element("tr", head)), bodies)
    return element(
        "div", table, class_="designs", tabindex="0", role="region", aria_label="Designs"
    )


def _section_rows(comparison: SideBySide, part: Section) -> Iterator[Markup]:
    width = len(comparison.columns) + 1
    title = element("span", part.title)
    yield element("tr", element("th", title, scope="rowgroup", colspan=width))
    for row in part.rows:
        cells = [
            _cell(cell, _direction(comparison.changes.get(column.name, ()), part, row))
            for column, cell in zip(comparison.columns, row.cells, strict=True)
        ]
        style = "indented" if row.label.startswith(" ") else None
        yield element("tr", element("th", row.label.strip(), scope="row", class_=style), cells)


def _direction(changes: Iterable[Change], part: Section, row: Row) -> Direction | None:
    """Return what the headline says of a cell. If it has both, bad news wins."""
    found = {it.direction for it in changes if (it.kind, it.topic) == (part.kind, row.topic)}
    return next((it for it in (Direction.WORSE, Direction.BETTER) if it in found), None)


def _cell(cell: Cell, direction: Direction | None) -> Markup:
    sign = direction and element("b", _SIGNS[direction], role="img", aria_label=direction)
    small = [element("small", each) for each in (cell.note, cell.detail) if each]
    return element("td", sign, cell.text, small, class_=direction)


def _assumptions(comparison: SideBySide) -> list[Markup]:
    return [
        _listed(f"In {comparison.named(designs)}", sentences)
        for designs, sentences in comparison.assumptions().items()
    ]


def _listed(title: str, sentences: Iterable[str]) -> Markup:
    items = [element("li", each) for each in sentences]
    return element("div", element("h3", title), element("ul", items), class_="listed")
