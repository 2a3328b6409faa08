"""The plain fault, an experiment, a forecast, a survey and a branch give the same answer."""

import json
import math
from unittest.mock import patch

import pytest

from cluster import Datacenter
from cluster.files.datacenter import load
from cluster.runtime.quiet import SkipConditions
from cluster.simulated.runs.changes import AddedFault
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.schedule import Fault
from tests.support.commands.single_role import result_alone
from tests.support.experiments.forecasts import forecast_of
from tests.support.experiments.lab_experiments import LAB, POOL, db_with, fault, simulate
from tests.support.experiments.tool_answers import (
    Question,
    answers_to,
    branch_figures,
    survey_answer,
)
from tests.support.plugins.seeded_tests import at_night

HOUR_S = 3600.0
SHOP = {"services": [{"name": "shop", "needs": [{"all": "db"}]}]}


def hosts(**keys):
    return {"hosts": [{"name": "h{}", "count": 3, "cores": 16, "memory": "64GiB", **keys}]}


def big(name, memory, **keys):
    return {"name": name, "vcpus": 2, "memory": memory, "boot": "20s", **keys}


def tight(used, **cluster):
    """Only the move of an application makes room for the database."""
    apps = big("app-{}", "24GiB", count=2, memory_used=used, initial_host=["h2", "h3"])
    return {
        **hosts(migration_network="1Gbps"),
        "clusters": [{"name": "main", **cluster}],
        "vms": [big("db", "40GiB", initial_host="h1"), apps],
    }


STANDBY_HOST = {
    **hosts(boot="4m"),
    "clusters": [{"name": "main", "drs": True, "power_management": True}],
    "vms": [big("db", "24GiB"), big("app-{}", "24GiB", count=2)],
    "services": [{"name": "shop", "needs": [{"all": "db"}, {"all": "app-*"}]}],
}
GUEST_CLUSTER = {
    "vms": [*db_with()["vms"], {"name": "node-{}", "count": 2, "vcpus": 1, "memory": "1GiB"}],
    "guest_clusters": [{"name": "orders", "vms": "node-*"}],
}

#: The datacenter, the instant at which the host of ``db`` dies for four hours, the downtime of the
#: shop, and by how much each tool may differ from that. DRS plans once a minute, and the fault
#: meets another phase of that in each tool.
TABLE = {
    "a plain restart": ({}, 60, 12, 4),
    "DRS makes room": (tight("20GiB", drs=True), 60, 116, 31),
    "a host on standby boots": (STANDBY_HOST, 2 * HOUR_S, 280, 20),
    "a slow migration makes room": (
        tight("20GiB", drs=True, migration={"overhead": "10m"}),
        60,
        716,
        31,
    ),
    "no room until the repair": (tight("20GiB"), 60, 4 * HOUR_S + 22, 6),
    "a VM without HA": (db_with(ha=False), 60, math.inf, 0),
    "a pool stalls": (POOL, 60, 30, 5),
    "a world that cannot skip": (GUEST_CLUSTER, 60, 12, 4),
}
USUAL = ("DRS makes room",)


@pytest.mark.parametrize(
    "row", [it if it in USUAL else pytest.param(it, marks=pytest.mark.nightly) for it in TABLE]
)
def test_all_tools_give_the_same_downtime(row, tmp_path):
    keys, at_s, lost_s, error_s = TABLE[row]
    # Without skipping, four hours would take the plain fault minutes.
    lasts_s = 600.0 if "guest_clusters" in keys else 4 * HOUR_S
    answers = answers_to(Question(LAB | SHOP | keys, "db", at_s, lasts_s), tmp_path)
    found_s = {tool: lost["shop"] for tool, lost in answers.items()}
    assert found_s == dict.fromkeys(answers, pytest.approx(lost_s, abs=error_s))


@pytest.mark.parametrize("at_s", [330, *at_night(20, 200)])
def test_the_spread_of_a_forecast_covers_the_wait_for_a_rare_sample_of_drs(at_s, tmp_path):
    file = tmp_path / "dc.yaml"
    file.write_text(json.dumps(LAB | tight("2GiB", drs={"interval": "1h"})), "utf-8")
    with Datacenter.simulate(file) as dc:
        dc.run(at_s, skip_quiet=True)
        forecast = forecast_of(dc, "host_crash", "h1")
        dc.fault("host_crash", "h1")
        dc.run("10m", skip_quiet=True)
        (failover,) = dc.failovers.to_dicts()
    assert forecast.spread_s == pytest.approx(180, abs=5)
    expected_s = forecast.vms[0].runs_after_s
    assert failover["down_for_s"] == pytest.approx(expected_s, abs=forecast.spread_s + 5)


@pytest.mark.parametrize("kind", ["host_crash", *at_night("host_hang")])
def test_a_forecast_and_an_experiment_agree_on_the_takeover_by_a_standby(kind, tmp_path):
    keys = db_with(fault_tolerance=True) | {"clients": [{"vms": "db", "every": "5s"}]}
    run = simulate(tmp_path, keys, [fault(kind, 10)], 30).run
    (fate,) = run.fates
    with Datacenter.simulate(tmp_path / "dc.yaml") as dc:
        dc.run(10)
        (row,) = forecast_of(dc, kind, "h1", duration="24h").vms
        dc.fault(kind, "h1")
        dc.run(10)
        assert row.restarts_on == dc.vms["db"].host != "h1"
    assert row.runs_after_s == pytest.approx(fate.downtime_s, abs=0.25)
    assert row.silent_s == pytest.approx(fate.downtime_s, abs=0.25)


@pytest.mark.planted
def test_the_comparison_finds_a_survey_that_does_not_wait_for_work(tmp_path):
    assert not result_alone(agree_if_never_busy, tmp_path)


def agree_if_never_busy(folder):
    keys, at_s, lost_s, error_s = TABLE["DRS makes room"]
    question = Question(LAB | SHOP | keys, "db", at_s, HOUR_S)
    (folder / "dc.yaml").write_text(json.dumps(question.file), "utf-8")
    with patch.object(SkipConditions, "expect"), patch.object(SkipConditions, "busy_with"):
        lost = survey_answer(load(str(folder / "dc.yaml")), "h1", question)
    return lost["shop"] == pytest.approx(lost_s, abs=error_s)


def test_a_branch_and_an_experiment_measure_a_failover_that_the_vrm_did_not_see(tmp_path):
    faults = [fault("vrm_crash", 10, None, lasts=45), fault("host_hang", 10, lasts=40)]
    of_experiment = simulate(tmp_path, {}, faults, 70).run.outcomes
    changes = [
        AddedFault(Fault(FaultKind.VRM_CRASH, 20.0, 45.0, ())),
        AddedFault(Fault(FaultKind.HOST_HANG, 20.0, 40.0, ("h1",))),
    ]
    of_branch = branch_figures(tmp_path / "dc.yaml", changes, 80.0)
    assert of_experiment["rto_s"] == pytest.approx(40.0, abs=2.0)
    assert of_branch["rto_s"] == pytest.approx(of_experiment["rto_s"], abs=1.0)
    assert of_branch["given_up"] == of_experiment["given_up"]
