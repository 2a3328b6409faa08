"""Changes of the size of VMs while a party dies, or while the VM moves."""

from __future__ import annotations

from dataclasses import replace

import pytest

from cluster import Datacenter, Refused, Task
from fusion import spec
from fusion.settings.hot_plug import GuestSystem
from fusion.spec import GIB
from tests.support.availability.ha_world import disk_vm, stored
from tests.support.worlds.simulations import settle, simulate, violations, world_of


def lab(system: GuestSystem = GuestSystem.LINUX) -> spec.Datacenter:
    return stored([replace(disk_vm("web"), guest_system=system), disk_vm("db")])


def grow(dc: Datacenter, *, wait: bool = True) -> Task:
    return dc.vms["web"].set(vcpus=4, memory="5GiB", wait=wait)


def size(dc: Datacenter) -> tuple[int, int]:
    return dc.vms["web"].vcpus, dc.vms["web"].memory_bytes // GIB


@pytest.mark.parametrize("down_s", [0.5, 6.0])
def test_a_restarted_vrm_finishes_the_change(down_s: float) -> None:
    with simulate(lab()) as dc:
        task = grow(dc, wait=False)
        world_of(dc).kill_vrm()
        dc.run(down_s)
        world_of(dc).run(world_of(dc).start_vrm())
        task.wait()
        assert size(dc) == (4, 5)
        assert violations(dc, settled=True) == []


@pytest.mark.parametrize("system", [GuestSystem.LINUX, GuestSystem.OTHER])
def test_a_vm_has_its_new_size_after_the_loss_of_its_host(system: GuestSystem) -> None:
    with simulate(lab(system)) as dc:
        lost = dc.vms["web"].host
        grow(dc)
        assert size(dc) == ((4, 5) if system is GuestSystem.LINUX else (2, 2))
        dc.hosts[lost].crash()
        dc.wait_until(lambda: dc.vms["web"].host not in (None, lost))
        settle(dc)
        assert size(dc) == (4, 5)
        assert dc.vms["web"].at_restart is None
        assert violations(dc, settled=True) == []


def test_a_change_waits_on_while_the_vrm_restarts() -> None:
    with simulate(lab(GuestSystem.OTHER)) as dc:
        grow(dc)
        dc.fault("vrm_crash").heal()
        settle(dc)
        assert dc.vms["web"].at_restart.vcpus == 4
        dc.vms["web"].reboot()
        dc.wait_until(lambda: size(dc) == (4, 5))
        assert violations(dc, settled=True) == []


def test_a_migrating_vm_keeps_its_size() -> None:
    with simulate(lab()) as dc:
        task = dc.vms["web"].migrate(wait=False)
        dc.wait_until(lambda: dc.vms["web"].state == "migrating")
        with pytest.raises(Refused, match="is migrating"):
            grow(dc)
        task.wait()
        grow(dc)
        assert size(dc) == (4, 5)
        assert violations(dc, settled=True) == []


def test_a_vm_returns_to_a_snapshot_with_the_size_of_its_memory() -> None:
    with simulate(lab(GuestSystem.OTHER)) as dc:
        before = dc.vms["web"].snapshot("before", memory=True)
        grow(dc)
        before.restore()
        settle(dc)
        assert size(dc) == (2, 2)
        dc.vms["web"].reboot()
        dc.wait_until(lambda: size(dc) == (4, 5))
        assert violations(dc, settled=True) == []
