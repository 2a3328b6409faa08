"""VMs that are shut down with their host: who starts them again, where, and when."""

import pytest

from cluster import Datacenter
from tests.support.availability.cold_starts import HOSTS, ONBOOT, estate, lasting_causes, vm

pytestmark = pytest.mark.filterwarnings("ignore:without h1", "ignore:services not responding")

VMS = (vm("app"), vm("onboot", **ONBOOT), vm("manual", ha=False))


def lab(platform="proxmox", **keys):
    return Datacenter.simulate(estate(platform, *VMS, **keys))


def hosts_of(dc):
    return {it.name: it.host if it.state == "running" else None for it in dc.vms}


def promised_s(dc):
    return dc.services["shop"].account().returns_s


def wait_for_app(dc):
    dc.wait_until(lambda: dc.vms["app"].state == "running", timeout=400, every=1)


@pytest.mark.parametrize(
    ("platform", "cluster", "returns"),
    [
        ("proxmox", {}, True),
        ("proxmox", {"shutdown_policy": "stay-off"}, False),
        ("vsphere", {}, False),
        ("vsphere", {"shutdown_policy": "conditional"}, True),
    ],
)
def test_a_reboot_brings_ha_guests_back_only_with_the_policy(platform, cluster, returns):
    with lab(platform, cluster=cluster) as dc:
        dc.hosts["h1"].reboot(shut_down=True)
        dc.run(200)
        assert hosts_of(dc) == {"app": "h1" if returns else None, "onboot": "h1", "manual": None}
        assert not dc.failovers


def test_a_reboot_keeps_its_promise():
    with lab() as dc:
        dc.hosts["h1"].reboot(shut_down=True, wait=False)
        dc.run(30)
        assert lasting_causes(dc) == ["host-boot"]
        returns_s = promised_s(dc)
        wait_for_app(dc)
        assert dc.now == pytest.approx(returns_s, abs=7)


def test_ha_restarts_the_guests_of_a_host_that_was_powered_off():
    with lab() as dc:
        dc.hosts["h1"].off(shut_down=True)
        assert any("HA will restart 1 VM" in it.message for it in dc.events)
        dc.run(10)
        returns_s = promised_s(dc)
        wait_for_app(dc)
        assert dc.now == pytest.approx(returns_s, abs=7)
        assert hosts_of(dc)["app"] in ("h2", "h3")
        assert hosts_of(dc)["onboot"] is None
        dc.hosts["h1"].on()
        dc.run(30)
        assert hosts_of(dc)["onboot"] == "h1"
        assert hosts_of(dc)["manual"] is None


@pytest.mark.parametrize("operation", ["reboot", "off"])
def test_a_guest_that_an_operator_stops_meanwhile_stays_off(operation):
    with lab() as dc:
        getattr(dc.hosts["h1"], operation)(shut_down=True, wait=False)
        dc.run(30)
        dc.vms["app"].stop()
        dc.run(300)
        assert hosts_of(dc)["app"] is None


@pytest.mark.parametrize("operation", ["reboot", "off"])
def test_the_return_survives_a_crash_of_the_vrm(operation):
    with lab("none", cluster={"shutdown_policy": "conditional"}) as dc:
        getattr(dc.hosts["h1"], operation)(shut_down=True, wait=False)
        dc.wait_until(lambda: dc.hosts["h1"].state != "normal" and not hosts_of(dc)["app"])
        dc.fault("vrm_crash", duration=20)
        dc.run(25)
        wait_for_app(dc)
        assert (dc.vms["app"].host == "h1") == (operation == "reboot")


@pytest.mark.parametrize("operation", ["reboot", "off"])
def test_the_return_survives_a_resume(tmp_path, operation):
    with lab() as dc:
        getattr(dc.hosts["h1"], operation)(shut_down=True, wait=False)
        dc.run(30)
        state = dc.save_state(tmp_path / "state")
    with Datacenter.simulate(state) as dc:
        wait_for_app(dc)
        assert hosts_of(dc)["manual"] is None


@pytest.mark.parametrize("operation", ["reboot", "off"])
@pytest.mark.parametrize("shutdown_s", [2, 30])
@pytest.mark.parametrize("event", ["host dies", "resume", "cancel"])
def test_an_event_while_guests_shut_down(tmp_path, operation, shutdown_s, event):
    vms = vm("app", shutdown=shutdown_s), vm("slow", shutdown=50, **ONBOOT)
    dc = Datacenter.simulate(estate("proxmox", *vms))
    with dc:
        task = getattr(dc.hosts["h1"], operation)(shut_down=True, wait=False)
        dc.run(10)
        if event == "host dies":
            crash = dc.fault("host_crash", "h1")
            if operation == "reboot":
                dc.run(200)
                assert dc.vms["app"].state != "running"
                crash.heal()
            wait_for_app(dc)
            assert (dc.vms["app"].host == "h1") == (operation == "reboot")
            return
        if event == "cancel":
            task.cancel()
            dc.run(100)
            [wait] = dc.services["shop"].account().awaited
            assert (wait.cause, len(wait.then)) == ("order", 0)
            dc.hosts["h1"].off(migrate=True)
            dc.run(200)
            assert hosts_of(dc)["app"] is None
            return
        state = dc.save_state(tmp_path / "state")
    with Datacenter.simulate(state) as dc:
        wait_for_app(dc)
        assert (dc.vms["app"].host == "h1") == (operation == "reboot")


@pytest.mark.parametrize("after_s", [0, 10])
@pytest.mark.parametrize(("fault", "lasts_s"), [("host_crash", 1), ("host_hang", 25)])
def test_guests_wait_for_a_rebooting_host_that_is_lost_briefly(fault, lasts_s, after_s):
    with Datacenter.simulate(estate("proxmox", vm("app", shutdown=30))) as dc:
        dc.hosts["h1"].reboot(shut_down=True, wait=False)
        dc.run(after_s)
        dc.fault(fault, "h1", duration=lasts_s)
        dc.run(60)
        wait_for_app(dc)
        assert dc.vms["app"].host == "h1"


@pytest.mark.parametrize("operation", ["reboot", "off"])
def test_a_fault_tolerant_guest_returns_too(operation):
    with Datacenter.simulate(estate("proxmox", vm("app", fault_tolerance=True))) as dc:
        getattr(dc.hosts["h1"], operation)(shut_down=True)
        wait_for_app(dc)
        assert (dc.vms["app"].host == "h1") == (operation == "reboot")


def test_a_guest_waits_for_its_host_if_that_dies_while_it_boots():
    with lab() as dc:
        dc.hosts["h1"].reboot(shut_down=True, wait=False)
        dc.run(30)
        dc.fault("host_crash", "h1", duration=300)
        dc.run(200)
        assert lasting_causes(dc) == ["host-down"]
        wait_for_app(dc)


def test_a_second_host_dies_while_ha_waits_for_the_first():
    with lab(hosts=[HOSTS | {"count": 5}]) as dc:
        dc.hosts["h1"].off(shut_down=True)
        dc.run(30)
        dc.fault("host_crash", "h2")
        wait_for_app(dc)
        assert dc.vms["app"].host not in ("h1", "h2")


def test_all_guests_of_a_large_host_return():
    many = vm("vm-{}", count=100, memory="256MiB")
    with Datacenter.simulate(estate("proxmox", vm("app"), many)) as dc:
        dc.hosts["h1"].reboot(shut_down=True)
        dc.run(40)
        assert set(hosts_of(dc).values()) == {"h1"}
