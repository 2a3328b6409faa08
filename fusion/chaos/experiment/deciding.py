"""The finding that decided a verdict, and the account of the downtime that decided its figure."""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from dataclasses import replace
from fnmatch import fnmatchcase
from typing import NamedTuple

from fusion.availability.services.clients import own_clients
from fusion.base.periods import within
from fusion.chaos.experiment.downtime_figure import figure_of, is_of_vms, longest_down, matching_vms
from fusion.chaos.experiment.evidence import (
    RUNNING,
    UNDER_WAY,
    ClientResult,
    Evidence,
    Finding,
    Judgement,
    Run,
    TrafficResult,
)
from fusion.chaos.experiment.figures import DOWNTIME, ERROR_BUDGET_USED, FIGURES, Downtime
from fusion.chaos.experiment.hypotheses import failing_period
from fusion.chaos.experiment.service_figures import OF_OUTAGES
from fusion.chaos.experiment.spec import Condition, Hypothesis
from fusion.health.accounts.causes import WaitCause
from fusion.health.accounts.outage_account import AccountKind, OutageAccount


class _Outage(NamedTuple):
    """Period that a figure counts against the service or VM ``name``."""

    name: str
    from_s: float
    to_s: float
    #: What it adds to a figure that is a sum.
    harm: float = 0.0

    @property
    def length_s(self) -> float:
        return self.to_s - self.from_s


def deciding_finding(evidence: Evidence) -> Finding | None:
    """Return the finding behind the verdict; None if something else decided, such as a violation.

    A pass needs all findings. The first one with an account stands for them.
    """
    verdict = evidence.verdict
    alike = [each for each in verdict.findings if each.judgement is verdict.judgement]
    if not alike or not verdict.is_by_findings:
        return None
    if verdict.judgement is not Judgement.PASS:
        return alike[0]
    return next((each for each in alike if account_for(each, evidence.run)), alike[0])


def account_for(finding: Finding | None, run: Run) -> OutageAccount | None:
    """Return the account of the service or VM that decided ``finding``; None if no outage did.

    It has at least one phase, and only the time that the figure counts.
    """
    if finding is None:
        return None
    for late, late_account in zip(run.late_findings, run.late_accounts, strict=True):
        if late.of == finding.of:
            return late_account
    outages = _deciding_outages(finding, run)
    if not outages:
        return None
    account = _accounts_by_name(finding.condition, run).get(outages[0].name)
    return _part_of(account, outages) if account else None


def counted_accounts(finding: Finding, run: Run) -> Iterator[tuple[OutageAccount, float | None]]:
    """Yield all accounts that ``finding`` counts, each with the figure that it would give alone.

    That is None where accounts make the figure together, as in a sum of errors.
    """
    figure = finding.condition.figure
    outages = list(_counted_outages(finding.condition, run))
    if isinstance(finding.of, Hypothesis):
        tolerance_s = finding.of.tolerance_s
        outages = [it for it in outages if it.length_s > tolerance_s or it.to_s >= run.lasted_s]
    accounts = _accounts_by_name(finding.condition, run)
    by_name: dict[str, list[_Outage]] = {}
    for outage in outages:
        if outage.name in accounts:
            by_name.setdefault(outage.name, []).append(outage)
    of_vms = is_of_vms(finding.condition, run.services)
    results = {it.name: it for it in run.services} if figure in OF_OUTAGES else {}
    for name, own in by_name.items():
        if FIGURES[figure].is_longest:
            for outage in own:
                if part := _part_of(accounts[name], [outage]):
                    yield part, outage.length_s
        elif (part := _part_of(accounts[name], own)) and of_vms:
            yield part, sum(outage.length_s for outage in own)
        elif part:
            yield part, OF_OUTAGES[figure](results[name], 0.0) if name in results else None


def _accounts_by_name(condition: Condition, run: Run) -> dict[str, OutageAccount]:
    is_of_services = figure_of(condition, run.services).downtime is Downtime.SERVICES
    kind = AccountKind.SERVICE if is_of_services else AccountKind.VM
    return {account.name: account for account in run.accounts if account.kind is kind}


def _deciding_outages(finding: Finding, run: Run) -> list[_Outage]:
    """Return the outages of one service or VM."""
    outages = list(_counted_outages(finding.condition, run))
    if not outages:
        return []
    if isinstance(finding.of, Hypothesis):
        return _behind_hypothesis(finding.of, finding.value, outages, run)
    if FIGURES[finding.condition.figure].is_longest:
        return [max(outages, key=lambda outage: outage.length_s)]
    harm: dict[str, float] = {}
    for outage in outages:
        harm[outage.name] = harm.get(outage.name, 0.0) + outage.harm
    # Of equally long outages, it is the one that the finding names.
    named = longest_down(finding.condition, run) if finding.condition.figure == DOWNTIME else ""
    worst = named if named in harm else max(harm, key=lambda name: harm[name])
    return [outage for outage in outages if outage.name == worst]


def _behind_hypothesis(
    hypothesis: Hypothesis, value: float | None, outages: Sequence[_Outage], run: Run
) -> list[_Outage]:
    """Return the time of its failure, with the service or VM whose outage matches it best."""
    condition = hypothesis.condition
    period = failing_period(hypothesis, run)
    if period is None or value is None:
        return []
    rises_in_outages = FIGURES[condition.figure].downtime is Downtime.FAILOVERS
    is_too_high = value > condition.bound or (value == condition.bound and condition.is_upper_limit)
    if is_too_high != rises_in_outages:
        return []
    from_s, to_s = period

    def distance_s(outage: _Outage) -> float:
        return abs(outage.to_s - to_s) + abs(outage.from_s - from_s)

    during = [outage for outage in outages if outage.from_s <= to_s and outage.to_s > from_s]
    if not during:
        return []
    return [_Outage(min(during, key=distance_s).name, from_s, to_s)]


def _counted_outages(condition: Condition, run: Run) -> Iterator[_Outage]:
    pattern = condition.pattern or "*"
    match figure_of(condition, run.services).downtime:
        case Downtime.SERVICES:
            yield from _of_services(condition, run)
        case Downtime.CLIENTS:
            for client in own_clients([it for it in run.clients if fnmatchcase(it.vm, pattern)]):
                yield from _gaps(client.vm, client)
        case Downtime.TRAFFIC:
            for pair in run.traffic:
                if fnmatchcase(pair.sender, pattern):
                    yield from _gaps(pair.receiver, pair)
        case Downtime.GUESTS:
            yield from _of_guests(pattern, run)
        case Downtime.VMS:
            yield from _of_vms(pattern, run)
        case Downtime.FAILOVERS:
            yield from _ended(run)
            yield from _unfinished(run)
        case Downtime.UNFINISHED_FAILOVERS:
            yield from _unfinished(run)
        case Downtime.DETECTIONS:
            yield from _undetected(run)


def _of_services(condition: Condition, run: Run) -> Iterator[_Outage]:
    budgets_s = {service.name: service.error_budget_s for service in run.services}
    for account in run.accounts:
        is_asked = fnmatchcase(account.name, condition.pattern or "*")
        if account.kind is not AccountKind.SERVICE or not is_asked:
            continue
        allowed_s = budgets_s[account.name] if condition.figure == ERROR_BUDGET_USED else 1.0
        for outage in account.outages():
            harm = outage.lost_s / allowed_s
            yield _Outage(account.name, outage.phases[0].from_s, outage.phases[-1].to_s, harm)


def _of_guests(pattern: str, run: Run) -> Iterator[_Outage]:
    for outage in run.guest_outages:
        if fnmatchcase(outage.vm, pattern):
            yield _Outage(outage.vm, outage.from_s, min(outage.to_s, run.lasted_s))


def _of_vms(pattern: str, run: Run) -> Iterator[_Outage]:
    for each in matching_vms(run.downtimes, pattern):
        for from_s, to_s in within(each.periods, 0.0, run.lasted_s):
            yield _Outage(each.vm, from_s, to_s, to_s - from_s)


def _gaps(vm: str, party: ClientResult | TrafficResult) -> Iterator[_Outage]:
    unanswered = party.counts.failed + party.unsent + party.pending
    # Requests that were lost without a gap can outweigh the outages of other VMs.
    gaps = party.gaps or ((0.0, 0.0),)
    for from_s, to_s in gaps:
        yield _Outage(vm, from_s, to_s, unanswered / len(gaps))


def _ended(run: Run) -> Iterator[_Outage]:
    for failover in run.recoveries:
        if failover.given_up_s is not None:
            yield _Outage(failover.vm, failover.began_s, failover.given_up_s)
        elif failover.has_recovered:
            yield _Outage(failover.vm, failover.began_s, failover.began_s + failover.lasted_s)
    # The RTO also counts an outage that was long enough for HA to act, and got no failover.
    rto_s = run.outcomes.get("rto_s", math.nan)
    for outage in run.guest_outages:
        if math.isclose(outage.recovery_s, rto_s):
            yield _Outage(outage.vm, outage.down_since_s, outage.to_s)


def _unfinished(run: Run) -> Iterator[_Outage]:
    for failover in run.recoveries:
        if failover.outcome in (UNDER_WAY, RUNNING) and not failover.has_recovered:
            # A VM without a host is further from its return than one that boots.
            harm = 1.0 if failover.to_host else 2.0
            yield _Outage(failover.vm, failover.began_s, run.lasted_s, harm)
    yield from (_Outage(lost.vm, lost.down_s, run.lasted_s, 1.0) for lost in run.lost_vms)
    given_up_s = {it.vm: it.from_s for it in run.waits if it.cause is WaitCause.START_TIMEOUT}
    for outage in run.guest_outages:
        if outage.vm in given_up_s and outage.from_s <= given_up_s[outage.vm] < outage.to_s:
            yield _Outage(outage.vm, outage.down_since_s, min(outage.to_s, run.lasted_s), 2.0)


def _undetected(run: Run) -> Iterator[_Outage]:
    for failover in run.recoveries:
        detected_s = failover.began_s + dict(failover.phases).get("detect", 0.0)
        yield _Outage(failover.vm, failover.began_s, detected_s)
    yield from (_Outage(lost.vm, lost.down_s, run.lasted_s) for lost in run.lost_vms)


def _part_of(account: OutageAccount, outages: Sequence[_Outage]) -> OutageAccount | None:
    """Return ``account`` with only the time of ``outages``, which may overlap."""
    phases = []
    reached_s = -math.inf
    for outage in sorted(outages):
        for phase in account.phases:
            from_s = max(phase.from_s, outage.from_s, reached_s)
            to_s = min(phase.to_s, outage.to_s)
            if from_s < to_s:
                share = (to_s - from_s) / (phase.to_s - phase.from_s)
                phases.append(replace(phase, from_s=from_s, to_s=to_s, lost_s=share * phase.lost_s))
        reached_s = max(reached_s, outage.to_s)
    if not phases:
        return None
    has_end = math.isclose(phases[-1].to_s, account.phases[-1].to_s)
    return replace(account, phases=tuple(phases), awaited=account.awaited if has_end else ())
