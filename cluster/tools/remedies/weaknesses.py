"""The weaknesses that the accounts of a failed experiment show, each with its sort."""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from dataclasses import replace
from fnmatch import fnmatchcase

from cluster.tools.remedies.edits import Weakness
from cluster.tools.remedies.failed_parts import FailedParts
from cluster.tools.remedies.fault_reach import FaultReach
from cluster.tools.remedies.gatherings import Gatherings
from cluster.tools.remedies.shortfalls import failed_findings
from cluster.tools.remedies.sorts import Reason, Sort, reason_of
from cluster.tools.remedies.spreading import breaks, has_spare_vm, more_members
from fusion.availability.guest_record.entries import OFF_HOST
from fusion.chaos.experiment.cold_starts import array_returns_s
from fusion.chaos.experiment.deciding import account_for, counted_accounts
from fusion.chaos.experiment.downtime_figure import figure_of
from fusion.chaos.experiment.evidence import Evidence, Finding, OrderOutcome, Run
from fusion.chaos.experiment.figures import FIGURES, SERVICE_AVAILABILITY, Downtime
from fusion.chaos.experiment.margins import margins_of
from fusion.chaos.experiment.ordered_snapshots import growing_snapshots, vms_with_snapshots
from fusion.chaos.experiment.spec import Hypothesis
from fusion.chaos.faults.kinds import FaultKind
from fusion.health.accounts.causes import WaitCause
from fusion.health.accounts.outage_account import AccountKind, OutageAccount, Phase
from fusion.health.accounts.steps import time_of
from fusion.health.accounts.waits import Wait
from fusion.health.accounts.words import CauseRow, cause_rows
from fusion.settings.services import ServiceGroup, groups_of
from fusion.spec import Datacenter
from fusion.vms.boot_needs import needs_in, vms_of_need

_IN_TURN = "run the operations one at a time, so that each VM is back before the next one goes down"
_AFTER_NEEDS = (
    "let the guest wait longer (boot_needs_timeout), or boot it only once the VMs it needs are up"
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
    fault_targets = frozenset(target for fault in run.faults for target in fault.targets)
    for finding, account in failed:
        for row in sorted(cause_rows(account), key=lambda row: -row.seconds):
            phase = row.phase
            waiting = _waiting_for(phase.cause, run)
            broken = (group.vms for group in groups if breaks(waiting, group))
            vms = {phase.vm} | (waiting & alone.union(*broken))
            need = next((group for group in groups if str(group) == phase.need), None)
            members = [it for it in specs if it.name in (need.vms if need else (phase.vm,))]
            reach = FaultReach(evidence, datacenter, account, phase)
            parts = FailedParts(reach, members, datacenter)
            gatherings = Gatherings(groups, reach, run, datacenter)
            weakness = Weakness(
                datacenter=datacenter,
                wait=phase.wait,
                needed=tuple(spec for spec in specs if spec.name in needed),
                vms=tuple(spec for spec in specs if spec.name in vms),
                gathered=gatherings.separable,
                fault_targets=fault_targets,
                ordered_hosts=frozenset(order.host for order in run.orders if order.host),
                is_of_rack=gatherings.are_in_racks,
                allowed_s=_allowed_s(finding, account, row, run),
                late_s=_late_s(phase.wait, run, datacenter),
            )
            of_place = gatherings.reasons_of(need)
            yield from ((reason, weakness) for reason in of_place)
            if of_place and phase.cause in (WaitCause.FENCING, WaitCause.DETECTION):
                continue
            for of_wait in _reasons_of_wait(phase, need, run, datacenter):
                for reason in parts.helpful_reasons(of_wait, phase.wait):
                    sized = _with_size_of_group(reason, phase, need)
                    yield replace(sized, lost=sized.lost or fault_targets), weakness


def _reasons_of_wait(
    phase: Phase, need: ServiceGroup | None, run: Run, datacenter: Datacenter
) -> list[Reason]:
    """Return the reasons that follow from the wait of ``phase``, and from the orders before it."""
    begun = [FaultKind(it.kind) for it in run.faults if it.began_s <= phase.to_s]
    reason = reason_of(phase.wait, begun, datacenter)
    if phase.order and _are_ordered_together(phase, need, run):
        return [replace(reason, remedy=_IN_TURN)]
    if phase.order and phase.cause is WaitCause.HOST_BOOT:
        # HA doesn't fail VMs over during an orderly reboot.
        return [replace(reason, sort=Sort.ALONE)]
    if reason.sort is Sort.START_ORDER and not _is_started_by_platform(phase.wait, run):
        return [replace(reason, sort=Sort.OTHER, remedy=_AFTER_NEEDS)]
    if reason.sort is Sort.DATASTORE:
        snapshot = replace(reason, sort=Sort.SNAPSHOT)
        with_snapshots = vms_with_snapshots(run.orders, phase.wait.from_s)
        if breaks(with_snapshots, need) if need else phase.vm in with_snapshots:
            return [snapshot]  # it needs space for every write, even to a thick volume
        if growing_snapshots(run.orders, phase.wait, datacenter):
            return [snapshot, reason]
    return [reason]


def _with_size_of_group(reason: Reason, phase: Phase, need: ServiceGroup | None) -> Reason:
    """Return ``reason`` without its advice of a second VM, if the group has lost several."""
    is_of_hosts = phase.cause in (
        WaitCause.FENCING,
        WaitCause.DETECTION,
        WaitCause.HOST_DOWN,
        WaitCause.HOST_BOOT,
    )
    asks_for_second_vm = is_of_hosts and reason.sort in (Sort.SLOW, Sort.ALONE)
    if asks_for_second_vm and not reason.remedy and need and has_spare_vm(need):
        return replace(reason, remedy=more_members(need, len(phase.silent)))
    return reason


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


def _waiting_for(cause: WaitCause, run: Run) -> set[str]:
    of_vms = (account for account in run.accounts if account.kind is AccountKind.VM)
    return {phase.vm for account in of_vms for phase in account.phases if phase.cause is cause}


def _are_ordered_together(phase: Phase, need: ServiceGroup | None, run: Run) -> bool:
    """Return whether orders took down several VMs that could have replaced each other."""
    if phase.cause is WaitCause.SITE_RECOVERY:  # a group moves as a whole
        return False
    ordered = {each.vm for account in run.accounts for each in account.phases if each.order}
    return need is not None and has_spare_vm(need) and len(ordered.intersection(phase.silent)) > 1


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


def _late_s(wait: Wait, run: Run, datacenter: Datacenter) -> float:
    """Return how long after a VM gave up its storage or its needs came; infinite if never."""
    if wait.cause is WaitCause.START_TIMEOUT:
        return array_returns_s(wait.subject, run, datacenter) - wait.from_s
    if wait.cause is not WaitCause.MISSED_NEEDS:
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
    coming_s = max(
        (time_of(WaitCause.GUEST_BOOT, wait.then) for wait in account.awaited), default=0.0
    )
    return limit_s - (account.lost_s - row.seconds) - coming_s
