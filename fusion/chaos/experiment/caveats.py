"""Assumptions and gaps of the model that could reverse a verdict.

A gap leaves out some harm, so it matters only for a pass or an observation, and only for the
figures and VMs that it concerns. A fact that the file lacks can reverse any verdict.
"""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from dataclasses import replace

from fusion.availability.services.spec import (
    ServiceGroup,
    format_group,
    groups_of,
    with_needed,
)
from fusion.availability.timers import timers_and_storage, whose_timers
from fusion.base.names import some_of
from fusion.base.periods import joined
from fusion.chaos.experiment.assumptions import assumed_times, explain_assumptions
from fusion.chaos.experiment.cold_starts import (
    best_cases,
    early_give_up,
    unordered_boots,
)
from fusion.chaos.experiment.copy_ages import (
    copy_age,
    held_up_copies,
    return_before_data_loss,
    worse_phase,
)
from fusion.chaos.experiment.deciding import account_for, deciding_finding
from fusion.chaos.experiment.downtime_figure import figure_of
from fusion.chaos.experiment.evidence import Evidence, Judgement, Remark, Run
from fusion.chaos.experiment.figures import Downtime
from fusion.chaos.experiment.limits.question import Question
from fusion.chaos.experiment.limits.table import KNOWN_LIMITS
from fusion.chaos.experiment.open_questions import ANY_DOWNTIME
from fusion.chaos.experiment.patient_clients import tolerated_waits
from fusion.chaos.experiment.shortage_causes import shortages_without_delay
from fusion.chaos.experiment.spec import Hypothesis, When
from fusion.chaos.experiment.survivor_loads import overloaded_survivors
from fusion.chaos.experiment.unknown_facts import remarks_on_unknowns
from fusion.health.accounts.words import format_span
from fusion.spec import Datacenter
from fusion.storage.data_copies import COPYING, USUAL_MOVE_BYTES_S
from fusion.units import format_size
from fusion.vms.guest_faults.disk_wait import USUAL_DISK_TIMEOUT_S

#: Longest plausible time in which a load balancer or a client notices a failed VM.
_LONGEST_TAKEOVER_S = 30.0

_OVER_TIME = (When.CONTINUOUS, When.ON_CHAOS)


def with_caveats(evidence: Evidence, site: Datacenter) -> Evidence:
    """Return ``evidence`` with all that is to say about the model of ``site``."""
    verdict, run = evidence.verdict, evidence.run
    findings = verdict.findings or (ANY_DOWNTIME,)
    asked = [Question(finding, run, site, evidence.experiment.faults) for finding in findings]
    assumed = [explain_assumptions(verdict, run, site)]
    gaps: list[str] = []
    if verdict.judgement is Judgement.OBSERVED:
        assumed.append(assumed_times(account_for(ANY_DOWNTIME, run), run, site))
    if verdict.judgement.is_success:
        assumed.append(_instant_takeovers(asked, run, site))
        assumed.append(_survived_storage_waits(asked, run, site))
        assumed += (text for each in asked for text in _best_cases(each))
        assumed += (text for each in asked for text in held_up_copies(each.condition, run))
        assumed += (return_before_data_loss(each.condition, run, site) for each in asked)
        gaps += (gap for limit in KNOWN_LIMITS for each in asked for gap in limit(each))
        gaps += overloaded_survivors(_asked_groups(asked, site), evidence, site)
        gaps += (gap for each in findings for gap in shortages_without_delay(each, run))
    else:
        account = account_for(deciding_finding(evidence), run)
        assumed.append(early_give_up(account, run, site))
    assumed.append(_usual_move_rate(run, site))
    caveats = [Remark("assumed", text) for text in dict.fromkeys(assumed) if text]
    caveats += _age_of_copies(asked, run)
    caveats += (Remark("not tested", gap) for gap in dict.fromkeys(gaps))
    caveats += remarks_on_unknowns(evidence, site, _vms_behind(asked))
    return replace(
        evidence,
        timers=timers_and_storage(site),
        whose_timers=whose_timers(site),
        caveats=tuple(caveats),
    )


def _age_of_copies(asked: Sequence[Question], run: Run) -> Iterator[Remark]:
    """Yield the age of the copies that ``run`` has met, first of all for the VMs in question."""
    vms = _vms_behind(asked)
    restarts = [restart for restart in run.copy_restarts if restart.vm in vms]
    if text := copy_age(restarts or run.copy_restarts):
        is_judged = any(worse_phase(each.finding, run) for each in asked)
        yield Remark("assumed", text, is_detail=is_judged)


def _usual_move_rate(run: Run, site: Datacenter) -> str:
    if site.move_bytes_s or not any(event.kind == COPYING for event in run.events):
        return ""
    return f"volumes move at {format_size(USUAL_MOVE_BYTES_S)}/s (storage.move_rate)"


def _best_cases(question: Question) -> Iterator[str]:
    """Yield the assumptions on boots, storage and users on which a pass rests."""
    if not question.limits_downtime:
        return
    run, site = question.run, question.site
    yield from best_cases(question)
    yield tolerated_waits(question.vms, run)
    groups_by_service = (groups_of(name, site.services) for name in question.services)
    unordered = (unordered_boots([it.vms for it in own], run, site) for own in groups_by_service)
    yield next(filter(None, unordered), "")


def _instant_takeovers(asked: Sequence[Question], run: Run, site: Datacenter) -> str:
    instant = {service.name: service.instant_takeovers for service in run.services}
    groups = {
        format_group(group): None
        for question in asked
        if _could_fail_by_takeover(question)
        for name in question.services
        for service in with_needed(name, site.services)
        for group in instant.get(service.name, ())
    }
    if not groups:
        return ""
    return (
        f"requests to {some_of([*groups])} switch to another VM instantly (services.needs.takeover)"
    )


def _survived_storage_waits(questions: Sequence[Question], run: Run, site: Datacenter) -> str:
    """Return the assumption on guests without a disk timeout that survived a long wait."""
    asked = _vms_behind(questions)
    if site.programs is not None:  # a real program has its own time limits
        asked -= {program.vm for program in site.programs.vms}
    asked -= {vm.spec.name for vm in site.vms if vm.spec.disk_timeout_s}
    waits: dict[str, list[tuple[float, float]]] = {}
    for outage in run.guest_outages:
        if outage.vm in asked:
            waits.setdefault(outage.vm, []).extend(outage.storage_waits_in_place())
    longest_s = {vm: _longest_wait_s(own, site.renewal_s) for vm, own in waits.items()}
    waits_s = {vm: wait_s for vm, wait_s in longest_s.items() if wait_s > USUAL_DISK_TIMEOUT_S}
    if not waits_s:
        return ""
    survive = "survives" if len(waits_s) == 1 else "survive"
    return (
        f"{some_of([*waits_s])} {survive} {format_span(max(waits_s.values()))} without storage; a "
        "real guest may time out and need a reboot (vms.disk_timeout)"
    )


def _longest_wait_s(waits: Sequence[tuple[float, float]], renewal_s: float) -> float:
    """Return the length of the longest wait that has ended.

    After a migration, the new host needs a renewal to see that a wait goes on. So waits with no
    more than that between them are one.
    """
    extended = joined((from_s, to_s + renewal_s) for from_s, to_s in waits)
    lengths_s = (to_s - renewal_s - from_s for from_s, to_s in extended)
    return max(filter(math.isfinite, lengths_s), default=0.0)


def _could_fail_by_takeover(question: Question) -> bool:
    judged = question.finding.of
    is_of_one_instant = isinstance(judged, Hypothesis) and judged.when not in _OVER_TIME
    is_of_services = (
        figure_of(question.condition, question.run.services).downtime is Downtime.SERVICES
    )
    return (
        is_of_services and not is_of_one_instant and question.could_fail_after(_LONGEST_TAKEOVER_S)
    )


def _asked_groups(asked: Sequence[Question], site: Datacenter) -> list[ServiceGroup]:
    """Return the groups of services that have any of the VMs in question."""
    vms = _vms_behind(asked)
    groups = (group for service in site.services for group in service.groups)
    return [group for group in dict.fromkeys(groups) if not vms.isdisjoint(group.vms)]


def _vms_behind(asked: Sequence[Question]) -> set[str]:
    return {vm for each in asked for vm in each.vms}
