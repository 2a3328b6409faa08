"""Conditions that hold at the end of a run, and that its epilogue breaks or leaves undecided.

The run with its epilogue is judged like any run of that length.
"""

from __future__ import annotations

import math
from collections.abc import Iterator
from dataclasses import replace

from fusion.base.periods import within
from fusion.chaos.experiment.deciding import account_for
from fusion.chaos.experiment.evidence import NO_CONTROL, Finding, Judgement, Run
from fusion.chaos.experiment.expectations import judge_expectation
from fusion.chaos.experiment.failing_periods import FailingPeriod, failing_periods
from fusion.chaos.experiment.figures import SERVICE_AVAILABILITY
from fusion.chaos.experiment.formatting import UNMEASURED, format_seconds, key_of
from fusion.chaos.experiment.hypotheses import (
    AT_END,
    explain_failure,
    is_tolerating,
    judge_hypothesis,
)
from fusion.chaos.experiment.missing_requests import OF_LATENCY, open_requests, parties_of
from fusion.chaos.experiment.recovery_times import OF_RECOVERY, first_failure
from fusion.chaos.experiment.spec import Condition, Experiment, Hypothesis, When
from fusion.chaos.experiment.unfinished_work import why_copy_ages, without_open_moves
from fusion.chaos.experiment.verdict import judge
from fusion.health.accounts.outage_account import OutageAccount
from fusion.health.vm_fates.fates import VmFate

#: Figures that grow with the duration, whatever happens.
_TOTALS = frozenset({"energy_kwh"})

#: Shares of the duration, which rise in an epilogue without outages.
_SHARES = frozenset({"availability", "traffic_availability", SERVICE_AVAILABILITY})

#: Figures that get worse for as long as a VM stays down. Their limits are meant for the duration.
_REQUEST_COUNTS = frozenset({"availability", "errors", "traffic_availability", "traffic_errors"})


def late_findings(experiment: Experiment, run: Run, longer: Run) -> Iterator[Finding]:
    """Yield a finding in place of each pass of ``run`` that the ``longer`` run does not confirm."""
    epilogue = f"in the {format_seconds(run.epilogue_s)} epilogue"
    for finding in judge(experiment, NO_CONTROL, run).findings:
        if finding.judgement is not Judgement.PASS:
            continue
        if failure := _failure_hidden_by_chance(finding, run, longer):
            yield failure
            continue
        if isinstance(finding.of, Hypothesis):
            doubt = _doubt_of_hypothesis(finding.of, run, longer)
        else:
            doubt = _doubt_of_expectation(finding.of, finding.value, run, longer)
        if doubt:
            sentence = f"Held until the end, but {epilogue}, {doubt}."
            yield replace(finding, judgement=Judgement.INCONCLUSIVE, sentence=sentence)


def late_account(late: Finding, run: Run, longer: Run) -> OutageAccount | None:
    """Return the account behind a ``late`` finding; None unless it reaches into the epilogue."""
    if not isinstance(late.of, Hypothesis):
        account = account_for(late, longer)
    elif late.of.when in AT_END:
        account = account_for(_judge_from_end(late.of, run, longer), _tail(late.of, run, longer))
    else:
        account = account_for(judge_hypothesis(late.of, NO_CONTROL, longer), longer)
    return account if account and account.phases[-1].to_s > run.lasted_s else None


def late_fates(run: Run, longer: Run) -> tuple[VmFate, ...]:
    """Return the fates in the ``longer`` run of the VMs that ``run`` does not show as down."""
    # A host notices lost storage late, and then dates the outage from before the end.
    known = {fate.vm for fate in run.fates if fate.is_down}
    later = (each for each in longer.downtimes if within(each.outages, run.lasted_s, math.inf))
    went_down = {each.vm for each in later} - known
    return tuple(fate for fate in longer.fates if fate.vm in went_down)


def _failure_hidden_by_chance(passed: Finding, run: Run, longer: Run) -> Finding | None:
    """Return the failure of a latency whose last requests in ``run`` were good only by chance."""
    hypothesis = passed.of
    if not isinstance(hypothesis, Hypothesis) or hypothesis.when not in AT_END:
        return None
    period = _slow_period_at_end(hypothesis.condition, run, longer)
    if period is None or run.lasted_s - period.from_s <= hypothesis.tolerance_s:
        return None
    lasted_s = run.lasted_s - period.from_s
    worst = failing_periods(hypothesis.condition, run.samples)[-1].worst
    sentence = explain_failure(hypothesis.condition, period.from_s, lasted_s, worst)
    return Finding(hypothesis, Judgement.FAIL, f"{sentence}.", worst)


def _slow_period_at_end(condition: Condition, run: Run, longer: Run) -> FailingPeriod | None:
    """Return the failure of a latency that begins in ``run``, and goes on in the epilogue."""
    periods = failing_periods(condition, longer.samples) if condition.figure in OF_LATENCY else ()
    return next((each for each in periods if each.from_s <= run.lasted_s < each.to_s), None)


def _doubt_of_hypothesis(hypothesis: Hypothesis, run: Run, longer: Run) -> str:
    if hypothesis.when is When.START:
        return ""
    if hypothesis.when in AT_END:
        throughout = _judge_from_end(hypothesis, run, longer)
        if throughout.judgement is Judgement.FAIL:
            return f"it {_clause_of(throughout)}"
    later = judge_hypothesis(hypothesis, NO_CONTROL, longer)
    if later.judgement is not Judgement.PASS:
        return f"it {_clause_of(later)}"
    if is_tolerating(hypothesis, longer.samples, longer.faults):
        return "it was still failing and may exceed its tolerance"
    return why_copy_ages(hypothesis.condition, longer)


def _judge_from_end(hypothesis: Hypothesis, run: Run, longer: Run) -> Finding:
    """Judge a hypothesis for the end at all measurements since it last held in ``run``."""
    continuous = replace(hypothesis, when=When.CONTINUOUS)
    return judge_hypothesis(continuous, NO_CONTROL, _tail(hypothesis, run, longer))


def _tail(hypothesis: Hypothesis, run: Run, longer: Run) -> Run:
    """Return ``longer`` with only the measurements since ``hypothesis`` last held in ``run``."""
    condition = hypothesis.condition
    if period := _slow_period_at_end(condition, run, longer):
        return replace(longer, looks=tuple(it for it in longer.samples if it.at_s >= period.from_s))
    values = (sample.values.get(key_of(condition)) for sample in run.samples)
    held = [row for row, value in enumerate(values) if value is not None and condition.holds(value)]
    return replace(longer, looks=longer.samples[max(held, default=0) :])


def _doubt_of_expectation(condition: Condition, value: float | None, run: Run, longer: Run) -> str:
    figure = condition.figure
    if figure in _TOTALS or (figure in _SHARES and not condition.holds(1.0)):
        return ""
    if figure in _REQUEST_COUNTS and value is not None:
        return _doubt_of_counts(condition, value, run, longer)
    if figure in OF_RECOVERY and value is None:  # it has passed since no guest had failed
        return first_failure(longer)
    return _doubt_of_longer(condition, longer)


def _doubt_of_longer(condition: Condition, longer: Run) -> str:
    # DRS may begin a migration at any time, so no epilogue could wait for the last one.
    later = judge_expectation(condition, NO_CONTROL, without_open_moves(longer))
    if later.judgement is Judgement.FAIL:
        return f"it failed: {_clause_of(later)}"
    if later.judgement is Judgement.PASS:
        return ""
    return _clause_of(later).removeprefix(f"{UNMEASURED.lower()}: ")


def _doubt_of_counts(condition: Condition, value: float, run: Run, longer: Run) -> str:
    """Return a doubt from the errors of the epilogue, unless all are of VMs that stay down."""
    if condition.figure not in _SHARES and not condition.is_upper_limit:
        return ""
    needs_open_ones = bool(open_requests(condition, run, value))
    has_more_harm = False
    parties = zip(parties_of(condition, run), parties_of(condition, longer), strict=True)
    for before, after in parties:
        has_new_errors = after.counts.failed > before.counts.failed
        if needs_open_ones and before.pending and has_new_errors:
            return f"{after.name}'s request that was pending at the end failed"
        # The outage behind an open request has begun in the run, although no gap shows it there.
        was_waiting = bool(before.pending and after.gaps) and after.gaps[-1][0] < run.lasted_s
        stays_down = (run.ends_in_gap(before) or was_waiting) and longer.ends_in_gap(after)
        has_new_gap = len(after.gaps) > len(before.gaps) and not (was_waiting and stays_down)
        if has_new_gap and longer.ends_in_gap(after):
            lasting = f"an outage for {after.name} didn't end"
            return _doubt_of_longer(condition, longer) or lasting
        has_stopped = before.complete and not after.complete
        has_more_harm |= has_new_gap or has_stopped or (has_new_errors and not stays_down)
    return _doubt_of_longer(condition, longer) if has_more_harm else ""


def _clause_of(finding: Finding) -> str:
    sentence = finding.sentence.removesuffix(".")
    return sentence[:1].lower() + sentence[1:]
