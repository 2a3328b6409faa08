"""Snapshots of single volumes, and volumes with the content of others, under failures."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial

import grpc
import pytest

from cluster.rpc.v1 import volumes_pb2 as pb
from cluster.rpc.v1 import vrm_pb2
from cluster.rpc.v1.volumes_pb2_grpc import VolumesStub
from fusion.spec import GIB
from tests.simulated.snapshots.test_templates import Templates
from tests.simulated.snapshots.test_templates import served as templates_served
from tests.simulated.storage.test_volumes import (
    DATA,
    RUNNING,
    SUCCEEDED,
    Volumes,
    change,
    kill_all,
    kill_vrm,
    served,
)
from tests.support.worlds.site import Site

CANCELLED, FAILED = vrm_pb2.TASK_STATUS_CANCELLED, vrm_pb2.TASK_STATUS_FAILED


class Snapshots:
    """Orders about snapshots of single volumes."""

    def __init__(self, there: Site) -> None:
        self._there = there
        self._stub = VolumesStub(there.channel)

    def ask(self, method: str, name: str, volume: str = DATA) -> vrm_pb2.Task:
        request_id = f"{method} {name} at {self._there.world.loop.now_s}"
        order = pb.VolumeSnapshotOrder(request_id=request_id, volume=volume, name=name)
        return self._there.ask(lambda: getattr(self._stub, f"{method}VolumeSnapshot")(order))

    def done(self, method: str, name: str, volume: str = DATA) -> None:
        task = self._there.end(self.ask(method, name, volume))
        assert task.status == SUCCEEDED, task.reason

    def all(self) -> dict[str, pb.VolumeSnapshotEntry]:
        async def asked() -> pb.ListVolumeSnapshotsAnswer:
            return await self._stub.ListVolumeSnapshots(pb.ListVolumeSnapshotsQuery())

        return {each.name: each for each in self._there.world.run(asked()).snapshots}


def check(there: Site) -> None:
    assert there.finish(settled=True) == []


def test_a_copy_has_the_entries_of_its_source() -> None:
    with served() as (there, volumes):
        snapshots = Snapshots(there)
        before = volumes.entries("web", DATA)
        snapshots.done("Create", "s1")
        there.wait(3.0)
        volumes.done("Create", name="then", source=f"{DATA}/s1", datastore="ds-1")
        now = volumes.entries("web", DATA)
        assert now > before + 10
        volumes.done("Create", name="now", source="vm:web/1", size_bytes=2 * GIB)
        volumes.done("Attach", volume="then", vm="other")
        volumes.done("Attach", volume="now", vm="other")
        assert before <= volumes.entries("other", "then") <= before + 2
        assert now <= volumes.entries("other", "now") <= now + 2
        volumes.done("Detach", volume="now")
        volumes.done("Copy", volume="now", source=f"{DATA}/s1")
        volumes.done("Attach", volume="now", vm="other")
        assert volumes.entries("other", "now") == volumes.entries("other", "then")
        check(there)


def test_snapshots_stay_with_their_volume() -> None:
    with served() as (there, volumes):
        snapshots = Snapshots(there)
        for name in ("s1", "s2"):
            snapshots.done("Create", name)
            there.wait(1.0)
        volumes.done("Resize", volume=DATA, size_bytes=2 * GIB)
        volumes.done("Detach", volume=DATA)
        assert "has snapshots (s1, s2)" in volumes.refusal("Delete", volume=DATA)
        assert snapshots.all()["s1"].volume == DATA
        volumes.done("Attach", volume=DATA, vm="other")
        snapshots.done("Delete", "s1")
        volumes.done("Create", name="copy", source=f"{DATA}/s2")
        change(there, "StopVm", "other")
        change(there, "DeleteVm", "other")
        assert not snapshots.all()
        check(there)


def test_wrong_sources_change_nothing() -> None:
    with served() as (there, volumes):
        volumes.done("Create", name="web", size_bytes=GIB, datastore="ds-1")
        for method, order, said in (
            ("Create", {"source": "web"}, "use volume:web or vm:web"),
            ("Create", {"source": "wbe"}, "did you mean web?"),
            ("Create", {"source": "host:web"}, "'host' is not one of volume, vm, template"),
            (
                "Create",
                {"source": "vm:web/7"},
                "volume '7' not found on VM web (i-00000001); it has 0, 1",
            ),
            ("Create", {"source": f"{DATA}/s1"}, "snapshot 's1' not found"),
            ("Create", {"source": DATA, "size_bytes": GIB // 2}, "which doesn't fit in 512 MiB"),
            ("Copy", {"source": "volume:web", "volume": "web"}, "already contains a copy of"),
            ("Copy", {"source": "volume:web", "volume": DATA}, "is attached to VM web"),
        ):
            assert said in volumes.refusal(method, **order)
        check(there)


def test_a_full_datastore_or_a_cancellation_leaves_nothing() -> None:
    with served() as (there, volumes):
        there.world.arrays["san-1"].fill("ds-1", 100.0)
        task = there.end(volumes.ask("Create", name="copy", source=DATA, datastore="ds-1"))
        assert task.status == FAILED
        assert "datastore ds-1 is full" in task.reason
        there.world.arrays["san-1"].fill("ds-1", 0.0)
        change(there, "StopVm")
        task = volumes.ask("Create", name="copy", source=DATA, datastore="ds-1")
        with pytest.raises(grpc.aio.AioRpcError, match="is being copied by task"):
            change(there, "DeleteVm")
        there.ask(lambda: there.vrm.CancelTask(vrm_pb2.CancelTaskRequest(id=task.id)))
        assert there.end(task).status == CANCELLED
        there.wait(1.0)
        assert "copy" not in {each.name for each in volumes.all().values()}
        check(there)


def kill_array(there: Site, name: str) -> None:
    there.world.kill_array(name)
    there.wait(2.0)
    there.world.run(there.world.start_array(name))


FAILURES = [
    (kill_all, 0.0005),
    (kill_vrm, 0.004),
    (partial(kill_array, name="san-1"), 0.004),
    (partial(kill_array, name="san-2"), 0.004),
]


@pytest.mark.parametrize(("failure", "moment_s"), FAILURES)
def test_snapshots_and_copies_outlast_failures(
    failure: Callable[[Site], None], moment_s: float
) -> None:
    with served() as (there, volumes):
        snapshots = Snapshots(there)
        before = volumes.entries("web", DATA)
        tasks = [
            volumes.ask("Create", name="copy", source=DATA, datastore="ds-1"),
            snapshots.ask("Create", "s1"),
        ]
        there.wait(moment_s)
        failure(there)
        assert [there.end(task).status for task in tasks] == [SUCCEEDED, SUCCEEDED]
        there.until(lambda: there.vms()["other"].state == RUNNING, "VM other to run")
        volumes.done("Attach", volume="copy", vm="other")
        assert volumes.entries("other", "copy") >= before
        check(there)


def test_linked_clones_keep_the_image_that_a_snapshot_of_their_disk_reads() -> None:
    with templates_served() as there:
        templates, volumes, snapshots = Templates(there), Volumes(there), Snapshots(there)
        templates.freeze("Create")
        templates.deploy("desk", linked=True)
        volumes.done("Create", name="image", source="template:t")
        disk = f"vol-{there.vms()['desk'].id.removeprefix('i-')}"
        snapshots.done("Create", "s1", disk)
        templates.freeze("Update")
        for outdated in (1, 0):
            change(there, "StopVm", "desk")
            change(there, "StartVm", "desk")
            assert templates.outdated() == outdated
            if outdated:
                snapshots.done("Delete", "s1", disk)
        check(there)
