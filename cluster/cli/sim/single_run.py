"""One simulated run: progress, log and summary."""

from __future__ import annotations

import sys
from collections import defaultdict
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, TextIO

from cluster.cli.sim.summary import outcome_lines
from cluster.cli.terminal import output
from cluster.cli.terminal.exits import ExitCode
from cluster.cli.terminal.interrupts import first_interrupt
from cluster.cli.terminal.result_files import deliver
from cluster.cli.terminal.sim_progress import watched
from cluster.files.output_files import Unwritten
from cluster.simulated.runs.journal import Journal, JournalEntry
from cluster.simulated.runs.outcome import RunFinding, RunOutcome
from cluster.simulated.runs.record import record
from cluster.simulated.runs.run import EVENTS_KEPT, RunRequest, run
from cluster.simulated.runs.summary import document_of

if TYPE_CHECKING:
    from cluster.cli.sim.command import RunArguments


#: Colours of log lines by level.
COLOURS = defaultdict(str, warning="33", error="31", critical="31")


def run_one(
    arguments: RunArguments, request: RunRequest, *, out: Path | None, log: bool, json: bool
) -> int:
    """Run ``request``, print its outcome, and return the exit code."""
    origin = arguments.origin(request) if out is not None else None
    lines = _LogPrinter(sys.stderr if json else sys.stdout)
    journal = Journal(*([lines.print] if log else []))
    with first_interrupt() as stopped, watched(request, hidden=log) as observers:

        def interrupted() -> bool:
            return stopped() or lines.reader_gone

        if out is None or origin is None:
            outcome = run(request, journal=journal, observers=observers, interrupted=interrupted)
        else:
            outcome = record(
                request,
                out,
                origin,
                journal=journal,
                observers=observers,
                interrupted=interrupted,
            )
    outcome = replace(
        outcome,
        violations=tuple(_with_events(finding, journal) for finding in outcome.violations),
    )

    def show() -> None:
        if json:
            output.document(document_of(outcome))
        else:
            for line in outcome_lines(outcome):
                print(line)
        _print_problems(arguments, outcome, journal, json)

    return deliver(exit_code(outcome), show, (out, lambda _: check_record([outcome])))


class _LogPrinter:
    """Prints the log of a run until its reader, such as ``| head``, has gone, or its disk is
    full.
    """

    def __init__(self, file: TextIO) -> None:
        self._file = file
        self.reader_gone = False

    def print(self, entry: JournalEntry) -> None:
        if self.reader_gone:
            return
        try:
            print(output.painted(str(entry), COLOURS[entry.level], self._file), file=self._file)
        except OSError:  # must not reach the simulated role that logged
            self.reader_gone = True


def code_of_failures(failed: Sequence[RunOutcome]) -> ExitCode:
    """Return the exit code for runs that did not succeed. An error of the machine is no verdict."""
    return ExitCode.ABORTED if all(each.is_aborted for each in failed) else ExitCode.FAILED


def exit_code(outcome: RunOutcome) -> ExitCode:
    if not outcome.sound:
        return code_of_failures([outcome])
    return ExitCode.INTERRUPTED if outcome.interrupted else ExitCode.DONE


def check_record(outcomes: Sequence[RunOutcome]) -> None:
    """Raise ``Unwritten`` unless the records of all ``outcomes`` are complete."""
    reasons = [outcome.unwritten for outcome in outcomes if outcome.unwritten]
    if reasons:
        more = f" ({len(reasons) - 1} more records are incomplete)" if len(reasons) > 1 else ""
        raise Unwritten(f"{reasons[0]}{more}")


def _with_events(finding: RunFinding, journal: Journal) -> RunFinding:
    """Return ``finding`` with its last events in the journal, which has more than checkers do."""
    last = journal.last(EVENTS_KEPT, finding.entities)
    return replace(finding, events=tuple(map(str, last))) if last else finding


def _print_problems(
    arguments: RunArguments, outcome: RunOutcome, journal: Journal, json: bool
) -> None:
    """Print violations and failures with the events before them, and the command to repeat them."""
    stream = sys.stderr if json else sys.stdout
    for finding in outcome.violations:
        print(f"{output.red('violation', stream)} of {sentence(finding)}", file=stream)
        if finding.events:
            print(f"  last events for {', '.join(finding.entities) or 'the run'}:", file=stream)
        for event in finding.events:
            print(f"  {event}", file=stream)
    if outcome.failure is not None:
        failure = outcome.failure
        failed = output.red("failed", stream)
        print(f"the run {failed} at {failure.at_s:.3f} s: {failure.text}", file=stream)
        for number, entry in enumerate(journal.last(EVENTS_KEPT)):
            if number == 0:
                print("  last events in the run:", file=stream)
            print(f"  {entry}", file=stream)
    if not outcome.sound:
        print(f"replay: {arguments.replay_command(outcome.seed)}", file=stream, flush=True)


def sentence(finding: RunFinding) -> str:
    """Return the description of a violation in one line."""
    return f"invariant '{finding.invariant}' at {finding.at_s:.3f} s: {finding.text}"
