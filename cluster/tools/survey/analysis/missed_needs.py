"""Guests that have given up waiting for VMs which are back by now: a reboot helps at once."""

from __future__ import annotations

from dataclasses import replace

from cluster.tools.survey.analysis.harm import TrialResult
from cluster.tools.survey.analysis.impact import ImpactModel
from fusion.health.accounts.causes import WaitCause
from fusion.vms.boot_needs import NeedMatcher


def with_missed_needs(result: TrialResult, impact: ImpactModel) -> TrialResult:
    """Return ``result``, in which services that lack only such guests do not wait for a repair."""
    open_waits = (wait for vm in result.waits for wait in result.open_waits(vm))
    given_up = {wait.vm for wait in open_waits if wait.cause is WaitCause.MISSED_NEEDS}
    if not given_up:
        return result
    down = {fate.vm for fate in result.fates if fate.is_down} - given_up
    working = NeedMatcher(impact.specs.keys() - down)
    helped_by_reboot = {
        vm for vm in given_up if all(working.vms_of(need) for need in impact.specs[vm].boot_needs)
    }
    services = impact.broken(helped_by_reboot) - impact.broken(result.silent - helped_by_reboot)
    harms = {
        service: replace(harm, needs_only_reboot=True) if service in services else harm
        for service, harm in result.harms.items()
    }
    return replace(result, harms=harms)
