"""Forecasts, surveys and resumes of a datacenter whose hosts boot, are reset, or lack votes."""

from __future__ import annotations

from pathlib import Path

import pytest

from cluster import Datacenter
from cluster.tools.fault_forecast.survey_start import survey_start
from fusion.errors import Refused
from tests.support.availability.platform_estates import cut, resets, simulate
from tests.support.commands.exports import present_of
from tests.support.experiments.forecasts import forecast_of

QUORUM = {"cluster": {"quorum": {"watchdog": "6s"}}, "host": {"boot": "30s"}}
OWN = {"own": {"initial_host": "h2", "ha": False, "autostart": True}}


@pytest.mark.parametrize(("after_s", "is_reset"), [(3, True), (29, False)])
def test_a_host_has_no_vote_until_it_has_booted(after_s: float, is_reset: bool) -> None:
    with simulate("none", 2, off=1, **QUORUM) as dc:
        dc.hosts["h3"].on(wait=False)
        dc.run(after_s)
        found = forecast_of(dc, "host_crash", "h1")
        dc.fault("host_crash", "h1")
        dc.run(20)
        assert ("h2" in resets(dc)) == is_reset
    assert any("h2 loses quorum and resets" in each for each in found.causes) == is_reset
    assert all(vm.runs_after_s for vm in found.vms)


@pytest.mark.parametrize(("hosts", "is_reset"), [(2, True), (3, False)])
def test_an_added_host_does_not_count_until_it_has_booted(hosts: int, is_reset: bool) -> None:
    with simulate("none", hosts, **QUORUM) as dc:
        dc.hosts.add("new", wait=False)
        dc.run(10)
        found, began_s = forecast_of(dc, "host_crash", "h1"), dc.now
        dc.fault("host_crash", "h1")
        dc.run(20)
        assert bool(resets(dc)) == is_reset
        dc.wait_until(lambda: dc.vms["vm-1"].state == "running")
        assert found.vms[0].runs_after_s == pytest.approx(dc.now - began_s, abs=4)
    assert bool(found.causes) == is_reset
    assert not any("bring new back" in each for each in found.causes)
    assert list(found.notes) == ["new is booting, and treated as off until booted"]


@pytest.mark.parametrize("begins", ["reset", "power on"])
def test_a_host_that_dies_while_it_boots_gives_no_vote(begins: str) -> None:
    with simulate("none", 2, off=1, **QUORUM) as dc:
        dc.hosts["h3"].on(wait=begins == "reset")
        if begins == "reset":
            dc.vms["vm-2"].migrate(to="h3")
            dc.fault("host_hang", "h3")
        dc.run(15)
        dc.hosts["h3"].crash()
        dc.run(5)
        found = forecast_of(dc, "host_crash", "h1")
    assert found.vms
    assert not any(vm.runs_after_s for vm in found.vms)


def test_a_reboot_lasts_until_the_host_has_booted() -> None:
    with simulate("none", 2, vms=OWN, host={"boot": "90s"}) as dc:
        [own] = (vm for vm in forecast_of(dc, "reboot", "h2").vms if vm.vm == "own")
    assert (own.restarts_on, own.why_down) == ("h2", None)
    assert 100 < own.runs_after_s < 105


@pytest.mark.parametrize(("after_s", "left_s"), [(3, [float("inf")]), (20, [-14]), (60, [])])
def test_a_reset_ends_a_hang(after_s: float, left_s: list[float]) -> None:
    with simulate("none", 3, vms=OWN, **QUORUM) as dc:
        dc.fault("host_hang", "h2")
        dc.run(after_s)
        now = present_of(dc)
    assert [each.left_s for each in now.faults] == pytest.approx(left_s, abs=1.5)
    assert [host.start for host in now.settled.hosts] == [True, after_s > 6, True]


def test_a_host_that_is_cut_off_is_not_said_to_be_off() -> None:
    with simulate("none", 3, **QUORUM) as dc:
        cut(dc, "h3")
        dc.run(60)
        [cause] = forecast_of(dc, "host_crash", "h1").causes
    assert cause.endswith("add a vote: bring h3 back into the cluster")


def test_a_cluster_without_a_quorum_has_forecasts_but_no_survey() -> None:
    with simulate("none", 2, off=1, vms={"vm-2": {"ha": False}}, **QUORUM) as dc:
        assert not present_of(dc).without_quorum
        dc.fault("host_crash", "h1")
        dc.run(30)
        found = forecast_of(dc, "host_crash", "h2")
        with pytest.raises(Refused, match="cluster lab has no quorum"):
            survey_start(present_of(dc))
    assert list(found.causes) == ["cluster lab has already lost quorum"]
    assert {vm.vm: vm.down_already for vm in found.vms} == {"vm-1": True, "vm-2": False}


def test_a_resume_without_a_quorum_ends_soon_and_names_it(tmp_path: Path) -> None:
    with simulate("none", 2, **QUORUM) as dc:
        with pytest.warns(RuntimeWarning, match="no quorum"):
            dc.hosts["h1"].off(force=True)
        state, saved_s = dc.save_state(tmp_path / "state"), dc.now
    with pytest.warns(RuntimeWarning, match="cluster lab has no quorum.* bring h1 back"):
        resumed = Datacenter.simulate(state)
    with resumed:
        assert resumed.now < saved_s + 60
        resumed.hosts["h1"].on()
        resumed.wait_until(lambda: all(vm.state == "running" for vm in resumed.vms))
