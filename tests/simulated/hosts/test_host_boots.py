"""Hosts take their boot time whenever they are switched on after the launch, whatever fails."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

import pytest

from cluster.rpc.v1 import common_pb2, vrm_pb2
from cluster.simulated.runs.meter import Meter
from cluster.simulated.world.world import SimulatedWorld
from fusion.spec import Datacenter
from tests.simulated.world.test_meter import steady
from tests.support.availability.ha_world import disk_vm, stored
from tests.support.plugins.seeded_tests import rest_at_night
from tests.support.worlds.site import SUCCEEDED, Site, site
from tests.support.worlds.trial import run_trial, stored_datacenter

BOOT_S = 100.0

BOOTING = common_pb2.HOST_STATE_BOOTING
NORMAL = common_pb2.HOST_STATE_NORMAL
OFF = common_pb2.HOST_STATE_POWERED_OFF
FAULTY = common_pb2.HOST_STATE_FAULTY


def slow(datacenter: Datacenter, boot_s: float = BOOT_S) -> Datacenter:
    """Return ``datacenter`` with hosts that take ``boot_s`` to boot."""
    hosts = tuple(replace(host, boot_s=boot_s) for host in datacenter.hosts)
    return replace(datacenter, hosts=hosts)


@pytest.fixture(params=[1, 2])
def here(request: pytest.FixtureRequest) -> Iterator[Site]:
    """Yield a datacenter in which each process has as many hosts as the parameter says."""
    vms = [disk_vm(f"web-{n}") for n in range(6)]
    datacenter = replace(slow(stored(vms, hosts=4)), hosts_per_actor=request.param)
    with site(datacenter) as found:
        assert found.world.loop.now_s < BOOT_S  # the launch takes no boot time
        yield found


def switch(here: Site, host: str, action: vrm_pb2.PowerAction.ValueType) -> vrm_pb2.Task:
    vms = vrm_pb2.VMS_OF_HOST_ABANDON if action != vrm_pb2.POWER_ACTION_ON else 0
    order = vrm_pb2.PowerHostOrder(host=host, action=action, vms=vms)
    return here.ask(lambda: here.vrm.PowerHost(order))


def test_a_reboot_takes_the_boot_time(here: Site) -> None:
    task = switch(here, "cna-01", vrm_pb2.POWER_ACTION_REBOOT)
    here.wait(BOOT_S - 1.0)
    assert here.host_states()["cna-01"] == BOOTING
    ended = here.end(task)
    assert ended.status == SUCCEEDED
    assert BOOT_S <= ended.ended_s - ended.started_s < BOOT_S + 5.0
    here.settle()


def test_a_host_that_has_booted_is_not_taken_for_storage_less(here: Site) -> None:
    for pause_s in (0.3, 0.9, 1.5, 2.1, 2.7):  # between two readings of storage heartbeats
        here.wait(pause_s)
        here.end(switch(here, "cna-01", vrm_pb2.POWER_ACTION_REBOOT))
        here.wait(10.0)
    assert "host.storage-less" not in [event.kind for event in here.events()]


def test_a_host_can_be_switched_off_while_it_boots(here: Site) -> None:
    coming = switch(here, "cna-01", vrm_pb2.POWER_ACTION_REBOOT)
    here.wait(BOOT_S / 2)
    assert here.end(switch(here, "cna-01", vrm_pb2.POWER_ACTION_OFF)).status == SUCCEEDED
    coming = here.end(coming)
    assert coming.status == vrm_pb2.TASK_STATUS_CANCELLED
    assert "host cna-01 was powered off while booting" in coming.reason
    here.wait(2 * BOOT_S)
    assert here.host_states()["cna-01"] == OFF


def test_a_host_that_dies_while_it_boots_is_faulty(here: Site) -> None:
    task = switch(here, "cna-01", vrm_pb2.POWER_ACTION_REBOOT)
    here.wait(BOOT_S / 2)
    here.world.run(here.world.supply.off("cna-01"))  # power control does not tell the VRM
    ended = here.end(task)
    assert ended.reason == "host cna-01 lost power while booting"
    assert ended.ended_s - ended.started_s < BOOT_S
    assert here.host_states()["cna-01"] == FAULTY
    here.settle()


def test_a_restart_of_the_vrm_does_not_wait_for_a_host_that_boots(here: Site) -> None:
    task = switch(here, "cna-01", vrm_pb2.POWER_ACTION_REBOOT)
    here.wait(BOOT_S / 2)
    here.world.kill_vrm()
    here.world.run(here.world.start_vrm())
    here.wait(3.0)
    assert here.host_states()["cna-01"] == BOOTING
    web = vrm_pb2.VmOrder(vm="web-1")
    here.order(lambda: here.vrm.StopVm(web))
    here.order(lambda: here.vrm.StartVm(web))
    assert here.host_states()["cna-01"] == BOOTING
    assert here.end(task).status == SUCCEEDED
    assert "host.dead" not in [event.kind for event in here.events()]
    here.settle()


def test_a_host_that_boots_draws_the_power_of_an_idle_one() -> None:
    with SimulatedWorld(slow(steady()), seed=1) as world:
        world.launch()
        world.run_until(10.0)
        world.run(world.supply.off("cna-01"))
        world.run(world.supply.off("cna-02"))
        world.run(world.supply.off("cna-03"))
        before, meter = world.loop.now_s, Meter(world, 1000.0)
        world.run(world.supply.on("cna-01"))
        on_s = world.loop.now_s
        world.run_until(on_s + BOOT_S - 1.0)
        assert on_s - before < 3.0
        (cluster,) = meter.clusters()
        assert cluster.hosts.energy_kwh == pytest.approx(100.0 * (BOOT_S - 1.0) / 3.6e6)


@pytest.mark.seeds(0)
@pytest.mark.parametrize("hosts_per_actor", rest_at_night([1, 2]), ids=["alone", "packed"])
def test_everything_settles_after_faults_of_slow_hosts(hosts_per_actor: int, seed: int) -> None:
    datacenter = slow(stored_datacenter(hosts_per_actor), 30.0)
    assert run_trial(seed, datacenter).found == ""
