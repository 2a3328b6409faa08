"""Rules for the JSON of dashboards that Grafana draws truly, and in which links lead somewhere."""

from __future__ import annotations

import json
import re
from functools import cache
from pathlib import Path
from typing import Any

import pytest
import yaml

from cluster.files.datacenter import load
from cluster.telemetry.observe import manual
from cluster.telemetry.observe.alerts import alerts
from cluster.telemetry.observe.dashboards import ALL
from cluster.telemetry.observe.grafana import dashboard_json
from cluster.telemetry.observe.host_states import HOST_COLOURS
from cluster.telemetry.observe.prometheus import alerts_yaml
from cluster.telemetry.observe.timing import Timing
from cluster.telemetry.observe.vm_states import REQUEST_OUTCOME_COLOURS, VM_COLOURS
from fusion.hosts.states import HostState
from fusion.vms.guest.client_log import RequestOutcome
from fusion.vms.states import VmState
from tests.support.monitoring.grafana_queries import all_panels

ROOT = Path(__file__).parents[4]
TIMING = Timing(heartbeat_s=1.0, misses=3, speed=1.0)
Json = dict[str, Any]

#: Grid rows of 38 pixels in a window of 900, below 200 for Grafana's header, menus and links.
FIRST_SCREEN_ROWS = 18


@cache
def written(scenario: str = "") -> dict[str, Json]:
    """Return the dashboards of a scenario, or those of any datacenter, by their names."""
    datacenter = load(scenario) if scenario else None
    return {each.name: json.loads(dashboard_json(each, TIMING, datacenter)) for each in ALL}


def panels(kind: str = "") -> list[Json]:
    found = [panel for document in written().values() for panel in all_panels(document)]
    return [panel for panel in found if panel["type"] == kind or not kind]


def titled(dashboard: str, title: str) -> Json:
    return next(it for it in all_panels(written()[dashboard]) if it["title"] == title)


def first_screen(document: Json) -> dict[str, Json]:
    """Return the panels that are whole without scrolling, by their titles."""
    return {
        panel["title"]: panel
        for panel in document["panels"]
        if panel["type"] != "row"
        and panel["gridPos"]["y"] + panel["gridPos"]["h"] <= FIRST_SCREEN_ROWS
    }


def settings(panel: Json, name: str) -> Json:
    """Return what a panel sets for one series or column."""
    rules = [it for it in panel["fieldConfig"]["overrides"] if it["matcher"]["options"] == name]
    return {each["id"]: each["value"] for rule in rules for each in rule["properties"]}


def test_timelines_take_their_colours_from_states_and_not_from_thresholds() -> None:
    for panel in panels("state-timeline"):
        defaults = panel["fieldConfig"]["defaults"]
        assert defaults["color"]["mode"] == "fixed", panel["title"]
        assert len(defaults["mappings"][0]["options"]) > 1, panel["title"]


def test_heat_maps_have_fewer_points_than_half_their_width_in_a_narrow_window() -> None:
    for panel in panels("status-history"):
        assert panel["maxDataPoints"] < 1000 * panel["gridPos"]["w"] / 24 / 2 / 2, panel["title"]


def test_legends_are_below_and_have_the_present_and_room_for_eight_hosts() -> None:
    for panel in panels("timeseries"):
        legend, place = panel["options"]["legend"], panel["gridPos"]
        assert (legend["placement"], legend["displayMode"]) == ("bottom", "list"), panel["title"]
        assert legend["calcs"] == ["last"], panel["title"]
        has_few_series = not any("{{" in it["legendFormat"] for it in panel["targets"])
        if not has_few_series:
            assert place["w"] * place["h"] >= 12 * 8, panel["title"]
    assert titled("datacenter", "Host states")["options"]["perPage"] >= 8


@pytest.mark.parametrize(
    ("dashboard", "title", "good", "bad"),
    [
        ("datacenter", "Hosts by state", "normal", "dead"),
        ("datacenter", "VMs by state", "running", "unknown"),
        ("availability", "Requests by outcome", "answered", "unavailable"),
        ("vm", "Responses", "answered", "unavailable"),
        ("datacenter", "Events", "", "error"),
    ],
)
def test_colours_mean_states(dashboard: str, title: str, good: str, bad: str) -> None:
    panel = titled(dashboard, title)
    assert settings(panel, bad)["color"]["fixedColor"] == "red"
    assert not good or settings(panel, good)["color"]["fixedColor"] == "green"


def test_every_state_has_a_colour() -> None:
    assert dict(HOST_COLOURS).keys() == {state.value for state in HostState}
    assert dict(VM_COLOURS).keys() == {state.value for state in VmState}
    outcomes = {each.name.lower().replace("_", "-") for each in RequestOutcome}
    assert dict(REQUEST_OUTCOME_COLOURS).keys() == {*outcomes, "unsent"}


def test_a_number_without_a_threshold_is_not_green() -> None:
    for panel in panels("stat"):
        first, *others = panel["fieldConfig"]["defaults"]["thresholds"]["steps"]
        assert (first["color"] == "green") == bool(others), panel["title"]


def test_a_missing_number_is_grey() -> None:
    for panel in panels("stat"):
        (mapping,) = panel["fieldConfig"]["defaults"]["mappings"]
        missing = mapping["options"]
        assert (missing["match"], missing["result"]["color"]) == ("null", "#808080"), panel["title"]


def test_lines_of_hosts_vms_ports_and_clients_are_at_most_twenty() -> None:
    for panel in panels("timeseries"):
        limits = [
            int(re.findall(r"and on \(.*\) (?:top|bottom)k\((\d+),", target["expr"])[0])
            for target in panel["targets"]
            if re.search(r"\{\{(host|vm_name|port|client|agent)\}\}", target["legendFormat"])
        ]
        assert sum(limits) <= 20, panel["title"]


def test_no_counter_is_shown_as_it_is_but_the_time_that_services_have_lost() -> None:
    for panel in panels():
        for target in panel.get("targets", ()):
            raw = re.findall(r"(\w+_total)\{[^}]*\}(?!\[)", target["expr"])
            assert set(raw) <= {
                "fusion_service_lost_seconds_total",
                "fusion_service_unmeasured_seconds_total",
                "fusion_node_takeovers_total",
            }


def test_a_selection_is_offered_only_where_every_panel_follows_it() -> None:
    for name, document in written().items():
        own = {each["name"] for each in document["templating"]["list"]} & {"host", "vm"}
        shown = [panel for panel in all_panels(document) if panel["type"] != "row"]
        for panel in shown[:-1] if name in ("host", "vm") else shown:  # but the table of all
            for variable in own:
                assert all(f"${variable}" in it["expr"] for it in panel["targets"]), panel["title"]


@pytest.mark.parametrize("name", ["host", "vm"])
@pytest.mark.parametrize("scenario", ["tour", "demo", ""])
def test_details_begin_with_their_resources_and_end_with_a_table_of_all(
    name: str, scenario: str
) -> None:
    document = written(scenario)[name]
    (variable,) = [each for each in document["templating"]["list"] if each["name"] == name]
    assert not variable["multi"]
    assert not variable["includeAll"]
    graphs = [(it["title"], it["type"]) for it in first_screen(document).values()][:4]
    assert graphs == [(title, "timeseries") for title in ("CPU", "Memory", "Network", "Disk")]
    *_, last = (it for it in document["panels"] if it["type"] != "row")
    assert (last["title"], last["type"]) == ({"host": "Hosts", "vm": "VMs"}[name], "table")


@pytest.mark.parametrize("name", ["host", "vm"])
@pytest.mark.parametrize(("title", "key"), [("Network", "'networks'"), ("Disk", "'disk'")])
def test_a_graph_of_a_missing_feature_names_its_key(name: str, title: str, key: str) -> None:
    def reason(scenario: str) -> str:
        return first_screen(written(scenario)[name])[title]["fieldConfig"]["defaults"]["noValue"]

    assert reason("migration").startswith(f"Needs {key}")
    assert reason("") == f"{reason('tour')}. {reason('migration')}"


@pytest.mark.parametrize("scenario", ["tour", "demo", ""])
def test_availability_comes_first_in_full_width_for_any_datacenter(scenario: str) -> None:
    graph, same = (written(scenario)[it]["panels"][1] for it in ("datacenter", "availability"))
    assert graph == same
    assert (graph["title"], graph["type"]) == ("Availability", "timeseries")
    assert graph["gridPos"]["w"] == 24


@pytest.mark.parametrize("scenario", ["tour", "demo", ""])
def test_the_first_screen_has_numbers_and_alerts(scenario: str) -> None:
    shown = first_screen(written(scenario)["datacenter"])
    assert {"Availability", "Host failures", "Alerts"} <= shown.keys()
    alerts_place = shown["Alerts"]["gridPos"]
    assert alerts_place["w"] > 12
    assert alerts_place["h"] >= 7  # five rows


def test_services_come_second_where_the_file_has_them() -> None:
    for name in ("datacenter", "availability"):
        _, second, *_ = (it for it in written("tour")[name]["panels"] if it["type"] == "row")
        assert (second["title"], second["collapsed"]) == ("Services (all clusters)", False)


def test_rows_of_missing_features_are_collapsed_and_name_their_keys() -> None:
    def collapsed(scenario: str, name: str) -> dict[str, Json]:
        return {it["title"]: it for it in written(scenario)[name]["panels"] if it.get("collapsed")}

    assert not collapsed("tour", "network")
    assert len(collapsed("demo", "network")) == len(collapsed("", "network")) == 3
    for scenario in ("demo", ""):
        for row in collapsed(scenario, "network").values():
            for panel in row["panels"]:
                assert "'networks'" in panel["fieldConfig"]["defaults"]["noValue"]
    assert not any("sites" in title for title in collapsed("two-sites", "availability"))


def test_names_of_hosts_and_vms_link_to_their_dashboards() -> None:
    links = [
        (variable, settings(panel, column)["links"])
        for panel in panels("table")
        for column, variable in (("host", "host"), ("VM", "vm"))
        if settings(panel, column)
    ]
    links += [
        (variable, panel["fieldConfig"]["defaults"]["links"])
        for panel in panels()
        for label, variable in (("host", "host"), ("vm_name", "vm"))
        if any(f"{{{{{label}}}}}" in it["legendFormat"] for it in panel.get("targets", ()))
    ]
    for variable, found in links:
        (url,) = [it["url"] for it in found if f"/d/fusion-{variable}?var-{variable}=" in it["url"]]
        assert "${datacenter:queryparam}" in url
        assert "${__url_time_range}" in url


def test_every_alert_links_to_its_dashboard_and_its_section_of_the_manual() -> None:
    (group,) = yaml.safe_load(alerts_yaml("lab", TIMING, "http://127.0.0.1:3000"))["groups"]
    sections = {panel["id"]: panel["title"] for panel in written("demo")["alerts"]["panels"]}
    assert manual.SECTIONS.keys() == {alert.name for alert in alerts("lab", TIMING)}
    for rule in group["rules"]:
        links = rule["annotations"]
        name, selection = links["dashboard_url"].split("3000/d/fusion-")[1].split("?")
        known = {each["name"] for each in written()[name]["templating"]["list"]}
        assert {"datacenter"} <= set(re.findall(r"var-(\w+)=", selection)) <= known
        assert sections[int(links["runbook_url"].split("viewPanel=")[1])] == rule["alert"]
        assert links["manual"] == f"docs/reference/alerts.md#{rule['alert'].lower()}"
