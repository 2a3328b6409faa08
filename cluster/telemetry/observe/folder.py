"""Folder with all files for Prometheus and Grafana:

prometheus.yml                              scrapes the datacenter, where it runs
rules/alerts.yaml, rules/recordings.yaml    rule files of Prometheus
alertmanager-example.yml                    groups these alerts, for a user's own Alertmanager
dashboards/*.json                           dashboards, for Grafana or its sidecar
grafana/provisioning/                       data source and dashboards, for the start of Grafana
grafana/grafana.ini                         replaces the Grafana settings of the machine
"""

from __future__ import annotations

from pathlib import Path

from cluster.telemetry.metrics.discovery import SCRAPE_S
from cluster.telemetry.observe.alertmanager import ALERTMANAGER_EXAMPLE
from cluster.telemetry.observe.dashboards import ALL
from cluster.telemetry.observe.grafana import (
    CONFIGURATION,
    dashboard_json,
    dashboards_yaml,
    datasource_yaml,
)
from cluster.telemetry.observe.places import (
    ALERTMANAGER_YML,
    DASHBOARDS,
    GRAFANA_INI,
    PROMETHEUS_YML,
    PROVISIONING,
    RULES,
)
from cluster.telemetry.observe.prometheus import alerts_yaml, recordings_yaml
from cluster.telemetry.observe.timing import Timing
from fusion.spec import Datacenter

#: Default address of Prometheus.
DEFAULT_PROMETHEUS_URL = "http://127.0.0.1:9090"


def write(
    folder: Path,
    datacenter: Datacenter,
    prometheus_url: str = DEFAULT_PROMETHEUS_URL,
    configuration: str | None = None,
    scrape_s: float = SCRAPE_S,
    *,
    steady: bool = False,
    grafana_url: str = "",
) -> list[Path]:
    """Write all files to a folder that no user writes to, and return them.

    ``configuration`` is that of Prometheus, where there is one, and ``scrape_s`` its scrape
    interval. Rules for ``steady`` time do not read their own results, so they can be backfilled.
    Links in alerts begin with ``grafana_url``.
    """
    contents = texts(
        folder, datacenter, prometheus_url, scrape_s, steady=steady, grafana_url=grafana_url
    )
    if configuration is not None:
        contents[PROMETHEUS_YML] = configuration
    return [_written(folder / name, text) for name, text in contents.items()]


def texts(
    folder: Path,
    datacenter: Datacenter,
    prometheus_url: str = DEFAULT_PROMETHEUS_URL,
    scrape_s: float = SCRAPE_S,
    *,
    steady: bool = False,
    grafana_url: str = "",
) -> dict[str, str]:
    """Return the files that ``write`` writes without a configuration, by their paths."""
    timing = Timing.of(datacenter, scrape_s, steady=steady)
    dashboards = folder.absolute() / DASHBOARDS
    contents = {
        **_rule_files(datacenter.name, timing, grafana_url),
        f"{PROVISIONING}/datasources/fusion.yaml": datasource_yaml(prometheus_url, timing),
        f"{PROVISIONING}/dashboards/fusion.yaml": dashboards_yaml(dashboards),
        GRAFANA_INI: CONFIGURATION,
        ALERTMANAGER_YML: ALERTMANAGER_EXAMPLE,
    }
    for dashboard in ALL:
        contents[f"{DASHBOARDS}/{dashboard.name}.json"] = dashboard_json(
            dashboard, timing, datacenter
        )
    return contents


def write_rules(folder: Path, datacenter: Datacenter, grafana_url: str) -> None:
    """Write only the rules, for a Prometheus of a launch or of ``fusion observe``."""
    for name, text in _rule_files(datacenter.name, Timing.of(datacenter), grafana_url).items():
        _written(folder / name, text)


def _rule_files(datacenter: str, timing: Timing, grafana_url: str) -> dict[str, str]:
    return {
        f"{RULES}/alerts.yaml": alerts_yaml(datacenter, timing, grafana_url),
        f"{RULES}/recordings.yaml": recordings_yaml(datacenter, timing),
    }


def _written(file: Path, text: str) -> Path:
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_text(text, encoding="utf-8")
    return file
