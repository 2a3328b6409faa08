"""Judges hypotheses: conditions on gauges, at the instants of their modes."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace

from fusion.chaos.experiment.evidence import (
    Finding,
    Judgement,
    Measurement,
    ObservedFault,
    Run,
)
from fusion.chaos.experiment.failing_periods import GOOD_REQUESTS, FailingPeriod, failing_periods
from fusion.chaos.experiment.formatting import (
    UNMEASURED,
    FigureKey,
    format_seconds,
    key_of,
)
from fusion.chaos.experiment.line_loads import note_on_line
from fusion.chaos.experiment.missing_requests import (
    OF_LATENCY,
    OF_RUNNING_VMS,
    missing_requests,
    open_requests,
    unanswered,
    without_errors,
)
from fusion.chaos.experiment.service_outages import (
    SERVICE_GAUGE,
    exact_samples,
    explain_rare_requests,
    missable_s,
)
from fusion.chaos.experiment.slow_requests import (
    OF_ANSWERS,
    dated_back,
    until_requests_end,
    with_missed_turns,
    with_silent_senders,
)
from fusion.chaos.experiment.spec import Condition, Experiment, Hypothesis, When
from fusion.chaos.experiment.unfinished_work import why_copy_ages

#: Modes that cover the time before the first fault, and modes that cover the end.
AT_START = (When.START, When.EDGE, When.CONTINUOUS)
AT_END = (When.END, When.EDGE)

#: Number of consecutive measurements of which at least one must have a value.
RECENT = 3

PASS, FAIL, INCONCLUSIVE = Judgement.PASS, Judgement.FAIL, Judgement.INCONCLUSIVE


def unsteady_hypotheses(experiment: Experiment, before: Sequence[Measurement]) -> list[Hypothesis]:
    """Return the hypotheses that do not hold at the first fault, by the measurements ``before`` it.
    Later ones are ignored. A hypothesis without a value does not hold.
    """
    if not (experiment.has_faults or experiment.orders):
        return []  # normal operation is the question, and no precondition
    first_s = min((fault.at_s for fault in experiment.faults), default=0.0)
    early = [sample for sample in before if sample.at_s <= first_s] or list(before[:1])
    return [
        hypothesis
        for hypothesis in experiment.hypotheses
        if hypothesis.when in AT_START and _at_last(hypothesis, early).failed is not False
    ]


def is_tolerating(
    hypothesis: Hypothesis, samples: Sequence[Measurement], faults: Sequence[ObservedFault]
) -> bool:
    """Return whether ``hypothesis`` fails at the last of ``samples``, and may yet hold."""
    last = _at_last(hypothesis, samples)
    fails = last.value is not None and not hypothesis.condition.holds(last.value)
    is_undecided = (fails and not last.failed) or _is_recovering(hypothesis, samples)
    return is_undecided and _covers_end(hypothesis, faults)


def _is_recovering(hypothesis: Hypothesis, samples: Sequence[Measurement]) -> bool:
    """Return whether a latency is good at the last of ``samples``, but only for a few requests."""
    condition = hypothesis.condition
    if condition.figure not in OF_LATENCY:
        return False
    value = _at_last(hypothesis, samples).value
    if value is None or not condition.holds(value):
        return False
    return any(period.is_open for period in failing_periods(condition, samples))


def tolerated_until_s(hypothesis: Hypothesis, samples: Sequence[Measurement]) -> float:
    """Return the instant at which the failure at the last of ``samples`` can be decided."""
    if _is_recovering(hypothesis, samples):
        return samples[-1].at_s
    return _at_last(hypothesis, samples).from_s + hypothesis.tolerance_s


def failing_period(hypothesis: Hypothesis, run: Run) -> tuple[float, float] | None:
    """Return the failure by which ``hypothesis`` is judged, also a tolerated one, if it has one."""
    condition = hypothesis.condition
    found = _found(hypothesis, run, until_requests_end(condition, key_of(condition), run))
    if found.value is None or condition.holds(found.value):
        return None
    return found.from_s, found.from_s + found.lasted_s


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


def _recent(key: str) -> int:
    """Return ``RECENT`` for a gauge. That of services is only missing where nobody measured."""
    return 1 if key.startswith(SERVICE_GAUGE) else RECENT


def _missing(key: str, samples: Sequence[Measurement]) -> set[int]:
    """Return the rows of ``samples`` without a value of ``key`` that are not single exceptions."""
    rows, run = set[int](), list[int]()
    for row, sample in enumerate([*samples, None]):
        if sample is not None and key not in sample.values:
            run.append(row)
            continue
        if len(run) >= _recent(key):
            rows.update(run)
        run = []
    return rows


def _too_long(hypothesis: Hypothesis, period: FailingPeriod) -> bool:
    return not hypothesis.tolerance_s or period.lasted_s > hypothesis.tolerance_s


def _at_last(hypothesis: Hypothesis, samples: Sequence[Measurement]) -> _Found:
    """Judge by the last of ``samples``. A failure there counts once it exceeds the tolerance."""
    key = key_of(hypothesis.condition)
    values = [sample.values[key] for sample in samples[-_recent(key) :] if key in sample.values]
    if not values:
        return _Found(None)
    value = values[-1]
    if hypothesis.condition.comparison.holds(value, hypothesis.condition.bound):
        return _Found(False, value)
    period = failing_periods(hypothesis.condition, samples)[-1]
    return _Found(_too_long(hypothesis, period), value, period.from_s, period.lasted_s)


def _throughout(hypothesis: Hypothesis, samples: Sequence[Measurement]) -> _Found:
    """Judge by all of ``samples``: the longest continuous failure decides. If a period without
    values could have been one, the result is unknown.
    """
    key = key_of(hypothesis.condition)
    values = [sample.values[key] for sample in samples if key in sample.values]
    if not values:
        return _Found(None)
    longest = _longest(failing_periods(hypothesis.condition, samples))
    if longest is None or not _too_long(hypothesis, longest):
        possible = _longest(failing_periods(hypothesis.condition, samples, _missing(key, samples)))
        if possible is not None and _too_long(hypothesis, possible):
            return _Found(None, None, possible.from_s, possible.lasted_s)
    if longest is None:
        comparison = hypothesis.condition.comparison
        return _Found(False, min(values) if comparison.wants_more else max(values))
    return _Found(_too_long(hypothesis, longest), longest.worst, longest.from_s, longest.lasted_s)


def _longest(periods: Sequence[FailingPeriod]) -> FailingPeriod | None:
    return max(periods, key=lambda period: period.lasted_s, default=None)


def _during_faults(
    condition: Condition, samples: Sequence[Measurement], faults: Sequence[ObservedFault]
) -> list[Measurement]:
    """Return the ``samples`` within ``faults``, and those between two faults that end a failure."""
    key = key_of(condition)
    last_began_s = max((fault.began_s for fault in faults), default=0.0)
    found = []
    has_failed = False
    for sample in samples:
        holds = key in sample.values and condition.holds(sample.values[key])
        if any(fault.began_s <= sample.at_s <= fault.ended_s for fault in faults):
            found.append(sample)
            has_failed |= key in sample.values and not holds
        elif has_failed and holds and sample.at_s < last_began_s:
            found.append(sample)
    return found


def _found(hypothesis: Hypothesis, run: Run, faults: Sequence[ObservedFault]) -> _Found:
    """Check ``hypothesis`` in ``run`` at the times of its mode, relative to ``faults``."""
    is_of_services = hypothesis.condition.figure == SERVICE_GAUGE and run.services and run.samples
    if is_of_services and hypothesis.when is not When.START:
        run = replace(run, looks=exact_samples(run, hypothesis.condition.pattern))
    fails_at_end = _at_last(replace(hypothesis, tolerance_s=0.0), run.samples).failed is True
    match hypothesis.when:
        case When.START:
            first_s = min((fault.began_s for fault in faults), default=0.0)
            samples = [sample for sample in run.samples if sample.at_s <= first_s]
            return _at_last(hypothesis, samples or run.samples[:1])
        case When.END | When.EDGE:
            found = _at_last(hypothesis, run.samples)
            if hypothesis.when is When.EDGE and not faults and not found.failed:
                first = _at_last(hypothesis, run.samples[:1])
                found = first if first.failed else found
        case When.CONTINUOUS:
            found = _throughout(hypothesis, run.samples)
        case When.ON_CHAOS:
            during_faults = _during_faults(hypothesis.condition, run.samples, faults)
            found = _throughout(hypothesis, during_faults)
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
        return finding(
            INCONCLUSIVE, f"Did not hold before the first fault{note_on_line(condition, run)}."
        )
    if run.aborted and hypothesis.when in AT_END:
        return finding(
            INCONCLUSIVE, "Could not be measured at the end because the run was aborted."
        )
    if found.failed is None:
        why = ": there were no responses to time" if condition.figure in OF_LATENCY else ""
        return finding(INCONCLUSIVE, f"Could not be measured{_at_what(hypothesis, found)}{why}.")
    if not found.failed:
        at_end = hypothesis.when in AT_END
        missing = missing_requests(condition, run) or unanswered(condition, run, at_end=at_end)
        is_over_time = hypothesis.when in (When.CONTINUOUS, When.ON_CHAOS)
        rare_s = missable_s(condition, run) if is_over_time else 0.0
        if rare_s and found.lasted_s + rare_s > hypothesis.tolerance_s:
            missing = missing or explain_rare_requests(rare_s)
        missing = missing or _why_senders_wait(hypothesis, run, faults)
        if is_over_time and condition.figure in OF_RUNNING_VMS:
            missing = missing or run.unrecorded
        # An epilogue has waited for open requests, copies and tolerances.
        if hypothesis.when is not When.START and not run.epilogue_s:
            last = _at_last(hypothesis, run.samples).value or 0.0
            missing = missing or open_requests(condition, run, last)
            missing = missing or why_copy_ages(condition, run)
            missing = missing or _why_recovery_is_unproved(hypothesis, run)
        if found.fails_at_end and not run.epilogue_s:
            missing = (
                "it was still failing at the end and may exceed its tolerance; extend the duration"
            )
        if missing:
            return finding(INCONCLUSIVE, f"{UNMEASURED}: {missing}.")
        passing = f"; it failed for {format_seconds(found.lasted_s)}, which is within tolerance"
        scope = without_errors(condition, run) if is_over_time else ""
        return finding(PASS, f"Held{scope}{passing if found.lasted_s else ''}.")
    failure = explain_failure(condition, found.from_s, found.lasted_s, found.value)
    if beside.failed and not condition.misses_reaction(beside.value):
        note = note_on_line(condition, control)
        return finding(INCONCLUSIVE, f"{failure}, but it also fails without faults{note}.")
    return finding(FAIL, f"{failure}.")


def explain_failure(
    condition: Condition, from_s: float, lasted_s: float, value: float | None
) -> str:
    """Return the sentence on a hypothesis that did not hold, without its full stop."""
    length = f"for {format_seconds(lasted_s)}, starting " if lasted_s else ""
    reached = FigureKey.of(condition).shown(value)
    return f"Did not hold {length}at {format_seconds(from_s)}: the value reached {reached}"


def _why_recovery_is_unproved(hypothesis: Hypothesis, run: Run) -> str:
    if not (_covers_end(hypothesis, run.faults) and _is_recovering(hypothesis, run.samples)):
        return ""
    return f"fewer than {GOOD_REQUESTS} requests followed its last failure; extend the duration"


def _why_senders_wait(hypothesis: Hypothesis, run: Run, faults: Sequence[ObservedFault]) -> str:
    """Return a clause if ``hypothesis`` holds only without the open requests."""
    key = key_of(hypothesis.condition)
    if hypothesis.condition.figure in OF_LATENCY:
        samples = with_silent_senders(key, run.samples)
        if hypothesis.tolerance_s:
            samples = dated_back(key, samples)
    elif hypothesis.condition.figure in OF_ANSWERS and hypothesis.tolerance_s:
        samples = with_missed_turns(key, run.samples)
    else:
        return ""
    found = _found(hypothesis, replace(run, looks=samples), faults)
    if found.failed is False:
        return ""
    period = f"for {format_seconds(found.lasted_s)}, starting at {format_seconds(found.from_s)}"
    if not key.startswith("traffic_"):
        return f"{period}, clients waited longer than allowed"
    return (
        f"{period}, senders waited longer than allowed or were down; if the report shows that a "
        "sender was down, select the others with 'of'"
    )


def _at_what(hypothesis: Hypothesis, found: _Found) -> str:
    if found.lasted_s:
        return f" for {format_seconds(found.lasted_s)}, starting at {format_seconds(found.from_s)}"
    return " at the end" if hypothesis.when in AT_END else ""
