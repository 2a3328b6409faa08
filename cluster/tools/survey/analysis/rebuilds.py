"""Outages that a rebuild ends. It may take hours, so the model of the pool continues the trial."""

from __future__ import annotations

import math
from collections.abc import Iterable, Mapping
from dataclasses import replace

from cluster.tools.survey.analysis.failures import DISKS
from cluster.tools.survey.analysis.harm import OPERATOR_S, Harm, Result, ended_s
from cluster.tools.survey.analysis.outlook import Outlook, Room
from cluster.tools.survey.analysis.side_effects import struck_hosts
from cluster.tools.survey.analysis.vm_fates import down_until
from fusion.health.accounts.causes import Cause
from fusion.health.vm_fates.fates import Until
from fusion.storage.pool_outages import outages_of
from fusion.storage.pool_spec import Condition


def with_rebuilds(result: Result, outlook: Outlook, placement: Mapping[str, str]) -> Result:
    """Return ``result`` with the times after which rebuilds help services, and their losses."""
    case = result.case
    pools = outlook.pools.after(case.failures)
    down = {fate.vm for fate in result.fates if fate.is_down}
    if not pools or not (result.silent or result.lost or down):
        return result
    rebuilt_s = {
        vm: each.until_s
        for vm, each in outages_of(pools).items()
        if each.condition is Condition.BLOCKED
    }
    of_all_s = {
        vm: rebuilt_s.get(vm, math.inf) + wait_s
        for vm, wait_s in _further_waits_s(result.silent | down, result, outlook, placement).items()
    }
    back_s = {vm: at_s for vm, at_s in of_all_s.items() if vm in result.silent}
    helped = {vm for vm, at_s in of_all_s.items() if math.isfinite(at_s)}
    for pool in pools.values():
        pool.advance(case.repair_s)
        pool.replace_disks(pool.destroyed)
        pool.join(host for _, each in case.failures for host in outlook.pools.taken_by(each))
        pool.advance(case.end_s - 2.0)
    ends_s = _returns_s(outlook, back_s)
    filled_s = _returns_s(outlook, {vm: it.until_s for vm, it in outages_of(pools).items()})

    def continued(name: str, harm: Harm) -> Harm:
        if result.lost and any(vm in result.lost for vm in outlook.dependencies.vms_of(name)):
            return replace(harm, loses_data=True)
        if harm.stay_down and name in filled_s:  # it waits for empty disks, not for an operator
            more_s = filled_s[name] - case.end_s - OPERATOR_S
            harm = replace(harm, stay_down=False, after_s=max(harm.after_s + more_s, 0.0))
        if harm.stuck and not harm.stay_down and name in ends_s:
            return replace(harm, rebuilt_s=ends_s[name] - case.last_s)
        return harm

    harms = {name: continued(name, harm) for name, harm in result.harms.items()}
    return replace(result, harms=harms, fates=down_until(Until.REBUILD, helped, result.fates))


def _further_waits_s(
    vms: Iterable[str], result: Result, outlook: Outlook, placement: Mapping[str, str]
) -> dict[str, float]:
    """Return how long each VM needs once its pool serves; infinite if that is not enough."""
    datacenter, failures = outlook.datacenter, [each for _, each in result.case.failures]
    of_hosts = (each for each in failures if each.part.role != DISKS)
    struck = {host for each in of_hosts for host in struck_hosts(datacenter, each)}
    ran = (each for each in result.recoveries if ended_s(each) < result.case.repair_s)
    now = {**placement, **{each.vm: each.to_host for each in ran}}
    failing_over = {each.vm for each in result.recoveries}
    homeless = Room(outlook, now).homeless(struck)
    arrays = {each.part.name for each in failures if each.part.role == "array"}

    def wait_s(vm: str) -> float:
        if vm in homeless or arrays.intersection(outlook.specs[vm].arrays):
            return math.inf
        if now.get(vm) not in struck | result.quorum.reset:
            return 0.0
        causes = {wait.cause for wait in result.open_waits(vm)}
        awaits_only_pool = vm in failing_over and causes == {Cause.POOL_BLOCKED}
        return outlook.specs[vm].boot_s if awaits_only_pool else math.inf

    return {vm: wait_s(vm) for vm in vms if vm in outlook.specs}


def _returns_s(outlook: Outlook, back_s: Mapping[str, float]) -> dict[str, float]:
    """Return when services answer again whose VMs are back at these instants, if they ever do."""
    found, down = dict[str, float](), outlook.broken(back_s)
    for at_s in sorted(set(back_s.values()) - {math.inf}):
        still = outlook.broken([vm for vm, own_s in back_s.items() if own_s > at_s])
        found |= dict.fromkeys(down - still, at_s)
        down = still
    return found
