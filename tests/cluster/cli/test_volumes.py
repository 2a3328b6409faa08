"""Volumes from the command line."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import pytest

from cluster.rpc.errors import unary
from cluster.rpc.services import add_services
from cluster.rpc.v1 import volumes_pb2 as pb
from cluster.rpc.v1 import vrm_pb2 as vrm
from cluster.rpc.v1.volumes_pb2_grpc import VolumesServicer
from fusion.errors import Refused
from fusion.spec import GIB
from tests.support.commands.cli_output import Fusion
from tests.support.commands.cli_vrm import ServedVrm, a_run


class FakeVolumes(VolumesServicer):
    """Has an attached volume and a free one, whose array does not answer; refuses to detach."""

    @unary
    async def CreateVolume(self, request: pb.CreateVolumeOrder) -> vrm.Task:
        size, thick = request.size_bytes // GIB, "thick" if request.thick else "thin"
        source = f" {request.source}" if request.source else ""
        return _task("create", f"{request.name or 'vol-00000009'} {size} {thick}{source}")

    @unary
    async def CreateVolumeSnapshot(self, request: pb.VolumeSnapshotOrder) -> vrm.Task:
        return _task("snapshot-create", request.volume)

    @unary
    async def ListVolumeSnapshots(
        self, request: pb.ListVolumeSnapshotsQuery
    ) -> pb.ListVolumeSnapshotsAnswer:
        if request.volume:
            return pb.ListVolumeSnapshotsAnswer()
        there = pb.VolumeSnapshotEntry(name="s1", volume="vol-00000007", state=2, taken_s=60.0)
        return pb.ListVolumeSnapshotsAnswer(snapshots=[there])

    @unary
    async def AttachVolume(self, request: pb.AttachVolumeOrder) -> vrm.Task:
        return _task("attach", request.volume)

    @unary
    async def ResizeVolume(self, request: pb.ResizeVolumeOrder) -> vrm.Task:
        return _task("resize", request.volume)

    @unary
    async def LimitVolume(self, request: pb.LimitVolumeOrder) -> vrm.Task:
        return _task("limit", f"{request.qos.read_iops:g} {request.qos.write_bytes_s:g}")

    @unary
    async def DetachVolume(self, request: pb.DetachVolumeOrder) -> vrm.Task:
        raise Refused(f"volume {request.volume} would leave its snapshots")

    @unary
    async def ListVolumes(self, request: pb.ListVolumesQuery) -> pb.ListVolumesAnswer:
        first = pb.VolumeEntry(
            id="vol-00000001",
            datastore="ds-1",
            size_bytes=GIB,
            state=pb.VOLUME_STATE_ATTACHED,
            vm="web",
            allocated_bytes=4096,
        )
        free = pb.VolumeEntry(
            id="vol-00000007",
            name="data",
            datastore="ds-2",
            size_bytes=GIB,
            thick=True,
            state=pb.VOLUME_STATE_FREE,
        )
        return pb.ListVolumesAnswer(volumes=[first] if request.vm else [first, free])


def _task(kind: str, volume: str) -> vrm.Task:
    return vrm.Task(
        id="t-000007",
        kind=f"volume.{kind}",
        entity_name=volume,
        status=vrm.TASK_STATUS_SUCCEEDED,
        started_s=1.0,
        ended_s=3.0,
    )


@pytest.fixture(autouse=True)
def _served(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    monkeypatch.setenv("FUSION_HOME", str(tmp_path))
    monkeypatch.setenv("COLUMNS", "120")
    with ServedVrm(add_others=lambda server: add_services(server, FakeVolumes())) as server:
        a_run("demo", server.port, tmp_path / "run-1")
        yield


def test_orders_report_their_tasks(fusion: Fusion) -> None:
    created = fusion("volume", "create", "data", "2GiB", "--thick")
    assert created.out == "data 2 thick: created in 2s\n"
    assert fusion("volume", "attach", "data", "web").out == "data: attached to web in 2s\n"
    assert fusion("volume", "resize", "data", "3GiB").out == "data: expanded to 3GiB in 2s\n"
    limited = fusion("volume", "limit", "data", "--read-iops", "20", "--write-rate", "1KiB/s")
    assert limited.out == "20 1024: I/O limits changed in 2s\n"
    refused = fusion("volume", "detach", "data")
    assert (refused.code, "leave its snapshots" in refused.err) == (2, True)


def test_a_copy_may_have_a_name_a_size_both_or_neither(fusion: Fusion) -> None:
    for words, told in (
        ((), "vol-00000009 0"),
        (("new",), "new 0"),
        (("2GiB",), "vol-00000009 2"),
        (("new", "2GiB"), "new 2"),
    ):
        created = fusion("volume", "create", *words, "--from", "data/s1")
        assert created.out == f"{told} thin data/s1: created in 2s\n"
    assert "SIZE: specify the volume size" in fusion("volume", "create").err


def test_snapshots_are_taken_and_listed(fusion: Fusion) -> None:
    taken = fusion("volume", "snapshot", "create", "data", "s1")
    assert taken.out == "data: snapshot s1 taken in 2s\n"
    assert fusion("volume", "snapshot", "list").out.splitlines()[1].split()[:3] == [
        "vol-00000007",
        "s1",
        "ready",
    ]
    (only,) = fusion("volume", "snapshot", "list", "--json").document["snapshots"]
    assert (only["volume"], only["name"], only["stored_bytes"]) == ("vol-00000007", "s1", None)
    assert (
        "Volume data has no volume-level snapshots"
        in fusion("volume", "snapshot", "list", "data").out
    )


def test_a_size_without_a_meaning_is_refused(fusion: Fusion) -> None:
    assert "SIZE: 'much' is not a size" in fusion("volume", "create", "much").err
    assert "expected one name" in fusion("volume", "create", "a", "b", "1GiB").err


def test_volumes_are_listed(fusion: Fusion) -> None:
    table = fusion("volume", "list").out.splitlines()
    assert table[0].split() == [
        "VOLUME",
        "NAME",
        "STATE",
        "VM",
        "DATASTORE",
        "KIND",
        "SIZE",
        "USED",
    ]
    assert table[1].split()[:5] == ["vol-00000001", "-", "attached", "web", "(0)"]
    assert table[2].split()[:4] == ["vol-00000007", "data", "free", "-"]
    (only,) = fusion("volume", "list", "--vm", "web", "--json").document["volumes"]
    assert (only["id"], only["kind"], only["allocated_bytes"]) == ("vol-00000001", "thin", 4096)
