"""Dashboards as Grafana takes them: by its own library's schema, and by what people need."""

from __future__ import annotations

import json
import re
from itertools import combinations
from pathlib import Path
from typing import Any

import pytest
import yaml
from grafana_foundation_sdk.cog import plugins
from grafana_foundation_sdk.cog.encoder import JSONEncoder
from grafana_foundation_sdk.models.dashboard import Dashboard as GrafanaDashboard

from cluster.files.datacenter import load
from cluster.telemetry.observe.dashboard import Annotation, Dashboard
from cluster.telemetry.observe.dashboards import ALL
from cluster.telemetry.observe.folder import write
from cluster.telemetry.observe.grafana import dashboard_json
from cluster.telemetry.observe.panels import Panel, States, Text, Unit
from cluster.telemetry.observe.timing import Timing
from tests.support.commands.cli_output import Fusion
from tests.support.monitoring.grafana_queries import all_panels

#: What the Prometheus plugin reads of an annotation beyond what all data sources have.
ANNOTATION_OF_PROMETHEUS = {"titleFormat", "textFormat"}

#: It is in the schema of Grafana 13, and not yet in that of the library.
NEWER = {"perPage"}

each_dashboard = pytest.mark.parametrize("dashboard", ALL, ids=lambda one: one.name)


def documents(dashboard: Dashboard) -> list[dict[str, Any]]:
    """Return the panels of ``dashboard`` as they are written."""
    return [panel for panel in all_panels(dashboard.document()) if panel["type"] != "row"]


def missing(written: Any, taken: Any, place: str = "") -> list[str]:
    """Return the places of ``written`` whose values ``taken`` has not or has otherwise."""
    if isinstance(written, dict) and isinstance(taken, dict):
        return [
            found
            for key, value in written.items()
            for found in missing(value, taken.get(key), f"{place}.{key}")
        ]
    if isinstance(written, list) and isinstance(taken, list) and len(written) == len(taken):
        return [
            found
            for number, (ours, theirs) in enumerate(zip(written, taken, strict=True))
            for found in missing(ours, theirs, f"{place}[{number}]")
        ]
    return [] if written == taken else [place]


@each_dashboard
def test_grafanas_own_schema_knows_all_that_is_written(dashboard: Dashboard) -> None:
    plugins.register_default_plugins()  # what panels of each kind may have
    written = dashboard.document(load("tour"), ALL)
    taken = json.loads(JSONEncoder().encode(GrafanaDashboard.from_json(written)))
    unknown = {place.rpartition(".")[2] for place in missing(written, taken)}
    assert unknown <= ANNOTATION_OF_PROMETHEUS | NEWER


def test_grafanas_own_schema_knows_the_least_step() -> None:
    written = json.loads(dashboard_json(ALL[0], Timing.of(load("demo"))))
    taken = json.loads(JSONEncoder().encode(GrafanaDashboard.from_json(written)))
    assert not [place for place in missing(written, taken) if place.endswith(".interval")]


@each_dashboard
@pytest.mark.parametrize("scenario", ["demo", "tour"])
def test_panels_lie_side_by_side_in_the_grid(dashboard: Dashboard, scenario: str) -> None:
    places = [panel["gridPos"] for panel in dashboard.document(load(scenario))["panels"]]
    for place in places:
        assert place["x"] + place["w"] <= 24
    for one, other in combinations(places, 2):
        apart = (
            one["x"] + one["w"] <= other["x"]
            or other["x"] + other["w"] <= one["x"]
            or one["y"] + one["h"] <= other["y"]
            or other["y"] + other["h"] <= one["y"]
        )
        assert apart, (one, other)


@each_dashboard
def test_every_panel_says_what_it_shows_in_which_unit(dashboard: Dashboard) -> None:
    found = documents(dashboard)
    assert len({panel["title"] for panel in found}) == len(found)
    for panel in found:
        assert panel["description"].endswith("."), panel["title"]
        assert len(panel["description"].split()) >= 4, panel["title"]
        assert panel["fieldConfig"]["defaults"]["unit"], panel["title"]
        assert panel["targets"] or panel["type"] == "text", panel["title"]


@each_dashboard
def test_states_alone_go_without_a_unit(dashboard: Dashboard) -> None:
    for panel in dashboard.panels():
        assert (panel.unit is Unit.STATE) == isinstance(panel, States | Text), panel.title


@each_dashboard
def test_queries_refer_to_variables_that_the_dashboard_has(dashboard: Dashboard) -> None:
    known = {variable.name for variable in dashboard.variables}
    for expression in expressions(dashboard):
        used = set(re.findall(r"\$(\w+)", expression)) - {
            "__rate_interval",
            "__range",
            "__interval",
        }
        assert used <= known, expression
        assert "$datacenter" in expression, expression


def expressions(dashboard: Dashboard) -> list[str]:
    asked: list[Panel | Annotation] = [*dashboard.panels(), *dashboard.annotations]
    return [
        expression
        for each in asked
        for expression in (
            [each.expression]
            if isinstance(each, Annotation)
            else [query.expression for query in each.queries]
        )
    ]


@each_dashboard
def test_variables_depend_on_those_before_them(dashboard: Dashboard) -> None:
    seen: set[str] = set()
    for variable in dashboard.variables:
        assert set(re.findall(r"\$(\w+)", variable.query)) <= seen
        seen.add(variable.name)


@each_dashboard
def test_a_selection_of_clusters_acts_or_the_panel_says_that_it_does_not(dashboard) -> None:
    document = dashboard.document(load("everything"), ALL)
    selector = next(it for it in document["templating"]["list"] if it["name"] == "cluster")
    assert ("hide" in selector) == (dashboard.name in ("storage", "alerts"))
    assert all("${cluster:queryparam}" in link["url"] for link in document["links"])
    for panel in () if "hide" in selector else all_panels(document):
        if panel["type"] == "row":
            heading = panel["title"]
            continue
        is_selective = re.search(r"\$(cluster|host|vm)", str(panel["targets"]))
        assert bool(is_selective) != (
            "all clusters" in heading or "Covers all clusters." in panel["description"]
        ), panel["title"]


@each_dashboard
def test_no_subquery_has_an_instant_within_it(dashboard) -> None:
    for panel in all_panels(dashboard.document(load("everything"), ALL)):
        for target in panel.get("targets", ()):
            for ranked in re.findall(r"_over_time\(\((.*)\)\[\$__range:", target["expr"], re.S):
                assert "@" not in ranked, panel["title"]


def test_only_accounts_explain_outages() -> None:
    asked = " ".join(each for dashboard in ALL for each in expressions(dashboard))
    assert "fusion_outage_lost_seconds" in asked
    assert not re.search("failover_phase|open_waits", asked)


def test_the_dashboards_are_there_and_told_apart() -> None:
    names = "datacenter host vm migrations balancing availability storage network alerts"
    assert [dashboard.name for dashboard in ALL] == names.split()
    released = [f"fusion-{name}" for name in names.split()]
    assert [dashboard.document()["uid"] for dashboard in ALL] == released


def test_availability_is_marked_with_faults() -> None:
    availability = next(dashboard for dashboard in ALL if dashboard.name == "availability")
    names = [each.name for each in availability.annotations]
    assert names == [
        *(
            "Experiment",
            "Fault",
            "Host failure",
            "VRM restarted",
            "Takeover",
            "Time",
            "VM restarted",
        )
    ]


@each_dashboard
def test_only_faults_are_marked_at_first_and_all_marks_have_a_switch(dashboard: Dashboard) -> None:
    marks = dashboard.document()["annotations"]["list"]
    enabled = [each["name"] for each in marks if each["enable"]]
    assert enabled == ([] if dashboard.name == "alerts" else ["Fault"])
    assert not any(each.get("hide") for each in marks)


def test_the_folder_is_one_that_grafana_starts_on(tmp_path: Path) -> None:
    write(tmp_path, load("demo"), "http://127.0.0.1:1234")
    provisioning = tmp_path / "grafana" / "provisioning"
    (source,) = yaml.safe_load((provisioning / "datasources" / "fusion.yaml").read_text())[
        "datasources"
    ]
    assert (source["type"], source["url"]) == ("prometheus", "http://127.0.0.1:1234")
    (provider,) = yaml.safe_load((provisioning / "dashboards" / "fusion.yaml").read_text())[
        "providers"
    ]
    shown = Path(provider["options"]["path"])
    uids = {json.loads(file.read_text())["uid"] for file in shown.glob("*.json")}
    assert uids == {dashboard.document()["uid"] for dashboard in ALL}


def test_observe_write_names_the_files(tmp_path: Path, fusion: Fusion) -> None:
    said = fusion("observe", "write", str(tmp_path / "out"), "migration", "--json")
    assert said.code == 0
    assert said.document["datacenter"] == "migration"
    files = {Path(file) for file in said.document["files"]}
    assert files == {file for file in (tmp_path / "out").rglob("[!.]*") if file.is_file()}
    alerts = (tmp_path / "out" / "rules" / "alerts.yaml").read_text()
    assert 'datacenter="migration"' in alerts


@pytest.mark.parametrize(
    ("options", "window", "step"),
    [
        pytest.param([], "240s", "60s", id="as Prometheus does by default"),
        pytest.param(["--scrape-interval", "15s"], "60s", "15s", id="as its example does"),
        pytest.param(["--scrape-interval", "90s"], "360s", "120s", id="not in one unit"),
        pytest.param(["--scrape-interval", "5m"], "1200s", "300s", id="seldom"),
    ],
)
def test_observe_write_takes_rates_over_four_scrapes(
    tmp_path: Path, fusion: Fusion, options: list[str], window: str, step: str
) -> None:
    assert fusion("observe", "write", str(tmp_path), *options).code == 0
    for file in (tmp_path / "rules").glob("*.yaml"):
        long_window, last_known = f"{5 * int(window[:-1])}s", "1d1ms"
        # No window starts on a sample, which only Prometheus 2 would include.
        expected = {f"{window}1ms", f"{long_window}1ms", last_known}
        assert set(re.findall(r"\[(\w+)\]", file.read_text())) == expected
    (source,) = (tmp_path / "grafana" / "provisioning" / "datasources").glob("*.y*ml")
    assert f"timeInterval: {step}" in source.read_text()
    for file in (tmp_path / "dashboards").glob("*.json"):
        document = json.loads(file.read_text())
        steps = {one["interval"] for it in all_panels(document) for one in it.get("targets", [])}
        steps |= {one["step"] for one in document["annotations"]["list"]}
        assert steps == (set() if file.stem == "alerts" else {step})


@pytest.mark.parametrize("interval", ["0", "often", "0.1ms"])
def test_observe_write_refuses_what_is_no_interval(
    tmp_path: Path, fusion: Fusion, interval: str
) -> None:
    said = fusion("observe", "write", str(tmp_path / "out"), "--scrape-interval", interval)
    assert said.code == 2
    assert "--scrape-interval" in said.err
    assert not (tmp_path / "out").exists()


def test_observe_write_refuses_what_is_no_datacenter(tmp_path: Path, fusion: Fusion) -> None:
    said = fusion("observe", "write", str(tmp_path / "out"), "nowhere.yaml")
    assert said.code == 2
    assert "nowhere.yaml" in said.err
    assert not (tmp_path / "out").exists()
