"""Result of a survey, or of two that are compared: on the terminal, and as files."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from pathlib import Path

from cluster.cli.chaos.survey_junit import survey_suite
from cluster.cli.chaos.survey_runs import Design
from cluster.cli.gate.result import deliver_junit
from cluster.cli.terminal import output
from cluster.cli.terminal.exits import ExitCode
from cluster.cli.terminal.result_files import deliver_verdict
from cluster.cli.terminal.short_names import shown_hosts
from cluster.cli.terminal.text import table_width, wrapped
from cluster.files.output_files import remove_output, reported, write_output
from cluster.files.reports import names
from cluster.files.reports.page import without_shared_domain
from cluster.simulated.runs import provenance
from cluster.tools.survey import files
from cluster.tools.survey.comparison import Comparison, compared
from cluster.tools.survey.report.page import CHANGED, PAGE, page
from cluster.tools.survey.result import Surveyed
from cluster.tools.survey.survey import Finding
from cluster.tools.survey.terminal.comparison_text import comparison_lines
from cluster.tools.survey.terminal.text import Line, lines
from cluster.tools.survey.terminal.verification_text import verification_lines


def deliver_surveys(
    designs: Sequence[Design],
    code: int,
    results: Sequence[Surveyed],
    *,
    command: str,
    report: Path | None,
    junit: Path | None,
    json: bool,
) -> int:
    """Print and write one result, or the comparison of two. Returns ``code``, or that of a file
    that could not be written. ``command`` repeats the survey.
    """
    found = list(zip(designs, results, strict=True))
    (design, first), *others = found
    comparison = None
    document = first.result.to_json()
    if others:
        [(changed, second)] = others
        comparison = compared(first, second, changed.title)
        document["comparison"] = comparison.to_json()

    def show() -> None:
        if json:
            output.document(document)
            return
        print_lines(lines(first.result, str(report or "")))
        print_lines(verification_lines(first.result.verification))
        if comparison is not None:
            print_lines(comparison_lines(comparison))
            print_lines(verification_lines(comparison.changed.verification, comparison.name))

    def write(folder: Path) -> None:
        with reported(folder):
            files.write(folder, design.origin, document, _firsts(first))
            _write_page(folder, design, first, command, comparison)
            for other, each in others:
                write_survey(folder / CHANGED, other, each, command)
        output.note(f"report: {folder / PAGE}")

    titles = [design.title, *(f"{other.title} ({CHANGED})" for other, _ in others)]
    stopped = code == ExitCode.INTERRUPTED
    suites = [
        survey_suite(name, each.result, command, seed=its.datacenter.seed, stopped=stopped)
        for name, (its, each) in zip(titles, found, strict=True)
    ]
    return deliver_junit(deliver_verdict(code, show, (report, write)), suites, junit)


def write_survey(folder: Path, design: Design, surveyed: Surveyed, command: str) -> None:
    """Write the report of one design of a comparison."""
    files.write(folder, design.origin, surveyed.result.to_json(), _firsts(surveyed))
    _write_page(folder, design, surveyed, command)


def print_lines(several: Iterable[Line]) -> None:
    """Print labelled lines, broken between words."""
    for label, text in several:
        for line in wrapped(text, label, width=table_width()):
            print(line.rstrip())


def _firsts(surveyed: Surveyed) -> list[Finding]:
    """Return a finding of each weak spot; the others have the same failures."""
    return [findings[0] for findings in surveyed.spots]


def _write_page(
    folder: Path,
    design: Design,
    surveyed: Surveyed,
    command: str,
    comparison: Comparison | None = None,
) -> None:
    """Write the page, and remove the experiments of an earlier survey with more weak spots."""
    versions = provenance.library_versions()
    markup = page(surveyed.result, design.title, command, versions, comparison)
    write_output(folder / PAGE, without_shared_domain(markup, shown_hosts()))
    current = {files.finding_name(number + 1) for number in range(len(surveyed.spots))}
    for file in folder.glob(names.FINDINGS):
        if file.name not in current:
            remove_output(file)
