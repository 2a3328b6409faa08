"""Containers shut down to migrate, and boot on one host whatever fails meanwhile."""

import pytest

from cluster import Datacenter
from tests.support.availability.cold_starts import HOSTS, account_of, causes_in, estate, simulate

pytestmark = pytest.mark.filterwarnings("ignore:without h1", "ignore:services not responding")

APP = {"name": "app", "vcpus": 1, "memory": "2GiB", "initial_host": "h1"}
CONTAINER = APP | {"container": True}
QUICK = {"shutdown": 6, "boot": 5}


def lab(platform="proxmox", app=CONTAINER, **keys):
    return Datacenter.simulate(estate(platform, app, **keys))


def wait_for_app(dc):
    dc.wait_until(lambda: dc.vms["app"].state == "running", timeout=200, every=1)
    dc.run(3)
    assert dc.services["shop"].state == "up"


@pytest.mark.parametrize(
    "keys", [{}, {"app": APP, "unknown": {"containers": "app"}}], ids=["key", "mark"]
)
def test_a_container_is_down_for_its_shutdown_and_boot(keys):
    with lab(**keys) as dc:
        dc.run(3)
        began_s = dc.now
        task = dc.vms["app"].migrate("h2", wait=False)
        for _ in range(2):  # during its shutdown, and during its boot
            dc.run(4.5)
            assert dc.services["shop"].account().returns_s == pytest.approx(began_s + 11.65, abs=1)
        task.wait()
        wait_for_app(dc)
        [migration] = dc.migrations
        assert (dc.vms["app"].host, migration.rounds) == ("h2", [])
        assert migration.result.downtime_s == pytest.approx(11.65, abs=0.2)
        assert not dc.failovers


def test_a_created_container_has_the_times_of_containers():
    with lab() as dc:
        created, listed = dc.vms.create("dns", container=True), dc.vms["app"]
        assert created.container
        assert (created.boot_s, created.shutdown_s) == (listed.boot_s, listed.shutdown_s)


@pytest.mark.parametrize("after_s", [3, 6.05, 8])
@pytest.mark.parametrize("target", ["h1", "h2", "vrm"])
def test_a_container_runs_again_after_a_crash_during_its_move(target, after_s):
    with lab("none", CONTAINER | QUICK) as dc:
        dc.vms["app"].migrate("h2", wait=False)
        dc.run(after_s)
        if target == "vrm":
            dc.fault("vrm_crash", duration=2)
        else:
            dc.fault("host_crash", target)
        dc.run(40)
        wait_for_app(dc)
        assert dc.vms["app"].host != target


def test_maintenance_waits_for_the_boot_of_a_container():
    with lab("none", CONTAINER | QUICK) as dc:
        for _ in range(2):
            dc.hosts[dc.vms["app"].host].enter_maintenance()
            assert dc.vms["app"].state == "running"


def test_a_cancelled_move_reboots_the_container_in_place():
    with lab("none", CONTAINER | QUICK) as dc:
        task = dc.vms["app"].migrate("h2", wait=False)
        dc.run(3)
        task.cancel()
        assert dc.vms["app"].state == "rebooting"
        wait_for_app(dc)
        assert dc.vms["app"].host == "h1"


@pytest.mark.parametrize(
    "faults", [[], [{"kind": "host_crash", "at": 13, "targets": "h2"}]], ids=["moves", "stays"]
)
def test_the_restart_is_downtime_even_though_an_operator_asked_for_it(tmp_path, faults):
    datacenter = estate("none", CONTAINER | QUICK, hosts=[HOSTS | {"count": 2}])
    orders = [{"at": 10, "do": "host maintenance enter h1"}]
    run = simulate(tmp_path, datacenter, faults, 40, orders=orders).run
    [fate] = run.fates
    assert fate.downtime_s == pytest.approx(11, abs=0.2)
    assert causes_in(account_of(run)).startswith("container-move")
