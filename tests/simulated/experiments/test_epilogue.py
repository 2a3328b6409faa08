"""A run goes on until its faults have had their effects, and its figures stay as they were."""

import json
from dataclasses import replace

import pytest

from cluster.tools.chaos.file import load
from cluster.tools.chaos.report.answer import answer_of
from cluster.tools.chaos.simulated.settled_datacenter import settled_datacenter
from cluster.tools.chaos.simulated.simulated_experiment import carry_out
from fusion.chaos.experiment.evidence import NO_CONTROL
from fusion.chaos.experiment.verdict import judge
from tests.released.interfaces import fusion
from tests.support.experiments.lab_experiments import (
    CLIENT,
    DB,
    HOSTS,
    POOL,
    PROXMOX,
    VSPHERE,
    db_with,
    fault,
    simulate,
    write_experiment,
)

#: Of the default timers, for conditions that need no requests.
HORIZON_S = 37


def always(condition, **more):
    return {"hypotheses": [{"that": condition, "when": "continuous"} | more]}


def expecting(condition):
    return {"expectations": [condition]}


ALL_RUN = always("vms_running_share >= 100%")
CARD = {"hosts": [HOSTS | {"nics": [{"name": "eth0", "planes": ["storage"]}]}], "networks": {}}
SITES = {"second_site": {"name": "b"}, "site_groups": [{"name": "g", "vms": "db", "every": "1m"}]}
STOPPING = {"clusters": [{"name": "c", "isolation_response": "stop"}]}
SERVICE = {"services": [{"name": "shop", "needs": [{"any": "db"}]}]}
ISOLATION = fault("partition", 9, planes="management")
CRASH = fault("host_crash", 9.9)

#: Faults that show after the 10 s of their run, and not at all on a host without VMs.
LATE = {
    "lossy": (VSPHERE, fault("lossy_link", 5, loss="95%", planes="storage"), ALL_RUN),
    "card": (VSPHERE | CARD, fault("uplink_down", 5, "h1.eth0"), ALL_RUN),
    "isolation": (VSPHERE | STOPPING, ISOLATION, expecting("failovers == 0")),
    "guest-fails-later": (STOPPING, ISOLATION, expecting("rto_s <= 5m")),
    "back-before-its-end": ({}, CRASH, {"hypotheses": ["vms_running_share >= 100%"]}),
    "service": (SERVICE, CRASH, expecting("service_lost_s <= 5s")),
    "errors": (CLIENT | STOPPING, ISOLATION, expecting("errors == 0")),
    "gap-stays": (CLIENT | db_with(ha=False), CRASH, expecting("longest_gap_s <= 1h")),
    "share-falls": (CLIENT | db_with(ha=False), CRASH, expecting("availability >= 1%")),
    "rare": ({"clients": [{"vms": "db", "every": 8}]}, CRASH, expecting("errors == 0")),
}


@pytest.mark.parametrize("name", LATE)
@pytest.mark.parametrize(("host", "expected"), [("h1", "inconclusive"), ("h3", "pass")])
def test_a_late_fault_passes_only_if_it_is_harmless(tmp_path, name, host, expected):
    datacenter, struck, conditions = LATE[name]
    struck = struck | {"targets": struck["targets"].replace("h1", host)}
    evidence = simulate(tmp_path, datacenter, [struck], 10, settle=8, **conditions)
    assert evidence.verdict.judgement == expected, evidence.verdict.why
    assert evidence.run.lasted_s == pytest.approx(10, abs=0.1)


@pytest.mark.parametrize(
    ("datacenter", "struck", "conditions"),
    [
        (PROXMOX, fault("host_crash", 2), expecting("alarms of host.dead == 0")),
        (SITES, fault("site_partition", 5, "lab"), always("copy_age_s <= 90s")),
        (POOL | CLIENT, fault("host_crash", 9, "h3"), expecting("longest_gap_s <= 5s")),
        (CLIENT, fault("host_crash", 6), expecting("errors <= 5")),
    ],
    ids=["alarm", "copy", "stall", "rest-of-an-outage"],
)
def test_a_condition_that_breaks_later_is_inconclusive(tmp_path, datacenter, struck, conditions):
    evidence = simulate(tmp_path, datacenter, [struck], 10, **conditions)
    assert evidence.verdict.judgement == "inconclusive"
    assert evidence.verdict.findings == evidence.run.late_findings


@pytest.mark.parametrize(
    ("datacenter", "struck", "conditions", "words"),
    [
        (CLIENT, fault("host_crash", 6), expecting("errors <= 5"), "booting db"),
        (db_with(ha=False), CRASH, ALL_RUN, "no HA for db"),
        ({}, CRASH, {"hypotheses": ["vms_running_share >= 100%"]}, "booting db"),
    ],
    ids=["expectation", "continuous", "end"],
)
def test_a_late_finding_has_its_causes(tmp_path, datacenter, struck, conditions, words):
    evidence = simulate(tmp_path, datacenter, [struck], 10, **conditions)
    assert evidence.run.late_findings
    assert words in answer_of(evidence).text()


@pytest.mark.parametrize("condition", ["availability >= 60%", "errors <= 12", "availability < 90%"])
def test_an_outage_that_only_lasts_does_not_count_twice(tmp_path, condition):
    datacenter = CLIENT | db_with(ha=False)
    evidence = simulate(tmp_path, datacenter, [fault("host_crash", 30)], 40, **expecting(condition))
    assert evidence.run.epilogue_s
    assert evidence.verdict.judgement == "pass"


@pytest.mark.parametrize(("tolerance", "expected"), [(90, "pass"), (50, "inconclusive")])
@pytest.mark.parametrize("when", ["continuous", "end", "on-chaos"])
def test_it_waits_for_an_open_tolerance_beyond_the_horizon(tmp_path, when, tolerance, expected):
    conditions = always("vms_running_share >= 100%", when=when, tolerance=tolerance)
    evidence = simulate(tmp_path, db_with(boot=60), [fault("host_crash", 2)], 45, **conditions)
    assert evidence.verdict.judgement == expected
    assert 5 < evidence.run.epilogue_s < 30


@pytest.mark.parametrize(
    ("struck", "expected"),
    [
        (fault("slow_link", 2, peers="gateway", latency="4s"), "pass"),
        (fault("partition", 2, peers="gateway"), "inconclusive"),
    ],
)
def test_it_waits_for_an_open_request(tmp_path, struck, expected):
    patient = {"clients": [{"vms": "db", "every": 1, "time_limit": 20}]}
    evidence = simulate(tmp_path, patient, [struck], 8, **expecting("errors == 0"))
    assert evidence.run.clients[0].pending
    assert evidence.verdict.judgement == expected


@pytest.mark.parametrize(
    ("host", "duration", "epilogue_s"),
    [("h3", HORIZON_S + 1, 1), ("h3", HORIZON_S + 3, 0), ("h1", 10, 0)],
    ids=["within-the-horizon", "beyond-it", "failed"],
)
def test_its_length_is_the_rest_of_the_horizon(tmp_path, host, duration, epilogue_s):
    file = write_experiment(tmp_path, {}, [fault("host_crash", 2, host)], duration, **ALL_RUN)
    result = json.loads(fusion("chaos", "run", file, "--json")[1])
    assert result["epilogue_s"] == pytest.approx(epilogue_s, abs=0.1)
    assert result["control"]["epilogue_s"] == 0


def test_the_figures_are_those_of_a_run_without_it(tmp_path):
    keys = expecting("longest_gap_s <= 1m")
    loaded = load(write_experiment(tmp_path, CLIENT | SERVICE | STOPPING, [ISOLATION], 10, **keys))
    runs = []
    for has_epilogue in (True, False):
        with settled_datacenter(loaded) as settled:
            runs.append(settled.run(loaded.experiment, faulted=True, has_epilogue=has_epilogue).run)
    assert runs[0].epilogue_s
    assert [fate.vm for fate in runs[0].late_fates] == ["db"]
    # The account of the shortcuts covers the epilogue too.
    assert replace(runs[0], epilogue_s=0.0, late_fates=(), left_out=runs[1].left_out) == runs[1]


@pytest.mark.parametrize("every", [1, 5])
def test_a_share_does_not_depend_on_the_turns_between_two_measurements(tmp_path, every):
    vms = [DB | {"ha": False}, DB | {"name": "web-{}", "count": 2, "initial_host": "h2"}]
    datacenter = {"vms": vms, "clients": [{"vms": "all", "every": every}]}
    keys = always("answered_share >= 66%", when="end") | {"settle": 10}
    evidence = simulate(tmp_path, datacenter, [fault("host_crash", 2)], 20.1, **keys)
    assert {look.values["answered_share"] for look in evidence.run.samples[-8:]} == {2 / 3}
    assert evidence.verdict.judgement == "pass"


def test_aborts_apply(tmp_path):
    keys = ALL_RUN | {"aborts": ["hosts_normal <= 2"]}
    evidence = simulate(tmp_path, {}, [fault("host_crash", 9.9, "h3")], 10, **keys)
    assert evidence.verdict.judgement == "aborted"
    assert 0 < evidence.run.epilogue_s < 6


def test_the_progress_shows_it_and_an_interruption_ends_it(tmp_path):
    loaded = load(write_experiment(tmp_path, {}, [fault("host_crash", 9, "h3")], 10, **ALL_RUN))
    seen = []

    def has_begun():
        return bool(seen) and seen[-1].phase == "epilogue"

    evidence = carry_out(loaded, control=NO_CONTROL, watcher=seen.append, interrupted=has_begun)
    assert seen[-1].of_s == pytest.approx(HORIZON_S - 1, abs=0.1)
    assert evidence.verdict.judgement == "aborted"
    assert evidence.run.epilogue_s < 2


@pytest.mark.parametrize(("real_s", "expected"), [(590, "pass"), (610, "inconclusive")])
def test_one_of_over_ten_real_minutes_does_not_take_place(tmp_path, real_s, expected):
    loaded = load(write_experiment(tmp_path, {}, [fault("host_crash", 9, "h3")], 10, **ALL_RUN))
    with settled_datacenter(loaded) as settled:
        settled._context = replace(settled._context, speed=lambda: (HORIZON_S - 1) / real_s)
        run = settled.run(loaded.experiment, faulted=True).run
    assert judge(loaded.experiment, NO_CONTROL, run).judgement == expected
    assert bool(run.epilogue_s) == (expected == "pass")


@pytest.mark.parametrize(
    ("options", "is_too_long"),
    [("", False), ("--world live", True), ("--world live --speed 2", False)],
)
def test_the_dry_run_has_its_length(tmp_path, options, is_too_long):
    slow = {"storage": {"lease": "15m", "renewal": "3s"}}
    file = write_experiment(tmp_path, slow, [fault("host_crash", 3)], 10, **ALL_RUN)
    text = " ".join(fusion("chaos", "run", file, "--dry-run", *options.split())[1].split())
    assert "epilogue of 15m" in text
    assert ("inconclusive" in text) == is_too_long
