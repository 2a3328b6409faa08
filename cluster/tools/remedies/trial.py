"""The trial of one candidate: the same experiment with the same seed, in the edited datacenter."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import closing
from dataclasses import dataclass, replace
from enum import StrEnum
from functools import cached_property

from cluster.tools.chaos.file import Loaded
from cluster.tools.chaos.runner import ignore_progress
from cluster.tools.chaos.simulated.parts import in_part, in_whole
from cluster.tools.chaos.simulated.settled_datacenter import Watcher
from cluster.tools.chaos.simulated.shared_launch import SharedLaunch
from cluster.tools.remedies.addressed_needs import AddressedNeeds
from cluster.tools.remedies.candidates import Candidate
from cluster.tools.remedies.escapes import Escapes
from cluster.tools.remedies.improvement import helps_much
from cluster.tools.remedies.objections import harm_to_others, lasting_downtime, weaker_faults
from cluster.tools.remedies.shortfalls import failed_findings
from cluster.tools.remedies.weaknesses import decisive_vms, failed_accounts
from fusion.base.names import some_of
from fusion.chaos.experiment.evidence import Evidence, Finding, Judgement, Run
from fusion.chaos.experiment.order_times import blocked_orders
from fusion.chaos.experiment.verdict import judge

#: Limit of the runs of one candidate. Those after the first follow VMs that have escaped a fault.
MOST_RUNS = 6


class TrialOutcome(StrEnum):
    PASSED = "passed"
    FAILED = "failed"
    REJECTED = "rejected"  # the experiment passes, but for a wrong reason
    INCONCLUSIVE = "inconclusive"
    INTERRUPTED = "interrupted"


@dataclass(frozen=True, slots=True)
class Trial:
    """Result of a candidate. ``why`` is the reason why it is no remedy."""

    candidate: Candidate
    outcome: TrialOutcome
    why: str = ""
    #: Of the condition that had failed, one for each run.
    findings: tuple[Finding, ...] = ()
    #: Whether it has failed, but comes much closer to the limit, and for no wrong reason.
    helps: bool = False
    #: Needs or VMs that redirected faults took down too, and that the edit is not about.
    unaddressed: tuple[str, ...] = ()

    @property
    def value(self) -> float | None:
        """The worst figure of all runs."""
        values = [each.value for each in self.findings if each.value is not None]
        if not values:
            return None
        return max(values) if self.findings[0].condition.is_upper_limit else min(values)


def try_candidate(
    candidate: Candidate,
    loaded: Loaded,
    evidence: Evidence,
    *,
    watcher: Watcher = ignore_progress,
) -> Trial:
    """Test ``candidate`` against the failure that ``evidence`` shows in ``loaded``.

    Raises ``FusionError`` if a run is refused or lost.
    """
    with closing(SharedLaunch(watcher)) as launch:
        return _run_trial(candidate, loaded, evidence, _TrialRuns(loaded, evidence, launch))


class _TrialRuns:
    """Runs edits of ``loaded``, whose result is ``evidence``, each in the part that it needs."""

    def __init__(self, loaded: Loaded, evidence: Evidence, launch: SharedLaunch) -> None:
        self._loaded = loaded
        self._evidence = evidence
        self._launch = launch

    def run_edited(self, edited: Loaded) -> Evidence:
        edited = in_part(edited)
        run = self._launch.run(edited)
        if run.why_spread:
            edited = in_whole(edited, run.why_spread)
            run = self._launch.run(edited)
        experiment, evidence = edited.experiment, self._evidence
        verdict = judge(experiment, evidence.control, run, edited.datacenter)
        return replace(evidence, experiment=experiment, run=run, verdict=verdict, part=edited.part)

    def baseline_for(self, after: Evidence) -> Evidence:
        """Return the evidence without the edit, with all clusters that ``after`` has.

        Otherwise the edit would be blamed for any outage in the further clusters.
        """
        return self._evidence if self._evidence.part.covers(after.part) else self._whole_baseline

    @cached_property
    def _whole_baseline(self) -> Evidence:
        whole = in_whole(self._loaded)
        return replace(self._evidence, run=self._launch.run(whole), part=whole.part)


def _run_trial(candidate: Candidate, loaded: Loaded, evidence: Evidence, runs: _TrialRuns) -> Trial:
    addressed = AddressedNeeds(evidence, loaded.datacenter)
    escapes = Escapes(loaded, evidence.run, addressed.vms, candidate.loaded.datacenter)
    after = runs.run_edited(candidate.loaded)
    trial = _judge_first_run(candidate, runs.baseline_for(after), after, escapes)
    escapes.record_run(after.run)
    while escapes.vms and (trial.outcome is TrialOutcome.PASSED or trial.helps):
        following = escapes.follow_vms() if len(trial.findings) < MOST_RUNS else None
        if following is None:
            return _rejected(
                trial,
                f"it moves {some_of(escapes.vms)} out of the fault's reach, so it can't be tested",
            )
        after = runs.run_edited(addressed.narrow_experiment(candidate.loaded, following))
        trial = _judge_redirected_run(trial, runs.baseline_for(after), after, addressed, escapes)
        escapes.record_run(after.run)
    return trial


def _judge_first_run(
    candidate: Candidate, before: Evidence, after: Evidence, escapes: Escapes
) -> Trial:
    verdict = after.verdict
    findings = (_counterpart(_main_finding(before), after),)
    if verdict.judgement is Judgement.PASS:
        trial = Trial(candidate, TrialOutcome.PASSED, findings=findings)
    elif verdict.judgement is Judgement.FAIL:
        trial = Trial(candidate, TrialOutcome.FAILED, verdict.why, findings, _helps(before, after))
    else:
        return Trial(candidate, TrialOutcome.INCONCLUSIVE, verdict.why, findings)
    objections = [
        *_objections(trial, before, after.run, is_redirected=False),
        *weaker_faults(before.run, after.run),
        *escapes.objections(after.run),
    ]
    return _rejected(trial, objections[0]) if objections else trial


def _judge_redirected_run(
    trial: Trial, before: Evidence, after: Evidence, addressed: AddressedNeeds, escapes: Escapes
) -> Trial:
    datacenter = trial.candidate.loaded.datacenter
    judgement = after.verdict.judgement
    finding = _counterpart(_main_finding(before), after)
    unaddressed = {*trial.unaddressed, *addressed.others_affected(after.run)}
    if addressed.fails_only_for_others(after, datacenter):
        judgement = Judgement.PASS
        finding = replace(finding, value=None)
        unaddressed |= decisive_vms(after, datacenter)
    trial = replace(
        trial, findings=(*trial.findings, finding), unaddressed=tuple(sorted(unaddressed))
    )
    if judgement is Judgement.FAIL and not (trial.helps and _helps(before, after)):
        return _rejected(trial, f"it only moves {some_of(escapes.vms)} away from the fault")
    if judgement not in (Judgement.PASS, Judgement.FAIL):
        return _rejected(trial, after.verdict.why, TrialOutcome.INCONCLUSIVE)
    objections = list(_objections(trial, before, after.run, is_redirected=True))
    return _rejected(trial, objections[0]) if objections else trial


def _objections(
    trial: Trial, before: Evidence, after: Run, *, is_redirected: bool
) -> Iterator[str]:
    if trial.outcome is TrialOutcome.PASSED:
        accounts = [account for _, account in failed_accounts(before)]
        yield from lasting_downtime(before.run, after, accounts)
    # An order that is only now carried out has its own downtime, with nothing to compare it to.
    if not blocked_orders(before.run.orders):
        yield from harm_to_others(before.run, after, is_redirected=is_redirected)


def _rejected(trial: Trial, why: str, outcome: TrialOutcome = TrialOutcome.REJECTED) -> Trial:
    """Return ``trial`` without its merit. One that has failed keeps the reason for that."""
    if trial.outcome is TrialOutcome.FAILED:
        return replace(trial, helps=False)
    return replace(trial, outcome=outcome, why=why)


def _helps(before: Evidence, after: Evidence) -> bool:
    """Return whether a failed condition is much closer to holding, and no further one fails."""
    failed = {finding.of: finding for finding in failed_findings(before)}
    breaks_another = any(finding.of not in failed for finding in failed_findings(after))
    if breaks_another or not after.verdict.is_by_findings:
        return False
    again = (finding for finding in after.verdict.findings if finding.of in failed)
    return any(helps_much(failed[new.of], before.run, new, after.run) for new in again)


def _main_finding(evidence: Evidence) -> Finding:
    """Return the failed finding whose figure is shown. Redirected runs have only outages."""
    with_outages = [finding for finding, _ in failed_accounts(evidence)]
    return (with_outages or failed_findings(evidence))[0]


def _counterpart(finding: Finding, after: Evidence) -> Finding:
    return next(each for each in after.verdict.findings if each.of == finding.of)
