"""Construction of the parts that follow plans of hibernation."""

from __future__ import annotations

from dataclasses import dataclass

from cluster.roles.vrm.availability.resync import HostResync
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.hibernation.orders import Hibernation
from cluster.roles.vrm.hibernation.plans.client_requests import ClientRequests
from cluster.roles.vrm.hibernation.plans.client_use import ClientUse
from cluster.roles.vrm.hibernation.plans.due_vms import DueVms
from cluster.roles.vrm.hibernation.plans.orders import DueOrders
from cluster.roles.vrm.hibernation.plans.planned_vms import PlannedVms
from cluster.roles.vrm.hibernation.plans.reports import PlanReports
from cluster.roles.vrm.hibernation.plans.schedule import HibernationSchedule
from cluster.roles.vrm.tasks.broadcast import Broadcast
from cluster.runtime.network import Network
from fusion.spec import LaunchedDatacenter


@dataclass(frozen=True, slots=True)
class PlanParts:
    """Parts that follow plans of hibernation."""

    schedule: HibernationSchedule
    planned: PlannedVms
    client_requests: ClientRequests


def build(
    core: Core,
    datacenter: LaunchedDatacenter,
    network: Network,
    *,
    hibernation: Hibernation,
    resync: HostResync,
) -> PlanParts:
    starts_at, changed = datacenter.starts_at, Broadcast()
    planned, due = PlannedVms(core.inventory, starts_at), DueVms(core)
    orders = DueOrders(
        core,
        due,
        hibernation=hibernation,
        reports=PlanReports(core.events, starts_at),
        arrays={array.name: array for array in datacenter.arrays},
        changed=changed.notify,
    )
    schedule = HibernationSchedule(
        core,
        planned,
        due,
        orders,
        hibernation=hibernation,
        resync=resync,
        client_use=ClientUse(network, limit_s=core.interval_s),
        changed=changed,
        starts_at=starts_at,
    )
    core.published.gauge(
        "fusion_vrm_vms_due",
        "VMs that are overdue for a scheduled hibernation or wake-up",
        due.counts,
        "action",
    )
    return PlanParts(schedule, planned, ClientRequests(core, hibernation))
