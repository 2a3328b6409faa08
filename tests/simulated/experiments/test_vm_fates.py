"""The fates of VMs in experiments, and ``downtime_s``, which needs no clients."""

import pytest

from cluster.tools.chaos.file import load
from cluster.tools.chaos.report.answer import answer_of
from fusion.chaos.experiment.evidence import Judgement
from fusion.errors import InvalidInput
from tests.support.experiments.lab_experiments import (
    DB,
    db_with,
    fault,
    simulate,
    write_experiment,
)

CRASH = fault("host_crash", 2)
WITH_WIKIS = {"vms": [DB, DB | {"name": "wiki-{}", "count": 3, "ha": False}]}
SWITCHED = {"networks": {}}
SERVICE = {"services": [{"name": "erp", "needs": [{"all": "db"}]}]}


def test_an_observation_is_inconclusive_if_an_order_had_no_effect(tmp_path):
    refused = [{"at": 1, "do": "vm start db"}]
    assert simulate(tmp_path, {}, [], 5, orders=refused).verdict.judgement is Judgement.INCONCLUSIVE
    under_way = [{"at": 4, "do": "vm reboot db --mode force"}]
    verdict = simulate(tmp_path, {}, [], 6, orders=under_way).verdict
    assert (verdict.judgement, verdict.why) == ("observed", "1 VM is still down: db (booting).")


def test_an_observation_tells_what_a_late_fault_does_in_the_epilogue(tmp_path):
    evidence = simulate(tmp_path, {}, [fault("partition", 4.5, planes=["storage"])], 5)
    assert evidence.verdict.why == "No VM went down."
    [later] = answer_of(evidence).effects
    assert "1 VM is still down: db (storage san-1 not responding)" in later.text


CUTS = {
    "service network": ({}, fault("partition", 2, lasts=8, planes=["service"]), 8),
    "users": ({}, fault("partition", 2, lasts=8, peers="gateway", direction="out"), 8),
    "other hosts": ({}, fault("partition", 2, lasts=8, peers="h2"), 0),
    "flapping": ({}, fault("flapping", 2, lasts=10, planes=["service"], down=2, up=3), 4),
    "all lost": ({}, fault("lossy_link", 2, lasts=8, planes=["service"], loss="100%"), 8),
    "5 s late": ({}, fault("slow_link", 2, lasts=8, planes=["service"], latency="2.5s"), 0),
    "later": ({}, fault("slow_link", 2, lasts=8, planes=["service"], latency="2.6s"), 8),
    "uplink": (SWITCHED, fault("uplink_down", 2, "h1.*", lasts=8), 8),
    "port": (SWITCHED, fault("closed_port", 2, "db", lasts=8), 8),
    "clients": (SWITCHED, fault("blocked_clients", 2, "db", lasts=8), 8),
}


@pytest.mark.parametrize("name", CUTS)
def test_a_vm_that_users_cannot_reach_is_down(tmp_path, name):
    datacenter, cut, expected_s = CUTS[name]
    evidence = simulate(tmp_path, datacenter, [cut], 15, expectations=["downtime_s <= 1s"])
    assert evidence.run.outcomes["downtime_s"] == pytest.approx(expected_s, abs=0.1)
    assert evidence.verdict.judgement == ("fail" if expected_s else "pass")
    is_doubted = any("slow or lossy link" in caveat.text for caveat in evidence.caveats)
    assert is_doubted == (name == "5 s late")


@pytest.mark.parametrize(
    ("orders", "expected_s"),
    [
        (["vm stop db"], 0),
        (["vm stop db", "vm start db"], 0),
        (["vm pause db", "vm resume db"], 0),
        (["vm hibernate db", "vm wake db"], 0),
        (["vm reboot db"], 10),  # it does not answer while it shuts down
        (["vm reboot db --mode force"], 5),
    ],
)
def test_a_vm_that_is_meant_to_be_off_does_not_count(tmp_path, orders, expected_s):
    steps = [{"at": 1 + 20 * number, "do": order} for number, order in enumerate(orders)]
    evidence = simulate(tmp_path, {}, [], 40, orders=steps)
    assert evidence.verdict.judgement is Judgement.OBSERVED
    assert evidence.run.outcomes["downtime_s"] == pytest.approx(expected_s, abs=0.1)


def test_a_planned_failover_to_the_other_site_is_downtime(tmp_path):
    groups = [{"name": "all", "vms": "db", "every": "10s"}]
    sites = {"second_site": {"name": "lyon"}, "site_groups": groups}
    evidence = simulate(tmp_path, sites, [], 40, orders=[{"at": 2, "fail_over": "all"}])
    [fate] = evidence.run.fates
    assert fate.kind == "restarted"
    assert 5 < fate.downtime_s < 30


def test_a_guest_that_its_setting_has_stopped_is_still_down(tmp_path):
    evidence = simulate(
        tmp_path, db_with(on_guest_fault="stop"), [fault("guest_crash", 2, "db")], 9
    )
    assert evidence.verdict.why == "1 VM is still down: db (guest failure)."


def test_downtime_is_of_services_or_else_of_vms_and_says_which(tmp_path):
    patterns = ("", " of erp", " of d*", " of wiki-1", " of cold")
    expectations = [f"downtime_s{pattern} <= 25s" for pattern in patterns]
    cold = DB | {"name": "cold", "start": False}
    datacenter = SERVICE | {"vms": [*WITH_WIKIS["vms"], cold]}
    evidence = simulate(tmp_path, datacenter, [CRASH], 30, expectations=expectations)
    outcomes, findings = evidence.run.outcomes, evidence.verdict.findings
    assert outcomes["downtime_s"] == outcomes["downtime_s@erp"] == outcomes["service_lost_s"]
    assert outcomes["downtime_s@d*"] == pytest.approx(outcomes["rto_s"], abs=0.001)
    assert [it.judgement for it in findings] == ["pass", "pass", "pass", "fail", "inconclusive"]
    words = ("for service erp", "s (expected", "for VM db", "VM wiki-1 was still down", "supposed")
    assert all(word in it.sentence for word, it in zip(words, findings, strict=True))


@pytest.mark.parametrize(
    ("limit", "autostart", "verdict"),
    [("17s", True, "fail"), ("19s", True, "inconclusive"), ("19s", False, "fail")],
)
def test_an_unfinished_outage_never_passes(tmp_path, limit, autostart, verdict):
    expectations = [f"downtime_s <= {limit}"]
    datacenter = db_with(ha=False, autostart=autostart)
    evidence = simulate(tmp_path, datacenter, [CRASH], 20, expectations=expectations)
    assert evidence.verdict.judgement == verdict


def test_the_gateway_of_users_has_no_process_to_crash_without_clients(tmp_path):
    with pytest.raises(InvalidInput, match="gateway_crash needs 'clients' in the datacenter file"):
        load(write_experiment(tmp_path, {}, [fault("gateway_crash", 2, None)], 20))


def test_a_pattern_of_no_service_and_no_vm_is_refused(tmp_path):
    file = write_experiment(tmp_path, SERVICE, [CRASH], 20, expectations=["downtime_s of erb < 1m"])
    with pytest.raises(InvalidInput, match=r"service or VM not found; did you mean erp\?"):
        load(file)
