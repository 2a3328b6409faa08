"""Provisioning of Grafana: the address of Prometheus, and the folder of the dashboards."""

from __future__ import annotations

import json
from pathlib import Path

import yaml

from cluster.telemetry.observe.dashboard import Dashboard
from cluster.telemetry.observe.dashboards import ALL
from cluster.telemetry.observe.timing import Timing
from fusion.spec import Datacenter

#: Identifier of the data source in dashboards that are shared.
DATASOURCE_UID = "fusion-prometheus"

#: Without a configuration file, Grafana reads that of the machine, which may be of another use.
CONFIGURATION = (
    "; Settings for the Grafana that fusion starts; environment variables override them.\n"
)


def datasource_yaml(prometheus_url: str, timing: Timing) -> str:
    """Return the provisioning file of the data source."""
    source = {
        "name": "Fusion",
        "uid": DATASOURCE_UID,
        "type": "prometheus",
        "access": "proxy",
        "url": prometheus_url,
        "isDefault": True,
        # Queries with many single hosts would exceed the length of an address.
        "jsonData": {"httpMethod": "POST", "timeInterval": timing.step},
    }
    return yaml.safe_dump({"apiVersion": 1, "datasources": [source]}, sort_keys=False)


def dashboards_yaml(folder: Path) -> str:
    """Return the provisioning file that makes Grafana load the dashboards in ``folder``."""
    provider = {
        "name": "Fusion",
        "folder": "Fusion",
        "type": "file",
        "allowUiUpdates": True,
        "options": {"path": str(folder).replace("$", "$$")},  # Grafana expands $NAME
    }
    return yaml.safe_dump({"apiVersion": 1, "providers": [provider]}, sort_keys=False)


def dashboard_json(
    dashboard: Dashboard, timing: Timing, datacenter: Datacenter | None = None
) -> str:
    """Return the file of ``dashboard`` for ``datacenter``, or for any.

    Grafana makes the window of a rate four times as long as the minimum step of its query. Without
    one it uses the interval of the data source, which may be that of another datacenter.
    """
    document = dashboard.document(datacenter, ALL)
    for outer in document["panels"]:
        for panel in (outer, *outer.get("panels", ())):
            for target in panel.get("targets", ()):
                target["interval"] = timing.step
    for annotation in document["annotations"]["list"]:
        annotation["step"] = timing.step  # a minute otherwise, which misses short faults
    return json.dumps(document, indent=2, ensure_ascii=False) + "\n"
