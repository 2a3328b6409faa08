"""Assumed values that could reverse a verdict, since they time the accounts that decided it."""

from __future__ import annotations

import math
from collections.abc import Iterator
from typing import NamedTuple

from fusion.availability.assumed_values import GUESSES, assumed_values
from fusion.chaos.experiment.deciding import account_for
from fusion.chaos.experiment.evidence import Finding, Judgement, Run, Verdict
from fusion.chaos.experiment.figures import FIGURES, Downtime
from fusion.chaos.experiment.formatting import FigureKey
from fusion.chaos.experiment.hypotheses import AT_END, failing_period
from fusion.chaos.experiment.spec import Hypothesis
from fusion.health.accounts.causes import Cause
from fusion.health.accounts.outage_account import OutageAccount, Phase
from fusion.health.accounts.waits import Wait
from fusion.health.accounts.words import format_span
from fusion.spec import Datacenter


class _Leeway(NamedTuple):
    """Downtime that other plausible values of a ``setting`` could save, or add."""

    setting: str
    less_s: float
    more_s: float


class _Reversal(NamedTuple):
    """Settings that would reverse a finding if they changed its downtime by ``needs_s``."""

    finding: Finding
    settings: tuple[str, ...]
    needs_s: float


def explain_assumptions(verdict: Verdict, run: Run, site: Datacenter) -> str:
    """Return ``storage.lease 9s; 23s more would fail``; empty if no assumed value matters."""
    has_passed = verdict.judgement is Judgement.PASS
    if not verdict.is_by_findings or not (has_passed or verdict.judgement is Judgement.FAIL):
        return ""
    findings = [each for each in verdict.findings if each.judgement is verdict.judgement]
    reversals = [found for each in findings if (found := _reversal(each, run, site))]
    # One finding can end a pass, but a failure stays until all of its findings are reversed.
    if not reversals or (not has_passed and len(reversals) < len(findings)):
        return ""
    reversals.sort(key=lambda reversal: reversal.needs_s, reverse=not has_passed)
    settings = dict.fromkeys(setting for each in reversals for setting in each.settings)
    first = reversals[0]
    change = "more would fail" if has_passed else "less would pass"
    which = f" ({FigureKey.of(first.finding.condition).phrase})" if findings[1:] else ""
    return f"{', '.join(settings)}; {format_span(first.needs_s)} {change}{which}"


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


def _reversal(finding: Finding, run: Run, site: Datacenter) -> _Reversal | None:
    account = account_for(finding, run)
    spare_s = margin_s(finding, account, run)
    has_passed = finding.judgement is Judgement.PASS
    if account is None or spare_s is None or (has_passed and account.is_open):
        return None
    is_detection = FIGURES[finding.condition.figure].downtime is Downtime.DETECTIONS
    phases = [
        phase
        for phase in account.phases
        if not phase.is_overtaken and (phase.cause is Cause.DETECTION or not is_detection)
    ]
    changes_s: dict[str, float] = {}
    for leeway in _leeways(phases, site):
        if change_s := leeway.more_s if has_passed else leeway.less_s:
            changes_s[leeway.setting] = changes_s.get(leeway.setting, 0.0) + change_s
    if sum(changes_s.values()) <= abs(spare_s):
        return None
    return _Reversal(finding, tuple(changes_s), abs(spare_s))


def _leeways(phases: list[Phase], site: Datacenter) -> Iterator[_Leeway]:
    """Yield one for each wait with an assumed value. Changes of the service divide a wait."""
    by_wait: dict[Wait, list[Phase]] = {}
    for phase in phases:
        by_wait.setdefault(phase.wait, []).append(phase)
    assumed = {key: assumed_values(site, key) for key in {it.cause.spec.key for it in phases}}
    clusters = {vm.spec.name: vm.spec.cluster for vm in site.vms}
    for wait, own in by_wait.items():
        values = assumed[wait.cause.spec.key]
        owner = clusters.get(wait.vm, "") if wait.cause is Cause.QUEUE else wait.subject
        value = values.get(owner, values.get(""))
        if value is not None:
            yield _leeway(wait, own, value, site)


def _leeway(wait: Wait, phases: list[Phase], value: float, site: Datacenter) -> _Leeway:
    key = wait.cause.spec.key
    guess = GUESSES[key]
    setting = f"{key} {format_span(value) if guess.is_duration else int(value)}"
    lost_s = sum(phase.lost_s for phase in phases)
    if wait.cause is Cause.QUEUE:  # the more VMs start at once, the shorter the queue is
        return _Leeway(setting, lost_s if value < guess.high else 0.0, 0.0)
    unit_s = 1.0 if guess.is_duration else site.heartbeat_interval_s
    users_share = lost_s / sum(phase.to_s - phase.from_s for phase in phases)
    less_s = max(value - guess.low, 0.0) * unit_s * users_share
    more_s = max(guess.high - value, 0.0) * unit_s * users_share
    return _Leeway(setting, min(less_s, math.inf if wait.is_open else lost_s), more_s)
