"""Replayed dashboards tell outages as their accounts do, and tell clusters apart."""

import shutil
from itertools import groupby

import pytest

from cluster.rpc.v1 import vrm_pb2
from cluster.simulated.runs.changes import SentRequest
from cluster.telemetry.metrics.discovery import SCRAPE_S
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.schedule import Fault
from tests.support.availability.cold_starts import HOSTS, estate, vm, write_experiment
from tests.support.monitoring.outage_stories import OVER_S, STORIES, within
from tests.support.monitoring.replays import recorded, replayed
from tests.support.plugins.seeded_tests import rest_at_night

pytestmark = pytest.mark.skipif(shutil.which("prometheus") is None, reason="needs Prometheus")


def firing_s(replay, alert):
    """Return the time for which an alert was pending or firing."""
    query = f'count(ALERTS{{alertname="{alert}"}})'
    over = {"start": replay.zero_s, "end": replay.document["to_ms"] / 1000, "step": SCRAPE_S}
    return SCRAPE_S * replay.prometheus.numbers(query, **over)


@pytest.mark.parametrize("story", rest_at_night(STORIES))
def test_panels_and_alerts_have_the_causes_and_seconds_of_the_account(story, tmp_path, fusion):
    content, fault, causes = STORIES[story]
    file = write_experiment(tmp_path, content, [fault], OVER_S + 20)
    report = fusion("chaos", "run", file, "--report", str(tmp_path / "report"), "--json").document
    (account,) = (it for it in report["accounts"] if it["name"] == "shop")
    lost_s = dict.fromkeys(causes, 0.0)
    for phase in account["phases"]:
        lost_s[phase["cause"]] += phase["lost_s"]
    with replayed(tmp_path, "report") as replay:
        rows = replay.dashboard("availability").rows("Service downtime by cause")
        assert {row["cause"]: row["downtime"] for row in rows} == within(0.1, lost_s)
        assert firing_s(replay, "FusionServiceDown") == pytest.approx(
            account["lost_s"], abs=SCRAPE_S
        )
        assert firing_s(replay, "FusionHeartbeatLate") == 0

        boot = account["phases"][-1]
        at_s = report["run"]["began_s"] + boot["to_s"] - SCRAPE_S
        service, guest = sorted(
            replay.dashboard("datacenter", at_s).rows("Down now"), key=lambda row: row["kind"]
        )
    assert (service["name"], guest["name"]) == ("shop", "app")
    assert service["waiting for"] == guest["waiting for"] == "booting app (vms.boot)"
    assert service["down for"] + service["back in"] == pytest.approx(account["lost_s"], abs=2)


def test_a_simulated_day_has_a_mark_for_each_restart(tmp_path):
    cuts = [Fault(FaultKind.SITE_LOSS, 7000.0 * number, 300.0, ("lab",)) for number in (1, 2, 3)]
    content = estate("none", vm("app", 5), hosts=[HOSTS | {"boot": "5s"}])
    recorded(tmp_path, content, 86400.0, *cuts, skips_quiet=True)
    with replayed(tmp_path, "run") as replay:
        marks = replay.dashboard("availability").marks("VM restarted")
        lines = replay.dashboard("datacenter").lines("Availability")
    assert sum(len(each["values"]) for each in marks) == len(cuts)
    for name in ("service shop", "VMs"):
        dips = [is_dip for is_dip, _ in groupby(share < 0.9 for share in lines[name].values())]
        assert sum(dips) == len(cuts), name


def test_a_run_that_ends_with_a_skip_is_shown_to_its_end(tmp_path):
    recorded(tmp_path, estate("none", vm("app", 5)), 3600.0, skips_quiet=True)
    with replayed(tmp_path, "run") as replay:
        shown = replay.dashboard("datacenter")
        at_end = {"start": shown.to_s, "end": shown.to_s, "step": 1}
        (clock,) = shown.prometheus.result("fusion_vrm_clock_seconds", **at_end)
    assert float(clock["values"][0][1]) == pytest.approx(3600.0, abs=10.0)


def test_a_selection_shows_only_its_clusters(tmp_path):
    names = ["dmz", "prod.eu", "test"]
    content = {
        "datacenter": "lab",
        "clusters": [{"name": name, "memory_overcommit": {"counts": "used"}} for name in names],
        "hosts": [
            HOSTS | {"name": f"h{place}-{{}}", "cluster": name, "count": count, "dom0": "none"}
            for place, (name, count) in enumerate(zip(names, (1, 3, 2), strict=True))
        ],
        "vms": [
            {"name": f"vm{place}", "cluster": name, "vcpus": 4, "memory": "8GiB", "boot": 40}
            | {"initial_host": f"h{place}-1", "memory_used": "50%"}
            for place, name in enumerate(names)
        ],
    }
    recorded(tmp_path, content, 200.0, Fault(FaultKind.HOST_CRASH, 60.0, 900.0, ("h2-1",)))
    with replayed(tmp_path, "run") as replay:
        assert replay.dashboard("datacenter").options("cluster") == names
        rows = {row["cluster"]: row for row in replay.dashboard("datacenter").rows("Clusters")}
        alerts = replay.dashboard("datacenter").rows("Alerts")
        two = replay.dashboard("datacenter", 80, cluster=names[:2])
        assert {row["cluster"] for row in two.rows("Hosts")} == set(names[:2])
        assert two.rows("Down now") == []
        assert len(replay.dashboard("datacenter", 80, cluster=["test"]).rows("Down now")) == 1
        assert replay.dashboard("vm", cluster=["prod.eu"]).options("vm") == ["vm1"]
    is_at_risk = [rows[name]["survives host loss"] for name in names]
    assert is_at_risk == [1, 0, 1]
    assert [rows[name]["vCPUs per core"] for name in names] == pytest.approx([0.5, 1 / 6, 0.5])
    assert [rows[name]["memory committed"] for name in names] == pytest.approx([0.25, 1 / 12, 0.25])
    assert rows["dmz"]["memory use"] == pytest.approx(0.125, rel=0.1)
    assert "dmz" in {row["about"] for row in alerts if row["alert"] == "FusionHostLossNotTolerated"}


def test_a_migration_stays_listed_after_the_removal_of_its_source(tmp_path):
    content = {
        "datacenter": "lab",
        "clusters": [{"name": "a"}, {"name": "b"}],
        "hosts": [HOSTS | {"name": f"{it}{{}}", "cluster": it, "count": 2} for it in "ab"],
        "vms": [vm("app", 1) | {"cluster": "a", "initial_host": "a1"}],
    }
    migration = vrm_pb2.MigrateVmOrder(request_id="move", vm="app", host="a2")
    removal = vrm_pb2.RemoveHostOrder(request_id="remove", host="a1")
    orders = [
        SentRequest(10.0, "/fusion.v1.Vrm/MigrateVm", migration),
        SentRequest(70.0, "/fusion.v1.Vrm/RemoveHost", removal),
    ]
    crash = Fault(FaultKind.HOST_CRASH, 40.0, 900.0, ("a1",))
    recorded(tmp_path, content, 90.0, crash, orders=orders)
    with replayed(tmp_path, "run") as replay:

        def listed(until_s, **chosen):
            rows = replay.dashboard("migrations", until_s, **chosen).rows("Latest migrations")
            return [row["VM"] for row in rows]

        assert "a1" not in {row["host"] for row in replay.dashboard("datacenter").rows("Hosts")}
        assert (listed(60, cluster=["a"]), listed(60, cluster=["b"])) == (["app"], [])
        assert listed(85) == listed(85, cluster=["a"]) == ["app"]
