"""Conditions that the shortcuts of a run could have decided, so that it is repeated exactly.

Each condition is judged again with its limits moved by the errors of the run. That covers all the
ways in which a limit enters a judgement.
"""

from __future__ import annotations

import math
from bisect import bisect_right
from collections.abc import Iterator
from dataclasses import replace

from fusion.chaos.experiment.evidence import NO_CONTROL, CloseCall, Judgement, LeftOut, Run
from fusion.chaos.experiment.expectations import judge_expectation
from fusion.chaos.experiment.figures import FIGURES, Approximation
from fusion.chaos.experiment.formatting import FigureKey, key_of
from fusion.chaos.experiment.hypotheses import judge_hypothesis
from fusion.chaos.experiment.real_findings import with_election
from fusion.chaos.experiment.spec import Comparison, Condition, Experiment, Hypothesis
from fusion.chaos.experiment.verdict import meets_abort_condition
from fusion.spec import Datacenter

#: Stands for an error without a bound, which no sentence of a finding could show.
_LARGEST_ERROR = 1e9


def close_calls(
    experiment: Experiment, run: Run, site: Datacenter, left_out: LeftOut, shift_s: float
) -> Iterator[CloseCall]:
    """Yield the close calls of ``run``. A period in which a gauge fails may be longer or shorter
    by ``shift_s``.
    """
    for key, error in left_out.errors.items():
        figure = FIGURES[FigureKey.parsed(key).figure]
        if figure.approximation is Approximation.ENTRIES and math.isinf(error):
            yield CloseCall(
                None, "entries were lost from a period in which some writes were skipped"
            )
            break
    judged: list[Hypothesis | Condition] = [*experiment.hypotheses, *experiment.expectations]
    judged += experiment.aborts
    for of in judged:
        condition = of.condition if isinstance(of, Hypothesis) else of
        is_abort = of in experiment.aborts
        is_on_gauge = is_abort or isinstance(of, Hypothesis)
        error = left_out.errors.get(key_of(condition), 0.0)
        name = FigureKey.of(condition)
        if is_on_gauge and _changes_in_skip(condition, run, left_out):
            yield CloseCall(of, f"{name} crossed its limit during skipped time")
        elif _is_near_limit(of, run, site, error, shift_s, is_abort=is_abort):
            yield CloseCall(of, f"{name} is too close to its limit for shortcuts")


def _changes_in_skip(condition: Condition, run: Run, left_out: LeftOut) -> bool:
    """Return whether a gauge holds at one end of a skip, and not at the other."""
    instants_s = [sample.at_s for sample in run.samples]
    for from_s, _ in left_out.skips:
        after = bisect_right(instants_s, from_s)
        values = (
            sample.values.get(key_of(condition)) for sample in run.samples[after - 1 : after + 1]
        )
        if len({condition.holds(value) for value in values if value is not None}) > 1:
            return True
    return False


def _is_near_limit(
    of: Hypothesis | Condition,
    run: Run,
    site: Datacenter,
    error: float,
    shift_s: float,
    *,
    is_abort: bool,
) -> bool:
    if isinstance(of, Hypothesis):
        variants = [replace(of, condition=each) for each in _moved(of.condition, error)]
        if of.tolerance_s:
            # A tolerance of 0 has another meaning.
            tolerances_s = max(of.tolerance_s - shift_s, math.ulp(1.0)), of.tolerance_s + shift_s
            variants += (replace(of, tolerance_s=each) for each in tolerances_s)
        findings = (judge_hypothesis(it, NO_CONTROL, run) for it in (of, *variants))
        judgements = (with_election(it, run, site).judgement for it in findings)
        return bool(variants) and len(set(judgements)) > 1
    if not error:
        return False
    if is_abort:
        aborts = (_aborts(each, run) for each in (of, *_moved(of, error)))
        return len(set(aborts)) > 1
    return len(_judgements(of, run, site, error)) > 1


def _aborts(condition: Condition, run: Run) -> bool:
    return any(meets_abort_condition(condition, sample) for sample in run.samples)


def _judgements(expectation: Condition, run: Run, site: Datacenter, error: float) -> set[Judgement]:
    finding = judge_expectation(expectation, NO_CONTROL, run)
    variants = _moved(expectation, error)
    if expectation.comparison is Comparison.EQUAL and finding.value is not None:
        is_near = abs(finding.value - expectation.bound) <= error
        return {Judgement.PASS, Judgement.FAIL} if is_near else {finding.judgement}
    moved = (judge_expectation(each, NO_CONTROL, run) for each in variants)
    return {with_election(each, run, site).judgement for each in (finding, *moved)}


def _moved(condition: Condition, error: float) -> list[Condition]:
    """Return ``condition`` with a lower bound and with a higher one; none without an error."""
    if not error:
        return []
    error = min(error, _LARGEST_ERROR)
    highest = 1.0 if FIGURES[condition.figure].is_availability else math.inf
    bounds = max(condition.bound - error, 0.0), min(condition.bound + error, highest)
    return [replace(condition, bound=bound) for bound in bounds]
