"""Confirmation: each weak spot that a shortcut has found is tried again without any.

A ``TrialMethod`` names the shortcuts of a trial; a higher one is faster and less exact. If a
repetition disagrees with its trial, that method does not suit the datacenter, and may have missed
other weak spots. So all trials of that method are repeated with the next lower one.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping

from cluster.tools.chaos.runner import never_interrupted
from cluster.tools.survey.analysis.harm import Case, TrialMethod, TrialResult
from cluster.tools.survey.findings.weak_spots import close_calls, weak_spots
from cluster.tools.survey.simulation.shortcuts import deviation_s
from cluster.tools.survey.survey import Finding, Survey

#: Difference of two shares of users that counts as none.
_SAME_SHARE = 0.01


def confirmed_weak_spots(
    survey: Survey, interrupted: Callable[[], bool] = never_interrupted
) -> list[Finding]:
    """Return the findings of each weak spot, from exact trials as far as the time suffices.

    Repetitions can reveal new weak spots, so this goes on until none is left to confirm.
    """
    run = survey.run
    while True:
        findings = weak_spots(survey, interrupted)
        repetitions = _repetitions(survey, findings)
        if not repetitions or interrupted():
            return findings
        for before, after in run.repeat(repetitions, interrupted):
            if not agree(before, after, deviation_s(run.datacenter, before.method)):
                run.refuted.append(before)
                run.quickest = min(run.quickest, TrialMethod(before.method - 1))
        survey.revise(interrupted)


def _repetitions(survey: Survey, findings: list[Finding]) -> Mapping[Case, TrialMethod]:
    """Return the cases to try again, each with its method.

    Trials of a refuted method come first, since they can change which weak spots there are. Then
    come the weak spots themselves, and last the cases that are close to a threshold.
    """
    run = survey.run
    of_refuted_methods = {
        case: run.quickest for case, each in run.known.items() if each.method > run.quickest
    }
    close = dict.fromkeys(close_calls(survey), TrialMethod.ELIDED)
    spots = {
        each.result.case: TrialMethod.EXACT
        for each in findings
        if each.result.method > TrialMethod.EXACT
    }
    for wanted in (of_refuted_methods, spots, close):
        if possible := {case: each for case, each in wanted.items() if case not in run.unrepeated}:
            return possible
    return {}


def agree(quick: TrialResult, exact: TrialResult, within_s: float) -> bool:
    """Return whether two trials show the same, with times that differ by ``within_s`` at most."""
    if (bool(quick.problem), bool(quick.lost_entries), quick.harms.keys()) != (
        bool(exact.problem),
        bool(exact.lost_entries),
        exact.harms.keys(),
    ):
        return False
    return all(
        abs(one.lost_s - other.lost_s) <= within_s
        and abs(one.stuck - other.stuck) <= _SAME_SHARE
        and abs(one.after_s - other.after_s) <= within_s
        and one.needs_operator == other.needs_operator
        for one, other in ((harm, exact.harms[name]) for name, harm in quick.harms.items())
    )
