"""Boot storms: an array slows boots and clients down as its queue model predicts."""

from __future__ import annotations

import math
from dataclasses import replace

import pytest

from cluster.files.datacenter import load
from cluster.simulated.world.world import SimulatedWorld
from fusion.spec import Datacenter
from fusion.storage.disk_queues import NO_HOST
from fusion.storage.queue import CONGESTION_S
from tests.simulated.snapshots.test_clones import clone
from tests.support.worlds.site import RUNNING, Site

DESKTOPS, BOOT_S, BOOT_IOPS, SERVICE_S = 100, 30.0, 150.0, 0.0005

#: Load of each of three servers, and of its client.
SERVER_IOPS, CLIENT_HZ = 80.0, 20.0


def erlang_wait_s(channels: int, load: float) -> float:
    """Return the mean wait of M/M/c at ``load`` Erlang (Kleinrock I, equation 3.40)."""
    waiting = load**channels / math.factorial(channels) * channels / (channels - load)
    idle = sum(load**k / math.factorial(k) for k in range(channels))
    return waiting / (idle + waiting) * SERVICE_S / (channels - load)


def storm(iops: float) -> Datacenter:
    """Return the packaged datacenter with all desktops created and started after the launch."""
    desktops = load("boot-storm")
    array = replace(desktops.arrays[0], iops=iops)
    clients = tuple(replace(client, every_s=1.0 / CLIENT_HZ) for client in desktops.clients)
    vms = tuple(vm if vm.start else replace(vm, start=True, created_s=3.0) for vm in desktops.vms)
    return replace(desktops, arrays=(array,), clients=clients, vms=vms)


@pytest.mark.parametrize("iops", [6_000.0, 16_000.0])
def test_boots_and_waits_are_those_of_the_formula(iops: float) -> None:
    datacenter = storm(iops)
    channels = datacenter.arrays[0].channels
    with SimulatedWorld(datacenter, seed=1) as world:
        there = Site(world)
        world.launch()
        there.until(lambda: len(there.vms()) > DESKTOPS, "the VMs")
        began_s = world.loop.now_s
        there.wait(12.0)  # the servers run, and every host has renewed
        queue = world.arrays["san-1"]._queues.by_host[NO_HOST]
        wait_s, operations = queue.wait_s, queue.operations
        there.wait(15.0)
        desk = there.vms()["desk-001"]
        mean_wait_s = (queue.wait_s - wait_s) / (queue.operations - operations)
        there.settle()
        lasted_s = world.loop.now_s - began_s

    most = channels - SERVICE_S / CONGESTION_S
    wanted = (DESKTOPS * BOOT_IOPS + 3 * (SERVER_IOPS + CLIENT_HZ)) * SERVICE_S  # in Erlang
    assert lasted_s == pytest.approx(BOOT_S * max(wanted / most, 1.0), abs=4.0)  # a renewal
    share = min(most / wanted, 1.0)
    assert desk.disk_wanted_iops == BOOT_IOPS
    assert desk.disk_served_iops == pytest.approx(BOOT_IOPS * share, rel=0.05)
    assert mean_wait_s == pytest.approx(erlang_wait_s(channels, min(wanted, most)), rel=0.1)


def test_linked_clones_load_the_datastore_of_their_image() -> None:
    desktops = load("boot-storm")
    master = replace(desktops.vms[0], spec=replace(desktops.vms[0].spec, name="master"))
    with SimulatedWorld(replace(desktops, vms=(master,), clients=()), seed=1) as world:
        there = Site(world)
        world.launch()
        there.until(there.vms, "the master")
        there.wait(5.0)
        clone(there, "desk", "master", count=DESKTOPS, linked=True, datastore="servers", start=True)
        there.until(lambda: len(there.vms()) > DESKTOPS, "the clones")
        began_s = world.loop.now_s
        there.wait(10.0)
        view = world.arrays["san-1"]._view()
        assert view is not None
        images, servers = view.guests.served

        def running() -> int:
            return sum(vm.state == RUNNING for vm in there.vms().values())

        there.until(lambda: running() == DESKTOPS, "the boots")
        lasted_s = world.loop.now_s - began_s
    capacity = desktops.arrays[0].iops - 1.0 / CONGESTION_S
    assert (images.reads, images.writes) == (pytest.approx(0.65 * capacity, rel=0.01), 0.0)
    assert (servers.reads, servers.writes) == (0.0, pytest.approx(0.35 * capacity, rel=0.01))
    assert lasted_s == pytest.approx(BOOT_S * DESKTOPS * BOOT_IOPS / capacity, abs=4.0)
