"""Volumes that move to other datastores, under failures."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial

import pytest

from cluster.roles.vrm.volumes.clients import VolumeArrays
from cluster.rpc.v1 import vrm_pb2
from tests.simulated.bugs.replacing import replaced
from tests.simulated.storage.test_volume_copies import Snapshots, check, kill_array
from tests.simulated.storage.test_volumes import (
    DATA,
    RUNNING,
    SUCCEEDED,
    change,
    kill_vrm,
    served,
)
from tests.support.worlds.site import Site


def test_a_volume_moves_with_its_snapshots_while_its_guest_writes() -> None:
    with served() as (there, volumes):
        snapshots = Snapshots(there)
        snapshots.done("Create", "s1")
        before = volumes.entries("web", DATA)
        volumes.done("Migrate", volume=DATA, datastore="ds-3")
        assert volumes.all()[DATA].datastore == "ds-3"
        there.wait(2.0)
        assert volumes.entries("web", DATA) > before + 10
        for datastore, said in (
            ("ds-1", "has snapshots (s1); delete them first"),
            ("ds-3", "is already on ds-3; specify another one"),
            ("ds3", "did you mean ds-3?"),
        ):
            assert said in volumes.refusal("Migrate", volume=DATA, datastore=datastore)
        snapshots.done("Delete", "s1")
        volumes.done("Migrate", volume=DATA, datastore="ds-1")
        check(there)


def test_free_volumes_move_to_other_arrays_and_back() -> None:
    with served() as (there, volumes):
        volumes.done("Detach", volume=DATA)
        for datastore, array in (("ds-1", "san-1"), ("ds-2", "san-2"), ("ds-1", "san-1")):
            volumes.done("Migrate", volume=DATA, datastore=datastore)
            assert volumes.all()[DATA].array == array
        volumes.done("Attach", volume=DATA, vm="other")
        assert volumes.entries("other", DATA) > 10
        check(there)


@pytest.mark.parametrize(
    ("failure", "moment_s"),
    [
        (kill_vrm, 0.002),
        (kill_vrm, 0.006),
        (partial(kill_array, name="san-1"), 0.004),
        (partial(kill_array, name="san-2"), 0.004),
    ],
)
def test_a_move_is_finished_or_undone(failure: Callable[[Site], None], moment_s: float) -> None:
    with served() as (there, volumes):
        change(there, "StopVm")
        task = volumes.ask("Migrate", volume=DATA, datastore="ds-1")
        there.wait(moment_s)
        failure(there)
        moved = there.end(task).status == SUCCEEDED
        assert volumes.all()[DATA].datastore == ("ds-1" if moved else "ds-2")
        change(there, "StartVm")
        there.until(lambda: there.vms()["web"].state == RUNNING, "the VM to run")
        assert volumes.entries("web", DATA) > 10
        check(there)


def test_a_vm_starts_from_its_system_volume_on_another_array() -> None:
    with served() as (there, volumes):
        change(there, "StopVm", "other")
        task = volumes.ask("Migrate", volume="vol-00000002", datastore="ds-2")
        start = vrm_pb2.VmOrder(request_id="early", vm="other")
        with pytest.raises(Exception, match=f"busy with task {task.id}"):
            there.ask(lambda: there.vrm.StartVm(start))
        assert there.end(task).status == SUCCEEDED
        change(there, "StartVm", "other")
        there.world.kill_host(there.vms()["other"].host)
        there.until(lambda: not there.all_run(), "the loss of the host")
        there.until(there.all_run, "the VMs to run again")
        check(there)


def test_an_original_that_stays_is_found() -> None:
    async def release(*_: object) -> None: ...

    with served() as (there, volumes), replaced(VolumeArrays, "release", lambda true: release):
        volumes.done("Detach", volume=DATA)
        volumes.done("Migrate", volume=DATA, datastore="ds-1")
        there.finish(settled=True)
        assert "is on array san-2 as well" in " ".join(map(str, there.found))
