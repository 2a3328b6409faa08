"""Assumed values that could reverse a verdict, since they time the accounts that decided it."""

from __future__ import annotations

import math
from collections.abc import Iterator
from dataclasses import replace
from typing import NamedTuple

from fusion.availability.assumed_values import GUESSES, assumed_takeovers, assumed_values
from fusion.chaos.experiment.evidence import Finding, Judgement, Run, Verdict
from fusion.chaos.experiment.figures import FIGURES, Downtime
from fusion.chaos.experiment.formatting import FigureKey
from fusion.chaos.experiment.margins import Margin, margins_of
from fusion.chaos.faults.kinds import FailureMode, PartyRole, spec_of
from fusion.health.accounts.causes import Ending, WaitCause
from fusion.health.accounts.outage_account import OutageAccount, Phase
from fusion.health.accounts.waits import Wait
from fusion.health.accounts.words import format_span
from fusion.spec import Datacenter
from fusion.vms.boot_needs import needs_in, vms_of_need


class _Sensitivity(NamedTuple):
    """Downtime that other plausible values of a ``setting`` could save, or add."""

    setting: str
    less_s: float
    more_s: float
    users_share: float = 1.0


class _Reversal(NamedTuple):
    """Settings that would reverse a finding if they changed so many ``waits`` by ``needs_s``."""

    finding: Finding
    settings: tuple[str, ...]
    needs_s: float
    waits: int


class _AssumedValues:
    """The assumed values of a site, looked up once for all accounts."""

    def __init__(self, site: Datacenter, run: Run) -> None:
        self.site = site
        self._by_key = {key: assumed_values(site, key) for key in GUESSES}
        self._takeovers = list(assumed_takeovers(site))
        self._cluster_of = {vm.spec.name: vm.spec.cluster for vm in site.vms}
        boots_s = self._by_key["hosts.boot"]
        self._returns = [
            (host, fault.ended_s + boots_s[host])
            for fault in run.faults
            if spec_of(fault.kind).causes(FailureMode.POWER_LOSS, PartyRole.HOST)
            if not fault.to_the_end
            for host in fault.targets
            if host in boots_s
        ]

    def timed_wait(self, wait: Wait) -> Wait:
        """Return a wait for a repair as the boot of the host whose return ended it, if one did.

        A boot that takes no time has no phase of its own. A wait for needs ends with their boot.
        """
        if wait.cause is WaitCause.BOOT_NEEDS and not wait.is_open:
            return replace(wait, cause=WaitCause.GUEST_BOOT, subject=self._slowest_of(wait.subject))
        if wait.cause.spec.ending is not Ending.REPAIR:
            return wait
        noticed_s = 2 * self.site.heartbeat_interval_s + self.site.renewal_s
        for host, returned_s in self._returns:
            if abs(wait.to_s - returned_s) <= noticed_s:
                return replace(wait, cause=WaitCause.HOST_BOOT, subject=host)
        return wait

    def _slowest_of(self, needs: str) -> str:
        """Return the VM of ``needs`` with the longest assumed boot; empty if none has one."""
        boots_s = self._by_key["vms.boot"]
        vms = (vm for need in needs_in(needs) for vm in vms_of_need(need, boots_s))
        return max(vms, key=boots_s.__getitem__, default="")

    def value_for(self, wait: Wait) -> float | None:
        if wait.cause is WaitCause.QUEUE and wait.other_key:
            return None
        if wait.cause is WaitCause.TAKEOVER:  # a VM can be in groups with different times
            own_s = (takeover_s for vm, takeover_s in self._takeovers if vm == wait.subject)
            return next((it for it in own_s if math.isclose(wait.from_s + it, wait.due_s)), None)
        values = self._by_key.get(wait.cause.spec.key, {})
        owner = self._cluster_of.get(wait.vm, "") if wait.cause is WaitCause.QUEUE else wait.subject
        return values.get(owner, values.get(""))


def assumed_times(account: OutageAccount | None, run: Run, site: Datacenter) -> str:
    """Return the assumed values that have timed ``account``: ``vms.boot 10s``; else empty."""
    sensitivities = (
        _sensitivities(list(account.phases), _AssumedValues(site, run)) if account else ()
    )
    return ", ".join(dict.fromkeys(sensitivity.setting for sensitivity in sensitivities))


def explain_assumptions(verdict: Verdict, run: Run, site: Datacenter) -> str:
    """Return ``storage.lease 9s; 23s more would fail``; empty if no assumed value matters."""
    has_passed = verdict.judgement is Judgement.PASS
    if not verdict.is_by_findings or not (has_passed or verdict.judgement is Judgement.FAIL):
        return ""
    findings = [each for each in verdict.findings if each.judgement is verdict.judgement]
    of_accounts = [found for each in findings for found in _reversals(each, run, site)]
    reversals = [found for found in of_accounts if found]
    # One account can end a pass, but a failure stays until all of its accounts are reversed.
    if not reversals or (not has_passed and len(reversals) < len(of_accounts)):
        return ""
    reversals.sort(key=lambda reversal: reversal.needs_s, reverse=not has_passed)
    settings = dict.fromkeys(setting for each in reversals for setting in each.settings)
    first = reversals[0]
    times = f" in each of {first.waits} phases" if first.waits > 1 else ""
    change = f"more{times} would fail" if has_passed else f"less{times} would pass"
    which = f" ({FigureKey.of(first.finding.condition).phrase})" if findings[1:] else ""
    return f"{', '.join(settings)}; {format_span(first.needs_s)} {change}{which}"


def _reversals(finding: Finding, run: Run, site: Datacenter) -> list[_Reversal | None]:
    """Return one for each account that could decide ``finding``; None where no value does that."""
    assumed = _AssumedValues(site, run)
    margins = list(margins_of(finding, run, site))
    if finding.judgement is Judgement.FAIL:
        margins[1:] = [margin for margin in margins[1:] if margin.spare_s < 0.0]
    return [_reversal(finding, margin, assumed) for margin in margins] or [None]


def _reversal(finding: Finding, margin: Margin, assumed: _AssumedValues) -> _Reversal | None:
    account, spare_s, _ = margin
    has_passed = finding.judgement is Judgement.PASS
    if has_passed and account.is_open:
        return None
    is_detection = FIGURES[finding.condition.figure].downtime is Downtime.DETECTIONS
    phases = [
        phase
        for phase in account.phases
        if not phase.is_overtaken and (phase.cause is WaitCause.DETECTION or not is_detection)
    ]
    possible_s = 0.0
    shares: dict[str, list[float]] = {}
    for sensitivity in _sensitivities(phases, assumed):
        if change_s := sensitivity.more_s if has_passed else sensitivity.less_s:
            possible_s += change_s
            shares.setdefault(sensitivity.setting, []).append(sensitivity.users_share)
    if possible_s <= abs(spare_s):
        return None
    # A value changes every wait that it times.
    heaviest = max(shares.values(), key=sum)
    return _Reversal(finding, tuple(shares), abs(spare_s) / sum(heaviest), len(heaviest))


def _sensitivities(phases: list[Phase], assumed: _AssumedValues) -> Iterator[_Sensitivity]:
    """Yield one for each wait with an assumed value. Changes of the service divide a wait."""
    by_wait: dict[Wait, list[Phase]] = {}
    for phase in phases:
        by_wait.setdefault(assumed.timed_wait(phase.wait), []).append(phase)
    for wait, own in by_wait.items():
        value = assumed.value_for(wait)
        if value is not None:
            yield _sensitivity(wait, own, value, assumed.site)


def _sensitivity(wait: Wait, phases: list[Phase], value: float, site: Datacenter) -> _Sensitivity:
    key = wait.cause.spec.key
    guess = GUESSES[key]
    setting = f"{key} {format_span(value) if guess.is_duration else int(value)}"
    lost_s = sum(phase.lost_s for phase in phases)
    if wait.cause is WaitCause.QUEUE:  # the more VMs start at once, the shorter the queue is
        return _Sensitivity(setting, lost_s if value < guess.high else 0.0, 0.0)
    unit_s = 1.0 if guess.is_duration else site.heartbeat_interval_s
    users_share = lost_s / sum(phase.to_s - phase.from_s for phase in phases)
    less_s = max(value - guess.low, 0.0) * unit_s * users_share
    more_s = max(guess.high - value, 0.0) * unit_s * users_share
    return _Sensitivity(
        setting, min(less_s, math.inf if wait.is_open else lost_s), more_s, users_share
    )
