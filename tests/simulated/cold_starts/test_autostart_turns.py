"""A Proxmox node starts its ``onboot`` guests one after the other, and HA doesn't wait for them."""

import json

import pytest

from cluster import Datacenter
from cluster.files.datacenter import load
from fusion.policy.availability.restart_plan import restart_plans
from tests.support.availability.cold_starts import ONBOOT, estate, vm

pytestmark = pytest.mark.filterwarnings("ignore:without h1", "ignore:services not responding")

VMS = (
    vm("late", **ONBOOT, autostart_delay=4),
    vm("first", **ONBOOT),
    vm("managed", autostart=True),
    vm("elsewhere", host="h2", **ONBOOT),
    vm("second", **ONBOOT),
    vm("off", **ONBOOT, start=False),
)


@pytest.mark.parametrize(
    ("platform", "delays_s"), [("proxmox", [6, 0, 0, 0, 3, 0]), ("vsphere", [4, 0, 0, 0, 0, 0])]
)
def test_plans_have_the_turns(tmp_path, platform, delays_s):
    (file := tmp_path / "lab.yaml").write_text(json.dumps(estate(platform, *VMS, asked="late")))
    plans = restart_plans(load(str(file)))
    assert [plan.delay_s for plan in plans.values()] == delays_s


@pytest.mark.parametrize("restarts_vrm", [False, True])
def test_guests_start_in_turn_and_as_promised(restarts_vrm):
    others = [vm(f"guest-{number}", **ONBOOT) for number in range(5)]
    with Datacenter.simulate(estate("proxmox", *others, vm("app", **ONBOOT))) as dc:
        dc.hosts["h1"].reboot(shut_down=True, wait=False)
        dc.run(30)
        promised_s = dc.services["shop"].account().returns_s
        dc.wait_until(lambda: dc.vms["guest-0"].state == "starting", timeout=100, every=0.5)
        first_s = dc.now
        if restarts_vrm:
            dc.fault("vrm_crash", duration=2)
        dc.run(8)
        assert [it.cause for it in dc.services["shop"].account().awaited] == ["start-turn"]
        dc.wait_until(lambda: dc.vms["app"].state == "running", timeout=100, every=0.5)
        assert dc.now - first_s == pytest.approx(5 * 3 + 20, abs=1.5)
        assert dc.now == pytest.approx(promised_s, abs=2)
