"""Deployments that a restart of the VRM interrupts."""

from __future__ import annotations

from dataclasses import replace

from cluster.roles.vrm.inventory.records import Desired
from cluster.simulated.world.world import SimulatedWorld
from fusion.vms.states import VmState
from tests.support.availability.ha_world import disk_vm, stored
from tests.support.worlds.site import RUNNING, Site


def test_a_vm_that_waits_for_a_restart_is_not_started_as_well() -> None:
    """It is lost while the deployment waits for a VM that boots slowly."""
    lost = replace(disk_vm("lost"), pinned_to="cna-01", boot_s=2.0)
    slow = replace(disk_vm("slow"), pinned_to="cna-02", boot_s=60.0)
    plain = stored([lost, slow])
    scheduled = tuple(replace(vm, created_s=1.0) for vm in plain.vms)  # so that they boot
    with SimulatedWorld(replace(plain, vms=scheduled), 1) as world:
        here = Site(world)
        world.launch()
        here.wait(10.0)
        world.kill_vrm()
        world.run(world.start_vrm())
        here.wait(5.0)
        world.kill_host("cna-01")
        here.until(lambda: here.vms()["slow"].state == RUNNING, "the slow VM")
        here.wait(5.0)
        assert world.vrm is not None and world.vrm.facts is not None
        (vm,) = (each for each in world.vrm.facts.vms() if each.spec.name == "lost")
        assert (vm.state, vm.desired) == (VmState.STOPPED, Desired.RUNNING)
        world.run(world.supply.on("cna-01"))
        here.settle()
