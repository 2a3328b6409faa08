"""The short answer to an experiment, which the summary, JUnit and the report all show."""

from __future__ import annotations

import math
from collections.abc import Iterator
from dataclasses import dataclass, replace

from cluster.tools.chaos.report.estate_part import remarks_on_part
from cluster.tools.chaos.report.fault_spans import shown_faults
from cluster.tools.chaos.report.notices import notices_of
from cluster.tools.chaos.report.order_reasons import OrderReasons
from cluster.tools.chaos.report.relevant_findings import relevant_findings
from fusion.base.names import format_names
from fusion.chaos.experiment.deciding import account_for, deciding_finding
from fusion.chaos.experiment.evidence import (
    Evidence,
    Finding,
    Judgement,
    ObservedFault,
    Remark,
    Run,
)
from fusion.chaos.experiment.formatting import (
    explain_finding,
    format_count,
    format_finding,
    format_measured,
    format_outcome,
)
from fusion.chaos.experiment.indirect_causes import indirect_causes
from fusion.chaos.experiment.observations import observed_behind
from fusion.chaos.experiment.open_questions import ANY_DOWNTIME, what_became_of_vms
from fusion.chaos.experiment.service_figures import budget_use
from fusion.chaos.experiment.shortage_causes import explain_shortages
from fusion.chaos.experiment.spec import Comparison, PlannedFault
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.parameters import (
    PLANES,
    Direction,
    LateForwarding,
    LinkFault,
    LinkImpairment,
)
from fusion.health.accounts.causes import WaitCause
from fusion.health.accounts.outage_account import AccountKind, OutageAccount
from fusion.health.accounts.words import (
    cause_rows,
    format_causes,
    format_need,
    format_span,
    format_wait,
    recovery_estimate,
)
from fusion.health.vm_fates.fates import VmFate
from fusion.health.vm_fates.words import format_fates, format_still_down

#: Limit of the faults, targets and services that an answer names.
MOST_NAMED = 4

#: Difference up to which two outages count as equally long.
_SAME_S = 2.0


@dataclass(frozen=True, slots=True)
class Answer:
    """The sentence of a verdict, and the remarks below it in their order."""

    judgement: Judgement
    headline: str
    other_findings: tuple[Remark, ...] = ()
    #: What became of the VMs, unless the headline says that.
    effects: tuple[Remark, ...] = ()
    faults: tuple[Remark, ...] = ()
    why: tuple[Remark, ...] = ()
    notices: tuple[Remark, ...] = ()
    caveats: tuple[Remark, ...] = ()
    other_services: tuple[Remark, ...] = ()
    #: The clusters that were left out. No summary is too short for that.
    part: tuple[Remark, ...] = ()
    #: The account behind ``why``, if it has one.
    account: OutageAccount | None = None
    #: The VMs that are still down.
    vms_down: tuple[VmFate, ...] = ()

    def remarks(self) -> list[Remark]:
        return [
            *self.other_findings,
            *self.effects,
            *self.faults,
            *self.why,
            *self.notices,
            *self.caveats,
            *self.other_services,
            *self.part,
        ]

    @property
    def is_more_than_verdict(self) -> bool:
        """Whether it is an observation, or has VMs that are down, which a verdict would hide."""
        return self.judgement is Judgement.OBSERVED or bool(self.vms_down)

    def with_vms_down(self, sentence: str) -> str:
        """Return the ``sentence`` of its verdict for a list of many, which must not hide VMs."""
        if not self.vms_down or self.judgement is Judgement.OBSERVED:
            return sentence
        return f"{sentence} {format_still_down(self.vms_down)}."

    def text(self) -> str:
        return "\n  ".join((self.headline, *map(str, self.remarks())))


def answer_of(evidence: Evidence) -> Answer:
    run = evidence.run
    finding = deciding_finding(evidence)
    is_observed = evidence.verdict.judgement is Judgement.OBSERVED
    explained = ANY_DOWNTIME if is_observed else finding
    account = account_for(explained, run)
    reasons = OrderReasons(run.orders)
    # The first text with a failed order keeps its reason, so the order of these three matters.
    headline = reasons.once(explain_finding(finding) if finding else evidence.verdict.why)
    other_findings = tuple(_other_findings(evidence, finding, reasons))
    notices = notices_of(evidence, reasons)
    return Answer(
        judgement=evidence.verdict.judgement,
        headline=headline,
        other_findings=other_findings,
        effects=tuple(_effects(run, is_reported=is_observed)),
        faults=tuple(_faults(evidence, account)),
        why=tuple(_why(explained, account, run)) if explained else (),
        notices=notices,
        caveats=evidence.caveats,
        other_services=(*_also_down(run, account), *_budgets(run)),
        part=remarks_on_part(evidence.part),
        account=account,
        vms_down=tuple(fate for fate in run.fates if fate.is_down),
    )


def _effects(run: Run, *, is_reported: bool) -> Iterator[Remark]:
    if run.samples and not is_reported:
        yield Remark("effect", what_became_of_vms(run))
    if run.late_fates:
        epilogue = f"in the {format_span(run.epilogue_s)} epilogue"
        yield Remark("later", f"{epilogue}, {format_fates(run.late_fates)}")
    if is_reported and run.why_no_epilogue:
        yield Remark("later", run.why_no_epilogue)


def account_rows(account: OutageAccount, *, is_brief: bool = False) -> Iterator[Remark]:
    """Yield a line for each cause, and one on what is still awaited."""
    for row in cause_rows(account):
        yield Remark("", f"{format_span(row.seconds):>8}  {row.text()}")
    if account.is_open:
        yield _still_down(account, is_brief=is_brief)


def _still_down(account: OutageAccount, *, is_brief: bool) -> Remark:
    """Return the recovery estimate of an open account, without the wait that its last row has."""
    ahead = recovery_estimate(account, account.phases[-1].to_s)
    last = format_wait(cause_rows(account)[-1].phase.wait)
    end = ahead.end.partition(";")[0] if is_brief else ahead.end + ahead.when
    clauses = [*(wait for wait in ahead.now if wait != last), end]
    if ahead.then:
        clauses.append(f"then: {ahead.then}")
    return Remark("still down", "; ".join(clauses))


def format_fault(fault: ObservedFault, planned: PlannedFault | None) -> str:
    """Return ``host_crash of h1 at 10s for 1m``; a random fault is not ``planned``."""
    text = f"{fault.kind} on {format_names(fault.targets, MOST_NAMED) or 'nothing'}"
    if planned is not None:
        if planned.targets.count or planned.targets.share:
            text += " (chosen at random)"
        if planned.peers is not None and fault.peers:
            text += f" (peers: {format_names(fault.peers, MOST_NAMED)})"
        text += fault_details(planned)
    text += f" at {format_span(fault.began_s)}"
    has_ended = math.isfinite(fault.ended_s) and not fault.to_the_end
    is_timed = planned is not None and planned.is_timed
    has_duration = FaultKind(fault.kind).spec.has_duration or is_timed
    if has_duration and has_ended:
        text += f" for {format_span(fault.ended_s - fault.began_s)}"
    return text


def fault_details(fault: PlannedFault) -> str:
    """Return the planes, direction and loss of a link fault, or the delay of a switch."""
    links = fault.parameters
    if isinstance(links, LateForwarding):
        return f" {links}".rstrip()
    if not isinstance(links, LinkFault):
        return ""
    planes = "" if {*links.planes} >= {*PLANES} else f" (planes: {', '.join(links.planes)})"
    direction = "" if links.direction is Direction.BOTH else f" (direction: {links.direction})"
    shares = links.shares if isinstance(links, LinkImpairment) else ()
    return planes + direction + "".join(f" ({share})" for share in shares)


def _other_findings(
    evidence: Evidence, deciding: Finding | None, reasons: OrderReasons
) -> Iterator[Remark]:
    findings, left_out = relevant_findings(evidence.verdict)
    others = [finding for finding in findings if finding is not deciding]
    explained = account_for(deciding, evidence.run)
    for finding in sorted(others, key=lambda each: each.judgement is Judgement.PASS):
        if finding.judgement is Judgement.PASS:
            yield Remark(finding.judgement.value, _format_pass(finding))
            continue
        text = reasons.once(explain_finding(finding))
        account = account_for(finding, evidence.run)
        is_explained = account and explained and _causes(account) <= _causes(explained)
        if not is_explained:
            why = _short_why(finding, account, evidence.run)
            text += why and f" Why: {why}"
        yield Remark(finding.judgement.value, text)
    if left_out:
        yield Remark("", left_out)


def _format_pass(finding: Finding) -> str:
    """Return a finding that held. A bound that had to be met exactly would repeat its value."""
    condition = finding.condition
    is_exact = finding.of == condition and condition.comparison is Comparison.EQUAL
    value = format_measured(finding.value, condition)
    if is_exact and finding.sentence == f"{format_outcome(value, condition)}.":
        finding = replace(finding, sentence=f"{value}.")
    return format_finding(finding)


def _faults(evidence: Evidence, account: OutageAccount | None) -> Iterator[Remark]:
    """Yield the first faults; of many, those that the account names."""
    faults = shown_faults(evidence.run)
    planned = {fault.name: fault for fault in evidence.experiment.faults}
    phases = account.phases if account else ()
    blamed = {(it.fault.kind, it.fault.from_s) for it in phases if it.fault}
    shown = sorted(faults, key=lambda it: (it.kind, it.began_s) not in blamed)[:MOST_NAMED]
    for fault in faults:
        if fault in shown:
            plan = planned.get(fault.name)
            yield Remark("fault", format_fault(fault, plan), is_detail=_is_as_expected(plan))
    if more := len(faults) - len(shown):
        yield Remark("", f"and {format_count(more, 'more fault')}")


def _is_as_expected(fault: PlannedFault | None) -> bool:
    """Return whether ``fault`` leaves nothing to the seed, and affects all of its links."""
    if fault is None:
        return False
    return not (fault.targets.count or fault.targets.share or fault_details(fault))


def _why(finding: Finding, account: OutageAccount | None, run: Run) -> Iterator[Remark]:
    if account is not None and (account.is_open or finding.judgement is not Judgement.PASS):
        yield Remark("why", format_need(account))
        yield from account_rows(account, is_brief=True)
        yield from indirect_causes(account, run)
    elif why := _short_why(finding, account, run):
        yield Remark("why", why)


def _short_why(finding: Finding, account: OutageAccount | None, run: Run) -> str:
    if account is None:
        if finding.judgement is Judgement.FAIL:
            return observed_behind(finding, run)
        return explain_shortages(finding, run)  # it may also fail without faults
    is_named = account.name in {finding.condition.pattern, *_subjects(account)}
    causes = format_causes(account, with_details=finding.judgement is not Judgement.PASS)
    return causes if is_named else f"{account.name}: {causes}"


def _subjects(account: OutageAccount) -> set[str]:
    return {phase.wait.subject for phase in account.phases}


def _causes(account: OutageAccount) -> set[tuple[WaitCause, str]]:
    return {(phase.cause, phase.wait.subject) for phase in account.phases}


def _also_down(run: Run, deciding: OutageAccount | None) -> Iterator[Remark]:
    explained = deciding.name if deciding and deciding.kind is AccountKind.SERVICE else ""
    services = [
        it for it in run.accounts if it.kind is AccountKind.SERVICE and it.name != explained
    ]
    services.sort(key=lambda account: (not account.is_open, -account.lost_s))
    minor = [it for it in services if deciding is not None and _is_no_worse(it, deciding)]
    worse = [it for it in services if it not in minor]
    for accounts in filter(None, (worse, minor)):
        texts = [f"{it.name} {format_span(it.lost_s)}{_still(it)}" for it in accounts]
        label = "also down" if deciding else "down"
        yield Remark(label, format_names(texts, MOST_NAMED), is_detail=accounts is minor)


def _still(account: OutageAccount) -> str:
    return " (still down)" if account.is_open else ""


def _is_no_worse(account: OutageAccount, deciding: OutageAccount) -> bool:
    if account.is_open or deciding.is_open:
        return deciding.is_open
    return account.lost_s <= deciding.lost_s + _SAME_S


def _budgets(run: Run) -> Iterator[Remark]:
    """Yield the budgets of written objectives. A condition on a budget has it in its finding."""
    services = [service for service in run.services if service.has_objective and service.lost_s]
    services.sort(key=lambda service: -service.error_budget_used)
    if texts := [f"{service.name} used {budget_use(service)}" for service in services]:
        yield Remark("objective", format_names(texts, MOST_NAMED))
