"""Result of ``survey --quick --compare``: designs side by side, on the terminal and as files."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

from cluster.cli.chaos.survey_capacity import capacity_of
from cluster.cli.chaos.survey_junit import survey_suite
from cluster.cli.chaos.survey_output import write_survey
from cluster.cli.chaos.survey_runs import Design
from cluster.cli.chaos.survey_table import side_by_side_lines
from cluster.cli.gate.result import deliver_junit
from cluster.cli.terminal import output
from cluster.cli.terminal.exits import ExitCode
from cluster.cli.terminal.result_files import deliver_verdict
from cluster.cli.terminal.short_names import show_hosts_of, shown_hosts
from cluster.cli.terminal.text import table_width
from cluster.files.output_files import reported, title_of, write_output
from cluster.files.reports.page import without_shared_domain
from cluster.simulated.runs import provenance
from cluster.tools.survey import files
from cluster.tools.survey.designs.column import Column
from cluster.tools.survey.designs.document import document_of
from cluster.tools.survey.designs.side_by_side import SideBySide
from cluster.tools.survey.report.designs import designs_page
from cluster.tools.survey.report.page import PAGE, design_folder
from cluster.tools.survey.result import Surveyed


class DesignComparison:
    """Designs with names of their own. Their studies come first, since those may refuse one."""

    def __init__(self, designs: Sequence[Design]) -> None:
        names = distinct_names([design.source for design in designs])
        self.designs = [replace(it, name=name) for it, name in zip(designs, names, strict=True)]
        self._capacities = [capacity_of(design) for design in self.designs]
        show_hosts_of(*(design.datacenter for design in designs))

    def deliver(
        self,
        code: int,
        found: Sequence[Surveyed],
        *,
        command: str,
        report: Path | None,
        junit: Path | None,
        json: bool,
    ) -> int:
        """Print and write the comparison, as ``deliver_surveys`` does a single result."""
        surveys = list(zip(self.designs, found, strict=True))
        comparison = SideBySide.of(
            [
                Column.of(design.title, design.datacenter, capacity, surveyed)
                for (design, surveyed), capacity in zip(surveys, self._capacities, strict=True)
            ]
        )

        def show() -> None:
            if json:
                output.document(document_of(comparison))
                return
            for line in side_by_side_lines(comparison, table_width()):
                print(line.rstrip())

        def write(folder: Path) -> None:
            with reported(folder):
                for number, (design, surveyed) in enumerate(surveys, 1):
                    write_survey(folder / design_folder(number), design, surveyed, command)
                files.write_document(folder, document_of(comparison))
                page = designs_page(comparison, command, provenance.library_versions())
                write_output(folder / PAGE, without_shared_domain(page, shown_hosts()))
            output.note(f"report: {folder / PAGE}")

        stopped = code == ExitCode.INTERRUPTED
        suites = [
            survey_suite(
                design.title,
                surveyed.result,
                command,
                seed=design.datacenter.seed,
                stopped=stopped,
            )
            for design, surveyed in surveys
        ]
        return deliver_junit(deliver_verdict(code, show, (report, write)), suites, junit)


def distinct_names(sources: Sequence[str]) -> list[str]:
    """Return the name of each file, or its path if names repeat, or a number if paths do too."""
    counts = Counter(Path(source).name for source in dict.fromkeys(sources))
    seen, names = Counter[str](), []
    for path in map(Path, sources):
        name = title_of(path if counts[path.name] > 1 else Path(path.name))
        seen[name] += 1
        names.append(name if seen[name] == 1 else f"{name} ({seen[name]})")
    return names
