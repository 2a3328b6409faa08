"""Alerts while time is paused, slow or fast, as promtool evaluates them."""

from __future__ import annotations

from itertools import accumulate
from pathlib import Path

import pytest

from cluster.telemetry.observe.alerts import alerts
from tests.cluster.telemetry.observe.test_rules import (
    HOST,
    LAB,
    OF,
    RATES,
    SCRAPED,
    TIMING,
    TROUBLE,
    VM,
    fires,
    needs_promtool,
    written,
    yields,
)

pytestmark = needs_promtool

DOWN = {"cluster": "production", "rack": "r1", "host": "cna-01"}
WAITING = {"cluster": "c", "state": "open"}


def time_at(*speeds: tuple[float, int]) -> dict[str, str]:
    """Return the series of a time that passes at each speed for a number of scrapes."""
    each = [speed for speed, scrapes in speeds for _ in range(scrapes)]
    clock = " ".join(f"{now:g}" for now in accumulate(5 * speed for speed in each))
    return {
        f"fusion_time_speed{{{OF}}}": " ".join(f"{speed:g}" for speed in each),
        f"fusion_time_seconds{{{OF}}}": clock,
        f"fusion_vrm_clock_seconds{{{OF}}}": clock,
    }


def test_no_state_that_a_pause_holds_fires_an_alert(tmp_path: Path) -> None:
    series = {name % f"{OF},{SCRAPED}": values for name, values in TROUBLE.items()}
    series |= {f"up{{{SCRAPED}}}": "0x60", f"fusion_time_speed{{{OF}}}": "0x90"}
    waiting = "|".join(alert.name for alert in alerts(LAB, TIMING) if alert.lasting)
    fired = f'count(max_over_time(ALERTS{{alertname=~"{waiting}",alertstate="firing"}}[10m]))'
    assert yields(written(tmp_path, TIMING), "5s", series, {"6m": {fired: None}}) == ""


@pytest.mark.parametrize(
    ("speeds", "quiet", "firing"),
    [
        pytest.param([(1, 60)], "50s", "55s", id="steady"),
        pytest.param([(1, 11), (0, 30), (1, 19)], "3m20s", "3m30s", id="paused meanwhile"),
        pytest.param([(1, 12), (0, 48)], "50s", "4m", id="paused afterwards"),
        pytest.param([(1, 5), (0.0625, 55)], "1m35s", "1m40s", id="slow"),
    ],
)
def test_a_host_is_down_after_three_emulated_seconds(
    tmp_path: Path, speeds: list[tuple[float, int]], quiet: str, firing: str
) -> None:
    series = {f'fusion_vrm_host_state{{{HOST},state="faulty"}}': "_x10 1x50", **time_at(*speeds)}
    expected = {f"{quiet} FusionHostDown": {}, f"{firing} FusionHostDown": DOWN}
    assert fires(tmp_path, series, expected) == ""


@pytest.mark.parametrize(
    ("speeds", "quiet", "firing"),
    [
        pytest.param([], "55s", "60s", id="without metrics of time"),
        pytest.param([(1, 3), (10, 60)], "15s", "20s", id="faster"),
        pytest.param([(1, 3), (0.5, 60)], "105s", "110s", id="slower"),
    ],
)
def test_long_waits_follow_the_speed_that_is_set_at_run_time(
    tmp_path: Path, speeds: list[tuple[float, int]], quiet: str, firing: str
) -> None:
    series = {f'fusion_vrm_recommendations{{{OF},cluster="c",state="open"}}': "1x60"}
    series |= time_at(*speeds) if speeds else {}
    name = "FusionRecommendationsWaiting"
    assert fires(tmp_path, series, {f"{quiet} {name}": {}, f"{firing} {name}": WAITING}) == ""


def test_a_wait_begins_anew_with_its_condition(tmp_path: Path) -> None:
    series = {f'fusion_vrm_recommendations{{{OF},cluster="c",state="open"}}': "1x9 0 1x30"}
    name = "FusionRecommendationsWaiting"
    assert fires(tmp_path, series, {f"110s {name}": {}, f"115s {name}": WAITING}) == ""


@pytest.mark.parametrize(("waited", "quiet", "firing"), [(8, "105s", "125s"), (0, "55s", "60s")])
def test_a_stall_of_all_processes_is_no_outage_where_time_waits(
    tmp_path: Path, waited: int, quiet: str, firing: str
) -> None:
    series = {name: f"{values} stale" for name, values in time_at((1, 11)).items()}
    series[f'fusion_time_waited_seconds_total{{{OF},cause="starting"}}'] = f"{waited}x10 stale"
    expected = {f"{quiet} FusionVrmDown": {}, f"{firing} FusionVrmDown": {"datacenter": LAB}}
    assert fires(tmp_path, series, expected) == ""


def test_a_heartbeat_that_was_due_at_a_pause_is_not_late_afterwards(tmp_path: Path) -> None:
    series = time_at((1, 12), (0, 24), (1, 24))
    clock = map(float, series[f"fusion_time_seconds{{{OF}}}"].split())
    heard = (now - (2.5 if 11 <= scrape < 36 else 0.5) for scrape, now in enumerate(clock))
    series[f"fusion_vrm_host_last_heartbeat_seconds{{{HOST}}}"] = " ".join(map(str, heard))
    series[f'fusion_vrm_host_state{{{HOST},state="normal"}}'] = "1x59"
    fired = 'count(max_over_time(ALERTS{alertstate="firing"}[10m]))'
    rules = written(tmp_path, TIMING, "FusionHeartbeatLate")
    assert yields(rules, "5s", series, {"295s": {fired: None}}) == ""


def test_a_restart_is_not_missed_at_a_raised_speed(tmp_path: Path) -> None:
    restarted = f'fusion_vrm_vm_restarted_seconds{{{VM},cause="dead"}}'
    series = {restarted: "_x20 5100x40", **time_at((1, 10), (100, 50))}
    labels = {"vm": "i-00000001", "vm_name": "web", "cause": "dead"}
    expected = {"110s FusionVmRestarted": labels, "3m FusionVmRestarted": {}}
    assert fires(tmp_path, series, expected) == ""


def test_no_rule_divides_by_the_rates_of_a_pause(tmp_path: Path) -> None:
    requests = f'fusion_client_requests_total{{{OF},client="c-1",vm="web",outcome="answered"}}'
    series = {requests: "7x30", **time_at((1, 1), (0, 30))}
    expected = {
        "sum(client:fusion_availability:ratio)": None,
        "sum(datacenter:fusion_clock:rate)": 0.0,
    }
    assert yields(written(tmp_path, TIMING, *RATES), "5s", series, {"2m": expected}) == ""
