"""The metrics of outages have the causes, the words and the seconds of ``fusion status``."""

import json
import shutil
from contextlib import contextmanager

import pytest

from cluster.files.datacenter import load
from cluster.telemetry.metrics.discovery import SCRAPE_S
from tests.support.availability.cold_starts import HOSTS, SITUATIONS, estate, strike, vm
from tests.support.monitoring.outage_stories import OVER_S, STORIES, seconds_by_cause, within
from tests.support.monitoring.read_metrics import WorldMetrics, values
from tests.support.monitoring.scraped_runs import ScrapedRun
from tests.support.worlds.simulations import simulate

LOST, BEGAN = "fusion_outage_lost_seconds", "fusion_outage_began_seconds"
RETURNS = "fusion_outage_returns_seconds"


@pytest.fixture
def simulated(tmp_path):
    @contextmanager
    def simulation(content):
        (tmp_path / "dc.yaml").write_text(json.dumps(content))
        with simulate(load(str(tmp_path / "dc.yaml"))) as dc:
            dc.wait_until(lambda: dc.services["shop"].state == "up")
            yield dc

    return simulation


@pytest.mark.parametrize("story", STORIES)
def test_each_scrape_has_the_account_of_status(story, simulated):
    content, fault, causes = STORIES[story]
    with simulated(content) as dc:
        metrics = WorldMetrics(dc)
        strike(dc, fault)
        waited_for = set()
        for _ in range(0, OVER_S, SCRAPE_S):
            dc.run(SCRAPE_S)
            samples = metrics.of("launcher")
            waited_for |= values(samples, BEGAN, "cause", name="shop").keys()
            if not metrics.of("vrm"):
                continue
            for account in dc.status().accounts:
                own = {"kind": account.kind, "name": account.name}
                assert values(samples, LOST, "cause", **own) == within(1, seconds_by_cause(account))
                returns_s = values(samples, RETURNS, "name", **own).get(account.name)
                assert returns_s == pytest.approx(account.returns_s, abs=1.5)
        samples = metrics.of("launcher")
        lost_s = seconds_by_cause(dc.services["shop"].account())
    assert values(samples, LOST, "cause", name="shop") == within(0.01, lost_s)
    assert lost_s.keys() == causes <= waited_for
    assert values(samples, BEGAN, "name") == {}


@pytest.mark.parametrize("heals", [False, True])
def test_a_first_scrape_after_skipped_time_has_the_outage(simulated, heals):
    clients = [{"vms": "app", "every": "1s"}]
    with simulated(estate("fusioncompute", vm("app"), clients=clients)) as dc:
        dc.fault("guest_hang", "app")
        dc.run(30)
        dc.vms["app"].stop()
        if heals:
            dc.vms["app"].start()
        assert dc.run("2m").skipped_s
        (account,) = (each for each in dc.outages() if each.name == "app")
        samples = WorldMetrics(dc).of("launcher")
        assert values(samples, LOST, "cause", name="app") == within(1, seconds_by_cause(account))
        assert bool(values(samples, BEGAN, "cause", name="app")) is not heals


def test_a_guest_that_waits_for_another_vm_is_named_with_its_need(simulated):
    content, fault, *_ = SITUATIONS["guest waits"]
    with simulated(content) as dc:
        metrics = WorldMetrics(dc)
        strike(dc, fault)
        dc.run(70)
        waits = values(metrics.of("launcher"), BEGAN, "wait", name="app", cluster="main")
        down = values(metrics.of("vrm"), "fusion_vrm_vm_down", "reason", vm_name="app")
    assert list(waits) == ["app waiting for db (vms.boot_needs)"]
    assert down == {"needs": 1}


def test_a_vm_that_is_not_in_the_file_has_its_cluster(simulated):
    with simulated(estate("none", vm("app", 5))) as dc:
        metrics = WorldMetrics(dc)
        late = dc.vms.create("late")
        metrics.of("launcher")
        late.start()
        dc.wait_until(lambda: late.state == "running")
        dc.fault("host_crash", late.host)
        dc.run(SCRAPE_S)
        assert list(values(metrics.of("launcher"), BEGAN, "cluster", name="late")) == ["main"]


def test_outages_that_are_long_over_stay_in_the_sums(simulated):
    with simulated(estate("none", vm("app", 5))) as dc:
        metrics = WorldMetrics(dc)
        for _ in range(3):
            dc.fault("host_crash", dc.vms["app"].host, duration=30)
            for _ in range(8):
                dc.run(30, skip_quiet=True)
                samples = metrics.of("launcher")
        account = dc.services["shop"].account()
    assert len(account.phases) == 6
    assert values(samples, LOST, "cause", name="shop") == within(0.01, seconds_by_cause(account))


@pytest.mark.skipif(shutil.which("promtool") is None, reason="needs promtool")
@pytest.mark.parametrize("steady", [False, True], ids=["live", "replayed"])
def test_a_service_is_reported_down_while_the_vrm_has_no_power(steady, simulated, tmp_path):
    with simulated(estate("none", vm("app", 5), hosts=[HOSTS | {"boot": "5s"}])) as dc:
        run = ScrapedRun(dc, steady=steady)
        run.run(3)
        dc.fault("site_loss", dc.name, duration=30)
        run.run(16)
        lost_s = dc.services["shop"].account().lost_s
    is_firing = ["FusionServiceDown" in alerts for alerts in run.firing(tmp_path)]
    first = is_firing.index(True)
    assert first == 4  # the scrape after the one that has seen it
    assert is_firing[first:] == sorted(is_firing[first:], reverse=True)
    assert SCRAPE_S * (sum(is_firing) + 1) == pytest.approx(lost_s, abs=SCRAPE_S)


def test_an_array_that_does_not_answer_serves_no_iops():
    with simulate(load("tour")) as dc:
        metrics = WorldMetrics(dc)

        def served_to_db():
            dc.run(4)
            return values(metrics.of("agent"), "fusion_vm_disk_served_iops", "vm_name")["db"]

        assert served_to_db() > 0
        with dc.fault("partition", "san-1"):
            assert served_to_db() == 0
        assert served_to_db() > 0
