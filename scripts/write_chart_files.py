"""Write the dashboards and rules of the Helm chart into its files.

They are those of ``fusion observe write``, with placeholders that the chart replaces:
``@datacenter@`` by the name of its datacenter, ``@scrape@`` by the step of panels in seconds, and
the fields of ``RuleTimes`` by times that it computes from the datacenter file. ``@release@`` and
``@title@`` keep the dashboards of several releases apart; ``@grafana@`` is Grafana's address.
"""

from __future__ import annotations

import json
import re
import sys
from dataclasses import fields
from pathlib import Path
from typing import Any

import yaml

from cluster.files.datacenter import load, scenarios
from cluster.files.datacenter.reading.sources import read_source
from cluster.files.datacenter.schema.balancing_schema import Balancing
from cluster.files.datacenter.schema.schema import Heartbeat
from cluster.telemetry.observe.dashboards import ALL
from cluster.telemetry.observe.grafana import dashboard_json
from cluster.telemetry.observe.places import DASHBOARDS, RULES
from cluster.telemetry.observe.prometheus import alerts_yaml, recordings_yaml
from cluster.telemetry.observe.timing import RuleTimes, Timing
from cluster.telemetry.observe.variables import DATACENTER
from fusion.settings.platforms import NO_PLATFORM, PLATFORMS, default_of, default_s

FILES = Path(__file__).parent.parent / "helm" / "fusion" / "files"
PLACEHOLDER = "@datacenter@"


class ChartTiming(Timing):
    """Timing of any datacenter."""

    @property
    def step(self) -> str:
        return "@scrape@s"

    @property
    def texts(self) -> RuleTimes:
        return RuleTimes(*(f"@{each.name}@" for each in fields(RuleTimes)))


def of_release(text: str) -> str:
    """Return ``text`` with links that lead to the dashboards of the same release."""
    return re.sub(r"(/d/[^?]+)\?", r"\1@release@?", text)


def settings_of(scenario: str) -> dict[str, Any]:
    """Return the keys of a packaged scenario that the chart reads if that is a ``base``."""
    tree = yaml.safe_load(read_source(scenario).text)
    settings = _only(tree, "datacenter", "first_port", "platform", "speed", "heartbeat", "vrm")
    settings["storage"] = _only(tree.get("storage", {}), "standby")
    settings["clusters"] = [_only(each, "name", "drs") for each in tree.get("clusters", ())]
    return {key: value for key, value in settings.items() if value}


def _only(tree: dict[str, Any], *keys: str) -> dict[str, Any]:
    return {key: tree[key] for key in keys if key in tree}


def chart_files() -> dict[Path, str]:
    """Return the contents of the chart's files, by path."""
    timing = ChartTiming.of(load("demo"))
    defaults = {
        name: {
            "misses": default_of(name, "heartbeat.misses", Heartbeat.misses),
            "drs_interval": default_s(name, "clusters.drs.interval", Balancing.interval),
        }
        for name in (*PLATFORMS, NO_PLATFORM)
    }
    settings = yaml.safe_dump({it: settings_of(it) for it in scenarios()}, default_flow_style=None)
    texts = {
        Path("scenarios.yaml"): f"# Settings of the packaged scenarios; generated.\n{settings}",
        Path("platforms.yaml"): f"# Defaults of platforms; generated.\n{yaml.safe_dump(defaults)}",
        Path(RULES, "alerts.yaml"): of_release(alerts_yaml(PLACEHOLDER, timing, "@grafana@")),
        Path(RULES, "recordings.yaml"): recordings_yaml(PLACEHOLDER, timing),
    }
    for dashboard in ALL:
        document = json.loads(of_release(dashboard_json(dashboard, timing)))
        document["uid"] += "@release@"
        document["title"] += "@title@"
        for variable in document["templating"]["list"]:
            if variable["name"] == DATACENTER.name:
                variable.update(DATACENTER.document(PLACEHOLDER))
        text = json.dumps(document, indent=2, ensure_ascii=False)
        texts[Path(DASHBOARDS, f"{dashboard.name}.json")] = f"{text}\n"
    return texts


if __name__ == "__main__":
    for path, text in chart_files().items():
        (FILES / path).parent.mkdir(parents=True, exist_ok=True)
        (FILES / path).write_text(text, encoding="utf-8")
        print(FILES / path, file=sys.stderr)
