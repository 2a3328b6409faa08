"""A sender without answers for half the time has half of its requests answered, in every view."""

from __future__ import annotations

from pathlib import Path

import pytest

from cluster import Datacenter
from cluster.tools.chaos.file import load
from cluster.tools.chaos.simulated.simulated_experiment import carry_out
from fusion.chaos.experiment.evidence import NO_CONTROL, Evidence, Judgement

DATACENTER = """
datacenter: lab
hosts_per_process: 1
hosts: [{name: 'h{}', count: 3, cores: 8, memory: 32GiB}]
vms:
  - {name: db, vcpus: 1, memory: 1GiB, initial_host: h1, boot: 1s, ha: false}
  - {name: cache, vcpus: 1, memory: 1GiB, initial_host: h3, boot: 1s}
  - {name: 'web{}', count: COUNT, vcpus: 1, memory: 1GiB, initial_host: h2, boot: 1s}
clients: [{vms: [db, cache], PACE}]
traffic: [{from: 'web*', to: [db, cache], PACE}]
"""
PATIENT = "every: 1s, time_limit: 10s"
CUT = "{kind: partition, targets: h1, planes: service, at: %ss, lasts: %ss}"


def written(folder: Path, pace: str = PATIENT, senders: int = 2) -> str:
    text = DATACENTER.replace("PACE", pace).replace("COUNT", str(senders))
    (folder / "dc.yaml").write_text(text, encoding="utf-8")
    return str(folder / "dc.yaml")


def of_db(dc: Datacenter):
    """Return the client of db, and the VMs that send to it."""
    clients = [each for each in dc.clients if each.vm == "db"]
    return [*clients, *dc.net.traffic("db")]


def turns(dc: Datacenter) -> list[int]:
    return [each.requests + each.unsent + each.pending for each in of_db(dc)]


def experiment(folder: Path, faults: str, conditions: str, pace: str = PATIENT) -> Evidence:
    written(folder, pace)
    (folder / "case.yaml").write_text(
        "{question: 'Well?', datacenter: dc.yaml, settle: 3s, duration: 60s, "
        f"faults: [{faults}], {conditions}}}",
        encoding="utf-8",
    )
    return carry_out(load(str(folder / "case.yaml")), control=NO_CONTROL)


@pytest.mark.parametrize(
    ("every_s", "limit_s", "senders"), [(1, 10, 2), (1, 2, 20), (0.25, 3.1, 2), (2, 0.5, 2)]
)
def test_each_turn_is_counted_once(tmp_path, every_s, limit_s, senders):
    pace = f"every: {every_s}s, time_limit: {limit_s}s"
    with Datacenter.simulate(written(tmp_path, pace, senders)) as dc:
        dc.run("30s")
        before = turns(dc)
        dc.fault("partition", "h1", planes="service")
        for seconds in range(6, 31, 6):
            dc.run("6s")
            assert turns(dc) == [count + seconds / every_s for count in before]
        for sender in of_db(dc):
            assert sender.availability == pytest.approx(0.5, abs=0.03)


@pytest.mark.parametrize("limit", ["2s", "10s"])
def test_skipped_time_has_the_turns_of_exact_time(tmp_path, limit):
    with Datacenter.simulate(written(tmp_path, f"every: 1s, time_limit: {limit}")) as dc:
        dc.run("12h", skip_quiet=True)
        before = turns(dc)
        dc.fault("closed_port", "db")
        dc.run("12h", skip_quiet=True)
        assert turns(dc) == pytest.approx([count + 12 * 3600 for count in before], abs=1)
        assert [each.availability for each in of_db(dc)] == pytest.approx([0.5] * 2, abs=0.001)


@pytest.mark.parametrize("pace", ["every: 1s, time_limit: 60s", "every: 30s, time_limit: 50s"])
def test_a_skip_does_not_repeat_the_answers_from_before_a_fault(tmp_path, pace):
    file = Path(written(tmp_path, pace))
    file.write_text(file.read_text().replace(f"[db, cache], {pace}", "[cache]", 1))
    with Datacenter.simulate(file) as dc:
        dc.run("1h", skip_quiet=True)
        with dc.fault("closed_port", "db"):
            dc.run("2h", skip_quiet=True)
        dc.run("1h", skip_quiet=True)
        assert [each.availability for each in of_db(dc)] == pytest.approx([0.5], abs=0.01)


def test_unsent_turns_outlive_a_crash_of_the_gateway_and_a_resume(tmp_path):
    with Datacenter.simulate(written(tmp_path)) as dc:
        dc.run("5s")
        dc.fault("partition", "h1", planes="service", duration="25s")
        dc.run("40s")
        unsent = of_db(dc)[0].unsent
        assert unsent > 20
        dc.fault("gateway_crash", duration="2s")
        dc.run("10s")
        assert of_db(dc)[0].unsent == unsent
        dc.fault("partition", "h1", planes="service")
        dc.run("15s")
        unsent = of_db(dc)[0].unsent
        state = dc.save_state(tmp_path / "state")
    with Datacenter.simulate(state) as dc:
        assert of_db(dc)[0].unsent >= unsent


def test_the_metric_has_the_unsent_turns_of_a_client(tmp_path):
    with Datacenter.simulate(written(tmp_path)) as dc:
        dc.run("5s")
        dc.fault("partition", "h1", planes="service")
        dc.run("15s")
        (collector,) = dc._driver.world.gateway.collectors("lab")
        (metric,) = [it for it in collector.collect() if it.name == "fusion_client_unsent_requests"]
        assert [it.value for it in metric.samples] == [of_db(dc)[0].unsent, 0] != [0, 0]


def test_a_client_that_cannot_locate_its_vm_misses_its_turns(tmp_path):
    with Datacenter.simulate(written(tmp_path)) as dc:
        dc.run("30s")
        dc.fault("vrm_crash")
        dc.fault("gateway_crash", duration="1s")
        dc.run("32s")
        assert [each.availability for each in dc.clients] == pytest.approx([0.5] * 2, abs=0.04)


def test_a_sender_takes_its_turns_along_when_it_migrates(tmp_path):
    with Datacenter.simulate(written(tmp_path)) as dc:
        dc.run("5s")
        before, began_s = turns(dc)[1], dc.now
        dc.fault("partition", "h1", planes="service")
        dc.run("15s")
        dc.vms["web1"].migrate("h3")
        dc.run("30s")
        assert turns(dc)[1] - before == pytest.approx(dc.now - began_s, abs=2)


def test_gauges_and_outcomes_weigh_senders_by_their_turns(tmp_path):
    expect = "expectations: [availability >= 80%, traffic_availability >= 80%]"
    run = experiment(tmp_path, CUT % (10, 30), expect, "every: 200ms, time_limit: 3s").run
    for prefix in ("", "traffic_"):
        assert run.outcomes[f"{prefix}availability"] == pytest.approx(0.75, abs=0.02)
        shares = {it.values[f"{prefix}answered_share"] for it in run.samples if 15 < it.at_s < 40}
        assert shares == {0.5}


def test_turns_behind_a_slow_answer_are_no_failures(tmp_path):
    slow = "{kind: slow_link, targets: h1, planes: service, latency: 1500ms, at: 5s, lasts: 30s}"
    expect = "expectations: [availability >= 100%, traffic_availability >= 100%]"
    evidence = experiment(tmp_path, slow, expect)
    assert evidence.run.clients[0].requests < 45
    assert evidence.verdict.judgement is Judgement.PASS


def test_a_tolerance_covers_the_wait_for_the_first_failure(tmp_path):
    hypotheses = [
        f"{{name: {figure}{limit}, that: {figure} >= 90%, when: continuous, tolerance: {limit}}}"
        for figure in ("answered_share", "traffic_answered_share")
        for limit in ("15s", "25s")
    ]
    evidence = experiment(tmp_path, CUT % (5, 19), f"hypotheses: [{', '.join(hypotheses)}]")
    passed = [each.judgement is Judgement.PASS for each in evidence.verdict.findings]
    assert passed == [False, True] * 2


def test_a_patient_client_does_not_hide_that_the_gateway_was_down(tmp_path):
    crash, expect = (
        "{kind: gateway_crash, at: 5s, lasts: 30s}",
        "expectations: [availability >= 90%]",
    )
    evidence = experiment(tmp_path, crash, expect, "every: 1s, time_limit: 40s")
    assert evidence.verdict.judgement is Judgement.INCONCLUSIVE


def test_turns_behind_a_request_that_is_open_at_the_end_are_pending(tmp_path):
    cut = "{kind: partition, targets: h1, planes: service, at: 50s}"
    run = experiment(tmp_path, cut, "expectations: [errors >= 9]", "every: 1s, time_limit: 90s").run
    for struck, other in (run.clients, run.traffic):
        assert (struck.unsent, struck.pending, other.pending) == (0, pytest.approx(10, abs=1), 0)
