"""Words for single failures by what becomes of the VMs, for terminal, page and JUnit."""

from __future__ import annotations

from collections.abc import Sequence

from cluster.tools.survey.analysis.services import Basis
from cluster.tools.survey.result import SingleFailure, SurveyResult
from cluster.tools.survey.terminal.words import lasting, lost_writes, remarks_on_parts, with_remarks
from fusion.base.names import some_of
from fusion.chaos.experiment.formatting import format_count
from fusion.health.vm_fates.words import format_fates


def by_harm_to_vms(singles: Sequence[SingleFailure]) -> list[SingleFailure]:
    """Return the failures with any effect. Those that leave most VMs down come first."""
    with_effect = (it for it in singles if it.vms or it.effects or it.problem or it.loses_data)
    return sorted(with_effect, key=lambda single: single.rank)


def failure_headline(result: SurveyResult) -> str:
    """Return ``7 of 16 failures leave VMs down; 3 failures lose data``."""
    return with_lost_data(_vms_down(result), result)


def with_lost_data(headline: str, result: SurveyResult) -> str:
    """Return ``headline`` with the number of failures that lose data, if there are any."""
    if losing := sum(single.equal for single in result.singles if single.loses_data):
        verb = "loses" if losing == 1 else "lose"
        return f"{headline}; {format_count(losing, 'failure')} {verb} data"
    return (
        f"{headline}; some pairs of failures lose data" if result.runs_with_lost_data else headline
    )


def data_lost_in(single: SingleFailure) -> str:
    """Return a clause on the data that a failure loses; empty if it loses none."""
    if single.data_lost:
        return "data is lost"
    return lost_writes(single.lost_writes_s) if single.lost_writes_s else ""


def _vms_down(result: SurveyResult) -> str:
    if result.without_room:
        return "The VMs don't fit, so no failures were tested"
    if not result.singles:
        return "No failures were tested"
    tried = sum(single.equal for single in result.singles)
    harmful = sum(single.equal for single in result.singles if single.vms_down)
    of_all = format_count(tried, "failure") if result.complete else f"the {tried:,} failures tested"
    if harmful:
        return f"{harmful:,} of {of_all} {'leaves' if harmful == 1 else 'leave'} VMs down"
    if any(single.problem for single in result.singles):
        return f"Not all of {of_all} have a valid result"
    return f"None of {of_all} leaves a VM down"


def worst_failure(result: SurveyResult) -> str:
    """Return a sentence on the failure that does most harm to VMs; empty if none does any."""
    worst = next((single for single in by_harm_to_vms(result.singles) if single.vms), None)
    if worst is None:
        return ""
    failure = with_remarks(worst.failure, remarks_on_parts(0, worst.assumed))
    of_tried = "" if result.complete else " so far"
    return f"Worst failure for VMs{of_tried}: {failure}. {format_fates(worst.vms)}."


def with_equals(single: SingleFailure) -> str:
    """Return the failure, with the number of those that it stands for, and a mark if assumed."""
    return with_remarks(single.failure, remarks_on_parts(single.equal - 1, single.assumed))


def effect_of(single: SingleFailure, basis: Basis) -> str:
    """Return what becomes of the VMs in a failure, and then its other effects."""
    fates = format_fates(single.vms) if single.vms or not single.problem else ""
    return "; ".join(filter(None, (fates, data_lost_in(single), *other_effects(single, basis))))


def other_effects(single: SingleFailure, basis: Basis) -> list[str]:
    """Return clauses on services, the quorum, management and pools."""
    by_duration: dict[str, list[str]] = {}
    for effect in single.effects if basis is Basis.FILE else ():
        by_duration.setdefault(lasting(effect), []).append(effect.name)
    services = [f"service {some_of(names)} down {how}" for how, names in by_duration.items()]
    # The weak spot has the details of the remedy.
    advice = single.remedy and f"may help (not tested): {single.remedy.partition(':')[0]}"
    return [clause for clause in (single.problem, *services, single.cause, advice) if clause]
