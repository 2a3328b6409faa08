"""An observed datacenter: a fault raises alerts, and every panel has data."""

from __future__ import annotations

import asyncio
import json
import math
import re
import shutil
import signal
import time
import urllib.parse
import urllib.request
from collections import Counter, defaultdict
from collections.abc import Iterator
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

import pytest

from cluster.cli.main import run
from cluster.files.datacenter import load
from cluster.live.launch.raised_alerts import raised_alerts
from cluster.live.run.experiment_registry import ExperimentRegistry
from cluster.live.run.observer_record import observers_of
from cluster.live.run.processes import alive, identify
from cluster.live.run.run_state import find
from cluster.telemetry.observe.alert_rules import condition_ages
from cluster.telemetry.observe.alerts import alerts
from cluster.telemetry.observe.dashboard import Dashboard
from cluster.telemetry.observe.dashboards import ALL
from cluster.telemetry.observe.recordings import recordings
from cluster.telemetry.observe.timing import Timing
from tests.browser import browser
from tests.browser.browser import needs_chromium
from tests.support.launches import shared_ray
from tests.support.launches.live_launch import (
    Launched,
    assert_nothing_is_left,
    becomes,
    brought_up,
    eventually,
    ports_of,
)
from tests.support.monitoring.grafana_queries import OpenDashboard, all_panels
from tests.support.monitoring.observe_command import observing, path_with_grafana, programs_in
from tests.support.monitoring.prometheus_api import PrometheusApi

pytestmark = [
    pytest.mark.live,
    pytest.mark.both_worlds,
    pytest.mark.timeout(600),  # alerts take a while to fire and to end
    pytest.mark.prometheus,
    pytest.mark.skipif(
        shutil.which("prometheus") is None,
        reason="no prometheus on this machine; Debian: apt-get install prometheus",
    ),
]

#: The guest of "big" takes half a minute to migrate, so that a scrape sees the migration.
DATACENTER = """\
datacenter: watched
heartbeat: {interval: 1s, misses: 5}
tick: 500ms
storage: {lease: 6s, renewal: 2s}
clusters:
  - {name: default, drs: {automation: manual, interval: 10s}, memory_overcommit: true}
hosts:
  - {name: "cna-{:02d}", count: 3, rack: r1, cores: 8, mhz: 2600, memory: 32GiB, numa_nodes: 2, gpus: {model: a40, shared: 1}, migration_network: 1Gbit/s, power: [100, 110, 120, 130, 140, 150, 160, 170, 180, 190, 200]}
vms:
  - {name: "web-{:02d}", count: 3, vcpus: 1, mhz: 2000, memory: 512MiB, boot: 1s, cpu: {limit: 1500MHz, reservation: 200MHz}}
  - {name: big, vcpus: 1, mhz: 2000, memory: 4GiB, memory_profile: database, boot: 1s, disk: {iops: 50}, gpu: a40, gpu_shared: true}
  - {name: kept, vcpus: 1, mhz: 500, memory: 256MiB, boot: 1s, fault_tolerance: {interval: 100ms, timeout: 1s}}
networks:
  port_groups: [{name: office, vlan: 10}]
clients:
  - {vms: all, every: 500ms, time_limit: 1s}
services:
  - {name: shop, needs: [{any: "web-*"}]}
"""  # noqa: E501 - as people write it

#: Metrics of standbys, sites and shared volumes, and a datacenter that has them.
OF_DOUBLED = re.compile(r"fusion_(node|site|guest_cluster|array_reservation)_")
DOUBLED = """\
datacenter: doubled
heartbeat: {interval: 1s, misses: 10}
vrm: {standby: true}
hosts_per_process: 2
hosts:
  - {name: "cna-{:02d}", count: 2, cores: 8, mhz: 2600, memory: 32GiB}
vms:
  - {name: "db-{}", count: 2, vcpus: 1, mhz: 2000, memory: 512MiB, boot: 1s}
  - {name: web, vcpus: 1, mhz: 2000, memory: 512MiB, boot: 1s}
guest_clusters: [{name: orders, vms: "db-{}", volume: {size: 10GiB}}]
second_site: {name: spare}
site_groups: [{name: shop, vms: web, every: 10s}]
"""

#: Metrics that ``test_program_views.py`` looks for.
OF_PROGRAMS = re.compile(r"fusion_(program|probe)_")

#: Panels that are empty at the end of the story, as they should be.
CALM = {
    "Alerts",
    "Volume moves",
    "Down now",
    "Current copy age",
    "Service downtime by cause",
}

#: Panels that must stay empty here: the datacenter has no pool, no quorum and no VRM in a VM.
#: ``tests/cluster/tools/observe/test_panels.py`` fills them.
ABSENT = {
    "availability": {"Management and quorum"},
    "storage": {"Condition", "Missing hosts", "Rebuild", "Witness", "Copy age"},
}

PROCESSES = {"vrm", "san-1", "gateway", "launcher", "cna-01", "cna-02", "cna-03"}


@dataclass(frozen=True, slots=True)
class Story:
    """Course of the test: a migration, then the death of a host, and its return."""

    up: Launched
    prometheus: PrometheusApi
    began_s: float
    lost: str
    #: States of the alert about the lost host, in their order.
    alarm: tuple[str, ...]


@pytest.fixture(scope="module")
def up(tmp_path_factory: pytest.TempPathFactory, launch_world: str) -> Iterator[Launched]:
    folder = tmp_path_factory.mktemp("watched")
    file = folder / "watched.yaml"
    file.write_text(DATACENTER, encoding="utf-8")
    with brought_up(folder, str(file), "--observe", PATH=path_with_grafana(folder)) as launched:
        yield launched


@pytest.fixture(scope="module")
def story(up: Launched) -> Story:
    prometheus = PrometheusApi(up.state.observers["prometheus"])
    healthy = dict.fromkeys(PROCESSES, "up")
    eventually("all is scraped", lambda: prometheus.health() == healthy, every_s=0.5)
    began_s = time.time()
    refuse_clients(up, prometheus, "web-03")
    up.told("chaos", "inject", "guest_crash", "web-01")
    host_of = {vm["name"]: vm["host"] for vm in up.told("vm", "list")["vms"]}
    others = sorted({"cna-01", "cna-02", "cna-03"} - {host_of["big"]})
    migrate(up, prometheus, "big", others[0])
    lost = next(host for name, host in host_of.items() if host != others[0] and name != "big")
    with ExperimentRegistry(Path(up.state.folder)).running("told-of"):
        alarm = lose_and_return(up, prometheus, lost)
    return Story(up, prometheus, began_s, lost, alarm)


def refuse_clients(up: Launched, prometheus: PrometheusApi, vm: str) -> None:
    """Close the port of ``vm`` until Prometheus has seen the count of refused requests grow.

    One sample is not enough: it may be the first of a panel's range, and then shows no increase.
    """
    refused = 'changes(fusion_port_refused_requests_total{reason="port-down"}[1m]) > 1'
    up.told("net", "port", "down", vm)
    eventually(
        "Prometheus sees refused requests",
        lambda: prometheus.series(refused),
        within_s=60.0,
        every_s=0.5,
    )
    up.told("net", "port", "up", vm)


def migrate(up: Launched, prometheus: PrometheusApi, vm: str, destination: str) -> None:
    """Migrate ``vm`` as slowly as possible, until Prometheus has seen the migration."""
    up.told("vm", "migrate", vm, "--to", destination, "--compression", "none", "--no-wait")
    eventually(
        "Prometheus sees pages go",
        lambda: prometheus.series("fusion_vrm_migration_rate_bytes_per_second > 0"),
        within_s=60.0,
        every_s=0.5,
    )
    eventually(
        "Prometheus sees that it has moved",
        lambda: prometheus.series(
            'fusion_migration_duration_seconds_count{outcome="moved"} > 0'
            ' and on (datacenter) fusion_vrm_migrations_total{outcome="moved"} > 0'
        ),
        within_s=120.0,
        every_s=0.5,
    )


def lose_and_return(up: Launched, prometheus: PrometheusApi, host: str) -> tuple[str, ...]:
    """Kill ``host``, switch it on again once its VMs run elsewhere; return the alert's states."""
    seen: list[str] = []

    def is_now(state: str) -> bool:
        for each in prometheus.states_of("FusionHostDown", host=host) or {"quiet"}:
            if seen[-1:] != [each]:
                seen.append(each)
        return seen[-1] == state

    assert is_now("quiet")
    up.kill(host)
    eventually("the alarm fires", lambda: is_now("firing"), within_s=90.0)
    eventually(
        "restarted VMs are told of",
        lambda: prometheus.states_of("FusionVmRestarted") == {"firing"},
        within_s=90.0,
    )
    up.told("host", "on", host)
    eventually("the alarm ends", lambda: is_now("quiet"), within_s=90.0)
    return tuple(seen)


def test_the_alarm_of_a_lost_host_is_pending_then_fires_and_is_resolved(story: Story) -> None:
    assert story.alarm == ("quiet", "pending", "firing", "quiet")
    over = {"start": story.began_s, "end": time.time(), "step": 5.0}
    firing = 'ALERTS{alertname="FusionHostDown", alertstate="firing"}'
    assert story.prometheus.numbers(f'{firing[:-1]}, host="{story.lost}"}}', **over) > 0
    assert story.prometheus.numbers(f'{firing[:-1]}, host!="{story.lost}"}}', **over) == 0


def test_reports_are_told_when_alarms_were_raised(story: Story) -> None:
    told = raised_alerts(story.prometheus.url, "watched", story.began_s, time.time())
    found = {(each.name, each.of): each for each in asyncio.run(told)}
    down = found["FusionHostDown", story.lost]
    assert down.firing_at is not None
    assert story.began_s < down.active_at < down.firing_at < time.time()
    assert down.severity == "critical"
    assert found["FusionExperimentRunning", "told-of"].firing_at is not None
    assert found["FusionProcessDown", story.lost].firing_at is not None


def test_every_rule_is_evaluated_without_an_error(story: Story) -> None:
    groups = story.prometheus.ask("rules")["groups"]
    rules = [rule for group in groups for rule in group["rules"]]
    timing = Timing.of(load("demo"))
    written = (alerts, recordings, condition_ages)
    assert len(rules) == sum(len(each("watched", timing)) for each in written)
    assert {rule["name"]: rule["health"] for rule in rules if rule["health"] != "ok"} == {}


def selections(story: Story, name: str) -> list[OpenDashboard]:
    return opened(story.prometheus, Path(story.up.state.folder), name, story.began_s)


def opened(
    prometheus: PrometheusApi, folder: Path, name: str, since_s: float
) -> list[OpenDashboard]:
    """Return a dashboard of the run in ``folder``, for each host or VM that it can show."""
    document = json.loads((folder / "dashboards" / f"{name}.json").read_bytes())
    shown = OpenDashboard(prometheus, document, since_s, time.time())
    variable = document["templating"]["list"][-1]
    if variable["multi"]:
        return [shown]
    options = shown.options(variable["name"])
    assert options
    return [replace(shown, chosen={variable["name"]: [option]}) for option in options]


def queries_of(shown: OpenDashboard) -> list[tuple[dict[str, Any], dict[str, Any]]]:
    panels = all_panels(shown.document)
    return [(panel, target) for panel in panels for target in panel.get("targets", ())]


def has_numbers(series: list[dict[str, Any]]) -> bool:
    return any(math.isfinite(float(text)) for each in series for _, text in each["values"])


@pytest.mark.parametrize("dashboard", ALL, ids=lambda one: one.name)
def test_every_query_of_every_panel_has_something_to_show(
    story: Story, dashboard: Dashboard
) -> None:
    shown = selections(story, dashboard.name)
    queries = queries_of(shown[0])
    empty = [
        f"{panel['title']}: {target['expr']}"
        for panel, target in queries
        if not OF_DOUBLED.search(target["expr"])
        and not OF_PROGRAMS.search(target["expr"])
        and not any(has_numbers(each.series(panel, target)) for each in shown)
        and not (target["instant"] and panel["title"] in CALM)
    ]
    absent = ABSENT.get(dashboard.name, ())
    assert empty == [
        f"{panel['title']}: {target['expr']}"
        for panel, target in queries
        if panel["title"] in absent
    ]


@pytest.mark.parametrize("dashboard", ALL, ids=lambda one: one.name)
def test_faults_are_marked(story: Story, dashboard: Dashboard) -> None:
    marked = {
        each.name
        for each in dashboard.annotations
        for shown in selections(story, dashboard.name)
        if shown.marks(each.name)
    }
    befell = {"Experiment", "Fault", "Host failure", "VM restarted", "Migration"}
    # Time is slow if the machine is busy.
    assert marked - {"Time"} == {each.name for each in dashboard.annotations} & befell


def test_the_first_screen_leads_from_a_fault_to_its_vm(story: Story) -> None:
    (shown,) = selections(story, "datacenter")
    (row,) = shown.rows("Injected faults")
    way = {"dashboard": "vm", "variable": "vm", "selected": "web-01"}
    assert row.items() >= {"kind": "guest_crash", "target": "web-01", **way}.items()


@needs_chromium
def test_the_console_links_to_the_dashboards_of_what_is_chosen(
    up: Launched, tmp_path: Path
) -> None:
    with browser.begun(tmp_path) as page:
        page.open(up.state.console_url, "map?host=cna-01&vm=big")
        page.shows("big dashboard", "aside")
        links = page.value("[...document.querySelectorAll('aside a')].map((it) => it.href)")
    assert sorted(links) == [
        f"{up.state.observers['grafana']}/d/fusion-{kind}?var-datacenter=watched&var-{kind}={name}"
        for kind, name in (("host", "cna-01"), ("vm", "big"))
    ]


def test_grafana_is_started_on_what_was_written(up: Launched) -> None:
    with urllib.request.urlopen(up.state.observers["grafana"], timeout=30) as answer:
        told: dict[str, Any] = json.load(answer)
    assert told["arguments"][:2] == ["server", "--homepath"]
    assert Path(told["arguments"][told["arguments"].index("--config") + 1]).is_file()
    provisioning = Path(told["settings"]["GF_PATHS_PROVISIONING"])
    source = (provisioning / "datasources" / "fusion.yaml").read_text()
    assert up.state.observers["prometheus"] in source
    assert Path(told["settings"]["GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH"]).exists()


def test_both_listen_on_loopback_alone(up: Launched) -> None:
    observers = [one for one in up.state.processes if one.what in ("prometheus", "grafana")]
    assert len(observers) == 2
    listening = ports_of(observers)
    assert sorted(f"http://{each}" for each in listening) == sorted(up.state.observers.values())


def test_they_end_with_the_datacenter(up: Launched) -> None:
    last, clock = up.state, "fusion_vrm_clock_seconds"
    eventually("a scrape", lambda: PrometheusApi(last.observers["prometheus"]).series(clock))
    watchers = [identify(up.pid_of(name), name) for name in ("prometheus", "grafana")]
    assert up.stop(signal.SIGINT) == 0
    assert [one.what for one in watchers if alive(one)] == []
    assert_nothing_is_left(up, last)
    with observing(up.home) as command:
        told = command.document
        afterwards = PrometheusApi(told["prometheus_url"])
        assert afterwards.numbers(
            clock, start=told["from_ms"] / 1e3, end=told["to_ms"] / 1e3, step=1
        )
        assert afterwards.health() == {}
        assert command.end(signal.SIGINT)[0] == 0
    assert programs_in(up.home) == []


def test_panels_of_standbys_and_sites_have_data_and_all_survive_a_takeover(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, launch_world: str
) -> None:
    for name, value in {**shared_ray.variables(), "FUSION_HOME": str(tmp_path / "home")}.items():
        monkeypatch.setenv(name, value)
    (tmp_path / "doubled.yaml").write_text(DOUBLED, encoding="utf-8")
    try:
        options = ["--detach", "--observe", "--world", launch_world]
        assert run(["up", str(tmp_path / "doubled.yaml"), *options]) == 0
        prometheus = PrometheusApi(find("doubled").observers["prometheus"])
        folder = Path(find("doubled").folder)
        becomes(lambda: doubled_without_data(prometheus, folder), [], 120.0)
        assert find("spare").observers == {}
        assert observers_of(find("spare"))["prometheus"] == prometheus.url
        becomes(lambda: len(prometheus.series("fusion_site_peer_up == 1")), 2)
        began_s = time.time() - 10
        assert run(["vm", "migrate", "db-1", "-d", "doubled"]) == 0
        assert run(["chaos", "inject", "vrm_node_crash", "vrm-1", "-d", "doubled"]) == 0
        rates = 'count(deriv(fusion_vrm_clock_seconds{datacenter="doubled"}[5m])) > 1'
        eventually("both nodes were scraped", lambda: prometheus.series(rates), 120.0, 0.5)
        assert ambiguous(prometheus, folder, began_s) == []
    finally:
        run(["down", "--if-running"])


def doubled_without_data(prometheus: PrometheusApi, folder: Path) -> list[str]:
    """Return the queries about standbys, sites and shared volumes that show nothing."""
    has_data = {}
    for dashboard in ALL:
        if dashboard.name in ("host", "vm"):
            continue  # their menus are empty before the first scrape
        (shown,) = opened(prometheus, folder, dashboard.name, time.time() - 60)
        for panel, target in queries_of(shown):
            if OF_DOUBLED.search(target["expr"]):
                has_data[target["expr"]] = has_numbers(shown.series(panel, target))
    assert has_data
    return [query for query, is_filled in has_data.items() if not is_filled]


def ambiguous(prometheus: PrometheusApi, folder: Path, since_s: float) -> list[str]:
    """Return the panels in which two series have one name; no query may fail."""
    found = []
    for dashboard in ALL:
        for shown in opened(prometheus, folder, dashboard.name, since_s):
            names: Counter[tuple[str, str]] = Counter()
            for panel, target in queries_of(shown):
                for series in shown.series(panel, target):
                    if legend := target["legendFormat"]:
                        fields = defaultdict(str, series["metric"])
                        names[panel["title"], legend.format().format_map(fields)] += 1
            found += [f"{title}: {name}" for (title, name), count in names.items() if count > 1]
    return found
