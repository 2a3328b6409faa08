"""Construction of the states of services."""

from __future__ import annotations

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.services.alarms import ServiceAlarms
from cluster.roles.vrm.services.service import ServiceReportsService, ServicesService
from cluster.roles.vrm.services.watch import ServiceWatch
from fusion.spec import Datacenter


def build(core: Core, datacenter: Datacenter) -> None:
    """Offer the states of services, and their metrics."""
    services, published = datacenter.services, core.published
    alarms = ServiceAlarms(core)
    watch = ServiceWatch(core, {each.name: each for each in services})
    service = ServicesService(watch, alarms, core.clock)
    reports = ServiceReportsService(core, watch, alarms)
    published.serve(service, reports)
    published.show(watch)
    if not services:
        return
    core.spawn(watch.keep_watching())
    text = "Share of the users of a service that have answers; missing while it is unknown"
    published.gauge("fusion_service_up", text, watch.answered, "service")
    text = "Downtime, weighted by the share of users affected (emulated seconds)"
    published.counter("fusion_service_lost_seconds", text, watch.lost_s, "service")
    text = "Time in which the state of a service was unknown (emulated seconds)"
    published.counter("fusion_service_unmeasured_seconds", text, watch.unmeasured_s, "service")
    text = "1 for each VM that leads a group of a service; missing while its state is unknown"
    published.gauge("fusion_service_leader", text, watch.leaders, "service", "vm")
    text = "Availability objective of a service, as a share of the time"
    published.gauge("fusion_service_objective_ratio", text, watch.objectives, "service")
    text = "Error budget: downtime that the objective allows in its period (emulated seconds)"
    published.gauge("fusion_service_error_budget_seconds", text, watch.budgets_s, "service")
    text = "Period of the error budget: 30 days, or the time since the launch if that is longer"
    published.gauge(
        "fusion_service_error_budget_period_seconds", text, watch.budget_periods_s, "service"
    )
    text = "Downtime since the launch as a share of the error budget; it can exceed 1"
    published.gauge("fusion_service_error_budget_used_ratio", text, watch.budgets_used, "service")
