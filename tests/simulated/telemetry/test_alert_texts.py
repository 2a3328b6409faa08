"""The filled-in alerts of every fault kind name the failed part, and cover each alarm once."""

from __future__ import annotations

import re

import pytest

from cluster.telemetry.observe.alerts.alarms import alerts_of
from fusion.chaos.faults.kinds import FaultKind
from tests.cluster.telemetry.observe.test_rules import needs_promtool
from tests.simulated.networks.test_late_forwarding import redundant
from tests.simulated.telemetry.test_alerts_and_health import bare, described
from tests.support.experiments.one_fault import BY_HAND, datacenter_for, start_fault
from tests.support.monitoring.scraped_runs import WARNINGS, ScrapedRun
from tests.support.plugins.seeded_tests import at_night, rest_at_night
from tests.support.storage.pools import pool_file
from tests.support.worlds.simulations import simulate

pytestmark = needs_promtool

#: A summary or a cause that each kind must have. The kinds that are missing harm nobody here.
NAMED = {
    **dict.fromkeys(
        ("host_crash", "host_hang", "power_off", "partition"), "Host cna-1 is dead or cut off"
    ),
    "reboot": "fencing of cna-1 (storage.lease)",
    "clock_offset": "Alarm host.clock on cna-1: a host's clock is wrong",
    "guest_crash": "booting web-1 (vms.boot)",
    "guest_hang": "guest failure on web-1 (vms.on_guest_fault)",
    "guest_network_hog": "Uplink eth0 on cna-1 is at 100% of its capacity",
    **dict.fromkeys(("vrm_crash", "vrm_hang"), "The VRM in paris is not responding to scrapes"),
    **dict.fromkeys(("gateway_crash", "gateway_hang"), "gateway is not responding to scrapes"),
    **dict.fromkeys(
        ("vrm_node_crash", "vrm_node_hang", "vrm_node_loss"), "vrm-1 is not responding to scrapes"
    ),
    **dict.fromkeys(("array_crash", "array_hang"), "No host can reach storage san-1"),
    **dict.fromkeys(
        ("array_node_crash", "array_node_hang", "array_node_loss"),
        "san-1-a is not responding to scrapes",
    ),
    "full_datastore": "Datastore gold on san-1 is 100% full",
    "disk_loss": "missing host cna-1",
    **dict.fromkeys(
        ("slow_link", "lossy_link", "flapping"), "Storage san-1 is responding slowly to cna-1"
    ),
    **dict.fromkeys(
        ("uplink_down", "uplink_flapping", "switch_down"), "Uplink eth0 on cna-1 is down"
    ),
    "mtu_mismatch": "storage san-1 not responding (mtu_mismatch on cna-1)",
    "closed_port": "network fault affecting web-1 (its port is closed)",
    "wrong_vlan": "network fault affecting web-1 (its port is in the wrong VLAN)",
    "blocked_clients": "Security rules are blocking requests to web-1",
    "site_loss": "All VMs in paris are down",
    "site_partition": "Site lyon is not responding",
}
DAILY = ("host_crash", "clock_offset", "array_hang", "flapping", "vrm_node_crash", "site_loss")

#: Traces of a label that is missing, or of a template that has failed.
_BROKEN = re.compile(r"^\s|\s$|  |<no value>|<error|\{\{|%!|NaN|Inf\b| [.,:;]")
#: Scrapes for which an alarm lasts before its alert is due.
_LASTING = 4


def under(source, folder, inject, scrapes=9):
    """Return a run in which ``inject`` starts a fault, with its alerts at each scrape."""
    with simulate(described(source, folder)) as dc:
        run = ScrapedRun(dc, WARNINGS)
        run.run(1)
        inject(dc)
        run.run(scrapes)
    return run, run.alerts(folder)


def names(firing):
    return {alert.name for alerts in firing for alert in alerts}


def check_texts(firing):
    for alert in (alert for alerts in firing for alert in alerts):
        assert not any(map(_BROKEN.search, alert.annotations.values())), alert
        assert "keep running" not in alert.annotations["description"]
        assert alert.annotations["role"] in ("cause", "symptom")
        assert ("vm" in alert.labels) <= ("vm_name" in alert.labels)


def check_alarms(run, firing):
    """Check that each lasting alarm has exactly one alert, and return their names."""
    active = run.active_alarms()
    lasting = set.intersection(*active[-_LASTING:])
    for alarm, about in lasting:
        own = [
            alert
            for alert in firing[-1]
            if alert.name in alerts_of(alarm) or alert.labels.get("alarm") == alarm
            if alert.labels.get("alarm", alarm) == alarm
            # An alarm about a host's storage is covered by the one alert of the whole array.
            if not about or about in alert.labels.values() or alert.name == "FusionArrayUnreachable"
        ]
        assert len(own) == 1, (alarm, about, own)
    return {alarm for alarm, _ in lasting}


@pytest.mark.parametrize("kind", [*DAILY, *at_night(*sorted({*BY_HAND} - {*DAILY}))])
def test_the_alerts_of_a_fault_name_the_failed_part(kind, tmp_path):
    kind = FaultKind(kind)
    run, firing = under(datacenter_for(kind), tmp_path, lambda dc: start_fault(dc, kind))

    check_texts(firing)
    check_alarms(run, firing)
    texts = {
        alert.annotations.get(part)
        for alerts in firing
        for alert in alerts
        for part in ("summary", "cause")
    }
    if kind in NAMED:
        assert NAMED[kind] in texts
    else:
        assert not any(run.each_second) and not texts
    assert not {"FusionTakeover", "FusionVrmRestarted"} <= names(firing)


@pytest.mark.parametrize(
    ("target", "alert", "host"),
    [("san-1", "FusionArrayUnreachable", None), ("cna-1", "FusionHostStorageLost", "cna-1")],
)
def test_lost_storage_is_named_once_and_needs_no_vrm(target, alert, host, tmp_path):
    def cut(dc):
        dc.fault("vrm_crash")
        dc.fault("partition", target, planes="storage")

    _, firing = under(bare(), tmp_path, cut, scrapes=4)

    (named,) = (it for it in firing[-1] if "array" in it.labels)
    assert (named.name, named.labels["array"], named.labels.get("host")) == (alert, "san-1", host)


def causes(alerts):
    return {alert.name: alert.annotations.get("cause") for alert in alerts}


def test_an_mtu_mismatch_on_the_storage_plane_is_the_cause_of_its_outage(tmp_path):
    _, firing = under(
        datacenter_for(FaultKind.MTU_MISMATCH),
        tmp_path,
        lambda dc: dc.fault("mtu_mismatch", "cna-1", planes=["storage"]),
        scrapes=4,
    )

    assert causes(firing[-1])["FusionServiceDown"] == NAMED["mtu_mismatch"]


@pytest.mark.parametrize("alert", ["FusionVmUnprotected", "FusionAlarm"])
def test_an_mtu_mismatch_on_the_migration_plane_is_named_once_it_stops_work(alert, tmp_path):
    source = bare(memory="1GiB", initial_host="cna-1")
    if alert == "FusionAlarm":
        source["clusters"] = [{"name": "c", "drs": {"interval": "30s"}}]
    else:
        source["vms"][0] |= {"count": 1, "fault_tolerance": True}

    def inject(dc):
        dc.run(15)
        dc.fault("mtu_mismatch", "cna-1", planes=["migration"])
        if alert == "FusionAlarm":
            dc.drs.rules.add("spread", keep_apart=["web-1", "web-2"])

    _, firing = under(source, tmp_path, inject, scrapes=18)

    check_texts(firing)
    assert causes(firing[-1]) == {alert: "possibly mtu_mismatch on cna-1"}


def test_a_switch_that_forwards_late_is_named_after_its_links_are_back(tmp_path):
    def inject(dc):
        dc.fault("switch_down", "a", duration="45s", delay="30s")

    _, firing = under(redundant(), tmp_path, inject, scrapes=8)

    assert set(causes(firing[2])) == {"FusionUplinkDown"}
    assert "FusionUplinkDown" not in causes(firing[-1])
    assert causes(firing[-1])["FusionServiceDown"] == "network fault affecting v1 (switch_down)"


def test_an_array_stays_unreachable_while_a_host_boots(tmp_path):
    source = bare()
    source["hosts"][0]["boot"] = "12s"

    def crash_then_reboot(dc):
        dc.fault("array_crash", "san-1")
        dc.run(10)
        dc.fault("reboot", "cna-2")

    _, firing = under(source, tmp_path, crash_then_reboot, scrapes=6)

    about_storage = [{it.name for it in alerts if "array" in it.labels} for alerts in firing]
    assert about_storage[2:] == [{"FusionArrayUnreachable"}] * 5


def test_the_alert_of_an_alarm_outlasts_a_takeover(tmp_path):
    with simulate(described(datacenter_for(FaultKind.VRM_NODE_CRASH), tmp_path)) as dc:
        run = ScrapedRun(dc, "FusionAlarm")
        dc.fault("clock_offset", "cna-1", offset="1m")
        run.run(4)
        dc.fault("vrm_node_crash", "vrm-1")
        run.run(4)

    assert ["FusionAlarm" in names for names in run.firing(tmp_path)][3:] == [True] * 5


def test_a_symptom_keeps_its_first_cause_and_its_labels_while_its_wait_changes(tmp_path):
    source = datacenter_for(FaultKind.HOST_CRASH)
    source["vms"][0]["boot"] = "30s"
    _, firing = under(source, tmp_path, lambda dc: dc.fault("host_crash", "cna-1"), scrapes=5)

    for name in ("FusionVmDown", "FusionClientsUnanswered"):
        seen = [it for alerts in firing[2:] for it in alerts if it.name == name]
        assert [it.labels for it in seen] == [seen[0].labels] * 4
        assert seen[0].labels["vm_name"] == "web-1"
        assert {it.annotations["cause"] for it in seen} == {"fencing of cna-1 (storage.lease)"}
    (down,) = (it for it in firing[-1] if it.name == "FusionVmDown")
    assert "now: booting web-1" in down.annotations["description"]


@pytest.mark.parametrize(
    ("source", "faults", "alarms"),
    rest_at_night(
        [
            (
                pool_file(stall="0s"),
                [("host_crash", "h1"), ("host_crash", "h2")],
                {"datastore.blocked", "vm.failover.waits", "host.dead"},
            ),
            (bare(ha=False), [("reboot", "cna-1")], {"vm.halted"}),
            (bare(on_guest_fault="leave"), [("guest_crash", "web-1")], {"vm.guest-fault"}),
        ]
    ),
)
def test_further_alarms_have_one_alert_each(source, faults, alarms, tmp_path):
    run, firing = under(source, tmp_path, lambda dc: [dc.fault(*it) for it in faults])

    check_texts(firing)
    assert check_alarms(run, firing) >= alarms


@pytest.mark.parametrize("hosts", [2, *at_night(60)])
def test_no_alarm_of_many_is_left_out(hosts, tmp_path):
    source = bare() | {"hosts_per_process": 10}
    source["hosts"][0]["count"] = hosts
    run, firing = under(source, tmp_path, lambda dc: dc.fault("clock_offset", "*", offset="1m"), 5)

    assert check_alarms(run, firing) == {"host.clock"}
    assert len(firing[-1]) == hosts


@pytest.mark.parametrize(("limit", "percent", "fires"), [(None, 90, True), ("500MHz", 50, False)])
def test_cpu_ready_time_fires_unless_a_limit_causes_it(limit, percent, fires, tmp_path):
    busy = {"workload": {"kind": "constant", "percent": 100}}
    source = bare(**busy, **({"cpu": {"limit": limit}} if limit else {}))
    source["vms"][0]["vcpus"] = 4
    _, firing = under(
        source, tmp_path, lambda dc: dc.fault("slow_host", "cna-1", percent=percent), scrapes=7
    )

    assert [(it.name, it.labels["host"]) for it in firing[-1]] == (
        [("FusionCpuContention", "cna-1")] if fires else []
    )
