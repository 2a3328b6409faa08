"""The guest record and the epilogue with real processes, on one machine and on three."""

import json

import pytest

from cluster import Datacenter
from tests.released.interfaces import fusion
from tests.support.experiments.lab_experiments import CLIENT, LAB, VSPHERE, fault, write_experiment
from tests.support.launches import shared_ray, spread
from tests.support.launches.machines import ray_machines

pytestmark = [pytest.mark.live, pytest.mark.timeout(900)]

CUT_AND_DEATH = [fault("partition", 2), fault("host_crash", 27)]
LIMIT = {"expectations": ["rto_s <= 20s"]}


@pytest.fixture
def own_home(tmp_path, monkeypatch):
    for name, value in {"FUSION_HOME": str(tmp_path / "home"), **shared_ray.variables()}.items():
        monkeypatch.setenv(name, value)


def assert_outage_is_that_of_clients(report, causes):
    outcomes = report["run"]["outcomes"]
    print(report["why"], outcomes)
    (outage,) = report["run"]["guest_outages"]
    assert [step["cause"] for step in outage["steps"]] == causes
    assert outcomes["rto_s"] == pytest.approx(outcomes["longest_gap_s"], abs=3)
    assert report["findings"][0]["judgement"] == "fail"


@pytest.mark.usefixtures("own_home")
def test_an_outage_counts_from_a_cut_before_the_death_of_its_host(tmp_path):
    file = write_experiment(tmp_path, VSPHERE | CLIENT, CUT_AND_DEATH, 50, **LIMIT)
    _, output = fusion("chaos", "run", file, "--world", "live", "--speed", "5", "--json")
    assert_outage_is_that_of_clients(json.loads(output), ["storage-wait", "host-dead", "booting"])


@pytest.mark.usefixtures("own_home")
def test_a_hang_before_a_forced_power_off_is_recorded_and_saved(tmp_path):
    with Datacenter.launch(LAB | VSPHERE, speed=5) as dc:
        before_s = dc.now
        dc.fault("host_hang", "h1")
        after_s = dc.now
        dc.run("15s")
        dc.hosts["h1"].off(force=True)
        dc.wait_until(lambda: [it.outcome for it in dc.failovers] == ["running"])
        (failover,) = dc.failovers
        dc.save_state(tmp_path / "state")
    assert before_s <= failover.down_since_s <= after_s
    for resume in (Datacenter.simulate, Datacenter.launch):
        with resume(tmp_path / "state") as dc:
            assert [it.down_for_s for it in dc.failovers] == [failover.down_for_s]


@pytest.mark.nightly
@pytest.mark.usefixtures("own_home")
def test_faults_meet_a_host_that_an_order_switched_off_in_the_control(tmp_path):
    orders = [{"at": 27, "do": "host off h1 --force"}]
    faults = [fault("host_hang", 2)]
    file = write_experiment(tmp_path, VSPHERE | CLIENT, faults, 65, orders=orders, **LIMIT)
    _, output = fusion("chaos", "run", file, "--world", "live", "--speed", "5", "--json")
    (outage,) = json.loads(output)["run"]["guest_outages"]
    assert [step["cause"] for step in outage["steps"]] == ["host-hang", "host-dead", "booting"]


@pytest.mark.nightly
@pytest.mark.usefixtures("own_home")
def test_a_cut_and_a_closed_port_are_downtime_without_clients(tmp_path):
    cut = fault("partition", 2, lasts=10, planes=["service"])
    faults = [cut, fault("closed_port", 20, "db")]
    file = write_experiment(tmp_path, {"networks": {}}, faults, 30)
    _, output = fusion("chaos", "run", file, "--world", "live", "--speed", "5", "--json")
    report = json.loads(output)
    assert report["verdict"] == "observed"
    assert report["why"] == "1 VM is still down: db (cut off from users)."
    assert len(report["run"]["downtimes"][0]["cuts"]) == 2


@pytest.mark.nightly
def test_journals_come_from_other_machines_and_outlive_the_loss_of_one(tmp_path):
    with ray_machines(tmp_path) as (head, _, far):
        spread.launch(head, spread.FILE + "storage: {lease: 30s, renewal: 3s}")
        host = spread.host_on(far)
        faults = [fault("partition", 2, host, lasts=35), fault("node_loss", 20, host)]
        usual = {"question": "Well?", "datacenter": "spread.yaml", "settle": 1, "duration": 45}
        (head.folder / "x.yaml").write_text(json.dumps(usual | LIMIT | {"faults": faults}))
        ended = head.fusion("chaos", "run", "x.yaml", "--world=live", "--json")
        assert ended.stdout, ended.stderr
        causes = ["storage-wait", "host-dead", "booting"]
        report = json.loads(ended.stdout)
        assert_outage_is_that_of_clients(report, causes)
        (outage,) = report["run"]["guest_outages"]
        (account,) = (it for it in report["accounts"] if it["name"] == outage["vm"])
        assert "health: " in spread.done(head, "status")
        assert {"fencing", "guest-boot"} <= {phase["cause"] for phase in account["phases"]}
        spread.done(head, "down")
