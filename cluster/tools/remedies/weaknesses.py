"""The weaknesses that the accounts of a failed experiment show, each with its sort."""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence, Set
from dataclasses import replace
from fnmatch import fnmatchcase

from cluster.tools.remedies.edits import Weakness
from cluster.tools.remedies.shortfalls import failed_findings
from cluster.tools.remedies.sorts import Reason, Sort, reason_of
from fusion.availability.guest_record.entries import OFF_HOST
from fusion.availability.services.spec import ServiceGroup, groups_of
from fusion.chaos.experiment.cold_starts import array_returns_s
from fusion.chaos.experiment.deciding import account_for, counted_accounts
from fusion.chaos.experiment.downtime_figure import figure_of
from fusion.chaos.experiment.evidence import Evidence, Finding, ObservedFault, OrderOutcome, Run
from fusion.chaos.experiment.figures import FIGURES, SERVICE_AVAILABILITY, Downtime
from fusion.chaos.experiment.margins import margins_of
from fusion.chaos.experiment.spec import Hypothesis
from fusion.chaos.faults.kinds import FaultKind
from fusion.health.accounts.causes import Cause
from fusion.health.accounts.outage_account import AccountKind, OutageAccount, Phase
from fusion.health.accounts.steps import time_of
from fusion.health.accounts.waits import Wait
from fusion.health.accounts.words import CauseRow, cause_rows
from fusion.spec import Datacenter
from fusion.vms.boot_needs import needs_in, vms_of_need

_IN_TURN = "give the orders in turn, so that each VM is back before the next one goes down"
_AFTER_NEEDS = (
    "let the guest wait for longer (boot_needs_timeout), or boot it only once the VMs that it "
    "needs work"
)


def failed_accounts(evidence: Evidence) -> list[tuple[Finding, OutageAccount]]:
    """Return the failed findings that have an account; none if something else decided."""
    failed = failed_findings(evidence)
    return [(each, account) for each in failed if (account := account_for(each, evidence.run))]


def weaknesses_of(evidence: Evidence, datacenter: Datacenter) -> Iterator[tuple[Reason, Weakness]]:
    """Yield a weakness for each cause of each failed finding, the longest cause first."""
    run = evidence.run
    failed = failed_accounts(evidence)
    groups, alone = asked_by([finding for finding, _ in failed], datacenter)
    needed = alone.union(*(group.vms for group in groups))
    specs = [vm.spec for vm in datacenter.vms]
    gathered = tuple(group for group in groups if _is_gathered(group, run, datacenter))
    struck = frozenset(target for fault in run.faults for target in fault.targets)
    for finding, account in failed:
        for row in sorted(cause_rows(account), key=lambda row: -row.seconds):
            phase = row.phase
            waiting = _waiting_for(phase.cause, run)
            broken = (group.vms for group in groups if breaks(waiting, group))
            vms = {phase.vm} | (waiting & alone.union(*broken))
            weakness = Weakness(
                datacenter=datacenter,
                wait=phase.wait,
                needed=tuple(spec for spec in specs if spec.name in needed),
                vms=tuple(spec for spec in specs if spec.name in vms),
                gathered=gathered,
                struck=struck,
                ordered_hosts=frozenset(order.host for order in run.orders if order.host),
                is_of_rack=any(takes_rack(fault, datacenter) for fault in run.faults),
                allowed_s=_allowed_s(finding, account, row, run),
                late_s=_late_s(phase.wait, run, datacenter),
            )
            begun = [FaultKind(it.kind) for it in run.faults if it.began_s <= phase.to_s]
            reason = reason_of(phase.wait, begun, datacenter)
            if phase.order and _are_ordered_together(phase, groups, run):
                reason = replace(reason, remedy=_IN_TURN)
            elif phase.order and phase.cause is Cause.HOST_BOOT:
                # HA doesn't fail VMs over during an orderly reboot.
                reason = replace(reason, sort=Sort.ALONE)
            elif reason.sort is Sort.START_ORDER and not _is_started_by_platform(phase.wait, run):
                reason = replace(reason, sort=Sort.OTHER, remedy=_AFTER_NEEDS)
            elif reason.sort is Sort.ALONE and _has_no_host_left(phase, weakness):
                reason = replace(reason, sort=Sort.NONE_LEFT)
            is_gathered = any(str(group) == phase.need for group in gathered)
            if is_gathered:
                yield Reason(Sort.TOGETHER, phase.need), weakness
            if not (is_gathered and phase.cause in (Cause.FENCING, Cause.DETECTION)):
                yield replace(reason, lost=struck), weakness


def decisive_vms(evidence: Evidence, datacenter: Datacenter) -> set[str]:
    """Return the VMs of every account that breaks a failed condition, alone or with others."""
    run = evidence.run
    accounts = []
    for finding, worst in failed_accounts(evidence):
        accounts.append(worst)
        for account, value in counted_accounts(finding, run):
            if value is None or not finding.condition.holds(value):
                accounts.append(account)
        accounts += (it.account for it in margins_of(finding, run, datacenter) if it.spare_s < 0.0)
    vms = {vm for account in accounts for phase in account.phases for vm in phase.silent}
    for _, weakness in weaknesses_of(evidence, datacenter):
        vms.update(vm for group in weakness.gathered for vm in group.vms)
    return vms


def takes_rack(fault: ObservedFault, datacenter: Datacenter) -> bool:
    """Return whether the targets of ``fault`` are all hosts of one rack, and more than one."""
    racks = {host.rack for host in datacenter.hosts if host.name in fault.targets}
    hosts = {host.name for host in datacenter.hosts if host.rack in racks}
    return len(racks) == 1 and len(hosts) > 1 and hosts == set(fault.targets)


def asked_by(
    findings: Sequence[Finding], datacenter: Datacenter
) -> tuple[list[ServiceGroup], set[str]]:
    """Return the needs of the services that ``findings`` count, and the VMs that they count."""
    services = [replace(service, wants=()) for service in datacenter.services]
    groups: list[ServiceGroup] = []
    vms: set[str] = set()
    for condition in (finding.condition for finding in findings):
        pattern = condition.pattern or "*"
        if figure_of(condition, services).downtime is Downtime.SERVICES:
            names = (each.name for each in services if fnmatchcase(each.name, pattern))
            groups += (group for name in names for group in groups_of(name, services))
        else:
            vms.update(vm.spec.name for vm in datacenter.vms if fnmatchcase(vm.spec.name, pattern))
    return list(dict.fromkeys(groups)), vms


def _waiting_for(cause: Cause, run: Run) -> set[str]:
    of_vms = (account for account in run.accounts if account.kind is AccountKind.VM)
    return {phase.vm for account in of_vms for phase in account.phases if phase.cause is cause}


def breaks(vms: Set[str], group: ServiceGroup) -> bool:
    return len(set(group.vms) - vms) < group.least


def _is_gathered(group: ServiceGroup, run: Run, datacenter: Datacenter) -> bool:
    """Return whether one host or rack has taken more VMs of ``group`` than that can spare."""
    of_one_part = (it for it in run.faults if len(it.targets) == 1 or takes_rack(it, datacenter))
    return group.least < len(group.vms) and any(breaks(set(it.vms), group) for it in of_one_part)


def _are_ordered_together(phase: Phase, groups: Sequence[ServiceGroup], run: Run) -> bool:
    """Return whether orders took down several VMs that could have replaced each other."""
    if phase.cause is Cause.SITE_RECOVERY:  # a group moves as a whole
        return False
    has_spare_vm = any(str(it) == phase.need and it.least < len(it.vms) for it in groups)
    ordered = {each.vm for account in run.accounts for each in account.phases if each.order}
    return has_spare_vm and len(ordered.intersection(phase.silent)) > 1


def _is_started_by_platform(wait: Wait, run: Run) -> bool:
    """Return whether HA or an autostart began the boot before ``wait``.

    Their settings delay neither a start by an operator, nor a guest that reboots on its host.
    """
    outages = (each for each in run.guest_outages if each.vm == wait.vm)
    outage = next((each for each in outages if each.from_s <= wait.from_s < each.to_s), None)
    if outage is None:
        return True
    steps = (step for step in outage.steps if step.from_s <= wait.from_s)
    off_s = [step.from_s for step in steps if step.cause in OFF_HOST]
    if not off_s:
        return False
    accepted = (order for order in run.orders if order.outcome is not OrderOutcome.REFUSED)
    starts_s = (it.at_s for it in accepted if it.vm == wait.vm and it.command.name == "vm start")
    return not any(off_s[-1] <= at_s <= wait.from_s for at_s in starts_s)


def _has_no_host_left(phase: Phase, weakness: Weakness) -> bool:
    """Return whether a VM waited for its host because no other one was in service."""
    clusters = {cluster.name for cluster in weakness.clusters}
    hosts = {it.name for it in weakness.datacenter.hosts if it.cluster in clusters and it.start}
    return phase.cause is Cause.HOST_DOWN and hosts <= weakness.struck | weakness.ordered_hosts


def _late_s(wait: Wait, run: Run, datacenter: Datacenter) -> float:
    """Return how long after a VM gave up its storage or its needs came; infinite if never."""
    if wait.cause is Cause.START_TIMEOUT:
        return array_returns_s(wait.subject, run, datacenter) - wait.from_s
    if wait.cause is not Cause.MISSED_NEEDS:
        return math.inf
    back_s = {
        account.name: account.returns_s if account.is_open else account.phases[-1].to_s
        for account in run.accounts
        if account.kind is AccountKind.VM
    }
    met_s = (
        min((back_s[vm] for vm in vms_of_need(need, back_s)), default=math.inf)
        for need in needs_in(wait.subject)
    )
    return max(met_s) - wait.from_s


def _allowed_s(finding: Finding, account: OutageAccount, row: CauseRow, run: Run) -> float:
    """Return the time that the limit leaves for one cause; half of it if the limit is no time."""
    condition = finding.condition
    if isinstance(finding.of, Hypothesis) and finding.of.tolerance_s:
        limit_s = finding.of.tolerance_s
    elif FIGURES[condition.figure].unit == "s":
        limit_s = condition.bound
    elif condition.figure == SERVICE_AVAILABILITY:
        limit_s = (1.0 - condition.bound) * run.lasted_s
    else:
        return row.seconds / 2
    coming_s = max((time_of(Cause.GUEST_BOOT, wait.then) for wait in account.awaited), default=0.0)
    return limit_s - (account.lost_s - row.seconds) - coming_s
