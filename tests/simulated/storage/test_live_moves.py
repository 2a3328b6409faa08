"""Volumes that move to another array while their VM runs."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import replace

import pytest

from cluster.rpc.convert import qos_to_message
from cluster.rpc.v1 import common_pb2, vrm_pb2
from fusion.settings.disk_loads import DiskLoad, DiskRate, VolumeQos
from fusion.spec import GIB, Datacenter
from tests.simulated.storage.test_volumes import SUCCEEDED, Volumes, change
from tests.support.plugins.seeded_tests import rest_at_night
from tests.support.storage.move_trial import SCENARIOS, run_move_trial
from tests.support.storage.moving_volumes import (
    FIRST,
    ONLY,
    SECOND,
    failing,
    longest_gap_s,
    three_arrays,
)
from tests.support.worlds.site import Site, site


@contextmanager
def served(datacenter: Datacenter | None = None) -> Iterator[tuple[Site, Volumes]]:
    """Yield a datacenter whose clients have written for a while."""
    with site(datacenter or three_arrays(0.25)) as there:
        there.wait(4.5)
        yield there, Volumes(there)


def failovers(there: Site) -> int:
    assert there.world.vrm_facts is not None
    return len(there.world.vrm_facts.failovers())


@pytest.mark.parametrize("overwrites", [False, True])
def test_clients_hardly_wait_while_volumes_move(overwrites: bool) -> None:
    with served(three_arrays(0.02, overwrites=overwrites)) as (there, volumes):
        began_s = there.world.loop.now_s
        for volume, datastore in (
            (ONLY, "ds-3"),
            (FIRST, "ds-2"),
            (SECOND, "ds-3"),
            (ONLY, "ds-1"),
        ):
            volumes.done("Migrate", volume=volume, datastore=datastore)
            assert volumes.all()[volume].datastore == datastore
        there.wait(1.0)
        assert longest_gap_s(there, began_s) <= 0.15
        assert failovers(there) == 0
        assert there.finish() == []


def test_the_new_array_decides_after_the_move_of_a_first_volume() -> None:
    with served() as (there, volumes):
        volumes.done("Migrate", volume=ONLY, datastore="ds-3")
        there.world.kill_array("san-1")
        there.order(lambda: there.vrm.MigrateVm(vrm_pb2.MigrateVmOrder(request_id="m", vm="solo")))
        change(there, "HibernateVm", "solo")
        change(there, "WakeVm", "solo")
        assert there.finish() == []


def test_disk_load_and_limits_follow_a_volume() -> None:
    plain = three_arrays(0.25)
    load = DiskLoad(works=DiskRate(1000.0, read_share=1.0))
    vms = tuple(replace(vm, spec=replace(vm.spec, disk=load)) for vm in plain.vms)
    with served(replace(plain, vms=vms)) as (there, volumes):
        volumes.done("Limit", volume=ONLY, qos=qos_to_message(VolumeQos(read_iops=300)))
        volumes.done("Migrate", volume=ONLY, datastore="ds-3")
        there.wait(4.0)
        old, new = (there.world.arrays[name].facts.disk_loads() for name in ("san-1", "san-3"))
        assert (old.vm_number.tolist(), new.vm_number.tolist()) == ([1], [2])
        assert new.reads.tolist() == [300.0]
        assert not [each for each in there.events() if each.kind == "volume.corrected"]
        assert there.finish() == []


def test_a_vm_that_is_frozen_for_space_moves_and_goes_on() -> None:
    plain = three_arrays(0.25)
    san_1, *others = plain.arrays
    spare = replace(san_1.datastores[0], name="spare")
    arrays = (replace(san_1, datastores=(*san_1.datastores, spare)), *others)
    with served(replace(plain, arrays=arrays)) as (there, volumes):
        there.world.arrays["san-1"].fill("ds-1", 100.0)
        paused = common_pb2.VM_STATE_PAUSED
        there.until(lambda: all(vm.state == paused for vm in there.vms().values()), "the freeze")
        volumes.done("Migrate", volume=ONLY, datastore="ds-3")
        there.world.arrays["san-1"].fill("ds-1", 100.0)
        volumes.done("Migrate", volume=FIRST, datastore="spare")
        there.world.arrays["san-1"].fill("ds-1", 100.0)
        there.settle()
        there.wait(2.0)
        assert longest_gap_s(there, there.world.loop.now_s - 1.0) < 0.3
        assert failovers(there) == 0
        assert there.finish() == []


def test_a_move_is_cancelled_and_leaves_nothing() -> None:
    with served(three_arrays(0.25, size_bytes=8 << 20)) as (there, volumes):
        for wait_s in (0.0, 0.02):  # before the host has begun, and during its copy
            task = volumes.ask("Migrate", volume=ONLY, datastore="ds-3")
            there.wait(wait_s)
            there.ask(lambda: there.vrm.CancelTask(vrm_pb2.CancelTaskRequest(id=task.id)))  # noqa: B023
            assert there.end(task).status == vrm_pb2.TASK_STATUS_CANCELLED
            assert there.world.arrays["san-3"].facts.attachments() == {}
        volumes.done("Migrate", volume=ONLY, datastore="ds-3")
        assert there.finish() == []


def test_what_cannot_move_is_refused() -> None:
    with served() as (there, volumes):
        there.world.arrays["san-3"].fill("ds-3", 100.0)
        failed = there.end(volumes.ask("Migrate", volume=ONLY, datastore="ds-3"))
        assert "stayed on datastore ds-1: datastore ds-3 has 0" in failed.reason
        volumes.done("Create", name="both", size_bytes=GIB, shared=True)
        volumes.done("Attach", volume="both", vm="web")
        assert "another array while attached" in volumes.refusal(
            "Migrate", volume="both", datastore="ds-2"
        )
        change(there, "PauseVm", "solo")
        assert "is paused" in volumes.refusal("Migrate", volume=ONLY, datastore="ds-2")
        change(there, "ResumeVm", "solo")
        change(there, "HibernateVm", "solo")
        assert "wake it first" in volumes.refusal("Migrate", volume=ONLY, datastore="ds-2")
        assert there.finish() == []


def move_with_failures(volume: str, step: str, failures: Sequence[str]) -> tuple[bool, int]:
    """Move a volume to san-3, and check all invariants once the failures have healed.

    Returns whether it has moved, and the number of failovers.
    """
    with served() as (there, volumes):
        host = there.vms()["solo" if volume == ONLY else "web"].host
        before = volumes.all()[volume].datastore
        with failing(there, step, host, failures):
            task = volumes.ask("Migrate", volume=volume, datastore="ds-3")
        moved = there.end(task).status == SUCCEEDED
        assert volumes.all()[volume].datastore == ("ds-3" if moved else before)
        there.settle()
        assert there.finish(settled=True) == []
        assert longest_gap_s(there, there.world.loop.now_s - 1.0) < 1.0
        return moved, failovers(there)


@pytest.mark.parametrize(
    ("volume", "step", "failures", "moves", "restarts"),
    [
        (ONLY, "hand-over", ["crash host"], True, True),
        (ONLY, "copy", ["crash vrm"], True, False),
        (ONLY, "copy", ["crash san-1"], True, False),
        (ONLY, "pause", ["crash host"], False, True),
        (ONLY, "hand-over", ["crash san-1"], False, False),
        (FIRST, "open", ["crash san-3"], True, False),
        (FIRST, "open", ["hang host", "crash vrm"], True, True),
        (SECOND, "order", ["crash vrm", "cut vrm"], False, False),  # the order never arrives
        (SECOND, "copy", ["crash vrm", "cut vrm"], True, False),
        (SECOND, "open", ["crash host", "crash san-1"], True, True),
    ],
)
def test_a_move_is_finished_or_undone(
    volume: str, step: str, failures: list[str], moves: bool, restarts: bool
) -> None:
    moved, restarted = move_with_failures(volume, step, failures)
    assert (moved, bool(restarted)) == (moves, restarts)


@pytest.mark.seeds(1)
@pytest.mark.parametrize("scenario", rest_at_night(SCENARIOS))
def test_moves_survive_random_faults(scenario: str, seed: int, is_listed: bool) -> None:
    trial = run_move_trial(seed, scenario)
    assert not trial.found, trial.history
    if is_listed:
        assert trial.outcomes.get(("move-volume", "OK"))
