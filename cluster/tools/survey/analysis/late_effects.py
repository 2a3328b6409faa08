"""Results of the longer runs of a trial, which go on through all late effects of its case.

A trial is repaired as soon as the world is stable, and ends soon afterwards. The rebuild of a pool
or a disk timeout may come hours later.
"""

from __future__ import annotations

import math
from collections.abc import Mapping
from dataclasses import replace

from cluster.tools.survey.analysis.harm import Harm, TrialResult
from cluster.tools.survey.analysis.impact import ImpactModel
from cluster.tools.survey.analysis.vm_fates import down_until
from fusion.chaos.experiment.evidence import Run
from fusion.health.vm_fates.fates import Until
from fusion.storage.local_copies import Replicas


def with_run_without_repair(
    result: TrialResult, unrepaired: Run, timed_out_s: Mapping[str, float]
) -> TrialResult:
    """Return ``result`` with the timeouts in ``unrepaired``, and the VMs that it has seen return.

    A guest that has timed out still needs a reboot, but no repair once its storage is back.
    """
    helped_s = {}
    for outage in unrepaired.guest_outages:
        if outage.from_s <= result.case.stuck_s < outage.to_s:
            waits = outage.storage_waits_in_place() if outage.vm in timed_out_s else []
            end_s = waits[-1][1] if waits else outage.to_s
            if end_s < unrepaired.lasted_s:
                helped_s[outage.vm] = end_s
    return replace(result, helped_s=helped_s, timed_out_s={**timed_out_s, **result.timed_out_s})


def with_long_recovery(result: TrialResult, longer: TrialResult) -> TrialResult:
    """Return ``result``, in which the services that return in the ``longer`` trial do so too."""

    def continued(name: str, harm: Harm) -> Harm:
        later = longer.harms[name]
        if harm.stay_down and not later.stay_down:
            return replace(harm, stay_down=False, after_s=later.after_s)
        return harm

    return replace(result, harms={name: continued(name, it) for name, it in result.harms.items()})


def with_rebuilds(result: TrialResult, impact: ImpactModel) -> TrialResult:
    """Return ``result`` with the times after which rebuilds help services, and their losses."""
    if not (result.helped_s or result.lost):
        return result
    back_s = {vm: result.helped_s.get(vm, math.inf) for vm in result.silent}
    ends_s = _returns_s(impact, back_s)

    def continued(name: str, harm: Harm) -> Harm:
        if any(vm in result.lost for vm in impact.dependencies.vms_of(name)):
            return replace(harm, loses_data=True)
        if harm.stuck and not harm.stay_down and name in ends_s:
            return replace(harm, rebuilt_s=ends_s[name] - result.case.last_s)
        return harm

    harms = {name: continued(name, harm) for name, harm in result.harms.items()}
    fates = down_until(Until.REBUILD, result.helped_s, result.fates)
    return replace(result, harms=harms, fates=fates)


def _returns_s(impact: ImpactModel, back_s: Mapping[str, float]) -> dict[str, float]:
    """Return when services answer again whose VMs are back at these instants, if they ever do."""
    found, down = dict[str, float](), impact.broken(back_s)
    for at_s in sorted(set(back_s.values()) - {math.inf}):
        still = impact.broken([vm for vm, own_s in back_s.items() if own_s > at_s])
        found |= dict.fromkeys(down - still, at_s)
        down = still
    return found


def with_lost_writes(result: TrialResult, impact: ImpactModel) -> TrialResult:
    """Return ``result`` with the oldest copies that a failure at any other instant could meet."""
    if not result.from_copies:
        return result
    replicas = Replicas(impact.datacenter)
    interval_s = {vm: replicas.interval_s(impact.specs[vm]) for vm in result.from_copies}

    def with_loss(name: str, harm: Harm) -> Harm:
        vms = result.from_copies.intersection(impact.dependencies.vms_of(name))
        return replace(harm, lost_writes_s=max((interval_s[vm] for vm in vms), default=0.0))

    harms = {name: with_loss(name, it) for name, it in result.harms.items()}
    return replace(result, harms=harms, lost_writes_s=max(interval_s.values()))
