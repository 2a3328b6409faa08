"""The distance of each account that a finding covers from the limit of that finding."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import replace
from typing import NamedTuple

from fusion.chaos.experiment.deciding import account_for, counted_accounts
from fusion.chaos.experiment.elections import Election, election_in
from fusion.chaos.experiment.evidence import Finding, Judgement, Run
from fusion.chaos.experiment.figures import FIGURES, Downtime
from fusion.chaos.experiment.hypotheses import AT_END, failing_period
from fusion.chaos.experiment.spec import Hypothesis
from fusion.health.accounts.outage_account import AccountKind, OutageAccount
from fusion.settings.services import groups_of
from fusion.spec import Datacenter


class Margin(NamedTuple):
    """Time by which ``account`` may grow; negative if it breaks the condition by itself."""

    account: OutageAccount
    spare_s: float
    #: Its downtime is already taken from ``spare_s``.
    election: Election = Election()


def margins_of(finding: Finding, run: Run, site: Datacenter) -> Iterator[Margin]:
    """Yield the known margins of the deciding account, and of all that could take its place."""
    counted = FIGURES[finding.condition.figure].downtime
    ends_with_restart = counted not in (Downtime.DETECTIONS, Downtime.UNFINISHED_FAILOVERS)
    for account, spare_s, _ in _measured_margins(finding, run, site):
        election = election_in(account, run.recoveries if ends_with_restart else (), site.platform)
        yield Margin(account, spare_s - election.lost_s, election)


def _measured_margins(finding: Finding, run: Run, site: Datacenter) -> Iterator[Margin]:
    deciding = account_for(finding, run)
    if deciding is None:
        return
    values = [(deciding, finding.value)]
    for account, value in counted_accounts(finding, run):
        if value is not None and account != deciding:
            values.append((account, value))
    services = [replace(service, wants=()) for service in site.services]
    of_vms = {it.name: it for it in run.accounts if it.kind is AccountKind.VM}
    for account, value in values:
        spare_s = margin_s(replace(finding, value=value), account, run)
        if spare_s is None:
            continue
        yield Margin(account, spare_s)
        is_known = any(service.name == account.name for service in services)
        if account.kind is AccountKind.SERVICE and is_known:
            groups = groups_of(account.name, services)
            needed = (vm for group in groups if group.least == len(group.vms) for vm in group.vms)
            down = {vm: of_vms[vm] for vm in needed if vm in of_vms}
            yield from _hidden(Margin(account, spare_s), down)


def _hidden(service: Margin, needed: Mapping[str, OutageAccount]) -> Iterator[Margin]:
    """Yield the outages of ``needed`` VMs that ended while the service waited for another VM."""
    for outage in service.account.outages():
        last = outage.phases[-1]
        others = (it for vm, account in needed.items() if vm != last.vm for it in account.outages())
        for other in others:
            returned_s = other.phases[-1].to_s
            if outage.phases[0].from_s < returned_s <= last.to_s:
                yield Margin(other, service.spare_s + last.to_s - returned_s)


def margin_s(finding: Finding, account: OutageAccount | None, run: Run) -> float | None:
    """Return the further downtime that ``finding`` allows, which is negative for a failure.

    None means that it is unknown, or that the condition is no limit on downtime.
    """
    condition = finding.condition
    figure = FIGURES[condition.figure]
    is_open = account is not None and account.is_open
    to_come_s = max(account.returns_s - run.lasted_s, 0.0) if account and is_open else 0.0
    if isinstance(finding.of, Hypothesis):
        from_s, to_s = failing_period(finding.of, run) or (0.0, 0.0)
        if finding.of.when in AT_END:
            return -to_come_s if is_open else None
        return finding.of.tolerance_s - (to_s - from_s) - to_come_s
    best = 1.0 if figure.is_availability else 0.0
    if finding.value is None or not condition.holds(best):
        return None
    if figure.downtime is Downtime.UNFINISHED_FAILOVERS:
        return -to_come_s if finding.judgement is Judgement.FAIL else None
    harm = abs(finding.value - best)
    allowed = abs(condition.bound - best)
    if figure.unit == "s":
        return allowed - harm - to_come_s
    # Shares and counts of requests grow in proportion to the downtime.
    return account.lost_s * (allowed / harm - 1.0) - to_come_s if account and harm else None
