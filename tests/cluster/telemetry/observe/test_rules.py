"""Alert and recording rules, as promtool reads them and as they fire."""

from __future__ import annotations

import json
import os
import shutil
import subprocess
from copy import deepcopy
from dataclasses import replace
from functools import cache
from pathlib import Path
from typing import Any

import pytest
import yaml

from cluster.files.datacenter import load
from cluster.telemetry.observe.alerts import alerts
from cluster.telemetry.observe.prometheus import (
    alerts_yaml,
    prometheus_yml,
    recordings_yaml,
)
from cluster.telemetry.observe.recordings import recordings
from cluster.telemetry.observe.timing import Timing, promql_duration
from tests.support.plugins.seeded_tests import at_night

needs_promtool = pytest.mark.skipif(
    shutil.which("promtool") is None,
    reason="no promtool on this machine; Debian: apt-get install prometheus",
)

LAB = "lab"
TIMING = Timing(heartbeat_s=1.0, misses=3, speed=1.0, balancing_s=20.0)
OF = 'datacenter="lab"'
HOST = f'{OF},cluster="production",rack="r1",host="cna-01"'
VM = f'{OF},vm="i-00000001",vm_name="web"'


def promtool(*words: str | Path) -> str:
    """Return what promtool finds fault with; nothing if it is content."""
    thrifty = os.environ | {"GOGC": "800", "GOMAXPROCS": "1"}  # it makes much garbage
    done = subprocess.run(
        ["promtool", *words], env=thrifty, capture_output=True, text=True, check=False
    )
    return done.stdout + done.stderr if done.returncode else ""


@pytest.fixture
def rules(tmp_path: Path) -> list[Path]:
    return written(tmp_path, TIMING)


@cache
def rule_files(timing: Timing) -> dict[str, Any]:
    texts = {"alerts.yaml": alerts_yaml, "recordings.yaml": recordings_yaml}
    return {name: yaml.safe_load(text(LAB, timing)) for name, text in texts.items()}


def written(tmp_path: Path, timing: Timing, *names: str) -> list[Path]:
    """Write the rules without their words, which promtool would compare too.

    If there are ``names``, only these alerts and recordings, and the recordings that the alerts
    use: promtool would evaluate all others just as often.
    """
    files = deepcopy(rule_files(timing))
    alerting, recording = (document["groups"][0] for document in files.values())
    if names:
        alerting["rules"] = [rule for rule in alerting["rules"] if rule["alert"] in names]
        used = " ".join([*names, *(rule["expr"] for rule in alerting["rules"])])
        ages = [it for it in recording["rules"] if it.get("labels", {}).get("rule") in names]
        used += " ".join(rule["expr"] for rule in ages)
        ratios = [it for it in recording["rules"] if it["record"] in used and "labels" not in it]
        recording["rules"] = ratios + ages
    for rule in alerting["rules"]:
        del rule["annotations"]
    for name, document in files.items():
        (tmp_path / name).write_text(json.dumps(document), encoding="utf-8")
    return [tmp_path / name for name in files]


def fires(folder: Path, series: dict[str, str], expected: dict[str, dict[str, Any]]) -> str:
    """Return promtool's complaint where, of ``series`` at an interval of 5 s, other alerts than
    ``expected`` (labels by ``minute name``) fire; nothing where they are as expected.

    Dashboards and reports ask for ``datacenter``: every alert has it, whatever it is about.
    """
    at: list[dict[str, Any]] = []
    rules = written(folder, TIMING, *(when.split()[1] for when in expected))
    known = {one.name: one for one in alerts(LAB, TIMING)}
    for when, labels in expected.items():
        minute, name = when.split()
        carried = {"severity": known[name].severity.value, "datacenter": LAB, **labels}
        at.append(
            {
                "eval_time": minute,
                "alertname": name,
                "exp_alerts": [{"exp_labels": carried}] if labels else [],
            }
        )
    document = {
        "rule_files": [str(rule) for rule in rules],
        "evaluation_interval": "5s",
        "tests": [
            {
                "interval": "5s",
                "input_series": [{"series": s, "values": v} for s, v in series.items()],
                "alert_rule_test": at,
            }
        ],
    }
    file = folder / "test.yaml"
    file.write_text(json.dumps(document), encoding="utf-8")
    return promtool("test", "rules", file)


def yields(
    rules: list[Path],
    every: str,
    series: dict[str, str],
    expected: dict[str, dict[str, float | None]],
) -> str:
    """Return promtool's complaint where expressions have other values than ``expected`` at a time
    (None: no series); ``series`` are scraped, and rules evaluated, ``every`` so often.
    """
    asked = [
        {
            "expr": expression,
            "eval_time": at,
            "exp_samples": [] if value is None else [{"labels": "{}", "value": value}],
        }
        for at, values in expected.items()
        for expression, value in values.items()
    ]
    document = {
        "rule_files": [str(rule) for rule in rules],
        "evaluation_interval": every,
        "tests": [
            {
                "interval": every,
                "input_series": [{"series": s, "values": v} for s, v in series.items()],
                "promql_expr_test": asked,
            }
        ],
    }
    file = rules[0].parent / "expressions.yaml"
    file.write_text(json.dumps(document), encoding="utf-8")
    return promtool("test", "rules", file)


NOBODY: dict[str, str] = {}
RATES = ("datacenter:fusion_clock:rate", "client:fusion_availability:ratio")

#: What Prometheus, or the page of a whole datacenter, adds to every sample.
SCRAPED = 'job="fusion-lab",instance="127.0.0.1:17001",role="vrm",process="vrm"'

#: A datacenter in which everything that there are rules for goes wrong, until the VRM dies.
TROUBLE = {
    "fusion_vrm_management_down{%s}": "1x60",
    'fusion_vrm_host_no_quorum{%s,cluster="c",host="cna-02"}': "1x60",
    'fusion_vrm_host_reset_seconds{%s,cluster="c",host="cna-02"}': "290x60",
    'fusion_guest_cluster_members{%s,guest_cluster="orders",state="active"}': "0x60",
    "fusion_vrm_clock_seconds{%s}": "0+5x60 stale",
    "fusion_vrm_started_seconds{%s}": "290x60 stale",
    'fusion_vrm_vm_down{%s,cluster="c",vm="i-1",vm_name="web",reason="frozen"}': "1x60",
    'fusion_client_unanswered{%s,client="c-1",vm="web"}': "1x60",
    'fusion_client_answer_age_seconds{%s,client="c-2",vm="db"}': "0+5x60",
    'fusion_probe_up{%s,probe="page"}': "0x60",
    "fusion_vrm_generation{%s}": "2x60 stale",
    'fusion_vrm_host_state{%s,cluster="c",rack="r1",host="cna-01",state="normal"}': "1x60",
    'fusion_vrm_host_state{%s,cluster="c",rack="r1",host="cna-02",state="faulty"}': "1x60",
    'fusion_vrm_host_last_heartbeat_seconds{%s,cluster="c",rack="r1",host="cna-01"}': "-9+5x60",
    'fusion_vrm_vm_restarted_seconds{%s,vm="i-1",vm_name="web",cause="dead"}': "290x60",
    'fusion_vm_guest_fault{%s,host="cna-01",vm="i-1",vm_name="web",fault="hang"}': "1x60",
    'fusion_vrm_migration_rate_bytes_per_second{%s,vm="i-1",vm_name="web"}': "100x60",
    'fusion_vrm_migration_dirty_bytes_per_second{%s,vm="i-1",vm_name="web"}': "100x60",
    'fusion_vrm_migration_round{%s,vm="i-1",vm_name="web"}': "5x60",
    'fusion_host_cpu_used_mhz{%s,cluster="c",host="cna-01"}': "50x60",
    'fusion_host_cpu_capacity_mhz{%s,cluster="c",host="cna-01"}': "100x60",
    'fusion_host_memory_used_bytes{%s,cluster="c",host="cna-01"}': "50x60",
    'fusion_host_up{%s,cluster="c",host="cna-01"}': "1x60",
    'fusion_host_cores{%s,cluster="c",host="cna-01"}': "8x60",
    'fusion_vm_vcpus{%s,cluster="c",host="cna-01",vm="i-1",vm_name="web"}': "2x60",
    'fusion_vm_memory_bytes{%s,cluster="c",host="cna-01",vm="i-1",vm_name="web"}': "50x60",
    'fusion_vrm_tolerates_host_loss{%s,cluster="c"}': "0x60",
    'fusion_host_memory_bytes{%s,cluster="c",host="cna-01"}': "100x60",
    'fusion_host_memory_reclaimed_bytes{%s,cluster="c",host="cna-01",mechanism="swapping"}': "9x60",
    'fusion_host_realtime_wake_seconds{%s,cluster="c",host="cna-01"}': "0.04x60",
    'fusion_datastore_allocated_bytes{%s,array="san-1",datastore="one"}': "90x60",
    'fusion_datastore_capacity_bytes{%s,array="san-1",datastore="one"}': "100x60",
    'fusion_datastore_allocated_bytes{%s,array="san-1",datastore="two"}': "99x60",
    'fusion_datastore_capacity_bytes{%s,array="san-1",datastore="two"}': "100x60",
    'fusion_datastore_guest_wanted_iops{%s,array="san-1",datastore="one"}': "200x60",
    'fusion_datastore_guest_served_iops{%s,array="san-1",datastore="one"}': "100x60",
    'fusion_datastore_unserved_vms{%s,datastore="tank"}': "2x60",
    'fusion_datastore_condition{%s,datastore="pool",condition="degraded"}': "1x60",
    'fusion_client_requests_total{%s,client="c-1",vm="web",outcome="answered"}': "0+5x60",
    'fusion_service_up{%s,service="shop"}': "0x60",
    'fusion_node_state{%s,pair="vrm",node="vrm-1",state="paired"}': "0x60",
    'fusion_site_copy_late{%s,group="shop"}': "1x60",
    'fusion_site_peer_up{%s,site="lyon"}': "0x60",
    'fusion_site_group_role{%s,group="shop",state="overtaken"}': "1x60",
    'fusion_node_lag_seconds{%s,pair="vrm",node="vrm-1"}': "9x60",
    'fusion_node_disk_failed{%s,pair="vrm",node="vrm-1"}': "1x60",
    'fusion_node_witness_away{%s,pair="vrm",node="vrm-1"}': "1x60",
    'fusion_guest_cluster_no_writes{%s,guest_cluster="orders"}': "1x60",
    'fusion_node_last_takeover_seconds{%s,pair="vrm",node="vrm-1",kind="unplanned"}': "280x60",
    'fusion_experiment_running{%s,experiment="calm"}': "1x60",
    'fusion_vrm_vms_due{%s,action="wake"}': "1x60",
    'fusion_vrm_vm_protected{%s,vm="i-00000001",vm_name="db"}': "0x60",
    'fusion_vrm_pair_interval_seconds{%s,vm="i-00000001",vm_name="db"}': "2x60",
    'fusion_vrm_pair_wanted_interval_seconds{%s,vm="i-00000001",vm_name="db"}': "1x60",
    'fusion_vrm_balancing_unbalanced{%s,cluster="c"}': "1x60",
    'fusion_vrm_recommendations{%s,cluster="c",state="open"}': "1x60",
    'fusion_uplink_up{%s,cluster="c",host="cna-01",nic="eth1"}': "0x60",
    'fusion_uplink_sent_bytes_per_second{%s,cluster="c",host="cna-01",nic="eth0"}': "99x60",
    'fusion_uplink_received_bytes_per_second{%s,cluster="c",host="cna-01",nic="eth0"}': "9x60",
    'fusion_uplink_capacity_bytes_per_second{%s,cluster="c",host="cna-01",nic="eth0"}': "100x60",
    'fusion_host_dom0_demand_cores{%s,cluster="c",host="cna-01"}': "3x60",
    'fusion_host_dom0_capacity_cores{%s,cluster="c",host="cna-01"}': "2x60",
    'fusion_host_network_revision{%s,cluster="c",host="cna-01"}': "1x60",
    'fusion_host_network_latest_revision{%s,cluster="c",host="cna-02"}': "2x60",
    "fusion_time_seconds{%s}": "0+5x60",
    'fusion_outage_last_down_seconds{%s,kind="vm",name="web",cause="fencing"}': "0+5x60",
    'fusion_service_lost_seconds_total{%s,service="shop"}': "0+5x60",
    'fusion_service_objective_ratio{%s,service="shop"}': "0.999x60",
    'fusion_client_requests_total{%s,client="c-3",vm="app",outcome="answered"}': "0+5x60",
    'fusion_client_requests_total{%s,client="c-3",vm="app",outcome="timed-out"}': "0+5x60",
    'fusion_client_last_answer_seconds{%s,client="c-3",vm="app"}': "0+5x60",
    'fusion_client_latency_seconds_count{%s,client="c-3",vm="app"}': "0+5x60",
    'fusion_client_latency_seconds_sum{%s,client="c-3",vm="app"}': "0+5x60",
    'fusion_client_latency_seconds_bucket{%s,client="c-3",vm="app",le="0.1"}': "0x60",
    'fusion_vm_cpu_demand_mhz{%s,cluster="c",host="cna-01",vm="i-1",vm_name="web"}': "100x60",
    'fusion_vm_cpu_used_mhz{%s,cluster="c",host="cna-01",vm="i-1",vm_name="web"}': "10x60",
    'fusion_host_storage_known{%s,cluster="c",host="cna-01"}': "1x60",
    'fusion_host_storage_known{%s,cluster="c",host="cna-03"}': "1x60",
    'fusion_vrm_alarm_raised_seconds{%s,alarm="vm.hibernation-plan",object="desks"}': "0x60",
    'fusion_host_storage_unreachable{%s,cluster="c",host="cna-01",array="san-1"}': "1x60",
    'fusion_host_storage_unreachable{%s,cluster="c",host="cna-03",array="san-1"}': "1x60",
    'fusion_host_storage_unreachable{%s,cluster="c",host="cna-01",array="san-2"}': "1x60",
    'fusion_host_storage_slow_seconds{%s,cluster="c",host="cna-01",array="san-3"}': "1x60",
    'fusion_vrm_alarm_raised_seconds{%s,alarm="host.clock",object="cna-01",host="cna-01"}': "0x60",
    'fusion_port_refused_requests_total{%s,port="web.0",reason="security-rule"}': "0+5x60",
}


@needs_promtool
def test_whatever_rules_yield_says_of_which_datacenter_it_is(rules: list[Path]) -> None:
    series = {name % f"{OF},{SCRAPED}": values for name, values in TROUBLE.items()}
    series[f"up{{{SCRAPED}}}"] = series['up{job="fusion-lab",role="agent"}'] = "0x60"
    fired = [f'ALERTS{{alertname="{one.name}",alertstate="firing"}}' for one in alerts(LAB, TIMING)]
    recorded = [f'{{__name__="{one.record}"}}' for one in recordings(LAB, TIMING)]
    expected: dict[str, float | None] = {}
    for selector in (*fired, *recorded):
        of = selector.removesuffix("}")
        expected[f'count(max_over_time({of},datacenter="lab"}}[10m])) > bool 0'] = 1
        expected[f'count(max_over_time({of},datacenter!="lab"}}[10m]))'] = None
    assert yields(rules, "5s", series, {"6m": expected}) == ""


@needs_promtool
@pytest.mark.parametrize("scrape_s", [1.0, 15.0, 300.0, *at_night(5.0, 30.0, 60.0)])
def test_rates_have_enough_scrapes_to_compare(scrape_s: float, tmp_path: Path) -> None:
    timing = Timing(heartbeat_s=1.0, misses=3, speed=1.0, scrape_s=scrape_s)
    assert timing.window_wall_s >= 4 * scrape_s
    step = f"{scrape_s:g}"
    requests = f'fusion_client_requests_total{{{OF},client="c-1",vm="web",outcome='
    series = {
        # One scrape of every four fails.
        f"fusion_vrm_clock_seconds{{{OF}}}": failing(scrape_s),
        f'{requests}"answered"}}': failing(scrape_s),
        f'{requests}"failed"}}': failing(scrape_s),
        f'fusion_client_unsent_requests_total{{{OF},client="c-1",vm="web"}}': failing(2 * scrape_s),
    }
    expected: dict[str, float | None] = {
        "sum(datacenter:fusion_clock:rate)": 1.0,
        "sum(client:fusion_availability:ratio)": 0.25,
    }
    # Scrape 23 fails. A series that is 5 minutes old has ended in Prometheus 3, but not yet in 2.
    scrapes = (20, 21, 22, 23) if scrape_s < 300 else (20, 21, 22)
    at = {promql_duration(scrape * scrape_s): expected for scrape in scrapes}
    assert yields(written(tmp_path, timing, *RATES), f"{step}s", series, at) == ""


def failing(scrape_s: float) -> str:
    """Return a counter of seconds with every fourth scrape missing."""
    return " ".join("_" if n % 4 == 3 else f"{n * scrape_s:g}" for n in range(30))


@needs_promtool
@pytest.mark.parametrize("scenario", ["demo", "thousand"])
def test_rules_of_packaged_scenarios_are_rules(scenario: str, tmp_path: Path) -> None:
    datacenter = load(scenario)
    for text in (alerts_yaml, recordings_yaml):
        file = tmp_path / "rules.yaml"
        file.write_text(text(datacenter.name, Timing.of(datacenter)), encoding="utf-8")
        assert promtool("check", "rules", file) == ""


@needs_promtool
def test_a_host_that_is_lost_is_down_until_it_is_back(tmp_path: Path) -> None:
    host = {"datacenter": LAB, "cluster": "production", "rack": "r1", "host": "cna-01"}
    series = {
        # Lost after 30 s, found dead 10 s later, back after two minutes.
        f'fusion_vrm_host_state{{{HOST},state="normal"}}': "1x5 stale _x17 1x20",
        f'fusion_vrm_host_state{{{HOST},state="disconnected"}}': "_x6 1 1 stale",
        f'fusion_vrm_host_state{{{HOST},state="faulty"}}': "_x8 1x15 stale",
    }
    name = "FusionHostDown"
    expected = {f"25s {name}": {}, f"30s {name}": {}, f"35s {name}": host, f"1m {name}": host}
    assert fires(tmp_path, series, {**expected, f"2m {name}": {}}) == ""


@needs_promtool
def test_heartbeats_are_late_where_their_average_age_is(tmp_path: Path) -> None:
    labels = {"datacenter": LAB, "cluster": "production", "rack": "r1"}
    series = {f"fusion_vrm_clock_seconds{{{OF}}}": "0+5x60"}
    # On time; late by a second; silent, but known to be lost.
    for number, (heard, state) in enumerate(
        [("-0.9+5x60", "normal"), ("-2+5x60", "normal"), ("0+0x60", "faulty")], start=1
    ):
        of = f'{OF},cluster="production",rack="r1",host="cna-0{number}"'
        series[f"fusion_vrm_host_last_heartbeat_seconds{{{of}}}"] = heard
        series[f'fusion_vrm_host_state{{{of},state="{state}"}}'] = "1x60"
    assert fires(tmp_path, series, {"3m FusionHeartbeatLate": {**labels, "host": "cna-02"}}) == ""


@needs_promtool
def test_a_dead_host_has_no_late_heartbeats_before_the_vrm_misses_it(tmp_path: Path) -> None:
    # It dies after a minute, counts as normal for another 30 s, and is back after two minutes.
    series = {
        f"fusion_vrm_clock_seconds{{{OF}}}": "0+5x40",
        f"fusion_vrm_host_last_heartbeat_seconds{{{HOST}}}": "-0.5+5x12 59.5x10 119.5+5x16",
        f'fusion_vrm_host_state{{{HOST},state="normal"}}': "1x18 stale _x4 1x16",
        f'fusion_host_up{{{OF},cluster="production",host="cna-01"}}': "1x12 stale _x10 1x16",
    }
    never = {f"{at_s}s FusionHeartbeatLate": {} for at_s in range(60, 200, 10)}
    assert fires(tmp_path, series, never) == ""


@needs_promtool
def test_no_result_of_a_window_outlives_its_series(rules: list[Path]) -> None:
    series = {
        name % f"{OF},{SCRAPED}": f"{values.removesuffix(' stale')} stale"
        for name, values in TROUBLE.items()
    }
    warnings = 'count(ALERTS{severity="warning",alertname!~"FusionPoolDegraded|FusionAlarm"})'
    ratios = 'count({__name__=~".+:(ratio|rate)|host:.+:seconds"})'
    assert yields(rules, "5s", series, {"5m15s": {warnings: None, ratios: None}}) == ""


@needs_promtool
@pytest.mark.parametrize(("scrapes", "is_firing"), [(17, False), (19, True)])
def test_a_cluster_is_at_risk_once_a_second_calculation_says_so(scrapes, is_firing, tmp_path):
    series = {f'fusion_vrm_tolerates_host_loss{{{OF},cluster="c"}}': f"0x{scrapes} 1x20"}
    labels = {"cluster": "c"} if is_firing else {}
    assert fires(tmp_path, series, {"95s FusionHostLossNotTolerated": labels}) == ""


@needs_promtool
def test_the_alert_of_a_service_quotes_its_account(tmp_path: Path) -> None:
    rules = yaml.safe_load(alerts_yaml(LAB, replace(TIMING, steady=True)))
    (rule,) = (it for it in rules["groups"][0]["rules"] if it["alert"] == "FusionServiceDown")
    rule["annotations"] = {"description": rule["annotations"]["description"]}
    rules["groups"][0]["rules"] = [rule]
    account = f'{OF},kind="service",name="shop",cause="fencing",wait="fencing of h1"'
    series = {
        f'fusion_service_up{{{OF},service="shop"}}': "0x20",
        f"fusion_time_seconds{{{OF}}}": "0+5x20",
        f"fusion_outage_began_seconds{{{account}}}": "3x20",
    }
    text = (
        "Some or all of its users are getting no response. Down for 27s; now: fencing of h1. "
        "'fusion status' lists the VMs that are not responding."
    )
    labels = {"datacenter": LAB, "service": "shop", "severity": "critical"}
    fired = {"exp_labels": labels, "exp_annotations": {"description": text}}
    test = {
        "interval": "5s",
        "input_series": [{"series": name, "values": values} for name, values in series.items()],
        "alert_rule_test": [
            {"eval_time": "30s", "alertname": rule["alert"], "exp_alerts": [fired]}
        ],
    }
    document = {"rule_files": ["rules.yaml"], "evaluation_interval": "5s", "tests": [test]}
    for name, content in {"rules.yaml": rules, "test.yaml": document}.items():
        (tmp_path / name).write_text(yaml.safe_dump(content), encoding="utf-8")
    assert promtool("test", "rules", tmp_path / "test.yaml") == ""


@needs_promtool
def test_a_restarted_vm_is_news_for_a_while(tmp_path: Path) -> None:
    series = {
        f"fusion_vrm_clock_seconds{{{OF}}}": "0+5x60",
        f'fusion_vrm_vm_restarted_seconds{{{VM},host="cna-02",cause="dead"}}': "_x9 _ 48x50",
    }
    name = "FusionVmRestarted"
    labels = {"datacenter": LAB, "vm": "i-00000001", "vm_name": "web", "host": "cna-02"}
    labels["cause"] = "dead"
    expected = {f"45s {name}": {}, f"50s {name}": labels, f"2m30s {name}": {}}
    assert fires(tmp_path, series, expected) == ""


@needs_promtool
def test_the_vrm_is_down_while_it_answers_nobody_and_then_was_restarted(tmp_path: Path) -> None:
    series = {
        f"fusion_vrm_clock_seconds{{{OF}}}": "0+5x10 stale _x9 105+5x20",
        f"fusion_vrm_started_seconds{{{OF}}}": "0x10 stale _x9 102x20",
        f"fusion_vrm_generation{{{OF}}}": "1x10 stale _x9 2x20",
    }
    expected: dict[str, dict[str, Any]] = {
        "45s FusionVrmDown": {},
        "1m15s FusionVrmDown": {"datacenter": LAB},
        "1m55s FusionVrmDown": {},
        "45s FusionVrmRestarted": {},
        "1m55s FusionVrmRestarted": {"datacenter": LAB},
        "3m25s FusionVrmRestarted": {},
    }
    assert fires(tmp_path, series, expected) == ""


@needs_promtool
@pytest.mark.parametrize(
    ("witness_away", "quiet", "firing"), [(0, "100s", "130s"), (1, "45s", "75s")]
)
def test_a_standby_that_can_take_over_delays_the_alert_of_the_vrm(
    tmp_path: Path, witness_away: int, quiet: str, firing: str
) -> None:
    series = {
        f"fusion_vrm_clock_seconds{{{OF}}}": "0+5x10 stale",
        f'fusion_node_witness_away{{{OF},pair="vrm",node="vrm-2"}}': f"{witness_away}x40",
    }
    expected = {f"{quiet} FusionVrmDown": {}, f"{firing} FusionVrmDown": {"datacenter": LAB}}
    assert fires(tmp_path, series, expected) == ""


@needs_promtool
def test_a_pair_lags_has_a_takeover_and_is_then_without_a_standby(tmp_path: Path) -> None:
    first, second = (f'{OF},pair="vrm",node="{node}"' for node in ("vrm-1", "vrm-2"))
    series = {
        f"fusion_vrm_clock_seconds{{{OF}}}": "0+5x60",
        f'fusion_node_state{{{first},state="paired"}}': "1x11 0x48",
        f'fusion_node_state{{{second},state="paired"}}': "0x35 1x24",
        f"fusion_node_lag_seconds{{{first}}}": "0.001x5 2x5 0x48",
        f"fusion_node_disk_failed{{{first}}}": "0x11 1x23 0x24",
        f'fusion_node_last_takeover_seconds{{{second},kind="unplanned"}}': "_x12 60x48",
    }
    pair = {"pair": "vrm"}
    expected = {
        "20s FusionStandbyLags": NOBODY,
        "50s FusionStandbyLags": pair,
        "50s FusionNoStandby": NOBODY,
        "50s FusionTakeover": NOBODY,
        "90s FusionTakeover": pair,
        "90s FusionNoStandby": pair,
        "90s FusionNodeDiskFailed": {**pair, "node": "vrm-1"},
        "4m FusionTakeover": NOBODY,
        "4m FusionNoStandby": NOBODY,
        "4m FusionNodeDiskFailed": NOBODY,
    }
    assert fires(tmp_path, series, expected) == ""


@needs_promtool
def test_a_process_that_answers_no_scrape_is_named(tmp_path: Path) -> None:
    of = {"job": "fusion-lab", "role": "array", "process": "san-1", "instance": "127.0.0.1:1"}
    labels = ",".join(f'{name}="{value}"' for name, value in of.items())
    series = {f"up{{{labels}}}": "1x5 0x10", 'up{job="fusion-other"}': "0x20"}
    expected = {"20s FusionProcessDown": {}, "1m FusionProcessDown": of}
    assert fires(tmp_path, series, expected) == ""


@needs_promtool
def test_a_migration_does_not_converge_where_its_guest_writes_as_fast(tmp_path: Path) -> None:
    def moving(vm: str, sent: str, written: str, round_: str) -> dict[str, str]:
        of = f'{OF},vm="{vm}",vm_name="{vm}",source="cna-01",destination="cna-02"'
        return {
            f"fusion_vrm_migration_rate_bytes_per_second{{{of}}}": sent,
            f"fusion_vrm_migration_dirty_bytes_per_second{{{of}}}": written,
            f"fusion_vrm_migration_round{{{of}}}": round_,
        }

    series = {
        **moving("hog", "100x20", "100x20", "1 2 3x18"),
        **moving("first-round", "100x20", "100x20", "1x20"),
        **moving("waiting", "0x20", "0x20", "5x20"),
        **moving("web", "100x20", "20x20", "5x20"),
    }
    labels = {"datacenter": LAB, "vm": "hog", "vm_name": "hog"}
    labels |= {"source": "cna-01", "destination": "cna-02"}
    name = "FusionMigrationNotConverging"
    assert fires(tmp_path, series, {f"10s {name}": {}, f"15s {name}": labels}) == ""


@needs_promtool
def test_a_datastore_is_nearly_full_and_then_full(tmp_path: Path) -> None:
    labels = {"datacenter": LAB, "array": "san-1", "datastore": "ds"}
    of = ",".join(f'{name}="{value}"' for name, value in labels.items())
    series = {
        f"fusion_datastore_capacity_bytes{{{of}}}": "100x60",
        f"fusion_datastore_allocated_bytes{{{of}}}": "80x10 90x10 98x10",
    }
    nearly, full = "FusionDatastoreNearlyFull", "FusionDatastoreFull"
    expected: dict[str, dict[str, Any]] = {
        f"40s {nearly}": {},
        f"1m30s {nearly}": labels,
        f"1m30s {full}": {},
        f"2m20s {nearly}": {},
        f"2m20s {full}": labels,
    }
    assert fires(tmp_path, series, expected) == ""


@needs_promtool
def test_an_array_is_overloaded_while_guests_want_more_than_it_serves(tmp_path: Path) -> None:
    of = f'{OF},array="san-1",datastore="ds"'
    series = {
        f'fusion_datastore_guest_wanted_iops{{{of},kind="read"}}': "0x10 100x10 200x10 0x10",
        f'fusion_datastore_guest_served_iops{{{of},kind="read"}}': "0x10 100x10 120x10 0x10",
    }
    name = "FusionArrayOverloaded"
    labels = {"datacenter": LAB, "array": "san-1"}
    expected = {f"40s {name}": {}, f"1m30s {name}": {}, f"2m20s {name}": labels, f"3m {name}": {}}
    assert fires(tmp_path, series, expected) == ""


@needs_promtool
def test_a_guest_cluster_is_down_while_no_member_may_be_active(tmp_path: Path) -> None:
    of = f'{OF},guest_cluster="orders"'
    series = {
        f'fusion_guest_cluster_members{{{of},state="active"}}': "1x10 0x10 0x10 1x10",
        f'fusion_guest_cluster_members{{{of},state="unknown"}}': "0x10 1x10 0x10 0x10",
        f'fusion_guest_cluster_members{{{of},state="down"}}': "0x10 1x10 2x10 1x10",
    }
    name = "FusionGuestClusterDown"
    labels = {"datacenter": LAB, "guest_cluster": "orders"}
    expected = {f"40s {name}": {}, f"1m30s {name}": {}, f"2m20s {name}": labels, f"3m {name}": {}}
    assert fires(tmp_path, series, expected) == ""


@needs_promtool
@pytest.mark.parametrize(
    ("name", "metric", "label"),
    [
        ("FusionWitnessAway", "fusion_node_witness_away", "pair"),
        ("FusionGuestClusterNoWrites", "fusion_guest_cluster_no_writes", "guest_cluster"),
    ],
)
def test_a_silent_outage_fires_and_ends(tmp_path: Path, name: str, metric: str, label: str) -> None:
    series = {f'{metric}{{{OF},{label}="a"}}': "0x5 1x15 0x10"}
    expected = {f"20s {name}": {}, f"90s {name}": {label: "a"}, f"2m {name}": {}}
    assert fires(tmp_path, series, expected) == ""


@needs_promtool
def test_a_cluster_is_unbalanced_while_no_move_helps(tmp_path: Path) -> None:
    series = {f'fusion_vrm_balancing_unbalanced{{{OF},cluster="c"}}': "0x5 1x5 0x5"}
    name = "FusionClusterUnbalanced"
    unbalanced = {"datacenter": LAB, "cluster": "c"}
    expected = {f"25s {name}": {}, f"30s {name}": unbalanced, f"1m {name}": {}}
    assert fires(tmp_path, series, expected) == ""


@needs_promtool
def test_recommendations_wait_for_an_operator_for_three_plans(tmp_path: Path) -> None:
    series = {
        f'fusion_vrm_recommendations{{{OF},cluster="c",state="open"}}': "0 2x5 1x10 0x5",
        f'fusion_vrm_recommendations{{{OF},cluster="c",state="applied"}}': "2x20",
    }
    name = "FusionRecommendationsWaiting"
    waiting = {"datacenter": LAB, "cluster": "c", "state": "open"}
    expected = {f"1m {name}": {}, f"1m5s {name}": waiting, f"1m30s {name}": {}}
    assert fires(tmp_path, series, expected) == ""


@needs_promtool
def test_an_experiment_is_told_of_while_it_runs(tmp_path: Path) -> None:
    series = {f'fusion_experiment_running{{{OF},experiment="calm"}}': "_ _ 1 1 stale"}
    name = "FusionExperimentRunning"
    told = {"datacenter": LAB, "experiment": "calm"}
    expected = {f"5s {name}": {}, f"10s {name}": told, f"20s {name}": {}}
    assert fires(tmp_path, series, expected) == ""


@needs_promtool
def test_a_calm_datacenter_has_no_alert(tmp_path: Path) -> None:
    series = {
        f"fusion_vrm_clock_seconds{{{OF}}}": "0+5x60",
        f"fusion_vrm_generation{{{OF}}}": "1x60",
        f"fusion_vrm_started_seconds{{{OF}}}": "0x60",
        f'fusion_vrm_host_state{{{HOST},state="normal"}}': "1x60",
        f"fusion_vrm_host_last_heartbeat_seconds{{{HOST}}}": "0+5x60",
        'up{job="fusion-lab"}': "1x60",
    }
    quiet = {f"4m {alert.name}": NOBODY for alert in alerts(LAB, TIMING)}
    assert fires(tmp_path, series, quiet) == ""


def test_waits_follow_the_heartbeat_and_the_speed_and_are_never_shorter_than_a_scrape() -> None:
    for speed, wall in ((1.0, "40s"), (2.0, "20s"), (60.0, "5s")):
        timing = Timing(heartbeat_s=10.0, misses=4, speed=speed, steady=True)
        rules = yaml.safe_load(alerts_yaml(LAB, timing))["groups"][0]["rules"]
        assert next(it["for"] for it in rules if it["alert"] == "FusionHostDown") == wall
    fast = Timing(heartbeat_s=60.0, misses=3, speed=60.0)
    assert fast.news_s == 3600.0
    assert Timing(heartbeat_s=10.0, misses=3, speed=1.0).news_s == 600.0


def test_rules_of_two_datacenters_stay_apart() -> None:
    for text in (alerts_yaml, recordings_yaml):
        for group in yaml.safe_load(text("other", TIMING))["groups"]:
            for rule in group["rules"]:
                assert '"other"' in rule["expr"] or "fusion-other" in rule["expr"]


@needs_promtool
def test_the_configuration_of_prometheus_is_complete(rules: list[Path]) -> None:
    folder = rules[0].parent / "all"
    (folder / "rules").mkdir(parents=True)
    for rule in rules:
        shutil.copy(rule, folder / "rules")
    file = folder / "prometheus.yml"
    file.write_text(prometheus_yml(LAB, "http://127.0.0.1:17001/discovery"), encoding="utf-8")
    assert promtool("check", "config", file) == ""
    document = yaml.safe_load(file.read_text(encoding="utf-8"))
    (job,) = document["scrape_configs"]
    assert job["job_name"] == "fusion-lab"
    assert job["http_sd_configs"] == [
        {"url": "http://127.0.0.1:17001/discovery", "refresh_interval": "5s"}
    ]


ON_HOST = {"datacenter": LAB, "cluster": "production", "host": "cna-01"}


def of_host(**labels: str) -> str:
    return ",".join(f'{name}="{value}"' for name, value in {**ON_HOST, **labels}.items())


@needs_promtool
def test_an_uplink_is_full_in_either_direction_and_down_without_capacity(tmp_path: Path) -> None:
    first, second = of_host(nic="eth0"), of_host(nic="eth1")
    series = {
        f"fusion_uplink_sent_bytes_per_second{{{first}}}": "10x20 99x20 10x20",
        f"fusion_uplink_received_bytes_per_second{{{first}}}": "10x40 99x20",
        f"fusion_uplink_capacity_bytes_per_second{{{first}}}": "100x60",
        f"fusion_uplink_up{{{first}}}": "1x60",
        f"fusion_uplink_sent_bytes_per_second{{{second}}}": "0x60",
        f"fusion_uplink_received_bytes_per_second{{{second}}}": "0x60",
        f"fusion_uplink_capacity_bytes_per_second{{{second}}}": "100x20 0x20 100x20",
        f"fusion_uplink_up{{{second}}}": "1x20 0x20 1x20",
    }
    full, down = "FusionUplinkFull", "FusionUplinkDown"
    expected: dict[str, dict[str, Any]] = {
        f"1m30s {full}": {},
        f"1m30s {down}": {},
        f"3m {full}": {**ON_HOST, "nic": "eth0"},
        f"3m {down}": {**ON_HOST, "nic": "eth1"},
        f"4m50s {full}": {**ON_HOST, "nic": "eth0"},
        f"4m50s {down}": {},
    }
    assert fires(tmp_path, series, expected) == ""


@needs_promtool
def test_dom0_is_full_when_it_needs_more_cores_than_it_has(tmp_path: Path) -> None:
    series = {
        f"fusion_host_dom0_demand_cores{{{of_host()}}}": "1.9x20 2.5x20",
        f"fusion_host_dom0_capacity_cores{{{of_host()}}}": "2x40",
        f"fusion_host_dom0_demand_cores{{{of_host(host='cna-02')}}}": "9x40",
        f"fusion_host_dom0_capacity_cores{{{of_host(host='cna-02')}}}": "0x40",  # it has none
    }
    name = "FusionDom0Full"
    assert fires(tmp_path, series, {f"1m30s {name}": {}, f"3m {name}": ON_HOST}) == ""


@needs_promtool
def test_a_host_is_outdated_while_others_have_later_revisions(tmp_path: Path) -> None:
    other = of_host(host="cna-02")
    series = {
        f"fusion_host_network_revision{{{of_host()}}}": "1x40 2x20",
        f"fusion_host_network_latest_revision{{{of_host()}}}": "1x40 2x20",
        f"fusion_host_network_revision{{{other}}}": "1x20 2x40",
        f"fusion_host_network_latest_revision{{{other}}}": "1x20 2x40",
    }
    name = "FusionNetworkOutdated"
    expected = {f"1m30s {name}": {}, f"3m {name}": ON_HOST, f"4m {name}": {}}
    assert fires(tmp_path, series, expected) == ""


@needs_promtool
def test_requests_are_blocked_while_rules_refuse_new_ones(tmp_path: Path) -> None:
    port = {"vm_name": "web", "port": "web.0"}
    series = {
        f"fusion_port_refused_requests_total{{{of_host(**port, reason='security-rule')}}}": (
            "0x9 1x49"
        ),
        f"fusion_port_refused_requests_total{{{of_host(**port, reason='port-down')}}}": "0+1x60",
    }
    name = "FusionRequestsBlocked"
    labels = {**ON_HOST, **port, "reason": "security-rule"}
    expected = {f"45s {name}": {}, f"50s {name}": labels, f"3m {name}": {}}
    assert fires(tmp_path, series, expected) == ""


@needs_promtool
def test_requests_that_were_blocked_before_a_gap_in_the_scrapes_are_no_news(
    tmp_path: Path,
) -> None:
    port = of_host(vm_name="web", port="web.0", reason="security-rule")
    series = {f"fusion_port_refused_requests_total{{{port}}}": "0x4 5x20 stale _x24 5x10 6x20"}
    name = "FusionRequestsBlocked"
    labels = {**ON_HOST, "vm_name": "web", "port": "web.0", "reason": "security-rule"}
    expected: dict[str, dict[str, Any]] = {f"30s {name}": labels, f"2m {name}": {}}
    expected |= {f"{at} {name}": {} for at in ("4m10s", "4m20s", "4m30s", "4m55s")}
    assert fires(tmp_path, series, {**expected, f"5m10s {name}": labels}) == ""


#: Heartbeat in emulated seconds, speed, and seconds between scrapes.
PACES = [
    (1.0, 1.0, 5.0),
    (60.0, 60.0, 60.0),
    (120.0, 1.0, 5.0),
    (10.0, 1.0, 15.0),
    (5.0, 10.0, 15.0),
]


@needs_promtool
@pytest.mark.parametrize(("heartbeat_s", "speed", "scrape_s"), PACES)
def test_no_restart_is_missed_between_scrapes(
    heartbeat_s: float, speed: float, scrape_s: float, tmp_path: Path
) -> None:
    timing = Timing(heartbeat_s, misses=3, speed=speed, scrape_s=scrape_s)
    step_s = speed * scrape_s
    restarted = 'fusion_vrm_vm_restarted_seconds{%s,vm="i-%d",vm_name="web",cause="dead"}'
    series = {
        f"fusion_vrm_clock_seconds{{{OF}}}": f"0+{step_s:g}x200",
        f"fusion_vrm_generation{{{OF}}}": "1x9 2x190",
        f"fusion_vrm_started_seconds{{{OF}}}": f"0x9 {9 * step_s + 0.1:g}x190",
        # Right after a scrape, and right before the next one.
        restarted % (OF, 1): f"_x10 {9 * step_s + 0.1:g}x190",
        restarted % (OF, 2): f"_x10 {10 * step_s - 0.1:g}x190",
    }
    expected: dict[str, float | None] = {
        'count(ALERTS{alertname="FusionVmRestarted"})': 2,
        'count(ALERTS{alertname="FusionVrmRestarted"})': 1,
    }
    at = {promql_duration(scrape * scrape_s): expected for scrape in (10, 12)}
    over_s = 10 * scrape_s + timing.news_s / speed + scrape_s
    if over_s < 200 * scrape_s:
        at[promql_duration(over_s)] = dict.fromkeys(expected)
    rules = written(tmp_path, timing, "FusionVmRestarted", "FusionVrmRestarted")
    assert yields(rules, promql_duration(scrape_s), series, at) == ""


@needs_promtool
@pytest.mark.parametrize(("heartbeat_s", "speed", "scrape_s"), PACES)
def test_only_late_heartbeats_are_late(
    heartbeat_s: float, speed: float, scrape_s: float, tmp_path: Path
) -> None:
    """One host sends all heartbeats, another one about every fourth."""
    timing = Timing(heartbeat_s, misses=5, speed=speed, scrape_s=scrape_s)
    clock_s = [number * scrape_s * speed for number in range(400)]
    series = {f"fusion_vrm_clock_seconds{{{OF}}}": " ".join(f"{now:g}" for now in clock_s)}
    for host, period_s in (("well", 0.97 * heartbeat_s), ("late", 4.13 * heartbeat_s)):
        of = f'{OF},cluster="c",rack="r1",host="{host}"'
        heard = " ".join(f"{(now + 0.1) // period_s * period_s:g}" for now in clock_s)
        series[f"fusion_vrm_host_last_heartbeat_seconds{{{of}}}"] = heard
        series[f'fusion_vrm_host_state{{{of},state="normal"}}'] = "1x399"
    firing = 'ALERTS{alertname="FusionHeartbeatLate",alertstate="firing",host="%s"}'
    whole = promql_duration(399 * scrape_s)
    expected: dict[str, float | None] = {
        f"count(max_over_time({firing % 'well'}[{whole}]))": None,
        f"count(max_over_time({firing % 'late'}[{whole}]))": 1,
    }
    rules = written(tmp_path, timing, "FusionHeartbeatLate")
    assert yields(rules, promql_duration(scrape_s), series, {whole: expected}) == ""


@needs_promtool
def test_a_launch_has_five_minutes_for_its_vrm_and_its_programs(tmp_path: Path) -> None:
    series = {
        'up{job="fusion-lab",role="agent"}': "0x70",
        f'fusion_probe_up{{{OF},probe="page"}}': "0x70",
        f'fusion_probe_attempts_total{{{OF},probe="page",outcome="answered"}}': "0x70",
        f'fusion_program_state{{{VM},state="starting"}}': "1x70",
    }
    whole = {"datacenter": LAB}
    late = {"VrmDown": whole, "SiteDown": whole, "ProbeFailing": {"probe": "page"}}
    expected = {f"4m55s Fusion{name}": NOBODY for name in late}
    expected |= {f"5m20s Fusion{name}": labels for name, labels in late.items()}
    assert fires(tmp_path, series, expected) == ""


@needs_promtool
def test_a_probe_that_had_answers_fails_while_its_program_starts_again(tmp_path: Path) -> None:
    series = {
        f'fusion_probe_up{{{OF},probe="page"}}': "1x3 0x6 1x3",
        f'fusion_probe_attempts_total{{{OF},probe="page",outcome="answered"}}': "9x14",
        f'fusion_program_state{{{VM},state="starting"}}': "1x14",
    }
    name = "FusionProbeFailing"
    expected = {f"20s {name}": NOBODY, f"35s {name}": {"probe": "page"}, f"1m {name}": NOBODY}
    assert fires(tmp_path, series, expected) == ""


@needs_promtool
def test_a_reset_by_the_watchdog_is_news_for_a_while(tmp_path: Path) -> None:
    series = {
        f"fusion_vrm_clock_seconds{{{OF}}}": "0+5x60",
        f'fusion_vrm_host_reset_seconds{{{OF},cluster="c",host="h1"}}': "_x10 50x50",
    }
    name, labels = "FusionWatchdogReset", {"cluster": "c", "host": "h1"}
    expected = {f"45s {name}": {}, f"105s {name}": labels, f"115s {name}": {}}
    assert fires(tmp_path, series, expected) == ""
