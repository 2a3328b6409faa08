"""The wait of restarts for management, also while the VRM's own VM is only about to be missed."""

from __future__ import annotations

import math
from collections.abc import Mapping, Sequence
from dataclasses import replace

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Vm
from cluster.roles.vrm.waits.host_waits import HostWaits
from fusion.health.accounts.causes import WaitCause
from fusion.health.accounts.outage_account import expected_return_s
from fusion.health.accounts.waits import Wait
from fusion.policy.availability.restart_plan import RestartPlan


def with_management(
    core: Core,
    restarted: Mapping[Vm, RestartPlan],
    waits: Mapping[Vm, Sequence[Wait]],
    hosts: HostWaits,
) -> dict[Vm, list[Wait]]:
    """Return the ``waits`` of the VMs that HA restarts, if they have to wait for management.

    Without management, only the last host of one of the VRM's own VMs can start that VM.
    """
    on_own_host = {
        vm: _on_own_host(vm, plan, waits[vm], hosts)
        for vm, plan in restarted.items()
        if core.management.runs_vrm(vm) and hosts.has_own_host(vm)
    }
    returns_s = {}
    for vm in filter(core.management.runs_vrm, waits) if restarted else ():
        if vm in on_own_host:
            returns_s[vm.name] = _works_from_s(core, restarted[vm], on_own_host[vm])
        elif vm in restarted:
            returns_s[vm.name] = math.inf
        elif own := [wait for wait in waits[vm] if wait.cause is not WaitCause.NO_NETWORK]:
            returns_s[vm.name] = expected_return_s(own)
    management = core.management.restart_wait(returns_s) if restarted else None
    if management is None:
        return {}
    completed = {}
    for vm, plan in restarted.items():
        if vm in on_own_host and returns_s[vm.name] <= management.due_s + plan.boot_s:
            completed[vm] = on_own_host[vm]
        elif not vm.started_by_hand:
            completed[vm] = [*waits[vm], replace(management, vm=vm.name, then=plan.start)]
    return completed


def _on_own_host(vm: Vm, plan: RestartPlan, waits: Sequence[Wait], hosts: HostWaits) -> list[Wait]:
    others = (wait for wait in waits if wait.cause is not WaitCause.HOST_BOOT)
    return [*others, *(wait.followed_by(*plan.start) for wait in hosts.for_own_host(vm))]


def _works_from_s(core: Core, plan: RestartPlan, waits: Sequence[Wait]) -> float:
    """Return when a VM works that is started after ``waits``, ahead of all other VMs."""
    ready_s = max((wait.end_before(WaitCause.QUEUE) for wait in waits), default=-math.inf)
    return max(ready_s, core.clock.now()) + plan.boot_s
