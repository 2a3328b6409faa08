"""Panels with the accounts of outages. No other panel explains why something is or was down."""

from __future__ import annotations

from cluster.telemetry.observe.panels import Lines, Unit
from cluster.telemetry.observe.queries import HERE, IN_CLUSTERS_OR_NONE, NOW, Query, relabelled
from cluster.telemetry.observe.row_links import TO_CAUSE, WAY, led_to, without_selection
from cluster.telemetry.observe.tables import Column, Table

#: Selectors of the accounts of services and of VMs.
OF_SERVICES = f'{HERE}, kind="service"'
OF_VMS = f'{IN_CLUSTERS_OR_NONE}, kind="vm"'
OF_THIS_VM = f'{HERE}, kind="vm", name="$vm"'

_NO_DOWNTIME = "No downtime"


def _with_links(expression: str) -> str:
    """Return ``expression`` with a way to the dashboard of each VM, or to that of services."""
    found = led_to(without_selection(expression, "availability"), "vm", "kind", "vm")
    return relabelled(found, "selected", "${1}", "name", "(.+)")


def down_now(selector: str) -> Table:
    """Return the table of the selected outages that last."""
    began = f"fusion_outage_began_seconds{{{selector}}}"
    returns = f"fusion_outage_returns_seconds{{{selector}}}"
    return Table(
        "Down now",
        "Services and VMs that are down, and what they are waiting for, as in 'fusion status' "
        "(emulated seconds). If no return time is shown, a repair or an operator is needed.",
        (
            Column(_with_links(f"{NOW} - {began}"), "down for", Unit.DURATION),
            Column(_with_links(f"clamp_min({returns} - {NOW}, 1)"), "back in", Unit.DURATION),
        ),
        width=24,
        height=5,
        absent="Nothing is down",
        labels=("kind", "name", "wait"),
        hidden=WAY,
        order=("kind", "-down for"),
        links={"name": TO_CAUSE},
        widths={"kind": 75, "name": 120, "down for": 85, "back in": 80},
        wrapped=("wait",),
        titles={"wait": "waiting for"},
    )


def downtime_by_cause(
    title: str, selector: str, labels: tuple[str, ...] = ("cause",), width: int = 12
) -> Table:
    """Return the table of the downtime of the selected accounts, summed by ``labels``."""
    lost = f"sum by ({', '.join(labels)}) (fusion_outage_lost_seconds{{{selector}}})"
    return Table(
        title,
        "Downtime since the launch, by cause (emulated seconds). 'fusion docs outages' explains "
        "each cause, and which key controls its length.",
        (Column(lost, "downtime", Unit.SECONDS, decimals=1, bar=True),),
        width=width,
        absent=_NO_DOWNTIME,
        labels=labels,
        order=("-downtime",),
    )


SERVICE_CAUSES = downtime_by_cause("Service downtime by cause", OF_SERVICES, ("name", "cause"))

_WAITING = f"fusion_outage_began_seconds{{{OF_VMS}}}"

WAITS_BY_CAUSE = Lines(
    "Waits by cause",
    "VMs that are down, by what they are waiting for. 'boot-needs' means waiting for other VMs.",
    (
        Query(
            f"count by (cause) ({_WAITING})"
            # Zeros let a graph return to its base.
            f" or 0 * count by (cause) (last_over_time({_WAITING}[$__range] @ end()))",
            "{{cause}}",
        ),
    ),
    Unit.NUMBER,
    stacked=True,
    absent="No VMs had to wait",
)
