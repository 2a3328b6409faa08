"""Judges expectations: conditions on the outcomes of a whole run."""

from __future__ import annotations

import math
from dataclasses import replace

from fusion.chaos.experiment.copy_ages import worse_phase
from fusion.chaos.experiment.deciding import account_for
from fusion.chaos.experiment.downtime_figure import whose_downtime, why_no_downtime
from fusion.chaos.experiment.evidence import (
    Finding,
    Judgement,
    Run,
)
from fusion.chaos.experiment.figures import EXIT_CODE, SERVICE_AVAILABILITY
from fusion.chaos.experiment.formatting import (
    UNMEASURED,
    FigureKey,
    format_measured,
    format_outcome,
    format_seconds,
    key_of,
)
from fusion.chaos.experiment.lasting_outages import (
    endless_outage,
    lasting_outage,
    why_incomplete,
)
from fusion.chaos.experiment.line_loads import RPO
from fusion.chaos.experiment.missing_requests import (
    missing_requests,
    open_requests,
    why_no_run_latency,
    without_errors,
    without_pauses,
)
from fusion.chaos.experiment.recovery_times import (
    explain_nothing_to_recover,
    had_nothing_to_recover,
    left_out_vms,
    why_no_recovery_time,
)
from fusion.chaos.experiment.service_figures import period_of, worst_of
from fusion.chaos.experiment.service_outages import (
    explain_rare_requests,
    missable_s,
)
from fusion.chaos.experiment.shortage_causes import why_load_is_unproved
from fusion.chaos.experiment.spec import Condition
from fusion.chaos.experiment.unread_ledgers import unread_ledgers
from fusion.health.accounts.causes import WaitCause

PASS, FAIL, INCONCLUSIVE = Judgement.PASS, Judgement.FAIL, Judgement.INCONCLUSIVE


def judge_expectation(condition: Condition, control: Run, run: Run) -> Finding:
    finding = _in_worst_phase(_judge_figure(condition, control, run), run)
    if left_out := left_out_vms(condition.figure, run):
        return replace(finding, sentence=f"{finding.sentence.removesuffix('.')}; {left_out}.")
    return finding


def _judge_figure(condition: Condition, control: Run, run: Run) -> Finding:
    key, figure = key_of(condition), FigureKey.of(condition)
    value, beside = run.outcomes.get(key), control.outcomes.get(key)
    if value is None and _proves_no_alarm(condition, run):
        value = math.inf
    shown = format_measured(value, condition) if value != math.inf else "no alarm was raised"
    whose = whose_downtime(condition, run)
    shown = f"{shown} {whose}".rstrip()
    at_best = worst_of(run.services, figure.figure, figure.pattern) if value is None else None
    if at_best is not None and _decides(condition, at_best):
        limit = "at most" if condition.figure == SERVICE_AVAILABILITY else "at least"
        value, shown = at_best, f"{limit} {format_measured(at_best, condition)} {whose}".rstrip()
    elif (lasting := lasting_outage(condition, run)) is not None:
        still = f"after {format_seconds(lasting.lasts_s)}, {lasting.sentence}"
        if figure.unit == "s" and (value is None or lasting.lasts_s >= value):
            value, shown = lasting.lasts_s, still
        if value is None or not _decides(condition, value):
            undecided = Finding(condition, INCONCLUSIVE, f"{UNMEASURED}: {still}.", value, beside)
            return _failure_by_endless_outage(undecided, run) or undecided
    if value is None:
        return _without_value(condition, run, beside)
    sentence = format_outcome(f"{shown} {period_of(figure.figure, run)}".rstrip(), condition)
    if condition.comparison.holds(value, condition.bound):
        if why := _why_unproved(condition, run, value):
            return Finding(condition, INCONCLUSIVE, f"{UNMEASURED}: {why}.", value, beside)
        rare_s = missable_s(condition, run)
        missed = len(run.faults) + len(run.orders)  # each may hide an outage
        at_worst = worst_of(run.services, figure.figure, figure.pattern, missed) if rare_s else None
        if at_worst is None:
            at_worst = value + rare_s * missed
        if not condition.comparison.holds(at_worst, condition.bound):
            sentence = f"{UNMEASURED}: {explain_rare_requests(rare_s)}."
            return Finding(condition, INCONCLUSIVE, sentence, value, beside)
        sentence += without_pauses(condition, run) + without_errors(condition, run)
        return Finding(condition, PASS, f"{sentence}.", value, beside)
    if beside is not None and not (condition.holds(beside) or condition.misses_reaction(beside)):
        sentence += f", but {format_measured(beside, condition)} without faults."
        # That isn't a badly chosen limit if a full datastore freezes guests by itself.
        account = account_for(Finding(condition, FAIL, sentence, beside), control)
        causes = {phase.cause for phase in account.phases} if account else set()
        judgement = FAIL if WaitCause.DATASTORE_FULL in causes else INCONCLUSIVE
        return Finding(condition, judgement, sentence, value, beside)
    return Finding(condition, FAIL, f"{sentence}.", value, beside)


def _in_worst_phase(measured: Finding, run: Run) -> Finding:
    """Judge a limit on data loss by the worst phase of the copies from which VMs have restarted."""
    condition = measured.condition
    worst = worse_phase(measured, run)
    if worst is None:
        return measured
    # The lost time stays just below the interval, so even a strict limit that equals it holds.
    reaches_strict_limit = worst.loss == condition.bound and not condition.holds(worst.loss)
    is_broken = worst.loss > condition.bound or (reaches_strict_limit and condition.figure != RPO)
    if not is_broken and measured.judgement is INCONCLUSIVE:
        return measured
    possible = f"up to {format_measured(worst.loss, condition)}" if worst.is_counted else "more"
    shown = f"{possible} possible because {worst.reason}"
    if measured.value is not None:
        shown = f"{format_measured(measured.value, condition)} measured, {shown}"
    judgement = FAIL if is_broken else measured.judgement
    return replace(measured, judgement=judgement, sentence=f"{format_outcome(shown, condition)}.")


def _failure_by_endless_outage(undecided: Finding, run: Run) -> Finding | None:
    """Return the failure of an upper limit that an outage would exceed in a longer run."""
    condition = undecided.condition
    endless = endless_outage(condition, run) if condition.is_upper_limit else None
    if endless is None:
        return None
    still = f"after {format_seconds(endless.lasts_s)}, {endless.sentence}"
    sentence = format_outcome(f"{still}, and only an operator can fix that", condition)
    return replace(undecided, judgement=FAIL, sentence=f"{sentence}.")


def _why_unproved(condition: Condition, run: Run, value: float) -> str:
    """Return a clause on missing evidence that could break ``condition``; empty if none could."""
    if not _decides(condition, value) and (why := why_incomplete(condition, run)):
        return why
    if not run.epilogue_s and (why := open_requests(condition, run, value)):
        return why
    return why_no_run_latency(condition, run) or why_load_is_unproved(condition, run, value)


def _without_value(condition: Condition, run: Run, beside: float | None) -> Finding:
    if had_nothing_to_recover(condition, run):
        return Finding(condition, PASS, explain_nothing_to_recover(condition, run), None, beside)
    missing = (
        missing_requests(condition, run)
        or why_no_run_latency(condition, run)
        or unread_ledgers(condition, run)
        or _problem_of_check(condition, run)
        or why_incomplete(condition, run)
        or why_no_recovery_time(condition, run)
        or why_no_downtime(condition, run)
        or f"the run produced no value for it ({FigureKey.of(condition).meaning})"
    )
    sentence = f"{UNMEASURED}: {missing}."
    return Finding(condition, INCONCLUSIVE, sentence, None, beside)


def _decides(condition: Condition, at_best: float) -> bool:
    """Return whether ``condition`` has the same result for ``at_best`` and all worse values."""
    holds, bound = condition.comparison.holds, condition.bound
    low, high = (0.0, at_best) if condition.figure == SERVICE_AVAILABILITY else (at_best, math.inf)
    return len({holds(value, bound) for value in (low, min(max(low, bound), high), high)}) == 1


def _problem_of_check(condition: Condition, run: Run) -> str:
    checks = run.programs.checks if run.programs and condition.figure == EXIT_CODE else ()
    return next((check.problem for check in checks if check.name == condition.pattern), "")


def _proves_no_alarm(condition: Condition, run: Run) -> bool:
    """Return whether ``run`` proves that no alarm was raised, so that the value is not just
    unknown.
    """
    has_effect = any(fault.observed for fault in run.faults)
    return condition.figure == "alarm_s" and "alarms" in run.outcomes and has_effect
