"""Recovery times come from the guest record, whatever the VRM and the clients have noticed."""

import math

import pytest

from cluster import Datacenter
from cluster.files.guest_record import RECORD_FILE
from cluster.simulated.world.guest_record import SimulatedGuestFeed
from cluster.telemetry.failovers.recoveries import failures_in
from cluster.tools.chaos.file import load
from cluster.tools.chaos.simulated.settled_datacenter import settled_datacenter
from fusion.availability.guest_record.entries import RecordGap
from fusion.availability.guest_record.record import GuestRecord
from fusion.chaos.experiment.evidence import NO_CONTROL
from fusion.chaos.experiment.verdict import judge
from tests.support.experiments.chaos_evidence import guest_outage
from tests.support.experiments.lab_experiments import (
    CLIENT,
    DB,
    HOSTS,
    LAB,
    POOL,
    PROXMOX,
    VSPHERE,
    db_with,
    fault,
    simulate,
    write_experiment,
)

LIMITS = ["rto_s <= 20s", "detection_s <= 20s"]
CUT_AND_DEATH = [fault("partition", 5), fault("host_crash", 27)]


def causes(outage):
    return [step.cause for step in outage.steps]


@pytest.mark.parametrize(
    ("datacenter", "faults", "order", "first", "early_s"),
    [
        (VSPHERE | CLIENT, CUT_AND_DEATH, "", "storage-wait", 1),
        (VSPHERE, CUT_AND_DEATH, "", "storage-wait", 3),
        (PROXMOX, [fault("partition", 5)], "", "storage-wait", 5),
        (VSPHERE, [fault("host_hang", 5)], "host off h1 --force", "host-hang", 0),
        (VSPHERE, [fault("host_hang", 5, lasts=31)], "", "host-hang", 0),
        (VSPHERE | {"hosts_per_process": 3}, [fault("power_off", 5)], "", "host-dead", 0),
    ],
    ids=["cut", "cut-without-clients", "reset", "switched-off", "wakes-too-late", "packed"],
)
def test_a_recovery_counts_from_the_first_failure(
    tmp_path, *, datacenter, faults, order, first, early_s
):
    orders = [{"at": 27, "do": order}] if order else []
    duration = 145 if datacenter == PROXMOX else 55
    evidence = simulate(tmp_path, datacenter, faults, duration, expectations=LIMITS, orders=orders)
    (outage,) = evidence.run.guest_outages
    (failover,) = evidence.run.recoveries
    assert causes(outage)[0] == first
    assert 5 - early_s - 0.1 <= failover.began_s <= 5.1
    assert evidence.run.outcomes["rto_s"] == pytest.approx(outage.to_s - failover.began_s)
    assert evidence.run.outcomes["rto_s"] == pytest.approx(sum(dict(failover.phases).values()))
    assert evidence.verdict.judgement == "fail"


RESTARTING = {"clusters": [{"name": "c", "storage_fault": "restart", "storage_fault_delay": 90}]}


def test_an_outage_still_counts_after_its_vm_was_stopped(tmp_path):
    faults = [fault("partition", 2, planes="storage", lasts=25)]
    orders = [{"at": 32, "do": "vm stop db --mode force"}]
    evidence = simulate(tmp_path, RESTARTING, faults, 36, expectations=LIMITS, orders=orders)
    assert evidence.run.outcomes["rto_s"] >= 25


@pytest.mark.parametrize(("duration", "count"), [(5.5, 0), (10, 1)])
def test_a_vm_without_storage_is_down_before_the_vrm_notices(tmp_path, duration, count):
    faults = [fault("partition", 3, planes="storage")]
    keys = {"expectations": ["given_up == 2"]}
    run = simulate(tmp_path, RESTARTING | VSPHERE, faults, duration, **keys).run
    assert run.outcomes["given_up"] == count


def test_an_outage_counts_until_an_operator_ends_its_failover(tmp_path):
    orders = [{"at": 14, "do": "vm stop db --mode force"}, {"at": 20, "do": "vm start db"}]
    keys = {"expectations": ["rto_s <= 12s", "rto_s <= 15s"], "orders": orders}
    evidence = simulate(tmp_path, db_with(boot=10), [fault("host_crash", 1)], 35, **keys)
    assert not evidence.run.guest_outages[0].is_open
    assert [each.judgement for each in evidence.verdict.findings] == ["fail", "inconclusive"]


def test_a_long_hang_counts_although_no_vrm_was_there_to_end_it(tmp_path):
    faults = [fault("vrm_crash", 1, "", lasts=28), fault("host_hang", 2, lasts=25)]
    outcomes = simulate(tmp_path, {}, faults, 35, expectations=LIMITS).run.outcomes
    assert (outcomes["failovers"], outcomes["rto_s"]) == (0, pytest.approx(25, abs=0.5))


def test_a_pass_counts_the_vms_that_ha_does_not_cover(tmp_path):
    vms = {"vms": [DB, DB | {"name": "batch", "ha": False}]}
    evidence = simulate(tmp_path, vms, [fault("host_crash", 1)], 25, expectations=LIMITS[:1])
    assert evidence.verdict.judgement == "pass"
    assert evidence.verdict.why.endswith("this value excludes 1 VM that is still down.")


@pytest.mark.parametrize(("cause", "counts"), [("host-dead", False), ("guest-hang", True)])
def test_a_vm_that_died_before_a_run_has_not_failed_in_it(cause, counts):
    record = GuestRecord(outages={"db": [guest_outage("db", 5, math.inf, cause)]})
    assert bool(failures_in(record, 10, 60)) == counts
    assert failures_in(record, 4, 60)


def test_a_host_without_its_quorum_still_notices_lost_storage(tmp_path):
    faults = [fault("partition", 2, planes="management"), fault("partition", 30, planes="storage")]
    run = simulate(tmp_path, PROXMOX, faults, 55, expectations=LIMITS).run
    assert 25 <= run.lost_vms[0].down_s <= 30.1


def test_a_guest_that_has_worked_behind_blocked_clients_has_two_outages(tmp_path):
    faults = [
        fault("partition", 1, peers="gateway", lasts=30),
        fault("guest_crash", 3, "db"),
        fault("host_crash", 25),
    ]
    evidence = simulate(tmp_path, CLIENT, faults, 45, expectations=LIMITS)
    expected = [["guest-crash", "booting"], ["host-dead", "booting"]]
    assert [causes(each) for each in evidence.run.guest_outages] == expected
    assert evidence.verdict.judgement == "pass"


def test_a_boot_ends_when_the_guest_works_and_not_when_the_vrm_returns(tmp_path):
    faults = [fault("host_crash", 1), fault("vrm_crash", 13, "", lasts=25)]
    run = simulate(tmp_path, db_with(boot="8s"), faults, 45, expectations=["rto_s <= 1s"]).run
    assert 14 < run.outcomes["rto_s"] < 19


def test_a_second_failure_during_the_restarts_of_many_vms_continues_their_outages(tmp_path):
    vms = [DB | {"name": "db-{}", "count": 60, "memory": "256MiB", "boot": "8s"}]
    datacenter = {"hosts": [HOSTS | {"count": 30, "cores": 64}], "vms": vms}
    faults = [fault("host_crash", 1), fault("host_crash", 13, {"host_of": "db-1"})]
    run = simulate(tmp_path, datacenter, faults, 40, expectations=LIMITS).run
    outages = {each.vm: each for each in run.guest_outages}
    assert len(run.guest_outages) == len(outages) == 60
    assert causes(outages["db-1"]) == ["host-dead", "booting", "host-dead", "booting"]
    assert run.outcomes["rto_s"] == pytest.approx(outages["db-1"].to_s - 1, abs=0.2)


@pytest.mark.parametrize(
    ("datacenter", "struck", "order", "cause"),
    [
        ({}, fault("partition", 2, planes="management", lasts=10), "", None),
        ({}, fault("vrm_crash", 2, ""), "", None),
        ({}, fault("host_crash", 2, "h3"), "vm migrate db --to h2", None),
        ({}, fault("host_crash", 2, "h3"), "vm reboot db --mode force", None),
        ({}, fault("host_crash", 15), "vm stop db --mode force", None),
        (CLIENT, fault("array_hang", 2, "san-1", lasts=0.5), "", None),
        (CLIENT, fault("array_hang", 2, "san-1", lasts=2.2), "", "storage-wait"),
        ({}, fault("array_hang", 2, "san-1", lasts=6), "", "storage-wait"),
        (POOL, fault("host_crash", 2, "h3"), "", "volume-unserved"),
        ({}, fault("host_hang", 2, lasts=1), "", "host-hang"),
        (db_with(boot="0s"), fault("guest_crash", 2, "db"), "", "guest-crash"),
        (db_with(ha=False), fault("host_crash", 2), "", "host-dead"),
        (db_with(fault_tolerance=True), fault("host_crash", 15), "", "host-dead"),
    ],
)
def test_without_a_failover_a_limit_passes_only_if_no_guest_has_failed(
    tmp_path, datacenter, struck, order, cause
):
    orders = [{"at": 1, "do": order}] if order else []
    evidence = simulate(tmp_path, datacenter, [struck], 25, expectations=LIMITS, orders=orders)
    assert [causes(each)[0] for each in evidence.run.guest_outages] == ([cause] if cause else [])
    assert evidence.verdict.judgement == ("inconclusive" if cause else "pass")
    assert evidence.verdict.findings[0].value is None


def test_such_a_pass_names_clients_without_answers_and_is_none_for_a_lower_limit(tmp_path):
    faults = [fault("partition", 2, peers="gateway", lasts=8)]
    evidence = simulate(tmp_path, CLIENT, faults, 15, expectations=["rto_s < 5s", "rto_s >= 0s"])
    upper, lower = evidence.verdict.findings
    assert (upper.judgement, lower.judgement) == ("pass", "inconclusive")
    assert f"still failed for {evidence.run.clients[0].name}" in upper.sentence


@pytest.mark.parametrize("host", ["h1", "h3"])
@pytest.mark.parametrize(("until_s", "expected"), [(1.0, "pass"), (math.inf, "inconclusive")])
def test_a_gap_in_the_record_leaves_its_time_unmeasured(tmp_path, host, until_s, expected):
    faults = [fault("host_crash", 2, host)]
    loaded = load(
        write_experiment(tmp_path, {}, faults, 25, expectations=[*LIMITS, "given_up == 0"])
    )
    with settled_datacenter(loaded) as settled:
        settled.world.guests.record.add(RecordGap(0.0, until_s, "a machine is lost"))
        run = settled.run(loaded.experiment, faulted=True).run
    findings = judge(loaded.experiment, NO_CONTROL, run).findings
    assert {each.judgement for each in findings} == {expected}


def test_a_host_that_writes_no_entries_is_noticed(tmp_path, monkeypatch):
    monkeypatch.setattr(SimulatedGuestFeed, "_follow", lambda *_: None)
    evidence = simulate(tmp_path, {}, [fault("guest_hang", 2, "db")], 5, expectations=LIMITS)
    assert evidence.run.unrecorded
    assert evidence.verdict.judgement == "inconclusive"


@pytest.mark.parametrize("has_record", [True, False], ids=["new-state", "old-state"])
def test_lists_of_failovers_keep_the_first_failure_after_skips_and_a_resume(tmp_path, has_record):
    with Datacenter.simulate(LAB) as dc:
        dc.run("1h", skip_quiet=True)
        hung_s = dc.now
        dc.fault("guest_hang", "db")
        dc.run("25s")
        dc.fault("host_crash", "h1")
        dc.run("25s")
        (before,) = dc.failovers
        dc.save_state(tmp_path / "state")
    assert before.down_since_s == pytest.approx(hung_s, abs=0.5)
    assert before.down_for_s == pytest.approx(before.running_s - hung_s, abs=0.5)
    if not has_record:
        (tmp_path / "state" / RECORD_FILE).unlink()
    with Datacenter.simulate(tmp_path / "state") as dc:
        died_s = dc.now
        dc.fault("host_crash", dc.vms["db"].host)
        dc.run("25s")
        old, new = dc.failovers
    assert old.down_since_s == (before.down_since_s if has_record else None)
    assert new.down_since_s == pytest.approx(died_s, abs=0.5)
