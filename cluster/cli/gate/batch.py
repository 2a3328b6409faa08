"""Checks several files one after another; only an interruption keeps the others from their turn."""

from __future__ import annotations

import re
import time
from collections.abc import Callable, Collection, Iterable
from contextlib import suppress
from dataclasses import dataclass
from itertools import chain, count
from pathlib import Path

from cluster.cli.gate.invocation import timed
from cluster.cli.gate.result import Result, deliver_junit
from cluster.cli.gate.selection import Selection
from cluster.cli.gate.stale_reports import UNFINISHED, remove_experiment_report, write_interim
from cluster.cli.gate.summary import Row, Summary
from cluster.cli.terminal import output
from cluster.cli.terminal.exits import ExitCode, exit_code_of, verdict_of
from cluster.cli.terminal.interrupts import first_interrupt, is_interrupted
from cluster.cli.terminal.output_folders import note_copies
from cluster.cli.terminal.result_files import deliver_verdict
from cluster.cli.terminal.running import print_error, without_verdict
from cluster.files.junit import Status, verdict_suite
from cluster.files.output_files import Unwritten, claim
from fusion.errors import InvalidInput, without_commands


@dataclass(frozen=True, slots=True)
class Batch:
    """A command for several files. ``check`` gets each file, and the folder for its report.

    Files that an interruption leaves without a result have the ``unfinished_code``. Where files
    take long, it ``saves_progress`` in the reports, so that a killed command leaves its results.
    """

    check: Callable[[str, Path | None], Result]
    unfinished_code: int
    json: bool
    junit: Path | None
    report: Path | None = None
    saves_progress: bool = False
    #: Patterns of the files in the report of each file.
    report_files: Collection[str] = ()

    def run(self, selection: Selection) -> Summary:
        """Check all files, and print and write the result of each."""
        rows = [
            _error_row(each, self.unfinished_code, "unfinished", UNFINISHED)
            for each in selection.sources
        ]
        skipped = {_printable(file): why for file, why in selection.skipped.items()}
        folders = [self.report and self.report / name for name in _folder_names(selection.sources)]
        for folder in filter(None, folders):
            remove_experiment_report(folder)
        for folder in filter(None, folders):
            claim(folder, self.report_files, note_copies)
        with suppress(KeyboardInterrupt, BrokenPipeError):
            for place, (source, refusal) in enumerate(selection.sources.items()):
                if is_interrupted():
                    break
                if self.saves_progress:
                    self._save(Summary(rows, skipped))
                title = f"[{place + 1}/{len(rows)}] {_printable(source)}"
                rows[place] = self._check_file(source, title, refusal, folders[place])
        return Summary(rows, skipped)

    def deliver(self, summary: Summary, **more: object) -> int:
        """Print and write the summary, with ``more`` keys in its JSON; return the exit code."""

        def show() -> None:
            if self.json:
                output.document(more | summary.document())
            else:
                print(*summary.lines(), sep="\n")

        def write_report(folder: Path) -> None:
            summary.write_report(folder)
            output.note(f"report: {folder / 'report.html'}")

        with first_interrupt():
            code = deliver_verdict(summary.worst.code, show, (self.report, write_report))
            return deliver_junit(code, summary.suites(), self.junit)

    def _check_file(self, source: str, title: str, refusal: str, folder: Path | None) -> Row:
        printed = deliver_verdict(
            ExitCode.DONE, lambda: output.note(title) if self.json else print(title)
        )
        try:
            if refusal:
                raise InvalidInput(refusal)
            began_s = time.monotonic()
            result = self.check(source, folder)
            suites = timed(result.suites, began_s)
            show = (lambda: None) if self.json else result.show
            code = deliver_verdict(printed or result.code, show, (folder, result.write_report))
            return Row(
                *(_printable(source), code, result.verdict, result.why, suites),
                document=result.document() if self.json else None,
                report=folder.name if folder else None,
                shows_why=result.shows_why,
            )
        except Exception as error:
            problem = without_verdict(error)
            print_error(problem)
            code, document = exit_code_of(problem), output.error_document(problem)
            return _error_row(
                source, code, verdict_of(problem), without_commands(str(problem)), document
            )
        finally:
            if not self.json:
                deliver_verdict(ExitCode.DONE, print)

    def _save(self, summary: Summary) -> None:
        if self.junit:
            write_interim(self.junit, summary.suites())
        if self.report:
            with suppress(Unwritten):  # it is reported if the final summary fails too
                summary.write_report(self.report)


def _error_row(source: str, code: int, verdict: str, why: str, document: object = None) -> Row:
    file = _printable(source)
    suite = verdict_suite(file, Status.ERROR, verdict, why)
    return Row(file, code, verdict, why.replace(source, file), [suite], document)


def _printable(source: str) -> str:
    return source if source.isprintable() else repr(source)


def _folder_names(sources: Iterable[str]) -> list[str]:
    """Return a different name for each file, also where the file system ignores case."""
    names: dict[str, str] = {}
    for source in sources:
        stem = re.sub(r"[^\w-]+", "-", Path(source).stem).strip("-") or "experiment"
        candidates = chain([stem], (f"{stem}-{number}" for number in count(2)))
        name = next(each for each in candidates if each.casefold() not in names)
        names[name.casefold()] = name
    return list(names.values())
