"""Assumptions and gaps of the model that could reverse a verdict.

A gap leaves out some harm, so it matters only for a pass or an observation, and only for the
figures and VMs that it concerns. A fact that the file lacks can reverse any verdict.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace

from fusion.availability.timers import timers_and_storage, whose_timers
from fusion.chaos.experiment.assumed_data import assumed_data
from fusion.chaos.experiment.assumed_defaults import assumed_disk_timeout, assumed_for_orders
from fusion.chaos.experiment.assumptions import (
    assumed_times,
    explain_assumptions,
)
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
from fusion.chaos.experiment.evidence import Evidence, Judgement, Remark, Run
from fusion.chaos.experiment.limits.question import Question
from fusion.chaos.experiment.limits.table import KNOWN_LIMITS, OMISSIONS
from fusion.chaos.experiment.open_questions import ANY_DOWNTIME
from fusion.chaos.experiment.patient_clients import tolerated_waits
from fusion.chaos.experiment.survivor_loads import overloaded_survivors
from fusion.chaos.experiment.unknown_facts import remarks_on_unknowns
from fusion.chaos.faults.kinds import PartyRole
from fusion.chaos.faults.racks import outside_racks
from fusion.settings.services import (
    ServiceGroup,
    groups_of,
)
from fusion.spec import Datacenter
from fusion.storage.data_copies import ANY_COPYING, USUAL_MOVE_BYTES_S
from fusion.units import format_size

_OF_ARRAYS = (PartyRole.ARRAY, PartyRole.ARRAY_NODE)


def with_caveats(evidence: Evidence, site: Datacenter) -> Evidence:
    """Return ``evidence`` with all that is to say about the model of ``site``."""
    verdict, run = evidence.verdict, evidence.run
    findings = verdict.findings or (ANY_DOWNTIME,)
    asked = [Question(finding, run, site, evidence.experiment.faults) for finding in findings]
    assumed = [explain_assumptions(verdict, run, site)]
    assumed += (assumed_for_orders(each) for each in asked)
    gaps: list[str] = []
    if verdict.judgement is Judgement.OBSERVED:
        assumed.append(assumed_times(account_for(ANY_DOWNTIME, run), run, site))
        gaps += (gap for limit in KNOWN_LIMITS for gap in limit(asked[0]))  # no verdict to reverse
    if verdict.judgement.is_success:
        assumed += (assumed_disk_timeout(each) for each in asked)
        assumed += (text for each in asked for text in _best_cases(each))
        assumed += map(_arrays_outside_racks, asked)
        assumed += (text for each in asked for text in held_up_copies(each.condition, run))
        assumed += (return_before_data_loss(each.condition, run, site) for each in asked)
        gaps += (gap for omission in OMISSIONS for each in asked for gap in omission(each))
        gaps += overloaded_survivors(_asked_groups(asked, site), evidence, site)
    else:
        account = account_for(deciding_finding(evidence), run)
        assumed.append(early_give_up(account, run, site))
    assumed.append(_usual_move_rate(run, site))
    assumed.append(assumed_data(run))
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
    if site.move_bytes_s or not any(event.kind in ANY_COPYING for event in run.events):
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


def _arrays_outside_racks(question: Question) -> str:
    """Return a clause if a rack fails without an array, which a real room may well contain."""
    if not any(it.targets.rack and it.kind.spec.keeps_hosts_off for it in question.faults):
        return ""
    site = question.site
    if any(it.kind.spec.targets_only(*_OF_ARRAYS) for it in question.faults):
        return ""
    used = {array for spec in question.specs for array in site.arrays_of(spec)}
    outside = [it.name for it in site.arrays if it.name in used and not (it.on_hosts or it.racks)]
    return outside_racks(outside) if outside else ""


def _asked_groups(asked: Sequence[Question], site: Datacenter) -> list[ServiceGroup]:
    """Return the groups of services that have any of the VMs in question."""
    vms = _vms_behind(asked)
    groups = (group for service in site.services for group in service.groups)
    return [group for group in dict.fromkeys(groups) if not vms.isdisjoint(group.vms)]


def _vms_behind(asked: Sequence[Question]) -> set[str]:
    return {vm for each in asked for vm in each.vms}
