"""Surveys, forecasts and remedies give the outcomes of the experiments on cold starts."""

import pytest

from cluster import Datacenter
from cluster.tools.chaos.file import load
from cluster.tools.chaos.simulated.simulated_experiment import carry_out
from cluster.tools.remedies.candidates import candidates_for
from cluster.tools.remedies.trial import TrialOutcome, try_candidate
from fusion.chaos.experiment.evidence import NO_CONTROL
from tests.cluster.tools.remedies.experiments import type_in
from tests.support.availability.cold_starts import (
    CUT,
    GIVES_UP,
    H1_DIES,
    LASTING,
    ONBOOT,
    SITUATIONS,
    estate,
    reasons_of_failure,
    strike,
    surveyed_harm,
    vm,
    weak_spots_of_power_cut,
    write_experiment,
)
from tests.support.commands.single_role import result_alone
from tests.support.experiments.forecasts import forecast_of
from tests.support.plugins.seeded_tests import rest_at_night

RETURNING = ["slow array", "delayed autostart", "autostarts in turn", "steps"]


@pytest.mark.parametrize("name", rest_at_night([*LASTING, *RETURNING]))
def test_a_survey_knows_what_needs_an_operator(tmp_path, name):
    datacenter, fault, lost_s, _ = SITUATIONS[name]
    write_experiment(tmp_path, datacenter, [])
    words = "site lab loses power" if fault is CUT else "host h1 dies"
    harm = result_alone(surveyed_harm, str(tmp_path / "dc.yaml"), words)
    assert harm.needs_operator == (lost_s is None)


@pytest.mark.parametrize(
    ("name", "words"),
    rest_at_night(
        [
            ("cycle", "dns and nfs wait for each other"),
            ("autostart too early", "timed out waiting for storage nas"),
            ("slow array", None),
        ]
    ),
)
def test_a_power_cut_is_a_weak_spot_only_if_something_stays_down(tmp_path, name, words):
    write_experiment(tmp_path, SITUATIONS[name].datacenter, [])
    reasons = result_alone(weak_spots_of_power_cut, str(tmp_path / "dc.yaml"))
    assert len(reasons) == (words is not None)
    assert all(words in reason for reason in reasons)


def forecast_s(dc, fault):
    target = fault.get("targets", "lab")
    found = forecast_of(dc, fault["kind"], target, duration=fault.get("lasts"))
    assert found.unfinished is None
    return next((it.lost_s for it in found.services if it.service == "shop"), 0.0)


@pytest.mark.parametrize("name", rest_at_night([*LASTING, *RETURNING]))
def test_a_forecast_has_the_downtime_of_the_experiment(name):
    datacenter, fault, lost_s, _ = SITUATIONS[name]
    with Datacenter.simulate(datacenter) as dc:
        assert forecast_s(dc, fault) == (lost_s and pytest.approx(lost_s, abs=5))


@pytest.mark.parametrize(("waited_s", "gives_up"), rest_at_night([(0, False), (50, True)]))
def test_a_forecast_knows_how_long_a_guest_has_waited(waited_s, gives_up):
    """The restart of db, which boots, takes 118 s; app waits for 150 s."""
    vms = vm("db", 90), vm("app", 5, "h2", boot_needs="db", boot_needs_timeout="150s")
    with Datacenter.simulate(estate("vsphere", *vms)) as dc:
        dc.vms["db"].reboot(wait=False)
        dc.run(7)
        dc.vms["app"].reboot()
        dc.run(3 + waited_s)
        foreseen_s = forecast_s(dc, H1_DIES)
        strike(dc, H1_DIES)
        dc.run("5m", skip_quiet=True)
        assert (dc.services["shop"].state == "down") == gives_up
        assert foreseen_s == (None if gives_up else pytest.approx(118, abs=5))


WITHOUT_HA = estate("vsphere", vm("db", 90, **ONBOOT), vm("app", **ONBOOT, **GIVES_UP))
REMEDIES = {
    "restart_in_steps": SITUATIONS["guest gives up"][:2],
    "autostart_delay: 1m": SITUATIONS["autostart too early"][:2],
    "restart_timeout": SITUATIONS["HA gives up"][:2],
    "autostart_delay": (WITHOUT_HA, CUT),
}


@pytest.mark.parametrize("words", rest_at_night(REMEDIES))
def test_the_lines_of_a_remedy_pass(tmp_path, words):
    datacenter, fault = REMEDIES[words]
    file = write_experiment(tmp_path, datacenter, [fault], expectations=["service_lost_s <= 7m"])
    loaded = load(file)
    evidence = carry_out(loaded, control=NO_CONTROL)
    assert evidence.verdict.judgement == "fail"
    candidate = next(it for it in candidates_for(loaded, evidence) if words in "".join(it.lines))
    assert try_candidate(candidate, loaded, evidence).outcome is TrialOutcome.PASSED
    type_in(candidate.lines, tmp_path / "dc.yaml", tmp_path / "x.yaml")
    assert load(file).datacenter == candidate.loaded.datacenter


def test_a_survey_names_the_cycle_that_outlasts_the_loss_of_a_rack(tmp_path):
    write_experiment(tmp_path, SITUATIONS["cycle"].datacenter, [])
    reasons = result_alone(reasons_of_failure, str(tmp_path / "dc.yaml"), "rack rack-1 loses power")
    assert "dns and nfs wait for each other" in reasons["shop"].text
