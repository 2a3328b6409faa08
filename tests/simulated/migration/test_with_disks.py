"""Migrations that take local volumes along."""

from __future__ import annotations

from pathlib import Path

import pytest

from cluster import Datacenter, InvalidInput, Refused
from cluster.roles.storage.disk_moves import DiskMoves
from fusion.spec import GIB
from fusion.storage.datastores import Datastore
from fusion.storage.pool_spec import LOCAL_ROLE
from tests.support.storage.local_disks import (
    COPY_S,
    DISK,
    SSD,
    VMS,
    described,
    keys,
    lost_entries,
    stores,
    used_gib,
)
from tests.support.worlds.simulations import simulate, violations, world_of


def test_maintenance_needs_the_option_and_leaves_nothing_on_the_host() -> None:
    with Datacenter.simulate(keys()) as dc:
        host, vm = dc.hosts["h1"], dc.vms["v1"]
        with pytest.raises(Refused, match=r"h1's local datastore ssd\.h1.*--with-disks"):
            host.enter_maintenance()
        with pytest.raises(InvalidInput):
            host.enter_maintenance(shut_down=True, with_disks=True)
        forecast = vm.migrate(with_disks=True, dry_run=True).forecast
        host.enter_maintenance(with_disks=True)
        progress = vm.migrations[0].progress
        assert COPY_S < progress.elapsed_s == pytest.approx(forecast.duration_s, rel=0.05)
        assert progress.disk_bytes == forecast.disk_bytes == 10 * GIB
        dc.fault("disk_loss", "h1")
        dc.run("10s")
        assert (vm.host, stores(dc, "v1"), used_gib(dc)) == ("h2", ["ssd.h2"], [0, 20, 10])
        assert dc.clients["c-v1"].longest_gap_s < 2.5
        assert lost_entries(dc) == {0}


@pytest.mark.parametrize("host", ["h1", "h2"])
@pytest.mark.parametrize("fault", ["host_crash", "disk_loss"])
def test_a_failure_during_the_copy_leaves_the_volumes_at_the_source(fault: str, host: str) -> None:
    with Datacenter.simulate(keys()) as dc:
        task = dc.vms["v1"].migrate("h2", with_disks=True, wait=False)
        dc.run("3s")
        assert used_gib(dc) == [10, 20, 10]
        dc.fault(fault, host, duration="0.3s" if fault == "disk_loss" else "20s")
        dc.run("40s")
        assert (task.status, stores(dc, "v1"), used_gib(dc)) == ("failed", ["ssd.h1"], [10] * 3)
        assert dc.vms["v1"].state == (
            "stopped" if (fault, host) == ("disk_loss", "h1") else "running"
        )


def test_a_restart_of_the_role_ends_the_migration(tmp_path: Path) -> None:
    with simulate(described(tmp_path)) as dc:
        task = dc.vms["v1"].migrate("h2", with_disks=True, wait=False)
        dc.run("2s")
        world_of(dc).kill_array(LOCAL_ROLE)
        world_of(dc).run(world_of(dc).start_array(LOCAL_ROLE))
        dc.run("5s")
        assert (task.status, dc.vms["v1"].host, used_gib(dc)) == ("failed", "h1", [10] * 3)


@pytest.mark.parametrize(("after_s", "host"), [(2, "h1"), (12, "h2")])
def test_a_state_that_was_saved_without_the_vrm_resumes_where_the_volumes_are(
    tmp_path: Path, after_s: float, host: str
) -> None:
    with Datacenter.simulate(keys()) as dc:
        dc.vms["v1"].migrate("h2", with_disks=True, wait=False)
        dc.run("1s")
        dc.fault("vrm_crash")
        dc.run(after_s)
        state = dc.save_state(tmp_path / "state")
    with Datacenter.simulate(state) as dc:
        dc.wait_until(lambda: dc.vms["v1"].state == "running", timeout="1m")
        assert (dc.vms["v1"].host, stores(dc, "v1")) == (host, [f"ssd.{host}"])
        assert (sum(used_gib(dc)), lost_entries(dc)) == (30, {0})


@pytest.mark.parametrize("count", [3, 9])
def test_a_state_that_was_saved_during_the_copies_of_a_roll_continues_it(tmp_path, count) -> None:
    with Datacenter.simulate(keys(vms=[VMS | {"count": count}])) as dc:
        task = dc.hosts.roll_maintenance("h1", with_disks=True, wait=False).id
        dc.run("4s")
        state = dc.save_state(tmp_path / "state")
    with Datacenter.simulate(state) as dc:
        dc.tasks[task].wait()
        assert {(vm.state, vm.host == "h1") for vm in dc.vms} == {("running", False)}
        assert (used_gib(dc)[0], lost_entries(dc)) == (0, {0})


def test_a_resume_leaves_no_vm_on_a_host_whose_vms_were_to_shut_down(tmp_path) -> None:
    with Datacenter.simulate(keys()) as dc:
        task = dc.hosts["h1"].enter_maintenance(shut_down=True, wait=False).id
        state = dc.save_state(tmp_path / "state")
    with Datacenter.simulate(state) as dc:
        dc.tasks[task].wait()
        dc.run("10s")
        assert dc.vms["v1"].state == "stopped"


def test_snapshots_and_the_swap_file_go_along_and_volumes_on_arrays_stay() -> None:
    vms = [VMS | {"volumes": [DISK, {"size": "1GiB", "datastore": "ds"}]}]
    clusters = [{"name": "main", "memory_overcommit": True}]
    with Datacenter.simulate(keys(san=True, vms=vms, clusters=clusters)) as dc:
        vm = dc.vms["v1"]
        snapshot = vm.snapshot("before", memory=True)
        vm.migrate("h2", with_disks=True)
        vm.hibernate()
        assert dc.datastores["ssd.h1"].allocated_bytes == 0
        vm.wake()
        snapshot.restore()
        assert (vm.host, stores(dc, "v1")) == ("h2", ["ssd.h2", "ds"])


@pytest.mark.parametrize("datastores", [["ds"], ["ds", "ssd"]])
def test_the_first_volume_has_to_be_local(datastores: list[str]) -> None:
    vms = [VMS | {"volumes": [DISK | {"datastore": name} for name in datastores]}]
    with Datacenter.simulate(keys(san=True, vms=vms)) as dc:
        plan = dc.vms["v1"].migrate("h2", with_disks=True, dry_run=True)
        assert [check.name for check in plan.checks if not check.passed] == ["disks"]


@pytest.mark.parametrize(("capacity", "fits"), [("30GiB", False), ("31GiB", True)])
def test_an_evacuation_counts_the_space_of_all_its_vms(capacity: str, fits: bool) -> None:
    storage = {"local": [SSD | {"hosts": "h[12]", "capacity": capacity}]}
    with Datacenter.simulate(keys(storage=storage)) as dc:
        assert used_gib(dc) == [20, 10]
        assert dc.hosts.roll_maintenance("h1", with_disks=True, dry_run=True).passed == fits


def test_a_roll_takes_as_long_as_planned_and_brings_the_volumes_back() -> None:
    with Datacenter.simulate(keys(clients=[])) as dc:
        assert not dc.hosts.roll_maintenance(dry_run=True).passed
        dc.hosts.roll_maintenance("h[12]", with_disks=True, bring_back=True)
        (roll,) = dc.hosts.rolls()
        assert 4 * COPY_S < roll.duration_s == pytest.approx(roll.plan.duration_s, rel=0.15)
        assert [stores(dc, vm.name) for vm in dc.vms] == [["ssd.h1"], ["ssd.h2"], ["ssd.h3"]]


@pytest.mark.planted
def test_a_hand_over_without_the_volumes_is_found(tmp_path: Path, monkeypatch) -> None:
    monkeypatch.setattr(DiskMoves, "follow", lambda *_: True)
    with simulate(described(tmp_path), checked=False) as dc:
        dc.vms["v1"].migrate("h2", with_disks=True)
        dc.run("2s")
        assert {each.invariant for each in violations(dc)} == {
            "VMs run where their local volumes are"
        }


@pytest.mark.planted
def test_a_reservation_that_is_left_is_found(tmp_path: Path, monkeypatch) -> None:
    reserve = Datastore.reserve
    monkeypatch.setattr(Datastore, "reserve", lambda it, size: reserve(it, max(size, 0)))
    with simulate(described(tmp_path), checked=False) as dc:
        dc.vms["v1"].migrate("h2", with_disks=True)
        assert {each.invariant for each in violations(dc, settled=True)} == {
            "VMs run where their local volumes are"
        }
