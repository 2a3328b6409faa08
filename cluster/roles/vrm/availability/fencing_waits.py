"""Waits of lost VMs for their old leases to expire, as outage breakdowns show them."""

from __future__ import annotations

from collections.abc import Callable

from cluster.roles.vrm.availability.fencing import Fencing
from cluster.roles.vrm.availability.restart_plans import (
    plan_of,
)
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.failover_log import Failover
from cluster.roles.vrm.inventory.records import Desired, name_of
from fusion.health.accounts.waits import Wait
from fusion.policy.availability.restart_plan import Starter


def declare_fencing_waits(core: Core, fencing: Fencing, waits: list[Wait]) -> None:
    """Add a wait for each VM that HA or its host will start once it is fenced."""
    for failover in core.failovers.under_way():
        vm = failover.vm
        if not vm.being_fenced or vm.desired is not Desired.RUNNING:
            continue
        has_rebooted = reboot_check(core, failover)
        if has_rebooted is not None and has_rebooted():
            continue
        if plan_of(core, vm).starter is Starter.HA or core.autostarts.is_pending(vm):
            host = name_of(vm.host) or vm.last_host or failover.from_host.name
            waits += filter(None, [fencing.wait_of(vm, host)])


def reboot_check(core: Core, failover: Failover) -> Callable[[], bool] | None:
    """Return a test for a reboot of the lost host, if only that host starts the VM; else None.

    A reboot proves that the old copy is gone, so such a VM needn't wait for its leases.
    """
    vm, host = failover.vm, failover.from_host
    is_left_to_host = plan_of(core, vm).starter is Starter.HOST
    if not is_left_to_host or failover.to_host is not None or vm.spec.fault_tolerance:
        return None
    return lambda: host.reachable and host.incarnation > failover.incarnation > 0
