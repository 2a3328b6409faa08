"""Experiments skip quiet time and spare requests, and still give the answer of the exact run."""

import math
from contextlib import nullcontext
from dataclasses import replace

import pytest

from cluster.tools.chaos.file import load
from cluster.tools.chaos.report.left_out import notes_on_shortcuts
from cluster.tools.chaos.simulated.repetition import read_repetition, write_repetition
from cluster.tools.chaos.simulated.settled_datacenter import settled_datacenter
from cluster.tools.chaos.simulated.shortcuts import Shortcuts
from cluster.tools.chaos.simulated.simulated_experiment import carry_out, run_in_new_world
from fusion.chaos.experiment.evidence import NO_CONTROL, Judgement
from fusion.errors import Refused
from tests.support.experiments.lab_experiments import (
    CLIENT,
    DB,
    POOL,
    db_with,
    fault,
    simulate,
    write_experiment,
)
from tests.support.experiments.shortcut_differences import differences
from tests.support.plugins.seeded_tests import at_night

DAY_S = 86_400
SHOP = CLIENT | {"services": [{"name": "shop", "needs": [{"all": "db"}]}]}
WAVE = db_with(workload={"kind": "sine", "mean": 40, "amplitude": 30, "period": "10m"})
GUEST_CLUSTER = {
    "vms": [DB, {"name": "node-{}", "count": 2, "vcpus": 1, "memory": "1GiB"}],
    "guest_clusters": [{"name": "orders", "vms": "node-*"}],
}
DEATH = fault("host_crash", 10)
SPARE_HOST_DIES = fault("host_crash", 10, "h3")


def run_of(file, *, is_exact):
    return run_in_new_world(replace(load(file), is_exact=is_exact), faulted=True).run


def test_a_fault_of_a_day_is_measured_only_around_its_ends(tmp_path):
    down = fault("array_crash", 10, "san-1", lasts=DAY_S)
    limit = [f"service_lost_s of shop <= {DAY_S + 60}s"]
    evidence = simulate(tmp_path, SHOP, [down], DAY_S + 300, expectations=limit)
    run = evidence.run
    assert evidence.verdict.judgement is Judgement.PASS
    assert run.outcomes["service_lost_s@shop"] == pytest.approx(DAY_S, abs=10)
    assert run.outcomes["availability"] == pytest.approx(300 / (DAY_S + 300), abs=2e-4)
    assert len(run.samples) < 400
    assert run.left_out.skipped_s > DAY_S - 200


#: Keys of the datacenter, and faults.
RUNS = {
    "a host dies": ({}, [DEATH | {"lasts": 150}]),
    "an array dies": ({}, [fault("array_crash", 10, "san-1", lasts=150)]),
    "a guest times out": (
        db_with(disk_timeout=100),
        [fault("array_crash", 10, "san-1", lasts=150)],
    ),
    "a host of a pool dies": (POOL, [DEATH | {"lasts": 150}]),
    "the array dies during a boot": (
        db_with(boot=40),
        [DEATH, fault("array_crash", 30, "san-1", lasts=200)],
    ),
    "the new host dies too": ({}, [DEATH, fault("host_crash", 100, "h2", lasts=100)]),
    "the VRM is down meanwhile": ({}, [fault("vrm_crash", 5, None, lasts=120), DEATH]),
    "the gateway hangs": ({}, [fault("gateway_hang", 10, None, lasts=120)]),
    "loads change": (WAVE, [DEATH]),
}


@pytest.mark.parametrize("name", ["a host dies", *at_night(*list(RUNS)[1:])])
def test_shortcuts_change_no_figure_by_more_than_they_admit(name, tmp_path):
    keys, faults = RUNS[name]
    file = write_experiment(tmp_path, SHOP | keys, faults, 300)
    exact, short = run_of(file, is_exact=True), run_of(file, is_exact=False)
    assert exact.left_out is None
    assert short.left_out.skips
    assert list(differences(exact, short, 1.0)) == []


def test_time_is_skipped_while_a_boot_waits_for_its_array(tmp_path):
    faults = [DEATH, fault("array_crash", 30, "san-1", lasts=3600)]
    run = simulate(tmp_path, SHOP | db_with(boot=40), faults, 3800).run
    assert run.left_out.skipped_s > 3400
    assert run.outcomes["service_lost_s"] == pytest.approx(3600 + 20 + 25, abs=12)


def test_a_downtime_of_zero_and_counts_have_no_error(tmp_path):
    limits = ["service_lost_s of shop == 0s", "errors == 0", "failovers == 0"]
    evidence = simulate(tmp_path, SHOP, [SPARE_HOST_DIES], 200, expectations=limits)
    assert evidence.verdict.judgement is Judgement.PASS
    assert evidence.run.left_out.skips
    assert evidence.run.left_out.spared_requests
    assert evidence.run.why_repeated == ""


@pytest.mark.parametrize(("margin_s", "is_repeated"), [(-0.2, True), (0.2, True), (5.0, False)])
def test_a_figure_near_its_limit_is_decided_by_the_exact_run(margin_s, is_repeated, tmp_path):
    exact = run_of(write_experiment(tmp_path, SHOP, [DEATH], 40), is_exact=True)
    lost_s = exact.services[0].lost_s
    limit = [f"service_lost_s of shop <= {lost_s + margin_s:.3f}s"]
    evidence = simulate(tmp_path, SHOP, [DEATH], 40, expectations=limit)
    assert evidence.verdict.judgement is (Judgement.PASS if margin_s > 0 else Judgement.FAIL)
    assert ("service_lost_s" in evidence.run.why_repeated) is is_repeated
    assert (evidence.run.left_out is None) is is_repeated


@pytest.mark.parametrize(("hang_s", "counts"), [(6.0, False), (6.2, True)])
def test_delays_of_messages_do_not_decide_whether_a_hang_has_a_recovery_time(
    hang_s, counts, tmp_path
):
    # HA could act on an outage of more than 6 s, a lease without one renewal.
    file = write_experiment(tmp_path, SHOP, [fault("host_hang", 72, lasts=hang_s)], 90)
    runs = run_of(file, is_exact=True), run_of(file, is_exact=False)
    assert ["rto_s" in run.outcomes for run in runs] == [counts, counts]


def test_the_notes_name_the_shortcuts_of_a_control_whose_run_took_none(tmp_path):
    evidence = simulate(tmp_path, SHOP, [SPARE_HOST_DIES], 100)
    exact = replace(evidence.run, left_out=None)
    [note] = notes_on_shortcuts(replace(evidence, run=exact, control=evidence.run))
    assert note.startswith("Shortcuts in the control run: ")
    assert "of quiet time was skipped" in note


def test_a_close_call_that_no_exact_run_can_decide_is_no_pass(tmp_path):
    down = fault("array_crash", 10, "san-1", lasts=DAY_S)
    limit = [f"service_lost_s of shop <= {DAY_S + 1}s"]
    evidence = simulate(tmp_path, SHOP, [down], DAY_S + 60, expectations=limit)
    assert evidence.verdict.judgement is Judgement.INCONCLUSIVE
    assert "too close to its limit" in evidence.verdict.why


def small_datastore(used, size):
    gold = {"name": "gold", "capacity": "10GiB", "used": used}
    storage = {"storage": {"arrays": [{"name": "san-1", "datastores": [gold]}]}}
    return storage | {"clients": [{"vms": "db", "every": "1s", "size": size}]}


def test_entries_that_raise_an_alarm_on_space_are_written(tmp_path):
    limit = ["alarms of datastore.space == 0"]
    evidence = simulate(
        tmp_path, small_datastore("8600MiB", "2MiB"), [SPARE_HOST_DIES], 100, expectations=limit
    )
    assert evidence.verdict.judgement is Judgement.FAIL


def test_an_abort_that_unwritten_entries_could_meet_is_no_pass(tmp_path):
    keys = {"expectations": ["errors == 0"], "aborts": ["datastore_used_share >= 12%"]}
    evidence = simulate(tmp_path, small_datastore("1GiB", "4KiB"), [SPARE_HOST_DIES], DAY_S, **keys)
    assert evidence.verdict.judgement is Judgement.INCONCLUSIVE
    assert "datastore_used_share" in evidence.verdict.why


def test_a_long_experiment_that_cannot_skip_is_refused_before_it_runs(tmp_path):
    with pytest.raises(Refused, match="guest cluster"):
        simulate(tmp_path, GUEST_CLUSTER, [DEATH], DAY_S)


@pytest.mark.parametrize(
    ("limit", "skips"), [("failovers <= 1", True), ("ready_share <= 9%", False)]
)
def test_changing_loads_are_skipped_unless_a_condition_is_about_them(limit, skips, tmp_path):
    left_out = simulate(tmp_path, WAVE, [DEATH], 150, expectations=[limit]).run.left_out
    assert bool(left_out.skips) is skips
    assert left_out.errors.get("ready_share", 0.0) == (math.inf if skips else 0.0)


def test_no_skip_begins_before_a_step_of_a_load_has_raised_its_alarm(tmp_path):
    step = {"kind": "step", "levels": [{"at": 0, "percent": 10}, {"at": 60, "percent": 100}]}
    limits = ["alarms of cluster.cpu-usage == 0", "ready_share <= 90%"]
    busy = db_with(name="db-{}", count=2, initial_host=["h1", "h2"], vcpus=8, workload=step)
    file = write_experiment(tmp_path, busy, [SPARE_HOST_DIES], 240, expectations=limits)
    exact, short = run_of(file, is_exact=True), run_of(file, is_exact=False)
    assert short.left_out.skips
    assert [run.outcomes["alarms@cluster.cpu-usage"] for run in (exact, short)] == [1, 1]
    assert short.outcomes["ready_share"] == pytest.approx(exact.outcomes["ready_share"], abs=0.002)


@pytest.mark.parametrize(("margin", "is_repeated"), [(0.005, True), (0.2, False)])
def test_cpu_ready_near_its_limit_is_measured_exactly(margin, is_repeated, tmp_path):
    full = {"kind": "constant", "percent": 100}
    busy = db_with(name="db-{}", count=2, initial_host=["h1", "h1"], vcpus=8, workload=full)
    file = write_experiment(tmp_path, busy, [SPARE_HOST_DIES], 150)
    limit = run_of(file, is_exact=True).outcomes["ready_share"] + margin
    limits = [f"ready_share <= {limit:.1%}"]
    file = write_experiment(tmp_path, busy, [SPARE_HOST_DIES], 150, expectations=limits)
    is_exact = run_of(file, is_exact=False).left_out is None
    assert is_exact is is_repeated


def test_a_lossy_link_meets_the_messages_of_the_exact_run(tmp_path):
    lossy = fault("slow_link", 40, lasts=20, loss="70%", planes=["service"])
    file = write_experiment(tmp_path, SHOP, [lossy], 160)
    exact, short = run_of(file, is_exact=True), run_of(file, is_exact=False)
    assert exact.outcomes["errors"] == short.outcomes["errors"] > 0
    assert min(from_s for from_s, _ in short.left_out.skips) >= 60


def test_a_run_with_shortcuts_is_repeated_with_its_digest(tmp_path):
    loaded = load(write_experiment(tmp_path, SHOP, [DEATH | {"lasts": 150}], 200))
    evidence = carry_out(loaded, control=NO_CONTROL, history_files=tmp_path)
    write_repetition(loaded, evidence, tmp_path)
    assert evidence.run.left_out.skips
    assert read_repetition(tmp_path).run((), lambda: False) == evidence.digest


@pytest.mark.planted
def test_the_comparison_finds_a_skip_whose_requests_are_not_counted(tmp_path, monkeypatch):
    def forget_requests(shortcuts, skip, requests):
        requests.answered[:] = False
        return True

    file = write_experiment(tmp_path, SHOP, [DEATH], 150)
    exact = run_of(file, is_exact=True)
    monkeypatch.setattr(Shortcuts, "_accepts", forget_requests)
    assert list(differences(exact, run_of(file, is_exact=False), 1.0))


@pytest.mark.parametrize(
    ("intervals", "crashes", "period"),
    [(["7s", "11s", "13s"], 1, "4h10m"), (["1h"], 2, "1h"), (["1h"], 1, ""), (["1s"], 2, "")],
)
def test_a_day_is_refused_at_once_if_its_period_leaves_too_much(
    tmp_path, intervals, crashes, period
):
    vms = [DB | {"name": f"vm-{number}"} for number, _ in enumerate(intervals)]
    clients = [{"vms": f"vm-{number}", "every": it} for number, it in enumerate(intervals)]
    lasts_s = 43_200 / crashes**2
    faults = [fault("host_crash", 10 + 43_200 * turn, lasts=lasts_s) for turn in range(crashes)]
    loaded = load(write_experiment(tmp_path, {"vms": vms, "clients": clients}, faults, "24h"))
    refusal = pytest.raises(Refused, match=f"repeats only every {period}, .* set look: 5s")
    with refusal if period else nullcontext(), settled_datacenter(loaded) as settled:
        assert settled.has_settled
