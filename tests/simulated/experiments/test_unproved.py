"""Experiments pass only if all that they did worked, and all that they judge was measured."""

from __future__ import annotations

from itertools import product
from pathlib import Path

import pytest

from cluster.tools.chaos.file import Loaded, load
from cluster.tools.chaos.simulated.simulated_experiment import carry_out
from fusion.chaos.experiment.evidence import Evidence, Judgement, OrderOutcome

#: Two VMs on a host each, whose clients ask at port 80.
TWO = """
datacenter: two
hosts: [{name: "h{}", count: 2, cores: 8, mhz: 2000, memory: 35GiB}]
networks: {}
security_groups: [{name: db, rules: [{protocol: tcp, ports: 5432}]}]
vms:
  - {name: web, vcpus: 1, mhz: 1000, memory: 2GiB, boot: 5s, initial_host: h1}
  - {name: db, vcpus: 1, mhz: 1000, memory: 2GiB, boot: 5s, initial_host: h2, nics: [NIC]}
clients: [{vms: [web, db], every: 1s}]
"""
OPEN, CLOSED = "{port_group: default}", "{port_group: default, security_groups: db}"

#: Four VMs fill the memory of two hosts, and a small datastore takes no image of another.
FULL = """
datacenter: full
storage: {arrays: [{name: san-1, datastores: [{name: d, capacity: 1GiB}]}]}
hosts: [{name: "h{}", count: 2, cores: 8, mhz: 2000, memory: 19GiB}]
vms:
  - {name: "v{}", count: 4, vcpus: 1, mhz: 1000, memory: 7GiB, boot: 2s, memory_profile: database}
  - {name: late, vcpus: 1, mhz: 1000, memory: 7GiB, boot: 2s, start: false}
"""


def experiment(folder: Path, datacenter: str, **keys: str) -> Loaded:
    """Return an experiment on ``datacenter``, with more ``keys`` as they are written in files."""
    (folder / "dc.yaml").write_text(datacenter, encoding="utf-8")
    usual = {"settle": "5s", "duration": "40s", "datacenter": "dc.yaml"}
    lines = [f"{key}: {value}" for key, value in {**usual, **keys}.items()]
    file = folder / "case.yaml"
    file.write_text("\n".join(["experiment: case", "question: Well?", *lines]), encoding="utf-8")
    return load(str(file))


def finding(evidence: Evidence, number: int = 0) -> tuple[Judgement, str]:
    found = evidence.verdict.findings[number]
    return found.judgement, found.sentence


def test_a_vm_that_never_answered_is_not_available(tmp_path: Path) -> None:
    loaded = experiment(
        tmp_path,
        TWO.replace("NIC", CLOSED),
        orders="[{at: 10s, migrate: web}]",
        expectations="[availability >= 99%, longest_gap_s <= 30s, availability of web >= 99%]",
    )
    evidence = carry_out(loaded)
    assert evidence.verdict.judgement is Judgement.FAIL
    web, db = evidence.run.clients
    assert (web.answered > 30, db.answered, db.longest_gap_s) == (True, 0, 40.0)
    judgements = [finding.judgement for finding in evidence.verdict.findings]
    assert judgements == [Judgement.FAIL, Judgement.FAIL, Judgement.PASS]


def test_a_vm_does_not_wait_for_a_silent_one_on_its_new_host(tmp_path: Path) -> None:
    loaded = experiment(
        tmp_path,
        TWO.replace("NIC", OPEN),
        faults="[{kind: closed_port, at: 5s, lasts: 30s, targets: db}]",
        orders="[{at: 15s, migrate: web}]",
        expectations="[longest_gap_s of web <= 1300ms]",
    )
    verdict = carry_out(loaded).verdict
    assert verdict.judgement is Judgement.PASS, verdict


@pytest.mark.parametrize("allowed", [False, True])
def test_orders_that_fail_after_they_were_accepted_are_told(allowed: bool, tmp_path: Path) -> None:
    may_fail = ", may_fail: true" if allowed else ""
    loaded = experiment(
        tmp_path,
        FULL,
        orders=f"[{{at: 5s, start: late{may_fail}}}, {{at: 10s, hibernate: v1{may_fail}}}]",
        expectations="[violations == 0]",
    )
    evidence = carry_out(loaded)
    start, hibernate = evidence.run.orders
    assert (start.outcome, hibernate.outcome) == (OrderOutcome.FAILED, OrderOutcome.FAILED)
    assert "memory" in start.refused
    assert "datastore d is full" in hibernate.refused
    assert evidence.verdict.judgement is (Judgement.PASS if allowed else Judgement.INCONCLUSIVE)
    beginning = "The operation 'start late' failed for lack of capacity: VM late"
    assert allowed or evidence.verdict.why.startswith(beginning)


def test_an_order_that_is_under_way_at_the_end_proves_nothing(tmp_path: Path) -> None:
    slow = TWO.replace("NIC", OPEN).replace(
        "clients:",
        "  - {name: late, vcpus: 1, mhz: 1000, memory: 2GiB, boot: 60s, start: false}\nclients:",
    )
    loaded = experiment(
        tmp_path, slow, orders="[{at: 5s, start: late}]", expectations="[violations == 0]"
    )
    evidence = carry_out(loaded)
    assert [order.outcome for order in evidence.run.orders] == [OrderOutcome.UNDER_WAY]
    assert evidence.verdict.judgement is Judgement.INCONCLUSIVE
    assert "had not finished when the run ended" in evidence.verdict.why


def test_an_order_outlives_a_restart_of_the_vrm(tmp_path: Path) -> None:
    """One is sent while the VRM is down, the other is under way when it dies."""
    loaded = experiment(
        tmp_path,
        TWO.replace("NIC", OPEN),
        faults="[{kind: vrm_crash, at: 10s, lasts: 5s}]",
        orders="[{at: 9990ms, migrate: db}, {at: 11s, migrate: web}]",
        expectations="[violations == 0]",
    )
    evidence = carry_out(loaded)
    assert [order.outcome for order in evidence.run.orders] == [OrderOutcome.DONE] * 2
    assert evidence.verdict.judgement is Judgement.PASS, evidence.verdict
    assert {each.vm for each in evidence.run.migrations if each.outcome == "moved"} == {"db", "web"}


def test_a_vm_that_does_not_come_back_has_no_recovery_time(tmp_path: Path) -> None:
    """Its host dies, and no other has room for it."""
    crowded = FULL.replace("capacity: 1GiB", "capacity: 1TiB").replace("late", "other")
    for bound, expected in (("10s", Judgement.FAIL), ("50s", Judgement.INCONCLUSIVE)):
        loaded = experiment(
            tmp_path,
            crowded,
            faults="[{kind: host_crash, at: 5s, lasts: 34s, targets: h1}]",
            expectations=f"[rto_s <= {bound}]",
        )
        judgement, sentence = finding(carry_out(loaded))
        assert judgement is expected
        assert "didn't come back" in sentence


def test_a_request_to_wake_a_vm_that_still_hibernates_is_not_carried_out(tmp_path: Path) -> None:
    """Those that run are awake already."""
    loaded = experiment(
        tmp_path,
        TWO.replace("NIC", OPEN),
        orders="[{at: 5s, hibernate: db}, {at: 5100ms, wake: [web, db]}]",
        expectations="[availability of web >= 99%]",
    )
    evidence = carry_out(loaded)
    outcomes = [(str(order), order.outcome) for order in evidence.run.orders]
    assert outcomes == [
        ("hibernate db", OrderOutcome.DONE),
        ("wake web", OrderOutcome.DONE),
        ("wake db", OrderOutcome.REFUSED),
    ]
    assert evidence.verdict.judgement is Judgement.INCONCLUSIVE


@pytest.mark.parametrize(
    ("lasts", "process"), [*product(("30s", "8s"), ("", "hosts_per_process: 2\n"))]
)
def test_a_slow_host_can_also_lose_its_power(lasts: str, process: str, tmp_path: Path) -> None:
    """It is slow again afterwards, or its fault ends while it is down."""
    slow = f"at: 4s, lasts: {lasts}, targets: h1"
    loaded = experiment(
        tmp_path,
        TWO.replace("NIC", OPEN) + process,
        faults=f"[{{kind: slow_host, percent: 50, {slow}}}, {{kind: clock_offset, offset: 9s, "
        f"{slow}}}, {{kind: host_crash, at: 6s, lasts: 10s, targets: h1}}]",
        expectations="[rto_s <= 30s]",
    )
    evidence = carry_out(loaded)
    assert evidence.verdict.judgement is Judgement.PASS, evidence.verdict
    assert [(fault.observed, fault.unhealed) for fault in evidence.run.faults] == [(True, "")] * 3


def test_requests_between_vms_are_measured_from_the_beginning(tmp_path: Path) -> None:
    loaded = experiment(
        tmp_path,
        TWO.replace("NIC", OPEN),
        traffic="[{from: web, to: db}]",
        look="500ms",
        orders="[{at: 1s, migrate: web}]",
        hypotheses="[traffic_answered_share >= 99%, traffic_latency_p95_s <= 1s]",
    )
    verdict = carry_out(loaded).verdict
    assert verdict.judgement is Judgement.PASS, verdict
