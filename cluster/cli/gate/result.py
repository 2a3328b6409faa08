"""Result of a command for one input, in all forms in which it is printed and written."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from pathlib import Path

from cluster.cli.gate.invocation import junit_of_invocation
from cluster.cli.terminal import output
from cluster.cli.terminal.exits import ExitCode
from cluster.cli.terminal.result_files import Write, deliver_verdict
from cluster.files.junit import Status, Suite, verdict_suite
from cluster.files.output_files import write_output

UNWRITTEN = "The output or a report file could not be written."


@dataclass(frozen=True, slots=True)
class Result:
    """A ``verdict`` in one word, with its exit ``code`` and the reason.

    ``show`` prints it as text, ``document`` returns its JSON, and ``write_report`` fills a folder.
    """

    code: int
    verdict: str
    why: str
    suites: Sequence[Suite]
    show: Callable[[], object]
    document: Callable[[], object]
    write_report: Write = lambda _: None
    #: Whether a summary of many files shows ``why`` although the exit code is 0.
    shows_why: bool = False

    def deliver(self, *, json: bool, report: Path | None = None, junit: Path | None = None) -> int:
        """Print and write the result, and return the exit code."""
        show = (lambda: output.document(self.document())) if json else self.show
        code = deliver_verdict(self.code, show, (report, self.write_report))
        return deliver_junit(code, self.suites, junit)


def deliver_junit(code: int, suites: Sequence[Suite], junit: Path | None) -> int:
    """Write the JUnit file, and return the exit code. It comes last, to agree with that code."""
    if code == ExitCode.UNWRITTEN:
        suites = [*suites, verdict_suite("fusion", Status.ERROR, "unwritten", UNWRITTEN)]
    return deliver_verdict(
        code, lambda: None, (junit, lambda file: write_output(file, junit_of_invocation(suites)))
    )
