"""Dashboards and rules that lie in the chart's files reach Grafana's sidecar and Prometheus."""

from __future__ import annotations

import json
import re
import runpy
import shutil
import subprocess
from pathlib import Path
from typing import Any

import pytest
import yaml

from cluster.files.datacenter import load
from cluster.telemetry.observe.dashboards import ALL
from cluster.telemetry.observe.grafana import dashboard_json
from cluster.telemetry.observe.prometheus import alerts_yaml, recordings_yaml
from cluster.telemetry.observe.timing import Timing
from tests.helm.chart import (
    CHART,
    CUSTOM_DATACENTER,
    KEYS_GIVEN,
    NAMESPACE,
    RELEASE,
    ROOT,
    Manifest,
    Values,
    datacenter_text,
    helm,
    named,
    objects,
    rendered,
)
from tests.helm.kubernetes_api import api_server, installed
from tests.support.monitoring.grafana_queries import all_panels

DASHBOARD = {"title": "Hosts", "panels": [{"legendFormat": "{{host}}", "expr": 'a{b="$host"}'}]}
RULES = {
    "groups": [
        {
            "name": "hosts",
            "rules": [
                {
                    "alert": "ProcessDown",
                    "expr": 'up{job="fusion-@datacenter@"} == 0',
                    "annotations": {"summary": "{{ $labels.process }} is silent"},
                }
            ],
        }
    ]
}


@pytest.fixture(scope="module")
def chart(tmp_path_factory: pytest.TempPathFactory) -> Any:
    """The chart with one dashboard and one file of rules, whatever else it has."""
    folder = tmp_path_factory.mktemp("chart") / "fusion"
    shutil.copytree(CHART, folder)
    lay(folder / "files" / "dashboards" / "sample-hosts.json", json.dumps(DASHBOARD))
    lay(folder / "files" / "rules" / "sample.yaml", yaml.safe_dump(RULES))
    return helm.Chart.load(folder)


def lay(file: Path, text: str) -> None:
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_text(text, encoding="utf-8")


def rendered_from(chart: Any, values: Values) -> list[Manifest]:
    pages = chart.render({**KEYS_GIVEN, **values}, name=RELEASE, namespace=NAMESPACE)
    return objects(page for name, page in pages.items() if not name.endswith("NOTES.txt"))


def test_a_dashboard_is_a_config_map_with_the_sidecars_label(chart: Any) -> None:
    values = {"monitoring": {"dashboardLabels": {"grafana_dashboard": "1", "team": "chaos"}}}
    one = named(rendered_from(chart, values), "ConfigMap", f"{RELEASE}-dashboard-sample-hosts")
    labels = one["metadata"]["labels"]
    assert (labels["grafana_dashboard"], labels["team"]) == ("1", "chaos")
    assert json.loads(one["data"]["sample-hosts.json"]) == DASHBOARD


def test_rules_are_the_operators_where_it_is(chart: Any) -> None:
    values = {"monitoring": {"operator": True, "labels": {"release": "prometheus"}}}
    one = named(rendered_from(chart, values), "PrometheusRule", f"{RELEASE}-rules-sample")
    assert one["metadata"]["labels"]["release"] == "prometheus"
    assert one["spec"] == about(RELEASE)


@pytest.mark.skipif(
    shutil.which("promtool") is None,
    reason="no promtool on this machine; Debian: apt-get install prometheus",
)
def test_the_operators_rules_are_rules(tmp_path: Path) -> None:
    values = {**KEYS_GIVEN, "datacenter": CUSTOM_DATACENTER, "monitoring": {"operator": True}}
    rules = [one for one in rendered(values) if one["kind"] == "PrometheusRule"]
    assert {one["metadata"]["name"].rpartition("-")[2] for one in rules} == {"alerts", "recordings"}
    for one in rules:
        file = tmp_path / f"{one['metadata']['name']}.yaml"
        file.write_text(yaml.safe_dump(one["spec"]), encoding="utf-8")
    command = ["promtool", "check", "rules", *map(str, tmp_path.iterdir())]
    checked = subprocess.run(command, capture_output=True, text=True, check=False)
    assert checked.returncode == 0, checked.stdout + checked.stderr


def test_rules_are_a_file_otherwise(chart: Any) -> None:
    values = {"datacenter": {"datacenter": "dc-7", "hosts": [{"name": "h"}]}}
    one = named(rendered_from(chart, values), "ConfigMap", f"{RELEASE}-rules-sample")
    assert yaml.safe_load(one["data"]["sample.yaml"]) == about("dc-7")


def about(datacenter: str) -> Any:
    return json.loads(json.dumps(RULES).replace("@datacenter@", datacenter))


def test_without_monitoring_there_is_neither(chart: Any) -> None:
    manifests = rendered_from(chart, {"monitoring": {"enabled": False}})
    assert "sample" not in json.dumps(manifests)


def test_the_charts_files_are_as_the_generator_writes_them() -> None:
    generator = runpy.run_path(str(ROOT / "scripts" / "write_chart_files.py"))
    for path, text in generator["chart_files"]().items():
        stale = f"{path} is stale; run python scripts/write_chart_files.py"
        assert (CHART / "files" / path).read_text(encoding="utf-8") == text, stale


@pytest.mark.parametrize("operator", [True, False])
@pytest.mark.parametrize(
    ("interval", "seconds"),
    [("500ms", 1), ("5s", 5), ("15s", 15), ("90s", 90), ("1m", 60), ("10m", 600)],
)
def test_rates_are_taken_over_four_scrapes(interval: str, seconds: int, operator: bool) -> None:
    """Without the operator, Prometheus scrapes once a minute unless it is told otherwise."""
    scrape_s = seconds if operator else max(seconds, 60)
    step_s = 120 if scrape_s == 90 else scrape_s  # Grafana would write 90 s as "1m"
    monitoring = {"operator": operator, "interval": interval}
    manifests = rendered({**KEYS_GIVEN, "monitoring": monitoring})
    kind, rules = ("PrometheusRule", "spec") if operator else ("ConfigMap", "data")
    window_s = max(60, 4 * scrape_s)
    ranges = {f"{window_s}s1ms", f"{5 * window_s}s1ms", "1d1ms"}  # a day has the last known value
    for name in ("alerts", "recordings"):
        text = json.dumps(named(manifests, kind, f"{RELEASE}-rules-{name}")[rules])
        assert set(re.findall(r"\[([^][{}\"]+)\]", text.replace("[.]", ""))) == ranges
    pages = [one["data"] for one in manifests if "-dashboard-" in one["metadata"]["name"]]
    assert pages
    for page in pages:
        (dashboard,) = map(json.loads, page.values())
        steps = {one["interval"] for it in all_panels(dashboard) for one in it.get("targets", [])}
        assert steps == (set() if "fusion-alerts" in dashboard["uid"] else {f"{step_s}s"})
    assert "@" not in "".join(json.dumps(one) for one in manifests if "-rules-" in json.dumps(one))


DURATIONS = ["2", "2.5s", "500ms", "1m", "1m30s", "2 minutes and 5 secs", "1:30", "1m30", "90 s"]

#: Datacenter files whose times differ from the default, which is a heartbeat of 1 s and speed 1.
TIMES: dict[str, Values] = {
    **{f"heartbeat {text}": {"heartbeat": {"interval": text}} for text in DURATIONS},
    "heartbeat of a number": {"heartbeat": {"interval": 0.75, "misses": 7}},
    "platform": {"platform": "vSphere"},
    "platform with slow heartbeats": {"platform": "vsphere", "heartbeat": {"interval": "3s"}},
    "fast": {"speed": 3.5},
    "fast with slow heartbeats": {"speed": 2.5, "heartbeat": {"interval": "10s", "misses": 4}},
    "very fast": {"speed": 60, "heartbeat": {"interval": 60}},
    "very slow heartbeats": {"heartbeat": {"interval": "2m"}},
    "slow": {"speed": 0.3},
    "rare plans": {
        "speed": 7,
        "heartbeat": {"interval": "2s"},
        "clusters": [
            {"name": "a", "drs": {"interval": "1h"}},
            {"name": "b", "drs": True},
            {"name": "c", "drs": {"automation": "off", "interval": "30:00"}},
            {"name": "d"},
        ],
    },
    "frequent plans": {"clusters": [{"name": "a", "drs": {"interval": "1 min"}}]},
}


@pytest.mark.parametrize(
    ("times", "operator"),
    [
        *((times, True) for times in TIMES),
        # The operator changes the interval of scrapes, but not how the file is read.
        *((times, False) for times in ("fast", "very slow heartbeats", "rare plans")),
    ],
)
def test_rules_are_those_of_the_datacenter(times: str, operator: bool, tmp_path: Path) -> None:
    """The chart computes from the file what ``fusion observe write`` does."""
    given = {**CUSTOM_DATACENTER, **TIMES[times]}
    if clusters := given.get("clusters"):
        hosts = [{**CUSTOM_DATACENTER["hosts"][0], "name": f"{c['name']}-{{}}"} for c in clusters]
        given["hosts"] = [{**h, "cluster": c["name"]} for h, c in zip(hosts, clusters, strict=True)]
        given["vms"] = []
    monitoring = {"operator": operator, "interval": "30s", "dashboardSuffix": "none"}
    manifests = rendered({**KEYS_GIVEN, "datacenter": given, "monitoring": monitoring})
    file = tmp_path / "datacenter.yaml"
    file.write_text(datacenter_text(manifests), encoding="utf-8")
    timing = Timing.of(load(str(file)), 30.0 if operator else 60.0)
    for name, text in (("alerts", alerts_yaml), ("recordings", recordings_yaml)):
        kind = "PrometheusRule" if operator else "ConfigMap"
        one = named(manifests, kind, f"{RELEASE}-rules-{name}")
        found = [one["spec"]] if operator else objects([one["data"][f"{name}.yaml"]])
        assert found == objects([text("custom", timing)])


@pytest.mark.parametrize(
    "mistake",
    [
        {"heartbeat": "1s"},
        {"heartbeat": {"interval": "soon"}},
        {"heartbeat": {"interval": None}},
        {"speed": "fast"},
        {"speed": 0},
        {"clusters": "a"},
        {"clusters": ["a", {"name": "b", "drs": {"interval": []}}]},
    ],
    ids=str,
)
def test_mistakes_in_the_datacenter_file_are_left_to_the_launcher(mistake: Values) -> None:
    manifests = rendered({**KEYS_GIVEN, "datacenter": {**CUSTOM_DATACENTER, **mistake}})
    assert yaml.safe_load(datacenter_text(manifests)).items() >= mistake.items()


def test_the_charts_rules_are_of_its_own_datacenter() -> None:
    rendered = rendered_from(helm.Chart.load(CHART), {"datacenter": CUSTOM_DATACENTER})
    pages = "".join(json.dumps(one) for one in rendered)
    assert "@datacenter@" not in pages
    assert "fusion-custom-alerts" in pages


def dashboards_of(manifests: list[Manifest]) -> dict[str, Any]:
    """Return the dashboards of a release by the names of their files."""
    pages = [one["data"] for one in manifests if "-dashboard-" in one["metadata"]["name"]]
    return {name: json.loads(text) for page in pages for name, text in page.items()}


def test_two_releases_share_no_file_identifier_or_title_and_link_to_their_own() -> None:
    taken = []
    for release in ("one", "other"):
        manifests = rendered(KEYS_GIVEN, release)
        found = dashboards_of(manifests)
        uids = {each["uid"] for each in found.values()}
        assert len(uids) == len(ALL)
        assert max(map(len, uids)) <= 40  # Grafana's limit
        (suffix,) = {uid.rpartition("-")[2] for uid in uids}
        linked = set(re.findall(r"/d/([^?]+)\?", json.dumps(manifests)))
        assert linked == uids | {f"fusion-${{__data.fields.dashboard}}-{suffix}"}
        taken.append({*found, *uids, *(each["title"] for each in found.values())})
    assert not taken[0] & taken[1]


def test_without_a_suffix_the_dashboards_are_those_of_any_datacenter() -> None:
    found = dashboards_of(rendered({**KEYS_GIVEN, "monitoring": {"dashboardSuffix": "none"}}))
    for dashboard in ALL:
        own = found[f"{dashboard.name}.json"]
        assert own["templating"]["list"][1].pop("current")["value"] == RELEASE
        assert own == json.loads(dashboard_json(dashboard, Timing.of(load("demo"), 60.0)))


def test_an_upgrade_keeps_the_addresses_of_dashboards() -> None:
    before = rendered({**KEYS_GIVEN, "monitoring": {"dashboardSuffix": "none"}})
    held = named(before, "ConfigMap", f"{RELEASE}-dashboard-datacenter")
    owner = {"name": RELEASE, "namespace": NAMESPACE}
    held["metadata"]["annotations"] = {f"meta.helm.sh/release-{k}": v for k, v in owner.items()}
    with api_server(held=[held]) as url:
        assert dashboards_of(installed(url, KEYS_GIVEN)) == dashboards_of(before)


def test_links_in_alerts_begin_with_the_address_of_grafana() -> None:
    monitoring = {"operator": True, "grafanaUrl": "https://grafana.example.org/"}
    manifests = rendered({**KEYS_GIVEN, "monitoring": monitoring})
    (group,) = named(manifests, "PrometheusRule", f"{RELEASE}-rules-alerts")["spec"]["groups"]
    for rule in group["rules"]:
        for link in ("dashboard_url", "runbook_url"):
            assert rule["annotations"][link].startswith("https://grafana.example.org/d/fusion-")
