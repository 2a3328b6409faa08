"""Tables of injected faults and of services, whose rows lead to their dashboards."""

from __future__ import annotations

from cluster.telemetry.observe.dashboard import PanelRow
from cluster.telemetry.observe.features import SERVICES
from cluster.telemetry.observe.links import data_link
from cluster.telemetry.observe.panels import Colour, Threshold, Unit
from cluster.telemetry.observe.queries import HERE, NOW, relabelled
from cluster.telemetry.observe.row_links import TO_CAUSE, WAY, led_to, without_selection
from cluster.telemetry.observe.tables import Column, Table

# Faults

_PARTS = {
    "host": "host",
    "vm": "vm|port",
    "storage": "array|array_node|datastore",
    "network": "uplink",
}


def _of_faults(metric: str, more: str = "") -> str:
    """Return ``metric`` of this datacenter's faults, with those that the other site caused here."""
    return f'({metric}{{{HERE}{more}}} or {metric}{{part="site", target="$datacenter"}})'


def _faults(found: str) -> str:
    found = relabelled(
        without_selection(found, "availability"), "selected", "${1}", "target", "(.+)"
    )
    for dashboard, parts in _PARTS.items():
        found = led_to(found, dashboard, "part", parts)
    found = relabelled(found, "dashboard", "network", "part", "physical_switch")
    # An uplink has the name of its host, a dot, and that of its card.
    joined = f'label_join({found}, "both", " ", "part", "target")'
    return relabelled(joined, "selected", "${1}", "both", "uplink (.+)[.][^.]+")


FAULTS_NOW = Table(
    "Injected faults",
    "Active and recently healed faults from experiments and operators, with the time since "
    "injection (emulated). Click a target to open its dashboard.",
    (
        Column(
            # A lost site comes before the crashes of all its parts.
            _faults(
                "2 * "
                + _of_faults("fusion_fault_active", ', part="site"')
                + f" or {_of_faults('fusion_fault_active')}"
            ),
            "state",
            states=(("healed", Colour.IDLE), ("active", Colour.BAD), ("active", Colour.BAD)),
        ),
        Column(
            _faults(f"{NOW} - {_of_faults('fusion_fault_began_seconds')}"), "ago", Unit.DURATION
        ),
    ),
    height=6,
    absent="No faults injected",
    labels=("target", "kind", "peers"),
    hidden=WAY,
    order=("-state", "ago"),
    links={"target": TO_CAUSE},
    widths={"state": 80, "ago": 90},
)

# Services

OBJECTIVES = Table(
    "Services and objectives",
    "Users affected now, and each service's downtime and unmeasured time since the launch "
    "(emulated). The error budget is the downtime that the objective allows in 30 days, or in the "
    "whole run if that is longer. If some time was not measured, the budget used is a lower bound.",
    (
        Column(
            f"1 - fusion_service_up{{{HERE}}}",
            "users affected",
            Unit.RATIO,
            (Threshold(1e-6, Colour.BAD),),
            decimals=0,
        ),
        Column(
            f"fusion_service_lost_seconds_total{{{HERE}}}", "downtime", Unit.SECONDS, decimals=1
        ),
        Column(
            f"fusion_service_error_budget_used_ratio{{{HERE}}}",
            "error budget used",
            Unit.RATIO,
            (Threshold(0.5, Colour.WARN), Threshold(1, Colour.BAD)),
            decimals=2,
            bar=True,
        ),
        Column(
            f"fusion_service_error_budget_seconds{{{HERE}}}",
            "error budget",
            Unit.SECONDS,
            decimals=1,
        ),
        Column(
            f"fusion_service_error_budget_period_seconds{{{HERE}}} / 86400",
            "period (days)",
            decimals=0,
        ),
        Column(f"fusion_service_objective_ratio{{{HERE}}}", "objective", Unit.RATIO, decimals=4),
        Column(
            f"fusion_service_unmeasured_seconds_total{{{HERE}}}",
            "not measured",
            Unit.SECONDS,
            decimals=1,
        ),
    ),
    width=24,
    height=4,
    absent="The VRM is not responding",
    labels=("service",),
    order=("-users affected", "-error budget used"),
    links={"service": data_link("Show availability", "availability", "var-from=datacenter")},
    widths={"service": 180, "users affected": 175, "error budget used": 200},
)

SERVICES_NOW = PanelRow("Services", (OBJECTIVES,), SERVICES)
