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
    text = "Fraction of a service's users who are getting responses; absent while unknown"
    published.gauge("fusion_service_up", text, watch.answered, "service")
    text = "Downtime, weighted by the share of users affected (emulated seconds)"
    published.counter("fusion_service_lost_seconds", text, watch.lost_s, "service")
    text = "Time during which a service's state was unknown (emulated seconds)"
    published.counter("fusion_service_unmeasured_seconds", text, watch.unmeasured_s, "service")
    text = "1 for each VM that is the leader of a service group; absent while the state is unknown"
    published.gauge("fusion_service_leader", text, watch.leaders, "service", "vm")
    text = "A service's availability objective, as a fraction of time"
    published.gauge("fusion_service_objective_ratio", text, watch.objectives, "service")
    text = "Error budget: downtime that the objective allows in its period (emulated seconds)"
    published.gauge("fusion_service_error_budget_seconds", text, watch.budgets_s, "service")
    text = "Error budget period: 30 days, or the time since launch if that is longer"
    published.gauge(
        "fusion_service_error_budget_period_seconds", text, watch.budget_periods_s, "service"
    )
    text = "Downtime since launch as a fraction of the error budget; can exceed 1"
    published.gauge("fusion_service_error_budget_used_ratio", text, watch.budgets_used, "service")
