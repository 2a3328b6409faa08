"""Alerts agree with health: each lasting outage has a critical one, and planned work has none."""

from __future__ import annotations

import json
import re
import shutil
from pathlib import Path
from typing import Any

import pytest

from cluster.files.datacenter import load
from cluster.telemetry.metrics.discovery import SCRAPE_S
from fusion.chaos.faults.kinds import FaultKind
from fusion.spec import Datacenter
from tests.support.availability.platform_estates import estate
from tests.support.experiments.one_fault import BY_HAND, datacenter_for, start_fault
from tests.support.monitoring.scraped_runs import WARNINGS, ScrapedRun
from tests.support.plugins.seeded_tests import at_night
from tests.support.storage.pools import pool_file
from tests.support.worlds.simulations import launching, simulate

pytestmark = pytest.mark.skipif(
    shutil.which("promtool") is None,
    reason="no promtool on this machine; Debian: apt-get install prometheus",
)

#: Alerts by the sentences of health. A VM is down whether the VRM or only its clients notice it.
ALERTS = {
    r"shop is (partly )?down": ("FusionServiceDown",),
    r".* (is|are) not responding to clients": ("FusionClientsUnanswered",),
    r".* (is|are) down: .*": ("FusionVmDown", "FusionClientsUnanswered"),
    r"Datastore .*": ("FusionVolumesUnserved",),
}
OF_OUTAGES = {alert for alerts in ALERTS.values() for alert in alerts}

#: Warnings that planned work may fire, because they are true.
LOST_REDUNDANCY = {"FusionHostLossNotTolerated", "FusionVmUnprotected"}


def alerts_of(outage: str) -> tuple[str, ...]:
    (alerts,) = (names for pattern, names in ALERTS.items() if re.fullmatch(pattern, outage))
    return alerts


def described(source: dict[str, Any], folder: Path) -> Datacenter:
    (folder / "small.yaml").write_text(json.dumps(source), "utf-8")
    return load(str(folder / "small.yaml"))


def bare(**vm: Any) -> dict[str, Any]:
    """Return a datacenter without services and clients."""
    source = datacenter_for(FaultKind.HOST_CRASH)
    del source["services"], source["clients"]
    source["vms"][0] |= vm
    return source


@pytest.mark.parametrize("kind", BY_HAND)
def test_each_lasting_outage_has_its_alert(kind: FaultKind, tmp_path: Path) -> None:
    source = datacenter_for(kind)
    source["vms"][0] |= {"ha": False, "on_guest_fault": "leave"}  # so that outages last
    with simulate(described(source, tmp_path)) as dc:
        run = ScrapedRun(dc)
        run.run(1)
        start_fault(dc, kind)
        run.run(4)

    firing = run.firing(tmp_path)
    due = [set(map(alerts_of, each)) for each in run.each_second]
    for scrape in range(2, len(firing)):
        recent = due[(scrape - 1) * SCRAPE_S : (scrape + 1) * SCRAPE_S]
        for alerts in set.intersection(*recent):
            assert firing[scrape].intersection(alerts), run.outages
        if kind is not FaultKind.SITE_LOSS:  # it has no VRM that could state its health
            explained = {alert for alerts in set.union(*recent) for alert in alerts}
            assert firing[scrape] & OF_OUTAGES <= explained, run.outages
    assert ("FusionSiteDown" in firing[-1]) == (kind is FaultKind.SITE_LOSS)
    assert firing[-1] or not kind.spec.stops_vms


@pytest.mark.parametrize(
    ("cause", "vm", "kind", "options"),
    [
        ("storage san-1 not responding", {}, "partition", {"planes": "storage"}),
        (None, {}, "partition", {"planes": "management"}),  # the VM works
        ("booting web-1", {"boot": "90s"}, "host_crash", {}),
        ("no HA for web-1", {"ha": False}, "host_crash", {}),
        ("no HA for web-1", {"ha": False}, "reboot", {}),
    ],
)
def test_alerts_need_no_clients_and_outlast_a_crash_of_the_vrm(
    cause: str | None, vm: dict[str, Any], kind: str, options: dict[str, Any], tmp_path: Path
) -> None:
    with simulate(described(bare(**vm), tmp_path)) as dc:
        run = ScrapedRun(dc)
        dc.fault(kind, "cna-1", **options)
        run.run(4)
        dc.fault("vrm_crash", duration=13)
        run.run(6)

    outages = [f"web-1 is down: {cause}"] if cause else []
    assert run.outages[3] == run.outages[-1] == outages
    before, *later = run.firing(tmp_path)[3:]
    assert ("FusionVmDown" in before) == bool(cause)
    assert [each - {"FusionVrmDown"} for each in later] == [before] * 6


def test_a_blocked_pool_is_critical_and_maintenance_is_not(tmp_path: Path) -> None:
    with simulate(described(pool_file(stall="0s"), tmp_path)) as dc:
        run = ScrapedRun(dc)
        dc.hosts["h3"].enter_maintenance()
        run.run(4)
        dc.hosts["h2"].crash()
        run.run(4)

    firing = run.firing(tmp_path)
    assert firing[3] <= {"FusionPoolDegraded"}
    assert "FusionVolumesUnserved" in firing[-1]


def test_a_crash_of_the_vrm_revives_no_resolved_alert(tmp_path: Path) -> None:
    with simulate(described(bare(boot="10s"), tmp_path)) as dc:
        run = ScrapedRun(dc)
        dc.fault("host_crash", "cna-1", duration=16)
        run.run(5)
        dc.fault("vrm_crash")
        run.run(3)

    firing = run.firing(tmp_path)
    assert firing[2] == {"FusionHostDown", "FusionVmDown"}
    assert set.union(*firing[4:]) == {"FusionVrmDown"}


@pytest.mark.parametrize("kind", ["vrm_crash", "gateway_crash"])
def test_only_a_measurement_resolves_the_alert_of_a_service(kind: str, tmp_path: Path) -> None:
    with simulate(described(datacenter_for(FaultKind.CLOSED_PORT), tmp_path)) as dc:
        run = ScrapedRun(dc)
        dc.wait_until(lambda: dc.services["shop"].state == "up")
        with dc.fault("closed_port", "web-*"):
            run.run(3)
            dc.fault(kind, duration=16)
            run.run(3)
        run.run(2)

    fires = ["FusionServiceDown" in each for each in run.firing(tmp_path)]
    assert (all(fires[2:6]), fires[-1]) == (True, False)


def test_a_slow_launch_fires_none(tmp_path: Path) -> None:
    source = datacenter_for(FaultKind.VRM_NODE_CRASH)
    source["hosts"][0]["boot"] = source["vms"][0]["boot"] = "20s"
    with launching(described(source, tmp_path)) as dc:
        run = ScrapedRun(dc, WARNINGS)
        run.run(11)
        assert dc.services["shop"].state == "up"

    assert not any(run.firing(tmp_path))


def test_planned_work_fires_none(tmp_path: Path) -> None:
    source = datacenter_for(FaultKind.VRM_NODE_CRASH)
    source["vms"].append({"name": "spare", "vcpus": 1, "memory": "1GiB", "boot": "12s"})
    source["hosts"][0]["boot"] = "12s"
    with simulate(described(source, tmp_path)) as dc:
        run, vm, host = ScrapedRun(dc, WARNINGS), dc.vms["spare"], dc.hosts["cna-1"]
        for order in (
            *(vm.pause, vm.resume, vm.hibernate, vm.wake, vm.reboot, vm.stop, vm.start),
            *(dc.vms["web-1"].migrate, host.enter_maintenance, host.off, host.on),
            lambda wait: dc.hosts.add("cna-3", like="cna-2", wait=wait),
            lambda wait: host.crash(),
            lambda wait: dc.vrm.switch(),
            host.remove,
        ):
            order(wait=False)
            run.run(3)
            while any(task.status == "running" for task in dc.tasks):
                run.run(1)

    assert not any(run.each_second)
    assert set.union(*run.firing(tmp_path)) <= LOST_REDUNDANCY


def test_planned_work_on_the_tour_fires_none(tmp_path: Path) -> None:
    with simulate(load("tour")) as dc:
        run, db, host = ScrapedRun(dc, WARNINGS), dc.vms["db"], dc.hosts["cna-01"]
        for order in (
            *(db.migrate, db.migrate, db.migrate, dc.vms["pay"].migrate),
            *(host.enter_maintenance, host.reboot, host.exit_maintenance),
            lambda wait: dc.vrm.switch(),
            lambda wait: dc.arrays["san-1"].switch(),
            *(dc.vms["batch-02"].hibernate, dc.vms["batch-02"].wake),
        ):
            order(wait=False)
            run.run(3)
            while any(task.status == "running" for task in dc.tasks):
                run.run(1)

    assert set.union(*run.firing(tmp_path)) <= LOST_REDUNDANCY


@pytest.mark.parametrize(
    ("scenario", "minutes"), [("tour", 1), *at_night(("tour", 15), ("demo", 15))]
)
def test_an_untouched_scenario_fires_none(scenario: str, minutes: int, tmp_path: Path) -> None:
    with launching(load(scenario)) as dc:
        run = ScrapedRun(dc, WARNINGS)
        run.run(minutes * 60 // SCRAPE_S)

    assert not any(run.firing(tmp_path))


def test_power_management_fires_none(tmp_path: Path) -> None:
    cluster = {"name": "main", "drs": {"interval": "5s"}, "power_management": {"least_hosts": 1}}
    source = datacenter_for(FaultKind.HOST_CRASH) | {"clusters": [cluster]}
    source["hosts"][0]["count"] = 3
    with simulate(described(source, tmp_path)) as dc:
        run = ScrapedRun(dc, WARNINGS)
        run.run(16)
        assert any(host.standby for host in dc.hosts)

    assert not any(run.firing(tmp_path))


@pytest.mark.parametrize(
    ("fault", "problem", "alert"),
    [
        (["vrm_crash"], "Management is down", "FusionManagementDown"),
        (["partition", "h1"], "h1 has no quorum", "FusionNoQuorum"),
    ],
)
def test_management_and_quorum_have_alerts_while_they_are_lost(
    fault: list[str], problem: str, alert: str, tmp_path: Path
) -> None:
    with simulate(described(estate("proxmox"), tmp_path)) as dc:
        run = ScrapedRun(dc)
        with dc.fault(*fault):
            run.run(6)
            assert problem in [each.text for each in dc.status().health.problems]
        run.run(5)
        assert dc.status().health.level == "ok"

    firing = run.firing(tmp_path)
    assert firing[5] - {"FusionHostDown", "FusionHostStorageLost", "FusionVmDown"} == {alert}
    assert not firing[-1]
