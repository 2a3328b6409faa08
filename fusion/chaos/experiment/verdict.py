"""Judges an experiment by its measurements, with a sentence for every finding."""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import replace

from fusion.base.names import format_names
from fusion.base.time_status import format_waits
from fusion.chaos.experiment.evidence import (
    Finding,
    Judgement,
    Measurement,
    ObservedFault,
    OperatorRequest,
    OrderOutcome,
    Run,
    Verdict,
)
from fusion.chaos.experiment.expectations import judge_expectation
from fusion.chaos.experiment.formatting import (
    explain_finding,
    format_condition,
    key_of,
)
from fusion.chaos.experiment.hypotheses import (
    judge_hypothesis,
    unsteady_hypotheses,
)
from fusion.chaos.experiment.interference import explain_interference, explain_unhealed
from fusion.chaos.experiment.open_questions import observation, why_control_is_unhealthy
from fusion.chaos.experiment.order_times import failure_by_obstacle
from fusion.chaos.experiment.real_findings import on_real_platform
from fusion.chaos.experiment.spec import MOST_SAMPLES, Condition, Experiment, Hypothesis
from fusion.spec import Datacenter
from fusion.units import format_duration

#: Limit of the VMs that a sentence names.
NAMED = 5

PASS, FAIL, INCONCLUSIVE = Judgement.PASS, Judgement.FAIL, Judgement.INCONCLUSIVE


def judge(
    experiment: Experiment,
    control: Run,
    run: Run,
    site: Datacenter | None = None,
    *,
    is_interrupted: bool = False,
) -> Verdict:
    """Return the verdict on ``experiment`` from its ``run`` and the ``control`` without faults.

    Without the ``site``, it rests on the measurements alone, so no user should see it.
    Interference may have caused any abort, except that of a run which ``is_interrupted``.
    """
    unsteady = unsteady_hypotheses(experiment, run.samples)
    findings = [
        *(
            judge_hypothesis(each, control, run, unsteady=each in unsteady)
            for each in experiment.hypotheses
        ),
        *(
            failure_by_obstacle(each, run.orders) or judge_expectation(each, control, run)
            for each in experiment.expectations
        ),
    ]
    findings = [_with_close_calls(_with_epilogue(each, run), experiment, run) for each in findings]
    if site is not None:
        findings = [on_real_platform(each, experiment, run, site) for each in findings]
    if interference := explain_interference(control, run):
        undecided = tuple(map(_undecided, findings))
        if is_interrupted and run.aborted:
            return Verdict(Judgement.ABORTED, run.aborted, undecided, is_by_findings=False)
        return Verdict(INCONCLUSIVE, interference, undecided, is_by_findings=False)
    if overriding := _overriding_verdict(experiment, control, run, findings, unsteady):
        return Verdict(*overriding, tuple(findings), is_by_findings=False)
    if not findings:
        return Verdict(Judgement.OBSERVED, observation(run), (), is_by_findings=False)
    return Verdict(*_by_findings(findings), tuple(findings))


def _undecided(finding: Finding) -> Finding:
    sentence = "Could not be decided because the actual faults differed from the experiment's."
    return replace(finding, judgement=INCONCLUSIVE, sentence=sentence)


def _with_epilogue(finding: Finding, run: Run) -> Finding:
    late = next((each for each in run.late_findings if each.of == finding.of), finding)
    is_late_failure = late is not finding and late.judgement is FAIL
    control_fails = finding.control is not None and not finding.condition.holds(finding.control)
    if is_late_failure and control_fails:
        sentence = f"{late.sentence.removesuffix('.')}, but it also fails without faults."
        late = replace(late, judgement=INCONCLUSIVE, sentence=sentence)
    return replace(late, control=finding.control)


def _with_close_calls(finding: Finding, experiment: Experiment, run: Run) -> Finding:
    """Let no shortcut decide. Only a run that is too long to be repeated keeps its close calls."""
    calls = run.left_out.close_calls if run.left_out else ()
    why = next((each.why for each in calls if each.of == finding.of), "")
    if not why:
        return finding
    sentence = f"Could not be decided: {why}, and {explain_too_many_samples(experiment)}."
    return replace(finding, judgement=INCONCLUSIVE, sentence=sentence)


def explain_too_many_samples(experiment: Experiment) -> str:
    """Return a clause on an experiment that cannot store all of its measurements."""
    least = format_duration(math.ceil(experiment.duration_s / MOST_SAMPLES))
    return f"an exact run of this duration needs too many samples; set look: {least} or more"


def meets_abort_condition(condition: Condition, sample: Measurement) -> bool:
    """Return whether ``sample`` meets an abort condition."""
    value = sample.values.get(key_of(condition))
    return value is not None and condition.comparison.holds(value, condition.bound)


def _overriding_verdict(
    experiment: Experiment,
    control: Run,
    run: Run,
    findings: Sequence[Finding],
    unsteady: Sequence[Hypothesis],
) -> tuple[Judgement, str] | None:
    """Return the judgement and its sentence if something other than the findings decides."""
    if run.aborted:
        return Judgement.ABORTED, run.aborted
    if not run.violations and (disturbance := _disturbance(control, run)):
        return INCONCLUSIVE, disturbance
    if unsteady:
        names = ", ".join(hypothesis.name for hypothesis in unsteady)
        return INCONCLUSIVE, f"There was no steady state before the first fault: {names}."
    if run.violations:
        return FAIL, f"An invariant was violated: {run.violations[0]}"
    if not findings:
        doubt = _why_without_effect(experiment, run) or why_control_is_unhealthy(control)
        return (INCONCLUSIVE, doubt) if doubt else None
    judgements = {finding.judgement for finding in findings}
    if FAIL in judgements:
        # Nothing can react to a fault or an operation that had no effect.
        failures = (it for it in findings if it.judgement is FAIL)
        lacks_only_reactions = all(it.condition.misses_reaction(it.value) for it in failures)
        doubt = _why_without_effect(experiment, run) if lacks_only_reactions else ""
        return (INCONCLUSIVE, doubt) if doubt else None
    doubt = _reason_for_doubt(experiment, run)
    if not doubt and INCONCLUSIVE not in judgements:
        doubt = _open_close_call(experiment, control, run)
    if not doubt and INCONCLUSIVE not in judgements:
        doubt = run.why_no_epilogue
    return (INCONCLUSIVE, doubt) if doubt else None


def _open_close_call(experiment: Experiment, control: Run, run: Run) -> str:
    """Return a sentence on a close call outside the findings, such as one of ``aborts``."""
    calls = (call for each in (run, control) if each.left_out for call in each.left_out.close_calls)
    why = next((call.why for call in calls), "")
    return why and f"Could not be decided: {why}, and {explain_too_many_samples(experiment)}."


def _disturbance(control: Run, run: Run) -> str:
    """Return a sentence on what has disturbed the emulator itself; empty if nothing has."""
    for each in (run, control):
        if each.programs is not None and each.programs.doubt:
            return each.programs.doubt
    if stalls := (*run.stalls, *control.stalls):
        return f"A machine was overloaded or cut off, and not by a fault: {stalls[0]}."
    return ""


def _by_findings(findings: Sequence[Finding]) -> tuple[Judgement, str]:
    for judgement in (FAIL, INCONCLUSIVE):
        if decided := [finding for finding in findings if finding.judgement is judgement]:
            more = f" ({len(decided) - 1} more did not hold.)" if len(decided) > 1 else ""
            return judgement, explain_finding(decided[0]) + (more if judgement is FAIL else "")
    if len(findings) == 1:
        return PASS, explain_finding(findings[0])
    return PASS, f"All {len(findings)} conditions held."


def _reason_for_doubt(experiment: Experiment, run: Run) -> str:
    """Return the reason why ``run`` does not show the effect of its faults as planned; empty if it
    does.
    """
    problems = (
        _ineffective_fault(experiment, run),
        *map(explain_unhealed, run.faults),
        _incomplete_orders([order for order in run.orders if order.problem]),
        _unmeasured_abort(experiment, run),
    )
    return next(filter(None, problems), "")


def _why_without_effect(experiment: Experiment, run: Run) -> str:
    """Return a sentence on a fault or an order without an effect. An order has none only if it was
    refused or has failed.
    """
    unsuccessful = (OrderOutcome.REFUSED, OrderOutcome.FAILED)
    incomplete = [order for order in run.orders if order.outcome in unsuccessful]
    return _ineffective_fault(experiment, run) or _incomplete_orders(incomplete)


def _ineffective_fault(experiment: Experiment, run: Run) -> str:
    begun = {fault.name for fault in run.faults}
    for planned in experiment.faults:
        if planned.name not in begun:
            return f"The fault {planned.name} had no visible effect."
    if experiment.random_faults and not run.faults:
        return "No fault was generated with this seed."
    return explain_unapplied(run.faults)


def _incomplete_orders(orders: Sequence[OperatorRequest]) -> str:
    incomplete = [order for order in orders if not order.may_fail]
    if not incomplete:
        return ""
    first, others = incomplete[0], len(incomplete) - 1
    more = f" ({others} more didn't complete.)"
    return f"The operation '{first}' {first.problem}.{more if others else ''}"


def _unmeasured_abort(experiment: Experiment, run: Run) -> str:
    for condition in experiment.aborts:
        if not any(key_of(condition) in sample.values for sample in run.samples):
            return f"An abort condition was never measured: {format_condition(condition)}."
    return ""


def explain_unapplied(faults: Sequence[ObservedFault]) -> str:
    """Return a sentence on the first of ``faults`` that missed a target; empty if none did."""
    for fault in faults:
        if not fault.observed or fault.missed:
            at = f" on {format_names(fault.missed, NAMED)}" if fault.observed else ""
            why = f": {fault.unseen}" if fault.unseen else ""
            return f"The fault {fault.name} had no visible effect{at}{why}."
    return ""


def explain_waits(run: Run) -> str:
    """Return a sentence on how long the time of a live run was paused; empty if it did not."""
    waits = format_waits(run.waited_s)
    effect = "" if run.programs else "; this doesn't affect the verdict"
    return waits and f"Emulated time waited {waits}{effect}."
