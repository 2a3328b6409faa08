"""The worst that each kind of failure does in a quick survey, which other designs can be held to.

Designs have different hosts, so their failures can be compared only by kind. Each value is the
worst among all failures of the kind, and two values may come from different failures.
"""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from enum import StrEnum

from cluster.tools.survey.analysis.failures import Failure
from cluster.tools.survey.analysis.harm import TrialResult
from cluster.tools.survey.analysis.open_trials import why_open
from cluster.tools.survey.findings.assumed_failures import assumed_failures, assumed_roles
from cluster.tools.survey.findings.ranking import ranked_singles
from cluster.tools.survey.findings.reasons import Reasons
from cluster.tools.survey.survey import Survey
from fusion.health.vm_fates.fates import FateKind, VmFate
from fusion.health.vm_fates.words import with_end


class FailureKind(StrEnum):
    """Kind of part that a quick survey lets fail. JSON has these values."""

    HOST = "host"
    ARRAY = "array"  # or one node of an array with a standby
    RACK = "rack"
    SWITCH = "switch"

    @staticmethod
    def of(failure: Failure) -> FailureKind:
        role = failure.part.role
        return FailureKind.ARRAY if role == "array node" else FailureKind(role)


class SideEffect(StrEnum):
    """Effect that the fates of VMs may not show. JSON has these values."""

    NO_QUORUM = "quorum is lost"
    NO_MANAGEMENT = "management is down"
    OVERFILLED = "hosts run out of memory"


@dataclass(frozen=True, slots=True)
class Interruption:
    """Most VMs that one failure interrupts, and the longest time until one of them is back."""

    vms: int = 0
    longest_s: float = 0.0


@dataclass(frozen=True, slots=True)
class WorstCase:
    """Worst values of so many ``failures``. They are lower bounds unless it ``is_complete``."""

    failures: int
    #: Those of them whose trial has a valid result.
    tried: int = 0
    #: The failure that does most harm to VMs, and the role of its part if the file only assumes it.
    worst: str = ""
    assumed: tuple[str, ...] = ()
    #: Most VMs that one failure affects in any way.
    affected: int = 0
    #: Most VMs that do not return by themselves, and the commonest reason among them.
    staying_down: int = 0
    why_down: str = ""
    restarted: Interruption = Interruption()
    #: VMs that continue without a restart.
    stalled: Interruption = Interruption()
    #: Downtime of each service that has any, the longest first; infinite if it stays down.
    services_down_s: Mapping[str, float] = field(default_factory=dict)
    #: Longest period whose writes a restart from a copy can lose.
    lost_writes_s: float = 0.0
    #: Whether acknowledged data is lost in another way.
    loses_data: bool = False
    #: See ``TrialResult.unprotected_s``.
    unprotected_s: float = 0.0
    side_effects: tuple[SideEffect, ...] = ()
    #: Trials that have failed or were cut off, each with the reason.
    doubts: tuple[str, ...] = ()

    @property
    def is_complete(self) -> bool:
        return self.tried == self.failures


def untried_cases(failures: Iterable[Failure]) -> dict[FailureKind, WorstCase]:
    """Return the kinds among ``failures``, of which none was tried."""
    counts = Counter(map(FailureKind.of, failures))
    return {kind: WorstCase(count) for kind, count in counts.items()}


def worst_cases(survey: Survey) -> dict[FailureKind, WorstCase]:
    """Return the worst case of each kind of failure that a quick ``survey`` has."""
    # These go with their hosts, so a design without them would seem to lose fewer VMs.
    of_hosts = {vm.spec.name for vm in survey.run.datacenter.vms if vm.spec.belongs_to_host}
    ranked = [
        replace(result, fates=tuple(fate for fate in result.fates if fate.vm not in of_hosts))
        for result in ranked_singles(survey)
    ]
    found = untried_cases(survey.failures)
    for kind, untried in found.items():
        if results := [it for it in ranked if FailureKind.of(_failure_of(it)) is kind]:
            found[kind] = _worst_case(survey, kind, results, untried.failures)
    return found


def _worst_case(
    survey: Survey, kind: FailureKind, results: Sequence[TrialResult], failures: int
) -> WorstCase:
    """Return the worst of ``results``, which are ranked by their harm."""
    worst = max(results, key=lambda result: sum(fate.is_down for fate in result.fates))
    down = [fate for fate in worst.fates if fate.is_down]
    equal = {group[0]: len(group) for group in survey.classes}
    doubts = {
        it.case: why
        for it in results
        if (why := it.problem or it.unfinished or why_open(it, survey.run.datacenter))
    }
    return WorstCase(
        failures=failures,
        tried=sum(equal[_failure_of(it)] for it in results if it.case not in doubts),
        worst=str(worst.case),
        assumed=assumed_roles(worst.case, assumed_failures(survey)),
        affected=max(len(it.fates) for it in results),
        staying_down=len(down),
        why_down=_commonest_reason(down),
        restarted=_interruption(results, FateKind.RESTARTED),
        stalled=_interruption(results, FateKind.CONTINUED),
        services_down_s=_services_down_s(survey, kind),
        lost_writes_s=max(it.lost_writes_s for it in results),
        loses_data=any(it.lost or it.has_unexplained_loss for it in results),
        unprotected_s=max(it.unprotected_s for it in results),
        side_effects=tuple(_side_effects(survey, results)),
        doubts=tuple(f"{case} ({why})" for case, why in doubts.items()),
    )


def _failure_of(result: TrialResult) -> Failure:
    [(_, failure)] = result.case.failures
    return failure


def _commonest_reason(down: Iterable[VmFate]) -> str:
    reasons = Counter(with_end(fate.reason, fate.until) for fate in down)
    return max(reasons, key=reasons.__getitem__, default="")


def _interruption(results: Iterable[TrialResult], kind: FateKind) -> Interruption:
    by_failure = [[fate for fate in result.fates if fate.kind is kind] for result in results]
    times_s = (fate.longest_s for fates in by_failure for fate in fates)
    return Interruption(max(map(len, by_failure)), max(times_s, default=0.0))


def _services_down_s(survey: Survey, kind: FailureKind) -> dict[str, float]:
    """Return the worst downtime of each service, the longest first.

    Equal failures may hit different services, which the costs tell apart and the trials do not.
    """
    costs = (cost for cost in survey.measured if FailureKind.of(cost.failures[0]) is kind)
    down_s: dict[str, float] = {}
    for cost in costs:
        for service, harm in cost.harms.items():
            if own_s := math.inf if harm.stuck else harm.lost_s:
                down_s[service] = max(own_s, down_s.get(service, 0.0))
    return dict(sorted(down_s.items(), key=lambda each: (-each[1], each[0])))


def _side_effects(survey: Survey, results: Sequence[TrialResult]) -> Iterator[SideEffect]:
    reasons = Reasons(survey.run.datacenter, survey.impact, survey.run.placement)
    if any(map(reasons.without_quorum, results)):
        yield SideEffect.NO_QUORUM
    if any(map(reasons.stops_management, results)):
        yield SideEffect.NO_MANAGEMENT
    # If no VM runs during the failure, hosts can be overfilled only after the repair.
    running = sum(vm.lasting and not vm.spec.belongs_to_host for vm in survey.run.datacenter.vms)
    if any(it.overfilled and sum(fate.is_down for fate in it.fates) < running for it in results):
        yield SideEffect.OVERFILLED
