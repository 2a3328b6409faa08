"""Complete configuration and rule files for Prometheus."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

import yaml

from cluster.telemetry.metrics.discovery import REFRESH_S, SCRAPE_S
from cluster.telemetry.observe.alert_rules import alert_rules, condition_ages
from cluster.telemetry.observe.places import OWN_RULES, PROMETHEUS_YML, RULES
from cluster.telemetry.observe.recordings import recordings
from cluster.telemetry.observe.timing import Timing

#: Configuration of a Prometheus that only answers queries.
NO_SCRAPES = "{}\n"


def prometheus_yml(datacenter: str, discovery_url: str) -> str:
    """Return a configuration that scrapes all processes of ``datacenter``."""
    job: dict[str, Any] = {
        "job_name": f"fusion-{datacenter}",
        "http_sd_configs": [{"url": discovery_url, "refresh_interval": f"{REFRESH_S}s"}],
    }
    every = f"{SCRAPE_S}s"
    document = {
        "global": {
            "scrape_interval": every,
            "scrape_timeout": every,
            "evaluation_interval": every,
        },
        "rule_files": [f"{RULES}/*.yaml"],
        "scrape_configs": [job],
    }
    return (
        f"# Prometheus configuration of datacenter {datacenter}; start it with\n"
        "#   prometheus --config.file=prometheus.yml --web.listen-address=127.0.0.1:9090\n"
        f"{_yaml(document)}"
    )


def joined_yml(runs: Mapping[str, Path], sites: Path) -> str:
    """Return one configuration with the jobs of ``runs``, which are folders by datacenter.

    The built-in rules of each are in the folder of its name in ``sites``.
    """
    joined: dict[str, Any] = {"rule_files": [], "scrape_configs": []}
    for datacenter, folder in runs.items():
        own = yaml.safe_load((folder / PROMETHEUS_YML).read_bytes())
        jobs = own["scrape_configs"]
        joined["global"] = own["global"]
        joined["rule_files"].append(str(sites / datacenter / RULES / "*.yaml"))
        joined["rule_files"].append(str(folder / OWN_RULES))
        joined["scrape_configs"] += [it for it in jobs if it["job_name"] == f"fusion-{datacenter}"]
    return _yaml(joined)


def alerts_yaml(datacenter: str, timing: Timing, grafana_url: str = "") -> str:
    """Return the file of alert rules."""
    rules = alert_rules(datacenter, timing, grafana_url)
    return _rule_file(f"fusion-{datacenter}-alerts", rules)


def recordings_yaml(datacenter: str, timing: Timing) -> str:
    """Return the file of recording rules."""
    recorded = (*recordings(datacenter, timing), *condition_ages(datacenter, timing))
    rules = [recording.document() for recording in recorded]
    return _rule_file(f"fusion-{datacenter}-recordings", rules)


def _rule_file(group: str, rules: Sequence[dict[str, object]]) -> str:
    return _yaml({"groups": [{"name": group, "rules": rules}]})


def _yaml(document: object) -> str:
    return yaml.safe_dump(document, sort_keys=False, width=100, allow_unicode=True)
