"""Guests that fail because a repair takes longer than their disk timeout.

A trial lasts minutes, and a real repair can take seconds or days. So the end of a trial does not
show whether an operator is needed. The instants at which guests time out without a repair give the
time of repair from which a service needs a reboot.
"""

from __future__ import annotations

from dataclasses import replace

from cluster.tools.survey.analysis.harm import Harm, TrialResult
from cluster.tools.survey.analysis.impact import ImpactModel
from cluster.tools.survey.analysis.vm_fates import down_until
from fusion.health.accounts.causes import WaitCause
from fusion.health.vm_fates.fates import Until


def with_disk_timeouts(
    result: TrialResult, impact: ImpactModel, slowest_repair_s: float
) -> TrialResult:
    """Return ``result`` with the times of repair from which its services need an operator.

    No repair of its failures takes longer than ``slowest_repair_s``.
    """
    if not result.timed_out_s:
        return result
    times_out_s = _times_out_s(result, impact)
    # Guests that do not wait for the repair have timed out in a passing wait, such as a stall.
    after_passing_wait = result.timed_out.difference(result.awaiting_storage)
    down_otherwise = impact.broken(result.silent - after_passing_wait)
    needs_only_reboot = impact.broken(after_passing_wait) - down_otherwise
    # These services need an operator however quick the repair is, and the trial has counted one.
    left_off = result.vms_waiting_for(WaitCause.HA_OFF, WaitCause.VOLUME_LOST)
    down_anyhow = impact.broken(left_off | after_passing_wait)
    timed_out_in_trial = impact.broken(result.timed_out)

    def with_timeout(service: str, harm: Harm) -> Harm:
        if service in needs_only_reboot:
            return replace(harm, needs_only_reboot=True)
        if service not in times_out_s or service in down_anyhow or not harm.stuck:
            return harm
        if service in timed_out_in_trial:  # a quicker repair would have been in time
            harm = replace(harm, stay_down=False, after_s=max(result.awaiting_storage.values()))
        if times_out_s[service] < slowest_repair_s:
            harm = replace(harm, times_out_s=times_out_s[service])
        return harm

    harms = {service: with_timeout(service, harm) for service, harm in result.harms.items()}
    survived_s = _survived_s(result)
    may_time_out = [vm for vm, longest_s in survived_s.items() if longest_s < slowest_repair_s]
    fates = down_until(Until.OPERATOR, may_time_out, result.fates)
    return replace(result, harms=harms, fates=fates)


def _survived_s(result: TrialResult) -> dict[str, float]:
    """Return the longest repair that each guest survives which waits for its storage."""
    return {
        vm: max(at_s - result.case.last_s - result.awaiting_storage[vm], 0.0)
        for vm, at_s in result.timed_out_s.items()
        if vm in result.awaiting_storage
    }


def _times_out_s(result: TrialResult, impact: ImpactModel) -> dict[str, float]:
    """Return the longest repair that each service survives, if timeouts can break it."""
    survived_s = _survived_s(result)
    times_out_s: dict[str, float] = {}
    for repair_s in sorted(set(survived_s.values())):
        timed_out = [vm for vm, longest_s in survived_s.items() if longest_s <= repair_s]
        for service in impact.broken(timed_out):
            times_out_s.setdefault(service, repair_s)
    return times_out_s
