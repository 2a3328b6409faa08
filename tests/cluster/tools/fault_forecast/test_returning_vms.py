"""Forecasts while another VM is on its way back, against the real fault."""

from dataclasses import replace
from types import SimpleNamespace

import pytest

from cluster import Datacenter
from cluster.tools.fault_forecast.differences import differences
from fusion.health.accounts.causes import WaitCause
from fusion.health.accounts.waits import Wait
from tests.support.availability.cold_starts import HOSTS, ONBOOT, estate, vm
from tests.support.commands.exports import present_of
from tests.support.experiments.forecasts import forecast_of


def lab(**of_first):
    first = vm("web-1", boot=60, shutdown=20, **of_first)
    file = estate("none", first, vm("web-2", host="h2", ha=False))
    file["services"] = [{"name": "shop", "needs": [{"any": "web-*"}]}]
    return Datacenter.simulate(file | {"hosts": [HOSTS], "clients": [{"vms": "web-*"}]})


def start(dc):
    dc.vms["web-1"].stop()
    dc.vms["web-1"].start(host="h1", wait=False)


def crash(dc):
    dc.fault("host_crash", "h1", duration=15)


def reboot(dc):
    dc.vms["web-1"].reboot(wait=False)


def reboot_host(dc):
    dc.hosts["h1"].reboot(shut_down=True, wait=False)


DELAYED = ONBOOT | {"autostart_delay": "100s"}

#: Keys of web-1, what happens to it, the seconds until the forecast, and its wait by then.
STATES = {
    "is being fenced": ({}, crash, 6, "fencing"),
    "boots after a restart by HA": ({"restart_priority": "high"}, crash, 30, "guest-boot"),
    "boots after a start": ({}, start, 10, "guest-boot"),
    "shuts down for a reboot": ({}, reboot, 10, "guest-boot"),
    "reboots": ({}, reboot, 30, "guest-boot"),
    "waits for its host's power": (ONBOOT, crash, 13, "ha-off"),
    "waits for its host's boot": (ONBOOT, crash, 30, "host-boot"),
    "waits for its delay": (DELAYED, crash, 100, "start-delay"),
    "boots after its autostart": (ONBOOT, crash, 100, "guest-boot"),
    "shuts down with its host": (DELAYED, reboot_host, 10, "order"),
    "waits for its host's reboot": (DELAYED, reboot_host, 40, "host-boot"),
}


@pytest.mark.parametrize("state", STATES)
def test_a_forecast_repeats_the_return_that_is_under_way(state):
    of_first, disturb, after_s, cause = STATES[state]
    with lab(**of_first) as dc:
        disturb(dc)
        dc.run(after_s)
        assert [wait.cause for wait in present_of(dc).waits] == [cause]
        forecast = forecast_of(dc, "host_crash", "h2", duration="1h")
        assert not [note for note in forecast.notes if "differs" in note]
        dc.fault("host_crash", "h2")
        dc.run(290, skip_quiet=True)
        [shop] = forecast.services
        assert dc.services["shop"].state != "down"
        assert dc.services["shop"].lost_s > 20
        assert shop.lost_s == pytest.approx(dc.services["shop"].lost_s, abs=3)


@pytest.mark.parametrize(("later_s", "is_named"), [(8, False), (10, True)])
def test_a_vm_that_returns_at_another_time_in_the_copy_is_named(later_s, is_named):
    with lab() as dc:
        boot = Wait("web-1", WaitCause.GUEST_BOOT, "web-1", -10, due_s=100)
        now = replace(present_of(dc), waits=(boot,))
    copy = SimpleNamespace(services=(), wait_readings=[[replace(boot, due_s=100 + later_s)]])
    notes = list(differences(now, copy, stopped=()))
    assert ["the simulation differs for web-1" in note for note in notes] == [True] * is_named


def test_a_forecast_explains_vms_without_clients_while_others_return():
    vms = vm("app", 120), vm("late", **DELAYED), vm("dns", host="h3")
    with Datacenter.simulate(estate("none", *vms)) as dc:
        crash(dc)
        dc.run(90)
        forecast = forecast_of(dc, "array_crash", "nas", duration=50)
    causes = {it.name: [phase.cause for phase in it.phases] for it in forecast.accounts}
    assert causes["dns"] == ["no-storage"]
    assert causes["late"][-1] == "guest-boot"
    assert {it.vm: it.restarts_on for it in forecast.vms}["late"] == "h1"


def test_a_host_without_vms_returns_in_the_copy_too():
    with Datacenter.simulate(estate("none", vm("app"), hosts=[HOSTS | {"count": 2}])) as dc:
        dc.fault("host_crash", "h2", duration=40)
        dc.run(20)
        [shop] = forecast_of(dc, "host_crash", "h1", duration="1h").services
        dc.fault("host_crash", "h1")
        dc.run(150, skip_quiet=True)
        assert shop.lost_s == pytest.approx(dc.services["shop"].lost_s, abs=3)
        assert dc.vms["app"].host == "h2"
