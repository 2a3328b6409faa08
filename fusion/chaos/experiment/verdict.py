"""Judges an experiment by its measurements, with a sentence for every finding."""

from __future__ import annotations

from fusion.chaos.experiment.order_times import failure_without_room
import math
from collections.abc import Sequence
from dataclasses import dataclass, replace

from fusion.base.names import format_names
from fusion.base.time_status import format_waits
from fusion.chaos.experiment.evidence import (
    Finding,
    Judgement,
    Measurement,
    ObservedFault,
    Run,
    Verdict,
)
from fusion.chaos.experiment.figures import EXIT_CODE, SERVICE_AVAILABILITY
from fusion.chaos.experiment.formatting import (
    UNMEASURED,
    FigureKey,
    explain_finding,
    format_condition,
    format_measured,
    format_outcome,
    format_seconds,
)
from fusion.chaos.experiment.lasting_outages import (
    lasting_outage,
    why_incomplete,
)
from fusion.chaos.experiment.missing_requests import (
    OF_LATENCY,
    missing_requests,
    open_requests,
    unanswered,
    without_errors,
    without_pauses,
)
from fusion.chaos.experiment.recovery_times import (
    explain_nothing_to_recover,
    had_nothing_to_recover,
    why_no_recovery_time,
)
from fusion.chaos.experiment.service_figures import period_of, worst_of
from fusion.chaos.experiment.service_outages import SERVICE_GAUGE, exact_looks, missable_s
from fusion.chaos.experiment.slow_requests import (
    OF_ANSWERS,
    dated_back,
    until_requests_end,
    with_missed_turns,
    with_silent_senders,
)
from fusion.chaos.experiment.spec import Condition, Experiment, Hypothesis, When
from fusion.chaos.experiment.unread_ledgers import unread_ledgers

#: Modes that cover the time before the first fault, and modes that cover the end.
AT_START = (When.START, When.EDGE, When.CONTINUOUS)
AT_END = (When.END, When.EDGE)

#: Limit of the VMs that a sentence names.
NAMED = 5

#: Number of consecutive measurements of which at least one must have a value.
RECENT = 3

PASS, FAIL, INCONCLUSIVE = Judgement.PASS, Judgement.FAIL, Judgement.INCONCLUSIVE


def key_of(condition: Condition) -> str:
    """Return the key of the figure of ``condition`` in measurements and outcomes."""
    return f"{condition.figure}@{condition.pattern}" if condition.pattern else condition.figure


def judge(experiment: Experiment, control: Run, run: Run) -> Verdict:
    """Return the verdict on ``experiment`` from its ``run`` and the ``control`` without faults."""
    unsteady = unsteady_hypotheses(experiment, run.looks)
    findings = [
        *(
            judge_hypothesis(each, control, run, unsteady=each in unsteady)
            for each in experiment.hypotheses
        ),
        *(failure_without_room(each, run.orders) or judge_expectation(each, control, run) for each in experiment.expectations),
    ]
    findings = [_with_epilogue(each, run) for each in findings]
    judgement, why = _overall(experiment, run, findings, unsteady)
    if (stalls := (*run.stalls, *control.stalls)) and not (run.aborted or run.violations):
        judgement, why = (
            INCONCLUSIVE,
            f"A machine was overloaded or cut off: {stalls[0]}, although no fault caused it.",
        )
    doubts = [each.programs.doubt for each in (run, control) if each.programs is not None]
    if any(doubts) and not (run.aborted or run.violations):
        judgement, why = INCONCLUSIVE, next(filter(None, doubts))
    return Verdict(judgement, why, tuple(findings))


def _with_epilogue(finding: Finding, run: Run) -> Finding:
    late = next((each for each in run.late_findings if each.of == finding.of), finding)
    return replace(late, control=finding.control)


def unsteady_hypotheses(experiment: Experiment, before: Sequence[Measurement]) -> list[Hypothesis]:
    """Return the hypotheses that do not hold at the first fault, by the measurements ``before`` it.
    Later ones are ignored. A hypothesis without a value does not hold.
    """
    first_s = min((fault.at_s for fault in experiment.faults), default=0.0)
    early = [look for look in before if look.at_s <= first_s] or list(before[:1])
    return [
        hypothesis
        for hypothesis in experiment.hypotheses
        if hypothesis.when in AT_START and _at_last(hypothesis, early).failed is not False
    ]


def is_tolerating(
    hypothesis: Hypothesis, looks: Sequence[Measurement], faults: Sequence[ObservedFault]
) -> bool:
    """Return whether ``hypothesis`` fails at the last of ``looks``, and still tolerates that."""
    last = _at_last(hypothesis, looks)
    fails = last.value is not None and not hypothesis.condition.holds(last.value)
    return fails and not last.failed and _covers_end(hypothesis, faults)


def meets_abort_condition(condition: Condition, look: Measurement) -> bool:
    """Return whether ``look`` meets an abort condition."""
    value = look.values.get(key_of(condition))
    return value is not None and condition.comparison.holds(value, condition.bound)


@dataclass(frozen=True, slots=True)
class _Found:
    """Result of a hypothesis over some measurements: whether it failed (``None``: unknown), from
    when, and the value that decided.
    """

    failed: bool | None
    value: float | None = None
    from_s: float = 0.0
    lasted_s: float = 0.0
    fails_at_end: bool = False  # so the length of its last failure is unknown


@dataclass(frozen=True, slots=True)
class _Streak:
    """Consecutive measurements at which a condition did not hold."""

    from_s: float
    to_s: float  # the next measurement at which it held, or the last one
    worst: float


def _streaks(
    condition: Condition, looks: Sequence[Measurement], *, blind: bool = False
) -> list[_Streak]:
    """Return the periods in which ``condition`` did not hold. Missing values are ignored, unless
    ``blind``: then it did not hold while at least ``RECENT`` of them are missing in a row.
    """
    key, found = key_of(condition), []
    failing: list[tuple[float, float]] = []
    missing = _missing(key, looks) if blind else ()
    for row, look in enumerate(looks):
        value = look.values.get(key)
        if value is None and row not in missing:
            continue
        if value is None or not condition.comparison.holds(value, condition.bound):
            failing.append((look.at_s, condition.bound if value is None else value))
        elif failing:
            found.append(_streak(condition, failing, look.at_s))
            failing = []
    if failing:
        found.append(_streak(condition, failing, looks[-1].at_s))
    return found


def _recent(key: str) -> int:
    """Return ``RECENT`` for a gauge. That of services is only missing where nobody measured."""
    return 1 if key.startswith(SERVICE_GAUGE) else RECENT


def _missing(key: str, looks: Sequence[Measurement]) -> set[int]:
    """Return the rows of ``looks`` without a value of ``key`` that are not single exceptions."""
    rows, run = set[int](), list[int]()
    for row, look in enumerate([*looks, None]):
        if look is not None and key not in look.values:
            run.append(row)
            continue
        if len(run) >= _recent(key):
            rows.update(run)
        run = []
    return rows


def _streak(condition: Condition, failing: list[tuple[float, float]], to_s: float) -> _Streak:
    worst = max((value for _, value in failing), key=lambda value: abs(value - condition.bound))
    return _Streak(failing[0][0], to_s, worst)


def _too_long(hypothesis: Hypothesis, streak: _Streak) -> bool:
    return not hypothesis.tolerance_s or streak.to_s - streak.from_s > hypothesis.tolerance_s


def _at_last(hypothesis: Hypothesis, looks: Sequence[Measurement]) -> _Found:
    """Judge by the last of ``looks``. A failure there counts once it exceeds the tolerance."""
    key = key_of(hypothesis.condition)
    values = [look.values[key] for look in looks[-_recent(key) :] if key in look.values]
    if not values:
        return _Found(None)
    value = values[-1]
    if hypothesis.condition.comparison.holds(value, hypothesis.condition.bound):
        return _Found(False, value)
    streak = _streaks(hypothesis.condition, looks)[-1]
    lasted_s = streak.to_s - streak.from_s
    return _Found(_too_long(hypothesis, streak), value, streak.from_s, lasted_s)


def _throughout(hypothesis: Hypothesis, looks: Sequence[Measurement]) -> _Found:
    """Judge by all of ``looks``: the longest continuous failure decides. If a period without values
    could have been one, the result is unknown.
    """
    key = key_of(hypothesis.condition)
    values = [look.values[key] for look in looks if key in look.values]
    if not values:
        return _Found(None)
    longest = _longest(_streaks(hypothesis.condition, looks))
    if longest is None or not _too_long(hypothesis, longest):
        possible = _longest(_streaks(hypothesis.condition, looks, blind=True))
        if possible is not None and _too_long(hypothesis, possible):
            return _Found(None, None, possible.from_s, possible.to_s - possible.from_s)
    if longest is None:
        comparison = hypothesis.condition.comparison
        return _Found(False, min(values) if comparison.wants_more else max(values))
    lasted_s = longest.to_s - longest.from_s
    return _Found(_too_long(hypothesis, longest), longest.worst, longest.from_s, lasted_s)


def _longest(streaks: Sequence[_Streak]) -> _Streak | None:
    return max(streaks, key=lambda streak: streak.to_s - streak.from_s, default=None)


def _found(hypothesis: Hypothesis, run: Run, faults: Sequence[ObservedFault]) -> _Found:
    """Check ``hypothesis`` in ``run`` at the times of its mode, relative to ``faults``."""
    is_of_services = hypothesis.condition.figure == SERVICE_GAUGE and run.services and run.looks
    if is_of_services and hypothesis.when is not When.START:
        run = replace(run, looks=exact_looks(run, hypothesis.condition.pattern))
    fails_at_end = _at_last(replace(hypothesis, tolerance_s=0.0), run.looks).failed is True
    match hypothesis.when:
        case When.START:
            first_s = min((fault.began_s for fault in faults), default=0.0)
            looks = [look for look in run.looks if look.at_s <= first_s]
            return _at_last(hypothesis, looks or run.looks[:1])
        case When.END | When.EDGE:
            found = _at_last(hypothesis, run.looks)
        case When.CONTINUOUS:
            found = _throughout(hypothesis, run.looks)
        case When.ON_CHAOS:
            struck = [
                look
                for look in run.looks
                if any(fault.began_s <= look.at_s <= fault.ended_s for fault in faults)
            ]
            found = _throughout(hypothesis, struck)
    return replace(found, fails_at_end=fails_at_end and _covers_end(hypothesis, faults))


def _covers_end(hypothesis: Hypothesis, faults: Sequence[ObservedFault]) -> bool:
    if hypothesis.when is When.ON_CHAOS:
        return any(fault.to_the_end for fault in faults)
    return hypothesis.when is not When.START


def judge_hypothesis(
    hypothesis: Hypothesis, control: Run, run: Run, *, unsteady: bool = False
) -> Finding:
    """Return the finding on ``hypothesis``; an ``unsteady`` one failed before the first fault."""
    condition = hypothesis.condition
    faults = until_requests_end(condition, key_of(condition), run)
    found, beside = _found(hypothesis, run, faults), _found(hypothesis, control, faults)

    def finding(judgement: Judgement, sentence: str) -> Finding:
        return Finding(hypothesis, judgement, sentence, found.value, beside.value)

    if unsteady:
        return finding(INCONCLUSIVE, "Did not hold before the first fault.")
    if run.aborted and hypothesis.when in AT_END:
        return finding(
            INCONCLUSIVE, "Could not be measured at the end, because the run was aborted."
        )
    if found.failed is None:
        why = ": a latency needs answers" if condition.figure in OF_LATENCY else ""
        return finding(INCONCLUSIVE, f"Could not be measured{_at_what(hypothesis, found)}{why}.")
    if not found.failed:
        at_end = hypothesis.when in AT_END
        missing = missing_requests(condition, run) or unanswered(condition, run, at_end=at_end)
        is_over_time = hypothesis.when in (When.CONTINUOUS, When.ON_CHAOS)
        rare_s = missable_s(condition, run) if is_over_time else 0.0
        if rare_s and found.lasted_s + rare_s > hypothesis.tolerance_s:
            missing = missing or _too_rare(rare_s)
        missing = missing or _why_senders_wait(hypothesis, run, faults)
        # An epilogue has waited for open requests and tolerances.
        if hypothesis.when is not When.START and not run.epilogue_s:
            last = _at_last(hypothesis, run.looks).value or 0.0
            missing = missing or open_requests(condition, run, last)
        if found.fails_at_end and not run.epilogue_s:
            missing = (
                "it still failed at the end, and may exceed its tolerance; lengthen the duration"
            )
        if missing:
            return finding(INCONCLUSIVE, f"{UNMEASURED}: {missing}.")
        passing = f"; it failed for {format_seconds(found.lasted_s)}, which is tolerated"
        scope = without_errors(condition, run) if is_over_time else ""
        return finding(PASS, f"Held{scope}{passing if found.lasted_s else ''}.")
    failure = (
        f"Did not hold for {format_seconds(found.lasted_s)}, starting at "
        f"{format_seconds(found.from_s)}: the value reached "
        f"{FigureKey.of(hypothesis.condition).shown(found.value)}"
    )
    if beside.failed:
        return finding(INCONCLUSIVE, f"{failure}, but it also fails without faults.")
    return finding(FAIL, f"{failure}.")


def _why_senders_wait(hypothesis: Hypothesis, run: Run, faults: Sequence[ObservedFault]) -> str:
    """Return a clause if ``hypothesis`` holds only without the open requests."""
    key = key_of(hypothesis.condition)
    if hypothesis.condition.figure in OF_LATENCY:
        looks = with_silent_senders(key, run.looks)
        if hypothesis.tolerance_s:
            looks = dated_back(key, looks)
    elif hypothesis.condition.figure in OF_ANSWERS and hypothesis.tolerance_s:
        looks = with_missed_turns(key, run.looks)
    else:
        return ""
    found = _found(hypothesis, replace(run, looks=looks), faults)
    if found.failed is False:
        return ""
    period = f"for {format_seconds(found.lasted_s)}, starting at {format_seconds(found.from_s)}"
    if not key.startswith("traffic_"):
        return f"{period}, clients waited longer than it allows"
    return (
        f"{period}, senders waited longer than it allows, or were down; if the report shows that a "
        "sender was down, name the others with 'of'"
    )


def _at_what(hypothesis: Hypothesis, found: _Found) -> str:
    if found.lasted_s:
        return f" for {format_seconds(found.lasted_s)}, starting at {format_seconds(found.from_s)}"
    return " at the end" if hypothesis.when in AT_END else ""


def judge_expectation(condition: Condition, control: Run, run: Run) -> Finding:
    key, figure = key_of(condition), FigureKey.of(condition)
    value, beside = run.outcomes.get(key), control.outcomes.get(key)
    if value is None and _proves_no_alarm(condition, run):
        value = math.inf
    shown = format_measured(value, condition) if value != math.inf else "no alarm was raised"
    at_best = worst_of(run.services, figure.figure, figure.pattern) if value is None else None
    if at_best is not None and _decides(condition, at_best):
        limit = "at most" if condition.figure == SERVICE_AVAILABILITY else "at least"
        value, shown = at_best, f"{limit} {format_measured(at_best, condition)}"
    elif (lasting := lasting_outage(condition, run)) is not None:
        still = f"after {format_seconds(lasting.lasts_s)}, {lasting.sentence}"
        if figure.unit == "s" and (value is None or lasting.lasts_s >= value):
            value, shown = lasting.lasts_s, still
        if value is None or not _decides(condition, value):
            return Finding(condition, INCONCLUSIVE, f"{UNMEASURED}: {still}.", value, beside)
    if value is None:
        return _without_value(condition, run, beside)
    sentence = format_outcome(f"{shown} {period_of(figure.figure, run)}".rstrip(), condition)
    if condition.comparison.holds(value, condition.bound):
        if not _decides(condition, value) and (why := why_incomplete(condition, run)):
            return Finding(condition, INCONCLUSIVE, f"{UNMEASURED}: {why}.", value, beside)
        if not run.epilogue_s and (why := open_requests(condition, run, value)):
            return Finding(condition, INCONCLUSIVE, f"{UNMEASURED}: {why}.", value, beside)
        rare_s = missable_s(condition, run)
        missed = len(run.faults) + len(run.orders)  # each may hide an outage
        at_worst = worst_of(run.services, figure.figure, figure.pattern, missed) if rare_s else None
        if at_worst is None:
            at_worst = value + rare_s * missed
        if not condition.comparison.holds(at_worst, condition.bound):
            sentence = f"{UNMEASURED}: {_too_rare(rare_s)}."
            return Finding(condition, INCONCLUSIVE, sentence, value, beside)
        sentence += without_pauses(condition, run)
        return Finding(condition, PASS, f"{sentence}.", value, beside)
    if beside is not None and not condition.comparison.holds(beside, condition.bound):
        sentence += f", but {format_measured(beside, condition)} without faults."
        return Finding(condition, INCONCLUSIVE, sentence, value, beside)
    return Finding(condition, FAIL, f"{sentence}.", value, beside)


def _without_value(condition: Condition, run: Run, beside: float | None) -> Finding:
    if had_nothing_to_recover(condition, run):
        return Finding(condition, PASS, explain_nothing_to_recover(condition, run), None, beside)
    missing = (
        missing_requests(condition, run)
        or unread_ledgers(condition, run)
        or _problem_of_check(condition, run)
        or why_incomplete(condition, run)
        or why_no_recovery_time(condition, run)
        or f"the run has no value for it ({FigureKey.of(condition).meaning})"
    )
    sentence = f"{UNMEASURED}: {missing}."
    return Finding(condition, INCONCLUSIVE, sentence, None, beside)


def _too_rare(every_s: float) -> str:
    return f"its requests are {format_seconds(every_s)} apart, and may have missed an outage"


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
    struck = any(fault.observed for fault in run.faults)
    return condition.figure == "alarm_s" and "alarms" in run.outcomes and struck


def _overall(
    experiment: Experiment, run: Run, findings: Sequence[Finding], unsteady: Sequence[Hypothesis]
) -> tuple[Judgement, str]:
    """Return the judgement of the experiment, and the sentence that decided it."""
    if run.aborted:
        return Judgement.ABORTED, run.aborted
    if unsteady:
        names = ", ".join(hypothesis.name for hypothesis in unsteady)
        return INCONCLUSIVE, f"There was no steady state before the first fault: {names}."
    if run.violations:
        return FAIL, f"An invariant was violated: {run.violations[0]}"
    for judgement in (FAIL, INCONCLUSIVE):
        decided = [finding for finding in findings if finding.judgement is judgement]
        if judgement is INCONCLUSIVE and (doubt := _reason_for_doubt(experiment, run)):
            return judgement, doubt
        if decided:
            more = f" ({len(decided) - 1} more did not hold.)" if len(decided) > 1 else ""
            return judgement, explain_finding(decided[0]) + (more if judgement is FAIL else "")
    if run.why_no_epilogue:
        return INCONCLUSIVE, run.why_no_epilogue
    if len(findings) == 1:
        return PASS, explain_finding(findings[0])
    return PASS, f"All {len(findings)} conditions held."


def _reason_for_doubt(experiment: Experiment, run: Run) -> str:
    """Return the reason why ``run`` does not show the effect of its faults as planned; empty if it
    does.
    """
    begun = {fault.name for fault in run.faults}
    for planned in experiment.faults:
        if planned.name not in begun:
            return f"The fault {planned.name} had no visible effect."
    if unapplied := explain_unapplied(run.faults):
        return unapplied
    for fault in run.faults:
        if fault.unhealed:
            return f"The fault {fault.name} could not be healed: {fault.unhealed}"
    undone = [order for order in run.orders if order.problem and not order.may_fail]
    if undone:
        first, others = undone[0], len(undone) - 1
        more = f" ({others} more {'was' if others == 1 else 'were'} not carried out.)"
        return f"The order to {first} {first.problem}.{more if others else ''}"
    for condition in experiment.aborts:
        if not any(key_of(condition) in look.values for look in run.looks):
            return f"An abort condition was never measured: {format_condition(condition)}."
    if experiment.random_faults and not run.faults:
        return "No fault was generated with this seed."
    return ""


def explain_unapplied(faults: Sequence[ObservedFault]) -> str:
    """Return a sentence on the first of ``faults`` that missed a target; empty if none did."""
    for fault in faults:
        if not fault.observed or fault.missed:
            at = f" at {format_names(fault.missed, NAMED)}" if fault.observed else ""
            why = f": {fault.unseen}" if fault.unseen else ""
            return f"The fault {fault.name} had no visible effect{at}{why}."
    return ""


def explain_waits(run: Run) -> str:
    """Return a sentence on how long the time of a live run stood still; empty if it did not."""
    waits = format_waits(run.waited_s)
    effect = "" if run.programs else "; that does not change the verdict"
    return waits and f"Emulated time waited {waits}{effect}."
