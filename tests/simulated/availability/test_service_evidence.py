"""Missing evidence is never success: what users of services see when observers fail or move."""

from __future__ import annotations

import json
from contextlib import nullcontext
from dataclasses import replace

import pytest

from cluster import Datacenter
from cluster.api.errors import SimulationFailed
from cluster.tools.chaos.file import load
from cluster.tools.chaos.simulated.simulated_experiment import carry_out
from fusion.availability.services.states import ServiceState
from fusion.availability.services.traffic import TrafficSilences
from fusion.chaos.experiment.evidence import NO_CONTROL
from fusion.errors import InvalidInput
from tests.support.experiments.forecasts import forecast_of
from tests.support.generated.views import Views


def vm(name, host, boot=2, **keys):
    return {"name": name, "vcpus": 1, "memory": "1GiB", "boot": boot, "initial_host": host, **keys}


HOSTS = {"hosts": [{"name": "h{}", "count": 3, "cores": 8, "memory": "32GiB"}]}
SHOP = HOSTS | {
    "vms": [vm("web", "h1"), vm("db", "h1", 20)],
    "traffic": [{"name": "sql", "from": "web", "to": "db"}],
    "services": [{"name": "shop", "needs": [{"any": "web"}, {"any": "db", "over": "sql"}]}],
}
#: The second VM boots first.
PAIR = HOSTS | {
    "vms": [vm("db-1", "h1", 4), vm("db-2", "h2")],
    "services": [{"name": "data", "needs": [{"primary": "db-*", "takeover": 5}]}],
}


def silent(service):
    return pytest.warns(RuntimeWarning, match=f"not responding: {service}")


def states_during(dc, duration_s):
    states = set()
    for _ in range(2 * duration_s):
        dc.run(0.5)
        states.add(dc.services["shop"].state)
    return states


@pytest.fixture
def experiment(tmp_path):
    def run(source, **keys):
        (tmp_path / "dc.yaml").write_text(json.dumps(source))
        keys = {"question": "Is it safe?", "datacenter": "dc.yaml", "settle": 0, **keys}
        (tmp_path / "it.yaml").write_text(json.dumps({"duration": 25, **keys}))
        return carry_out(load(str(tmp_path / "it.yaml")), control=NO_CONTROL)

    return run


def test_a_fault_as_the_first_step_counts_until_the_database_answers():
    with Datacenter.simulate(SHOP) as dc:
        began_s = dc.now
        dc.fault("host_crash", "h1")
        dc.wait_until(lambda: dc.vms["db"].state != "running")
        dc.wait_until(lambda: dc.vms["db"].state == "running")
        down_s = dc.now - began_s
        dc.run(5)
        assert down_s > 20
        assert dc.services["shop"].lost_s == pytest.approx(down_s, abs=2)
        assert dc.net.traffic()[0].longest_gap_s > 15


def test_a_fault_as_the_first_step_counts_for_a_client_without_a_service():
    source = HOSTS | {"vms": [vm("db", "h1", ha=False)], "clients": [{"vms": "all", "every": 10}]}
    with Datacenter.simulate(source) as dc:
        dc.fault("host_crash", "h1")
        dc.run(60)
        assert dc.clients["client-db"].failed >= 5


def test_all_is_not_well_while_a_client_has_never_had_an_answer():
    source = HOSTS | {"vms": [vm("db", "h1", start=False)], "clients": [{"vms": "all"}]}
    # The VRM would know of a closed port, and call that an outage.
    with Datacenter.simulate(source) as dc, dc.fault("partition", "h*", planes=["service"]):
        dc.vms["db"].start()
        for waited_s, is_named in ((8, False), (5, True)):
            dc.run(waited_s)
            assert (dc.status().health.level == "unknown") == is_named


@pytest.mark.parametrize("cause", ["stop", "closed_port"])
@pytest.mark.parametrize("change", ["migrate", "reboot", "vrm_crash", "gateway_crash"])
def test_an_open_outage_survives_its_observers(cause, change):
    with Datacenter.simulate(SHOP) as dc:
        dc.vms["db"].stop("force") if cause == "stop" else dc.fault(cause, "db")
        began_s, shop = dc.now, dc.services["shop"]
        dc.run(5)
        if change.endswith("crash"):
            with dc.fault(change):
                dc.run(5)
        else:
            getattr(dc.vms["web"], change)(wait=False)
        assert "up" not in states_during(dc, 15)
        assert shop.lost_s + shop.unmeasured_s == pytest.approx(dc.now - began_s, abs=2)
        assert bool(shop.unmeasured_s) == (change == "gateway_crash")


def test_a_sender_takes_its_gap_along_although_its_receiver_is_on_no_host():
    with Datacenter.simulate(SHOP) as dc:
        dc.vms["db"].stop("force")
        began_s = dc.now
        dc.run(5)
        dc.vms["web"].migrate("h2")
        dc.run(5)
        assert dc.net.traffic()[0].longest_gap_s == pytest.approx(dc.now - began_s, abs=1.5)


@pytest.mark.parametrize("phase_s", [0.0, 0.001, 0.25, 0.9])
@pytest.mark.parametrize("is_down", [False, True])
def test_a_skip_neither_drops_nor_invents_lost_time(phase_s, is_down):
    with Datacenter.simulate(SHOP) as dc:
        if is_down:
            dc.vms["db"].stop("force")
        began_s, shop = dc.now, dc.services["shop"]
        dc.run(30 + phase_s - dc.now)
        assert dc.run("2d", skip_quiet=True).skipped_s > 172_000
        assert shop.lost_s == (pytest.approx(dc.now - began_s, abs=2) if is_down else 0)
        assert shop.unmeasured_s == 0


@pytest.mark.parametrize("fault", [None, "vrm_crash", "gateway_crash"])
def test_a_resume_continues_an_open_outage(fault, tmp_path):
    with Datacenter.simulate(SHOP) as dc:
        dc.vms["db"].stop("force")
        began_s = dc.now
        dc.run(5)
        with dc.fault(fault) if fault else nullcontext():
            dc.run(25)
            state = dc.save_state(tmp_path / "state")
    with silent("shop"):
        dc = Datacenter.simulate(state)
    with dc:
        shop, failed = dc.services["shop"], dc.clients["service:db"].failed
        assert shop.lost_s == pytest.approx(5 if fault == "gateway_crash" else 30, abs=2)
        assert states_during(dc, 10) == {"down"}
        assert shop.lost_s + shop.unmeasured_s == pytest.approx(dc.now - began_s, abs=2)
        assert dc.clients["service:db"].failed == pytest.approx(failed + 20, abs=1)


def test_a_launch_warns_of_a_stopped_vm_and_does_not_wait_for_it():
    with silent("shop"):
        dc = Datacenter.simulate(SHOP | {"vms": [vm("web", "h1"), vm("db", "h1", start=False)]})
    with dc:
        assert dc.now < 8
        dc.run(30)
        assert dc.services["shop"].state == "unknown"
        assert dc.services["shop"].unmeasured_s == pytest.approx(30, abs=3)
        dc.vms["db"].start(wait=False)
        dc.run(1)
        assert dc.status().health.level == "unknown"


@pytest.mark.parametrize("interval_s", [0.5, 1])
def test_checkpoints_of_a_protected_vm_are_no_outage(interval_s):
    db = vm("db-1", "h1", fault_tolerance={"interval": interval_s, "timeout": 4})
    with Datacenter.simulate(PAIR | {"vms": [db]}) as dc:
        dc.run(30)
        assert dc.services["data"].lost_s == 0


def test_the_leader_stays_in_forecasts_and_saved_states(tmp_path):
    with Datacenter.simulate(PAIR) as dc:
        assert [(it.vm, it.host) for it in dc.services["data"].leaders] == [("db-1", "h1")]
        with dc.fault("host_hang", "h1"):
            dc.run(6.5)
        dc.run(20)
        assert (dc.services["data"].leader, dc.services["data"].lost_s) == (
            "db-2",
            pytest.approx(5),
        )
        assert forecast_of(dc, "guest_hang", "db-2").services[0].lost_s == pytest.approx(5, abs=0.1)
        state = dc.save_state(tmp_path / "state")
    with Datacenter.simulate(state) as dc:
        dc.run(5)
        assert (dc.services["data"].leader, dc.services["data"].lost_s) == (
            "db-2",
            pytest.approx(5),
        )
        assert dc.services["data"].error_budget_used == pytest.approx(5 / 1296)


def test_a_forecast_ends_no_outage_of_a_deleted_vm():
    with Datacenter.simulate(
        PAIR | {"services": [{"name": "data", "needs": [{"any": "db-1"}]}]}
    ) as dc:
        dc.vms["db-1"].stop("force")
        dc.vms["db-1"].delete()
        (data,) = forecast_of(dc, "host_crash", "h3").services
        assert (data.down_already, data.lost_s) == (True, None)


def test_a_forecast_waits_for_vms_that_only_the_client_of_a_service_asks():
    services = [{"name": "data", "needs": [{"any": "db-1"}]}]
    with Datacenter.simulate(PAIR | {"services": services, "clients": [{"vms": ["db-2"]}]}) as dc:
        (data,) = forecast_of(dc, "guest_hang", "db-1").services
        dc.fault("guest_hang", "db-1")
        dc.run(45)
        assert data.lost_s == pytest.approx(dc.services["data"].lost_s, abs=2)


def test_faults_follow_the_leader(experiment):
    aim = {"targets": {"leader_of": "data"}}
    faults = [{"kind": "host_crash", "lasts": 18, **aim}, {"kind": "guest_hang", "at": 17, **aim}]
    run = experiment(PAIR, faults=faults, expectations=["service_lost_s <= 1m"]).run
    assert [each.targets for each in run.faults] == [("h1",), ("db-2",)]
    assert [each.vm for each in run.services[0].leaders] == ["db-1", "db-2", "db-1"]
    assert run.services[0].lost_s == pytest.approx(10)


@pytest.mark.parametrize(
    ("service", "words"), [("shop", "has no leader"), ("db", "service 'db' not found")]
)
def test_a_leader_that_cannot_exist_is_refused(experiment, service, words):
    faults = [{"kind": "reboot", "targets": {"leader_of": service}}]
    with pytest.raises(InvalidInput, match=words):
        experiment(SHOP, faults=faults, expectations=["service_lost_s <= 1m"])


@pytest.mark.parametrize("kind", ["gateway_crash", "gateway_hang"])
def test_unmeasured_time_allows_no_pass_and_excuses_no_failure(experiment, kind):
    faults = [{"kind": "guest_hang", "targets": "db-1"}, {"kind": kind, "at": 10, "lasts": 4}]
    found = experiment(
        PAIR,
        faults=faults,
        hypotheses=[{"that": "service_up_share >= 100%", "when": "end"}],
        expectations=["service_lost_s <= 4s", "service_lost_s <= 6s", "service_lost_s >= 4s"],
    )
    judgements = [each.judgement for each in found.verdict.findings]
    assert judgements == ["pass", "fail", "inconclusive", "pass"]
    assert found.run.outcomes["service_unmeasured_s"] == pytest.approx(6, abs=1)


def test_hypotheses_use_exact_outages_between_two_measurements(experiment):
    faults = [{"kind": "host_hang", "targets": "h1", "at": 12, "lasts": 3}]
    modes = [*({"when": "continuous", "tolerance": it} for it in (2, 4)), {"when": "end"}]
    hypotheses = [{"name": str(it), "that": "service_up_share >= 100%", **it} for it in modes]
    found = experiment(PAIR, look=10, duration=20, faults=faults, hypotheses=hypotheses)
    assert [each.judgement for each in found.verdict.findings] == ["fail", "pass", "pass"]


APART = SHOP | {
    "vms": [vm("web", "h1"), vm("db", "h2")],
    "services": [{"name": "shop", "needs": [{"any": "db", "over": "sql"}]}],
}


@pytest.mark.parametrize("peers", [None, "h2"])
def test_failures_count_whether_or_not_users_reach_their_sender(peers):
    with Datacenter.simulate(APART) as dc:
        dc.fault("partition", "h1", planes="service", peers=peers, duration=20)
        dc.run(30)
        assert dc.services["shop"].lost_s == pytest.approx(20, abs=2)


def test_traffic_without_a_request_is_no_evidence(experiment):
    source = APART | {"traffic": [SHOP["traffic"][0] | {"every": "2m"}]}
    faults = [{"kind": "partition", "targets": "h1", "peers": "h2", "lasts": 3}]
    found = experiment(source, duration=5, faults=faults, expectations=["service_lost_s <= 1s"])
    assert found.verdict.judgement == "inconclusive"


@pytest.mark.parametrize(("every_s", "first"), [(5, "pass"), (6, "inconclusive")])
def test_rare_requests_prove_only_wide_bounds(experiment, every_s, first):
    source = APART | {"traffic": [SHOP["traffic"][0] | {"every": every_s}]}
    faults = [{"kind": "host_hang", "targets": "h3", "lasts": 2}]
    found = experiment(
        source,
        duration=10,
        faults=faults,
        hypotheses=[{"that": "service_up_share >= 100%", "when": "continuous"}],
        expectations=["service_lost_s <= 5s", "service_lost_s <= 6s"],
    )
    assert [each.judgement for each in found.verdict.findings] == [first, first, "pass"]


def test_the_active_member_of_a_guest_cluster_leads():
    cluster = {"name": "orders", "vms": ["db-1", "db-2"], "volume": {"size": "1GiB", "thin": False}}
    source = PAIR | {"guest_clusters": [cluster], "clients": [{"guest_cluster": "orders"}]}
    with Datacenter.simulate(source) as dc:
        leaders = []
        for _ in range(2):
            dc.run(15)
            (active,) = (it.vm for it in dc.guest_clusters["orders"].members if it.role == "active")
            leaders.append((dc.services["data"].leader, active))
            dc.guest_clusters["orders"].switch()
        assert sorted(leaders) == [("db-1", "db-1"), ("db-2", "db-2")]


def test_a_hang_between_two_slow_heartbeats_is_unmeasured():
    with Datacenter.simulate(PAIR | {"heartbeat": {"interval": 5}}) as dc:
        dc.fault("gateway_hang", duration=3.5)
        dc.run(20)
        assert (dc.services["data"].lost_s, dc.services["data"].unmeasured_s > 3.5) == (0, True)


def test_unmeasured_time_survives_a_restart_of_the_vrm():
    with Datacenter.simulate(PAIR) as dc, dc.fault("gateway_crash"):
        dc.run(20)
        dc.fault("vrm_crash", duration=5)
        dc.run(10)
        assert dc.services["data"].unmeasured_s == pytest.approx(30, abs=1.5)


def test_an_open_outage_is_not_hidden_by_a_longer_one_that_has_ended(experiment):
    source = PAIR | {"services": [{"name": it, "needs": [{"any": it}]} for it in ("db-1", "db-2")]}
    faults = [
        {"kind": "host_crash", "targets": "h1", "lasts": 20},
        {"kind": "guest_hang", "targets": "db-2", "at": 22},
    ]
    found = experiment(source, faults=faults, expectations=["service_lost_s <= 20s"])
    assert found.verdict.judgement == "inconclusive"


@pytest.mark.planted
@pytest.mark.parametrize("bug", ["no silence", "no lost time"])
def test_the_invariant_finds_a_missed_outage(bug, monkeypatch):
    with Datacenter.simulate(SHOP) as dc:
        if bug == "no silence":
            monkeypatch.setattr(TrafficSilences, "read", lambda *_: ())
        else:
            monkeypatch.setattr(ServiceState, "at", lambda it, at_s: replace(it, at_s=at_s))
        dc.vms["db"].stop("force")
        with pytest.raises(SimulationFailed, match="outages of services are measured"):
            dc.run(10)


def test_the_error_budget_is_that_of_30_days_until_the_run_is_longer():
    with Datacenter.simulate(PAIR | {"networks": {}}) as dc:
        with dc.fault("closed_port", "db-1"):
            dc.run(10)
        data = dc.services["data"]
        for days, period_s in ((29, 30 * 86_400), (31, 60 * 86_400)):
            dc.run(f"{days}d", skip_quiet=True)
            metrics = {
                it.sample.name: it.sample.value for it in Views(dc._simulation.world).scrape()
            }
            assert data.error_budget_period_s == pytest.approx(period_s, abs=60)
            assert data.error_budget_used == pytest.approx(5 / (0.0005 * period_s), rel=1e-3)
            for used in (
                dc.status().services[0].error_budget_used,
                metrics["fusion_service_error_budget_used_ratio"],
            ):
                assert used == pytest.approx(data.error_budget_used)
