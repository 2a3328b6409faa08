"""The downtimes of all VMs in a run."""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence

from fusion.chaos.experiment.evidence import OrderOutcome, Run
from fusion.health.accounts.causes import WaitCause
from fusion.health.accounts.waits import Wait
from fusion.health.host_vms import unwatched_vms
from fusion.health.vm_fates.downtime import SiteGuests, VmDowntime, downtime_of, is_switched_off
from fusion.health.vm_fates.switched_off import Aim, Intentions, Procedure
from fusion.policy.availability.restart_plan import Starter, Stop, restart_plans
from fusion.spec import Datacenter

#: Commands that do not leave VMs as they were.
_AIMS = {
    **dict.fromkeys(("vm stop", "vm pause", "vm hibernate", "vm delete"), Aim.OFF),
    **dict.fromkeys(("host off", "host reboot", "host maintenance enter"), Aim.OFF),
    **dict.fromkeys(("vm start", "vm resume", "vm wake"), Aim.ON),
}

#: Host operations, each with the starter whose VMs it never means to leave off.
_WITH_RETURNS = (
    ("host reboot", Stop.HOST_REBOOT, Starter.HOST),
    ("host off", Stop.HOST_POWER_OFF, Starter.HA),
)


def downtimes_in(
    run: Run, sites: Sequence[SiteGuests], waits: Sequence[Wait], datacenter: Datacenter
) -> list[VmDowntime]:
    """Return the downtime of each VM that was meant to run, also if it has none.

    ``waits`` are those of the VRM of the first site.
    """
    procedures: dict[str, list[Procedure]] = {}
    for procedure in (*_procedures(run), *_stops_with_returns(run, datacenter)):
        procedures.setdefault(procedure.vm, []).append(procedure)
    given_up_s: dict[str, list[float]] = {}
    for wait in waits:
        if wait.cause is WaitCause.ORDER:
            given_up_s.setdefault(wait.vm, []).append(wait.from_s)
    deleted_s = {vm.spec.name: vm.deleted_s - sites[0].zero_s for vm in datacenter.vms}
    unwatched = unwatched_vms(datacenter)
    found = []
    for vm in sorted({vm for site in sites for vm in site.record.hosts_of}):
        intentions = Intentions(
            procedures=[*procedures.get(vm, ()), *procedures.get("", ())],
            given_up_s=given_up_s.get(vm, ()),
            deleted_s=deleted_s.get(vm, math.inf),
        )
        found.append(downtime_of(vm, sites, run.lasted_s, intentions, unwatched))
    return [downtime for downtime in found if downtime is not None]


def switched_off_in(
    run: Run, sites: Sequence[SiteGuests], downtimes: Sequence[VmDowntime], datacenter: Datacenter
) -> tuple[str, ...]:
    """Return the VMs that are off on purpose at the end. The end of a lifetime is no news."""
    end_s = sites[0].zero_s + run.lasted_s
    expired = {vm.spec.name for vm in datacenter.vms if vm.deleted_s <= end_s}
    left_out = expired.union(unwatched_vms(datacenter))
    watched = (each for each in downtimes if each.vm not in left_out)
    return tuple(each.vm for each in watched if is_switched_off(each, sites, run.lasted_s))


def _stops_with_returns(run: Run, datacenter: Datacenter) -> Iterator[Procedure]:
    """Yield the host operations for each VM that comes back after them without an operator."""
    own = {vm.spec.name for vm in datacenter.vms if vm.spec.belongs_to_host}
    for command, stop, starter in _WITH_RETURNS:
        orders = [it for it in run.orders if it.command.name == command]
        plans = restart_plans(datacenter, stop) if orders else {}
        vms = [vm for vm, plan in plans.items() if plan.starter is starter and vm not in own]
        for order in (it for it in orders if it.outcome is not OrderOutcome.REFUSED):
            to_s = math.inf if order.ended_s is None else order.ended_s
            yield from (Procedure(vm, order.at_s, to_s, False, host=order.host) for vm in vms)


def _procedures(run: Run) -> Iterator[Procedure]:
    for order in run.orders:
        aim = _AIMS.get(order.command.name, Aim.AS_BEFORE)
        if order.outcome is not OrderOutcome.REFUSED:
            to_s = math.inf if order.ended_s is None else order.ended_s
            is_done = order.outcome is OrderOutcome.DONE
            stops_all = order.command.shuts_down_vms
            yield Procedure(order.vm, order.at_s, to_s, is_done, aim, order.host, stops_all)
        elif aim is Aim.ON:  # it has changed nothing, but shows that the VM is wanted
            yield Procedure(order.vm, order.at_s, order.at_s, False, aim)
    for recovery in run.site_takeovers:
        to_s = math.inf if recovery.ended_s is None else recovery.ended_s
        for step in recovery.steps:
            # A recovery never means to leave a VM off.
            yield from (Procedure(vm, recovery.began_s, to_s, False) for vm in step.vms)
