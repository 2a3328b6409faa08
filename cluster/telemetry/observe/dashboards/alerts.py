"""Dashboard with the manual of alerts, to which alerts link: it needs no other server."""

from __future__ import annotations

from cluster.telemetry.observe import manual
from cluster.telemetry.observe.dashboard import Dashboard, PanelRow
from cluster.telemetry.observe.panels import Text
from cluster.telemetry.observe.variables import DATACENTER, KEPT_CLUSTERS

_SECTIONS = tuple(
    Text(name, each.text, width=8, height=5) for name, each in manual.SECTIONS.items()
)

ALERTS = Dashboard(
    "alerts",
    "Alerts",
    "Alert reference: what each alert means, and what to do.",
    (DATACENTER, KEPT_CLUSTERS),
    (PanelRow("Manual", _SECTIONS),),
)
