"""Forecasts while a VM of the VRM is out of service, against the real fault."""

from __future__ import annotations

from collections.abc import Callable

import pytest

from cluster import Datacenter
from tests.support.availability.platform_estates import simulate
from tests.support.experiments.forecasts import forecast_of

VMS = {
    "vm-1": {"boot": "30s", "on_guest_fault": "restart"},
    "vm-2": {"boot": "30s"},
    "vm-3": {"boot": "1s"},
}


def stop_both_and_start_the_second(dc: Datacenter) -> None:
    dc.vms["vm-2"].stop()
    dc.vms["vm-1"].stop()
    dc.run(45)
    dc.vms["vm-2"].start(host="h2", wait=False)


OUTAGES: dict[str, tuple[int, Callable[[Datacenter], object]]] = {
    "reboot": (1, lambda dc: dc.vms["vm-1"].reboot(wait=False)),
    "crash": (2, lambda dc: dc.fault("guest_crash", "vm-1")),
    "stop": (2, lambda dc: dc.vms["vm-1"].stop()),
    "pause": (2, lambda dc: dc.vms["vm-1"].pause()),
    "start": (2, stop_both_and_start_the_second),
}


def check_forecast(dc: Datacenter, host: str) -> list[str]:
    """Compare the restart of vm-3 with its forecast; return the causes of that."""
    found, began_s = forecast_of(dc, "host_crash", host), dc.now
    dc.fault("host_crash", host)
    dc.run(5)
    dc.wait_until(lambda: dc.vms["vm-3"].state == "running")
    [effect] = (each for each in found.vms if each.vm == "vm-3")
    assert effect.runs_after_s == pytest.approx(dc.now - began_s, abs=3)
    return list(found.causes)


@pytest.mark.parametrize("outage", OUTAGES)
def test_a_restart_waits_for_the_rest_of_an_outage(outage: str) -> None:
    count, begin = OUTAGES[outage]
    vrm = {"vms": ["vm-1", "vm-2"][:count], "takeover": "40s"}
    with simulate("none", 3, vms=VMS, vrm=vrm) as dc:
        begin(dc)
        dc.run(10)
        why = dc.status().management_down
        assert check_forecast(dc, "h3") == [f"management is already down: {why}; HA is waiting"]


def test_a_takeover_waits_for_a_standby_that_boots() -> None:
    vms = VMS | {"vm-3": {"boot": "1s", "initial_host": "h1"}}
    with simulate("none", 3, vms=vms, vrm={"vms": ["vm-1", "vm-2"], "takeover": "1s"}) as dc:
        dc.vms["vm-2"].reboot(wait=False)
        dc.run(10)
        check_forecast(dc, "h1")


def test_a_restart_that_needs_no_management_does_not_wait() -> None:
    with simulate("none", 3, vms=VMS, vrm={"needed_for_ha": False}) as dc:
        dc.fault("vrm_crash")
        dc.run(10)
        [cause] = check_forecast(dc, "h3")
    assert cause.startswith("management is already down")
    assert cause.endswith("HA still works")
