"""``chaos run --remedies``: the trials after a failure, as lines of the summary and as JSON.

A *candidate* is an edit of the datacenter file against one *sort* of weakness, such as a lack of
room for restarts. Its *trial* repeats the failed experiment with the edit and the same seed. If
the edit has moved VMs out of a fault, further runs aim the fault at their new hosts.

A candidate whose trial passes is a *remedy*. A trial *helps* if it still fails, but comes much
closer to the limit. *Advice* is an untested sentence against the longest cause of the outages.
"""

from __future__ import annotations

import sys
from collections.abc import Iterator, Sequence
from contextlib import closing, suppress
from functools import cached_property
from typing import Any

from cluster.cli.chaos.progress import step_text
from cluster.cli.terminal import output
from cluster.cli.terminal.interrupts import first_interrupt
from cluster.cli.terminal.status_line import StatusLine
from cluster.files.datacenter.loader import has_groups
from cluster.system.machine import cores
from cluster.tools.chaos.file import Loaded
from cluster.tools.chaos.report.verdict_section import PASSES
from cluster.tools.chaos.runner import ExperimentProgress
from cluster.tools.remedies.candidates import Candidate, advice_for, candidates_for
from cluster.tools.remedies.parallel_trials import try_candidates
from cluster.tools.remedies.sorts import Sort
from cluster.tools.remedies.table import OF_FAILED_PARTS
from cluster.tools.remedies.trial import Trial, TrialOutcome
from fusion.base.names import some_of
from fusion.chaos.experiment.evidence import Evidence, Judgement, World
from fusion.chaos.experiment.formatting import FigureKey
from fusion.chaos.experiment.spec import Hypothesis
from fusion.errors import FusionError, InvalidInput
from fusion.units import format_count

_UNTESTED = "may help (not tested)"


def check_options(*, is_live: bool, has_seeds: bool, is_dry_run: bool) -> None:
    """Raise ``InvalidInput`` if another option excludes ``--remedies``."""
    if is_live:
        raise InvalidInput("--remedies: only available in the simulated world; remove --world live")
    if has_seeds:
        raise InvalidInput(
            "--remedies: only works with a single seed; use --seed to pick one that fails"
        )
    if is_dry_run:
        raise InvalidInput("--remedies and --dry-run can't be used together")


def check_experiment(loaded: Loaded) -> None:
    """Raise ``InvalidInput`` if no change of this datacenter can be tested."""
    if loaded.datacenter.programs is not None:
        raise InvalidInput(
            "--remedies: runs with real programs can't be repeated exactly; remove this option"
        )
    # Edits need the groups of hosts and VMs that users write. In a state, these are expanded.
    if not has_groups(source := loaded.experiment.scenario):
        raise InvalidInput(
            f"--remedies: {source} is a datacenter state, which can't be edited; use the original "
            "datacenter file"
        )


class Remedies:
    """Remedies for one run. If they ``are_wanted``, the first use of them starts the trials.

    Up to ``jobs`` trials run at a time; by default, one per core.
    """

    def __init__(
        self, loaded: Loaded, evidence: Evidence, *, are_wanted: bool, jobs: int | None = None
    ) -> None:
        self._loaded = loaded
        self._evidence = evidence
        self._are_wanted = are_wanted
        self._jobs = jobs

    def lines(self) -> Iterator[str]:
        """Yield the lines of the summary: remedies, then the other trials, then advice.

        If there is a remedy, the only other trials shown are those that help or were interrupted.
        """
        if self._evidence.verdict.judgement is not Judgement.FAIL:
            return
        if self._candidates and not self._are_wanted:
            changes = format_count(len(self._candidates), "change")
            yield f"add --remedies to test {changes}"
            sort, advice = advice_for(self._evidence, self._loaded.datacenter)
            if sort in OF_FAILED_PARTS:
                yield f"{_UNTESTED}: {advice}"
            return
        passed = [trial for trial in self._trials if trial.outcome is TrialOutcome.PASSED]
        for trial in passed:
            yield f"{PASSES} {trial.candidate.title} ({_tested_text(trial)}):"
            yield from _edit_lines(trial)
        for trial in self._trials:
            if trial.helps:
                yield f"helps, but {_why_no_remedy(trial)}"
                yield from _edit_lines(trial)
            elif not passed or trial.outcome is TrialOutcome.INTERRUPTED:
                yield _why_no_remedy(trial)
        if self._are_wanted and not self._candidates:
            yield "--remedies found no datacenter file changes to test"
        if advice := self._advice():
            yield f"{_UNTESTED}: {advice}"

    def document(self) -> dict[str, Any]:
        """Return the keys that the option adds to the JSON of the run."""
        if not self._are_wanted:
            return {}
        if self._candidates:  # the document has to wait for the trials
            output.note(f"fail: {self._evidence.verdict.why}")
        remedies = [_trial_to_json(trial) for trial in self._trials]
        return {"remedies": remedies, "untested_advice": self._advice() or None}

    def _advice(self) -> str:
        """Return the advice, unless there is a remedy, or a change of its sort was tried.

        Advice on the failed part stays until a change of that part passes.
        """
        sort, advice = advice_for(self._evidence, self._loaded.datacenter)
        if sort in OF_FAILED_PARTS:
            passed = (it for it in self._trials if it.outcome is TrialOutcome.PASSED)
            return "" if any(trial.candidate.sort is sort for trial in passed) else advice
        for trial in self._trials:
            # The advice against slow restarts is mostly to add a VM. No edit does that, so a
            # failed trial does not refute it.
            has_ended = trial.outcome is not TrialOutcome.INTERRUPTED
            is_tried = has_ended and trial.candidate.sort is sort and sort is not Sort.SLOW
            if is_tried or trial.outcome is TrialOutcome.PASSED:
                return ""
        return advice

    @cached_property
    def _candidates(self) -> list[Candidate]:
        if self._evidence.world is World.LIVE or self._loaded.datacenter.programs is not None:
            return []
        sys.stdout.flush()  # a reader of a pipe gets the verdict before the trials
        try:
            with first_interrupt():
                return candidates_for(self._loaded, self._evidence)
        except FusionError as problem:  # a file has changed during the run; the verdict stands
            output.note(f"note: can't test remedies: {problem}")
            return []

    @cached_property
    def _trials(self) -> list[Trial]:
        """The trial of each candidate. Those that Ctrl-C cuts short or skips stay ``INTERRUPTED``.

        Unless remedies are wanted, callers read this only if there are no candidates.
        """
        trials = [Trial(candidate, TrialOutcome.INTERRUPTED) for candidate in self._candidates]
        status = StatusLine()

        def show(under_way: dict[int, ExperimentProgress]) -> None:
            status.write(_status_text(trials, under_way))

        with suppress(KeyboardInterrupt), first_interrupt() as interrupted:
            ended = try_candidates(
                self._candidates,
                self._loaded,
                self._evidence,
                jobs=self._jobs or cores(),
                watcher=show,
                interrupted=interrupted,
            )
            with closing(ended):
                for place, trial in ended:
                    trials[place] = trial
        status.clear()
        return trials


def _status_text(trials: Sequence[Trial], under_way: dict[int, ExperimentProgress]) -> str:
    """Return one line: ``1 of 3 changes tested; HA: faults 12 of 30 s``."""
    tested = sum(trial.outcome is not TrialOutcome.INTERRUPTED for trial in trials)
    steps = (
        f"{trials[place].candidate.title}: {step_text(progress)}"
        for place, progress in under_way.items()
    )
    return "; ".join((f"{tested} of {format_count(len(trials), 'change')} tested", *steps))


def _edit_lines(trial: Trial) -> Iterator[str]:
    """Yield the lines for the datacenter file, and the losses that the trial has excused.

    A fault that follows a VM to its new host may also take down VMs that the edit is not about.
    These are ``unaddressed``.
    """
    yield from (f"    {line}" for line in trial.candidate.lines)
    if trial.unaddressed:
        yield (
            f"not counted: the loss of {some_of(trial.unaddressed)}, which this change doesn't "
            "prevent"
        )


def _tested_text(trial: Trial) -> str:
    """Return "tested", with the worst value of the condition that had failed.

    ``trial.findings`` has the result of that condition in each run. Several runs mean that the
    fault has followed the moved VMs to their hosts.
    """
    finding = trial.findings[0]
    words = "tested"
    # A hypothesis may tolerate a breach for a time, so its worst value could look like a failure.
    if trial.value is not None and not isinstance(finding.of, Hypothesis):
        words += f": {FigureKey.of(finding.condition).shown_bare(trial.value)}"
    return f"{words}, whichever of their hosts dies" if len(trial.findings) > 1 else words


def _why_no_remedy(trial: Trial) -> str:
    title = trial.candidate.title
    match trial.outcome:
        case TrialOutcome.INTERRUPTED:
            return f"interrupted, so not tested: {title}"
        case TrialOutcome.REJECTED:
            return f"rejected: {title}, because {trial.why}"
        case TrialOutcome.INCONCLUSIVE:
            return f"inconclusive with {title}: {trial.why}"
    return f"still fails with {title}: {trial.why}"


def _trial_to_json(trial: Trial) -> dict[str, Any]:
    return {
        "title": trial.candidate.title,
        "lines": list(trial.candidate.lines),
        "outcome": trial.outcome.value,
        "why": trial.why or None,
        "condition": str(trial.findings[0].condition) if trial.findings else None,
        "value": trial.value,
        "runs": len(trial.findings),
        "helps": trial.helps,
        "unaddressed": list(trial.unaddressed),
    }
