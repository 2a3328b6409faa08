"""Both sides of each threshold of the alerts about slowness and short outages."""

from __future__ import annotations

import pytest

from cluster.telemetry.observe.alerts import alerts
from cluster.telemetry.observe.alerts.alarms import OWN_ALERTS
from cluster.telemetry.observe.alerts.causes import SYMPTOMS
from fusion.availability.alarms import ALARMS
from tests.cluster.telemetry.observe.test_alert_rules import time_at
from tests.cluster.telemetry.observe.test_rules import LAB, OF, TIMING, fires, needs_promtool

CLIENT = f'{OF},client="c-1",vm="web"'
WEB = {"vm": "web", "vm_name": "web"}
ON_HOST = f'{OF},cluster="c",host="h1"'
H1 = {"cluster": "c", "host": "h1"}
STEADY = time_at((1, 100))


def check(folder, series, alert, labels, is_firing, *, at="6m"):
    assert fires(folder, STEADY | series, {f"{at} {alert}": labels if is_firing else {}}) == ""


def test_the_tables_name_only_alerts_and_lasting_alarms_that_exist():
    names = {alert.name for alert in alerts(LAB, TIMING)}
    assert {*SYMPTOMS, *(it for own in OWN_ALERTS.values() for it in own)} <= names
    assert all(ALARMS[alarm].cleared_by for alarm in OWN_ALERTS)


def service(objective, lost):
    shop = f'{OF},service="shop"'
    return {
        f"fusion_service_objective_ratio{{{shop}}}": f"{objective}x100",
        f"fusion_service_lost_seconds_total{{{shop}}}": lost,
    }


@needs_promtool
@pytest.mark.parametrize(
    ("objective", "share", "is_firing"),
    [
        *((0.999, 0.014, False), (0.999, 0.015, True)),
        *((0.99, 0.049, False), (0.99, 0.051, True)),
        *((0.9, 0.099, False), (0.9, 0.102, True)),
    ],
)
def test_the_burn_rate_follows_the_objective(objective, share, is_firing, tmp_path):
    series = service(objective, f"0+{5 * share:g}x100")
    check(tmp_path, series, "FusionServiceBudgetBurn", {"service": "shop"}, is_firing)


@needs_promtool
@pytest.mark.parametrize(
    ("lost_s", "at", "is_firing"), [(4, "30s", False), (5, "30s", True), (5, "90s", False)]
)
def test_an_early_outage_counts_as_a_later_one_would(lost_s, at, is_firing, tmp_path):
    series = service(0.999, f"0x2 {lost_s}x100")
    check(tmp_path, series, "FusionServiceBudgetBurn", {"service": "shop"}, is_firing, at=at)


@needs_promtool
def test_a_burning_budget_goes_on_in_a_pause(tmp_path):
    series = service(0.999, "0+1x19 19x80") | time_at((1, 20), (0, 80))
    check(tmp_path, series, "FusionServiceBudgetBurn", {"service": "shop"}, is_firing=True)


@needs_promtool
@pytest.mark.parametrize(
    ("answered", "failed", "is_firing"),
    [
        ("0+96x100", "0+4x100", False),
        ("0+94x100", "0+6x100", True),
        ("0+1x100", "0x66 2x40", False),
        ("0+1x100", "0x66 3x40", True),
    ],
)
def test_clients_lose_many_of_their_requests(answered, failed, is_firing, tmp_path):
    series = {
        f'fusion_client_requests_total{{{CLIENT},outcome="answered"}}': answered,
        f'fusion_client_requests_total{{{CLIENT},outcome="timed-out"}}': failed,
        f"fusion_client_last_answer_seconds{{{CLIENT}}}": "0+5x100",
    }
    check(tmp_path, series, "FusionClientsFailing", WEB, is_firing)


@needs_promtool
@pytest.mark.parametrize(
    ("unanswered", "is_firing"), [("0x64 1x2 0x30", False), ("0x61 1x2 0x1 1x2 0x30", True)]
)
def test_failed_requests_of_a_single_outage_are_left_to_its_alert(unanswered, is_firing, tmp_path):
    series = STEADY | {
        f'fusion_client_requests_total{{{CLIENT},outcome="answered"}}': "0+5x100",
        f'fusion_client_requests_total{{{CLIENT},outcome="timed-out"}}': "0x66 20x40",
        f"fusion_client_last_answer_seconds{{{CLIENT}}}": "0+5x100",
        f"fusion_client_unanswered{{{CLIENT}}}": unanswered,
    }
    expected = {"6m FusionClientsFailing": WEB if is_firing else {}}
    assert fires(tmp_path, series, expected | {"6m FusionClientsUnanswered": {}}) == ""


def latencies(mean_s, quick="0x100"):
    """Return five requests per scrape; ``quick`` counts those that took at most 100 ms."""
    return {
        f"fusion_client_latency_seconds_count{{{CLIENT}}}": "0+5x100",
        f"fusion_client_latency_seconds_sum{{{CLIENT}}}": f"0+{5 * mean_s:g}x100",
        f'fusion_client_latency_seconds_bucket{{{CLIENT},le="0.1"}}': quick,
    }


CHECKPOINTS = {f'fusion_vrm_pair_interval_seconds{{{OF},vm="i-1",vm_name="web"}}': "1x100"}


@needs_promtool
@pytest.mark.parametrize(
    ("series", "is_firing"),
    [
        pytest.param(latencies(0.099), False, id="quick"),
        pytest.param(latencies(0.101), True, id="slow"),
        pytest.param(latencies(0.2, "0+5x65 328+5x40"), False, id="two pauses"),
        pytest.param(latencies(0.2, "0+5x65 327+5x40"), True, id="three pauses"),
        pytest.param(latencies(2.0) | CHECKPOINTS, False, id="waits for checkpoints"),
        pytest.param(latencies(2.2) | CHECKPOINTS, True, id="waits for more"),
        pytest.param(latencies(0.24) | time_at((10, 100)), False, id="real delay"),
        pytest.param(latencies(0.26) | time_at((10, 100)), True, id="more than a real delay"),
    ],
)
def test_responses_are_slow(series, is_firing, tmp_path):
    check(tmp_path, series, "FusionClientsSlow", WEB, is_firing)


@needs_promtool
@pytest.mark.parametrize(
    ("used", "limit", "at", "is_firing"),
    [
        *((51, None, "30s", False), (49, None, "30s", True), (49, None, "15s", False)),
        *((81, None, "6m", False), (79, None, "6m", True), (79, None, "4m", False)),
        *((30, 30, "6m", False), (14, 30, "30s", True)),
    ],
)
def test_vms_are_starved(used, limit, at, is_firing, tmp_path):
    vm = f'{ON_HOST},vm="i-1",vm_name="web"'
    series = {
        f"fusion_vm_cpu_demand_mhz{{{vm}}}": "100x100",
        f"fusion_vm_cpu_used_mhz{{{vm}}}": f"{used}x100",
        **({f"fusion_vm_cpu_limit_mhz{{{vm}}}": f"{limit}x100"} if limit else {}),
    }
    check(tmp_path, series, "FusionCpuContention", H1, is_firing, at=at)


@needs_promtool
@pytest.mark.parametrize(
    ("first_s", "second_s", "labels"),
    [(0.09, 0.09, {}), (0.11, 0.09, {**H1, "array": "san"}), (0.11, 0.11, {"array": "san"})],
)
def test_slow_storage_names_a_host_unless_it_affects_most(first_s, second_s, labels, tmp_path):
    series = {}
    for host, response_s in (("h1", first_s), ("h2", second_s)):
        of = f'{OF},cluster="c",host="{host}"'
        series[f"fusion_host_storage_known{{{of}}}"] = "1x100"
        series[f'fusion_host_storage_slow_seconds{{{of},array="san"}}'] = f"{response_s}x100"
    check(tmp_path, series, "FusionStorageSlow", labels, is_firing=True)


@needs_promtool
@pytest.mark.parametrize(("compression", "is_firing"), [(1.1, False), (0.9, True)])
def test_compression_does_not_fill_dom0(compression, is_firing, tmp_path):
    cores = {"demand": 3, "capacity": 2, "compression": compression}
    series = {f"fusion_host_dom0_{it}_cores{{{ON_HOST}}}": f"{n}x100" for it, n in cores.items()}
    check(tmp_path, series, "FusionDom0Full", H1, is_firing)


@needs_promtool
@pytest.mark.parametrize(("takeover_s", "is_firing"), [(339, False), (300, True)])
def test_a_takeover_is_no_restart_of_the_vrm(takeover_s, is_firing, tmp_path):
    series = {
        f"fusion_vrm_started_seconds{{{OF}}}": "0x67 340x40",
        f"fusion_vrm_generation{{{OF}}}": "1x67 2x40",
        f'fusion_node_last_takeover_seconds{{{OF},pair="vrm"}}': f"_x67 {takeover_s}x40",
    }
    check(tmp_path, series, "FusionVrmRestarted", {"datacenter": LAB}, is_firing)


@needs_promtool
def test_the_alert_of_an_alarm_outlasts_changes_of_its_level_and_host(tmp_path):
    raised = (
        f'fusion_vrm_alarm_raised_seconds{{{OF},alarm="vm.cpu-usage",object="web",vm_name="web"'
    )
    series = {
        f'{raised},level="minor",host="h1"}}': "0x71 stale",
        f'{raised},level="major",host="h2"}}': "_x72 0x20",
    }
    labels = {"alarm": "vm.cpu-usage", "object": "web", "vm_name": "web"}
    check(tmp_path, series, "FusionAlarm", labels, is_firing=True)


@needs_promtool
@pytest.mark.parametrize("is_down", [True, False])
def test_the_alarm_of_a_frozen_vm_has_an_alert_unless_its_outage_has_one(is_down, tmp_path):
    labels = {"alarm": "vm.held", "object": "web", "vm_name": "web"}
    pairs = ",".join(f'{name}="{value}"' for name, value in labels.items())
    series = {f"fusion_vrm_alarm_raised_seconds{{{OF},{pairs}}}": "0x100"}
    series |= {f'fusion_vrm_vm_down{{{OF},vm_name="web"}}': "1x100"} if is_down else {}
    check(tmp_path, series, "FusionAlarm", labels, not is_down)


@needs_promtool
@pytest.mark.parametrize("has_alarm", [True, False])
@pytest.mark.parametrize(
    ("alert", "series", "alarm", "labels"),
    [
        ("FusionWatchdogReset", f"host_reset_seconds{{{ON_HOST}}}", "host.watchdog-reset", H1),
        (
            "FusionHibernationPlanLate",
            f'vms_due{{{OF},action="wake"}}',
            "vm.hibernation-plan",
            {"action": "wake"},
        ),
    ],
)
def test_an_alert_lasts_as_long_as_its_alarm(*, alert, series, alarm, labels, has_alarm, tmp_path):
    raised = f'fusion_vrm_alarm_raised_seconds{{{OF},alarm="{alarm}",host="h1"}}'
    both = {f"fusion_vrm_{series}": "1x100", raised: "1x100" if has_alarm else "1x10 stale"}
    check(tmp_path, both, alert, labels, has_alarm)


@needs_promtool
@pytest.mark.parametrize(("started_s", "is_firing"), [(6, False), (7, True)])
def test_a_resume_is_no_restart_of_the_vrm(started_s, is_firing, tmp_path):
    """The first scrape is at 5 s."""
    series = {
        f"fusion_vrm_started_seconds{{{OF}}}": f"{started_s}x100",
        f"fusion_vrm_generation{{{OF}}}": "2x100",
    }
    check(tmp_path, series, "FusionVrmRestarted", {"datacenter": LAB}, is_firing, at="30s")
