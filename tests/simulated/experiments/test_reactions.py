"""Questions about DRS and about normal operation."""

import pytest

from cluster.tools.chaos.file import load
from cluster.tools.chaos.report.answer import answer_of
from cluster.tools.chaos.simulated.simulated_experiment import carry_out
from tests.support.experiments.lab_experiments import (
    CLIENT,
    DB,
    db_with,
    fault,
    simulate,
    write_experiment,
)

BURST = fault("load_burst", 2, "rds-*", lasts=38, percent=90)


def hot_spot(automation):
    return {
        "clusters": [{"name": "c", "drs": {"automation": automation, "interval": "15s"}}],
        "vms": [DB | {"name": "rds-{}", "count": 2, "vcpus": 4, "memory": "1GiB"}],
    }


def judgements(evidence):
    return [finding.judgement for finding in evidence.verdict.findings]


def test_a_missing_reaction_fails_although_the_control_lacks_it_too(tmp_path):
    keys = {
        "hypotheses": [{"that": "migrations_running >= 1", "when": "on-chaos", "tolerance": 20}],
        "expectations": ["moves >= 1", "moves == 1", "failovers > 0", "longest_overload_s <= 30s"],
    }
    evidence = carry_out(load(write_experiment(tmp_path, hot_spot("manual"), [BURST], 40, **keys)))
    assert judgements(evidence) == ["fail"] * 5
    assert "host h1 was still overloaded" in evidence.verdict.findings[-1].sentence


def test_a_reaction_to_a_fault_without_effect_is_undecided(tmp_path):
    datacenter = db_with(start=False)
    faults = [fault("load_burst", 2, "db", lasts=3, percent=90)]
    evidence = simulate(tmp_path, datacenter, faults, 6, expectations=["failovers >= 1"])
    assert evidence.verdict.judgement == "inconclusive"
    assert "had no visible effect" in evidence.verdict.why


def test_an_overload_lasts_until_drs_has_moved_a_vm(tmp_path):
    limits = ["moves >= 1", "longest_overload_s <= 35s", "longest_overload_s <= 2s"]
    evidence = simulate(tmp_path, hot_spot("automatic"), [BURST], 40, expectations=limits)
    assert judgements(evidence) == ["pass", "pass", "fail"]
    moved_s = evidence.run.migrations[0].ended_s
    assert evidence.run.outcomes["longest_overload_s"] == pytest.approx(moved_s - 2, abs=2.5)
    assert "host h1 was overloaded from" in answer_of(evidence).text()


def test_an_overload_names_the_migration_that_failed_to_end_it(tmp_path):
    faults = [BURST, fault("mtu_mismatch", 1, planes=["migration"])]
    limits = ["longest_overload_s <= 35s"]
    evidence = simulate(tmp_path, hot_spot("automatic"), faults, 40, expectations=limits)
    assert "failed: the migration network" in answer_of(evidence).text()


@pytest.mark.parametrize(
    "silence",
    [
        fault("vrm_hang", 8, None, lasts=8),
        fault("partition", 8, peers="vrm", planes=["management"], lasts=12),
    ],
)
def test_an_overload_is_unproved_while_no_loads_are_reported(tmp_path, silence):
    faults = [BURST | {"lasts": 20}, silence]
    limits = ["longest_overload_s <= 15s"]
    evidence = simulate(tmp_path, hot_spot("manual"), faults, 30, expectations=limits)
    assert judgements(evidence) == ["inconclusive"]


@pytest.mark.parametrize(
    ("stop", "expected"),
    [([], "inconclusive"), (["host_hang"], "inconclusive"), (["host_crash"], "pass")],
)
def test_loads_are_unproved_while_the_vms_of_a_silent_host_run(tmp_path, stop, expected):
    faults = [fault(kind, 1, lasts=4) for kind in stop]
    faults += [fault("partition", 2, peers="vrm", planes=["management"], lasts=35)]
    limits = ["ready_share <= 5%", "longest_overload_s <= 10s"]
    evidence = simulate(tmp_path, hot_spot("manual"), faults, 40, expectations=limits)
    assert judgements(evidence) == [expected] * 2


@pytest.mark.parametrize("when", ["edge", "continuous", "start"])
def test_a_hypothesis_on_normal_operation_can_fail(tmp_path, when):
    evidence = simulate(tmp_path, {}, [], 4, hypotheses=[{"that": "hosts_on <= 2", "when": when}])
    assert evidence.verdict.judgement == "fail"


@pytest.mark.parametrize("kind", ["mtu_mismatch", "partition"])
def test_a_vm_without_clients_loses_its_standby_with_the_migration_network(tmp_path, kind):
    faults = [fault(kind, 2, planes=["migration"]), fault("host_crash", 10)]
    datacenter = db_with(fault_tolerance=True)
    evidence = simulate(tmp_path, datacenter, faults, 16, expectations=["downtime_s <= 3s"])
    assert evidence.verdict.judgement == "fail"


def test_normal_operation_shows_the_spread_of_the_ft_delay(tmp_path):
    datacenter = CLIENT | db_with(fault_tolerance=True)
    evidence = simulate(tmp_path, datacenter, [], 40, expectations=["latency_p95_s <= 20ms"])
    assert evidence.verdict.judgement == "fail"
    assert evidence.run.outcomes["latency_p95_s"] == pytest.approx(0.05, abs=0.008)
