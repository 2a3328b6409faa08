"""Summary of several files: as text, JSON, JUnit suites and a page."""

from __future__ import annotations

import json
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any
from urllib.parse import quote

from cluster.cli.gate.stale_reports import SUMMARY_FORMAT
from cluster.cli.terminal.text import paragraph
from cluster.files.junit import Suite
from cluster.files.output_files import write_output
from fusion.units import format_count

#: Exit codes in the order in which one of them becomes that of the command: unwritten,
#: interrupted, refused, aborted, failed, inconclusive, passed.
WORST_FIRST = (5, 130, 2, 4, 1, 3, 0)


@dataclass(frozen=True, slots=True)
class Row:
    """The part of a file's result that is kept while the other files run.

    ``document`` is its own JSON, if that is wanted, and ``report`` the subfolder with its report.
    """

    file: str
    code: int
    verdict: str
    why: str
    suites: Sequence[Suite]
    document: object = None
    report: str | None = None
    shows_why: bool = False


@dataclass(frozen=True, slots=True)
class Summary:
    """A row for each file, and the reason for each one that was ``skipped``."""

    rows: Sequence[Row]
    skipped: Mapping[str, str]

    @property
    def worst(self) -> Row:
        return min(self.rows, key=lambda row: WORST_FIRST.index(row.code))

    @property
    def tally(self) -> str:
        counts = Counter(row.verdict for row in self.rows)
        verdicts = ", ".join(f"{count} {verdict}" for verdict, count in counts.items())
        skipped = f"; {len(self.skipped)} more skipped" if self.skipped else ""
        return f"{format_count(len(self.rows), 'file')}: {verdicts}{skipped}"

    def lines(self) -> Iterator[str]:
        entries = [("skipped", f"{file}: {why}") for file, why in self.skipped.items()]
        entries += [(row.verdict, _in_brief(row)) for row in self.rows]
        width = max(len(verdict) for verdict, _ in entries)
        yield "Summary"
        for verdict, text in entries:
            yield from paragraph(text, f"  {verdict:{width}}  ")
        yield self.tally

    def document(self, *, with_results: bool = True) -> dict[str, Any]:
        return {
            "verdict": self.worst.verdict,
            "exit_code": self.worst.code,
            "files": [
                {
                    "file": row.file,
                    "verdict": row.verdict,
                    "exit_code": row.code,
                    "why": row.why,
                    "report": row.report,
                    **({"result": row.document} if with_results else {}),
                }
                for row in self.rows
            ],
            "skipped": [{"file": file, "why": why} for file, why in self.skipped.items()],
        }

    def suites(self) -> list[Suite]:
        """Return all suites. Equal names get that of their file, or CI servers would merge them."""
        uses = Counter(name for row in self.rows for name in {it.classname for it in row.suites})
        found = []
        for row in self.rows:
            for suite in row.suites:
                file = f" ({row.file})" if uses[suite.classname] > 1 else ""
                found.append(
                    suite._replace(
                        name=suite.name + file,
                        subject=suite.subject + file,
                        properties=[*suite.properties, ("file", row.file)],
                    )
                )
        return found

    def write_report(self, folder: Path) -> None:
        """Write ``report.json``, and a page that links to the report of each file."""
        document = {"format": SUMMARY_FORMAT, **self.document(with_results=False)}
        write_output(folder / "report.json", json.dumps(document, indent=2) + "\n")
        write_output(folder / "report.html", self._page().encode(errors="replace").decode())

    def _page(self) -> str:
        from cluster.files.reports.charts.elements import element
        from cluster.files.reports.page import document

        items = [
            element(
                "li",
                element("strong", f"{row.verdict}: "),
                element("a", row.file, href=f"{quote(row.report)}/report.html")
                if row.report
                else row.file,
                element("p", row.why, class_="note"),
            )
            for row in self.rows
        ]
        items += [element("li", f"skipped: {file}, {why}") for file, why in self.skipped.items()]
        header = element("header", element("h1", self.tally))
        return document(self.tally, header, element("ul", items))


def _in_brief(row: Row) -> str:
    """Return the file, with the first reason unless it has simply passed."""
    if not (row.code or row.shows_why):
        return row.file
    first, *others = row.why.splitlines() or [""]
    more = f" (and {len(others)} more)" if others else ""
    return f"{first}{more}" if first.startswith(row.file) else f"{row.file}: {first}{more}"
