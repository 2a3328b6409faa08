"""An alert lasts as long as its outage, also if the party that reports it crashes."""

from __future__ import annotations

from contextlib import ExitStack

import pytest

from cluster.telemetry.observe.alerts import AlertSeverity, alerts
from fusion.chaos.faults.kinds import FaultKind
from tests.cluster.telemetry.observe.test_rules import LAB, OF, TIMING, fires, needs_promtool
from tests.simulated.telemetry.test_alerts_and_health import bare, described
from tests.support.availability.guest_clusters import VM
from tests.support.experiments.one_fault import datacenter_for
from tests.support.monitoring.scraped_runs import ScrapedRun
from tests.support.storage.pools import pool_file
from tests.support.worlds.simulations import launching, simulate

pytestmark = needs_promtool

SERVED = datacenter_for(FaultKind.CLOSED_PORT)
POOL = pool_file(stall="0s")
VOTING = {"name": "main", "quorum": {"watchdog": "10s"}}
QUORUM = pool_file(top={"storage": {"lease": "20s"}, "clusters": [VOTING]})
CLUSTERED = bare() | {
    "storage": {"arrays": [{"name": "san", "datastores": [{"name": "ds", "capacity": "1TiB"}]}]},
    "vms": [{"name": "db-{}", "count": 2, **VM, "on_guest_fault": "leave"}],
    "guest_clusters": [{"name": "orders", "vms": "db-{}"}],
    "clients": [{"guest_cluster": "orders", "every": "1s"}],
}
TWO_HOSTS = [("host_crash", "h1"), ("host_crash", "h2")]

#: A datacenter, and the faults that fire the alert in it.
OUTAGES = {
    "FusionHostDown": (bare(), [("host_crash", "cna-1")]),
    "FusionArrayUnreachable": (bare(), [("array_crash", "san-1")]),
    "FusionHostStorageLost": (bare(), [("partition", "cna-1")]),
    "FusionVmDown": (POOL, TWO_HOSTS),
    "FusionNoQuorum": (QUORUM, TWO_HOSTS),
    "FusionServiceDown": (SERVED, [("closed_port", "web-*")]),
    "FusionClientsUnanswered": (SERVED, [("closed_port", "web-*")]),
    "FusionVolumesUnserved": (POOL, TWO_HOSTS),
    "FusionPoolDegraded": (POOL, [("host_crash", "h1")]),
    "FusionDatastoreFull": (CLUSTERED, [("full_datastore", "ds")]),
    "FusionGuestClusterNoWrites": (CLUSTERED, [("full_datastore", "ds")]),
    "FusionGuestClusterDown": (CLUSTERED, [("host_crash", "cna-*")]),
}

#: Series and labels of outages that no fault of a simulation leaves beside a crash of the VRM.
#: The VRM answers for a minute, and is down for the next one.
WRITTEN = {
    "FusionManagementDown": ({f"fusion_vrm_management_down{{{OF}}}": "1x11 stale _x11 0x9"}, {}),
    "FusionNodeDiskFailed": (
        {f'fusion_node_disk_failed{{{OF},pair="vrm",node="vrm-1"}}': "1x11 stale _x11 0x9"},
        {"pair": "vrm", "node": "vrm-1"},
    ),
    "FusionProbeFailing": ({f'fusion_probe_up{{{OF},probe="a"}}': "0x23 1x9"}, {"probe": "a"}),
    "FusionSiteDown": ({'up{job="fusion-lab",role="agent"}': "0x23 1x9"}, {}),
    "FusionVrmDown": ({}, {}),
}


def test_each_critical_alert_has_a_case():
    critical = {it.name for it in alerts(LAB, TIMING) if it.severity is AlertSeverity.CRITICAL}
    assert critical <= {*OUTAGES, *WRITTEN}


@pytest.mark.parametrize(
    ("alert", "second", "steady"),
    [
        *((alert, "vrm_crash", False) for alert in OUTAGES),
        ("FusionVolumesUnserved", "vrm_crash", True),
        ("FusionVolumesUnserved", "array_crash tank", False),
        ("FusionClientsUnanswered", "gateway_crash", False),
        ("FusionPoolDegraded", "host_crash h2", False),
    ],
)
def test_an_alert_outlasts_a_second_failure_and_ends_with_its_outage(
    alert, second, steady, tmp_path
):
    source, faults = OUTAGES[alert]
    with simulate(described(source, tmp_path)) as dc:
        dc.run(15)
        run = ScrapedRun(dc, alert, steady=steady)
        with ExitStack() as outage:
            for fault in faults:
                outage.enter_context(dc.fault(*fault))
            run.run(5)
            dc.fault(*second.split(), duration=14)
            run.run(6)
        run.run(9)
        dc.fault("vrm_crash")  # which must not revive it
        run.run(3)

    firing = [alert in each for each in run.firing(tmp_path)]
    assert firing[4:11] == [True] * 7
    assert firing[-4:] == [False] * 4


@pytest.mark.parametrize("alert", WRITTEN)
def test_an_alert_of_written_series_fires_without_the_vrm(alert, tmp_path):
    series, labels = WRITTEN[alert]
    of_vrm = {
        f"fusion_vrm_clock_seconds{{{OF}}}": "0+5x11 stale _x11 120+5x9",
        f"fusion_vrm_started_seconds{{{OF}}}": "0x11 stale _x11 119x9",
        'up{job="fusion-lab",role="vrm"}': "1x11 0x11 1x9",
    }
    expected = {f"{at_s}s {alert}": {"datacenter": LAB, **labels} for at_s in (70, 115)}
    assert fires(tmp_path, series | of_vrm, expected | {f"140s {alert}": {}}) == ""


@pytest.mark.parametrize("is_closed", [True, False])
def test_clients_that_never_had_an_answer_have_an_alert(is_closed, tmp_path):
    alert = "FusionClientsNeverAnswered"
    slow = SERVED | {"vms": [SERVED["vms"][0] | {"boot": "30s", "created_at": "1s"}]}
    with launching(described(slow, tmp_path)) as dc:
        run = ScrapedRun(dc, alert)
        run.run(2)
        if is_closed:
            dc.fault("closed_port", "web-*")
        run.run(10)
        assert (dc.status().health.level != "ok") == is_closed

    firing = [alert in each for each in run.firing(tmp_path)]
    assert any(firing) == firing[-1] == is_closed
