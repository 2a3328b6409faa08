"""Tables of balancing, networks and storage, as a recorder reads them from a simulation."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

import pytest

from cluster.rpc.v1 import network_pb2, snapshots_pb2, volumes_pb2
from cluster.rpc.v1.network_pb2_grpc import NetworksStub
from cluster.rpc.v1.snapshots_pb2_grpc import VmSnapshotsStub
from cluster.rpc.v1.volumes_pb2_grpc import VolumesStub
from cluster.runtime.parties import VRM
from cluster.simulated.network.direct import at_once
from cluster.simulated.runs.present_vrm import PresentVrm
from cluster.simulated.world.world import SimulatedWorld
from cluster.telemetry.state_history.history import CurrentTables
from cluster.telemetry.state_history.recorder import Recorder
from fusion.spec import Datacenter
from tests.support.networks.switched_datacenter import web_datacenter
from tests.support.worlds.small_worlds import small_datacenter


class Watched:
    """A datacenter at which a recorder looks once a second."""

    def __init__(self, datacenter: Datacenter) -> None:
        self.world = SimulatedWorld(datacenter, seed=1)
        self.book = CurrentTables()
        self._channel = PresentVrm()
        self._recorder = Recorder(self._channel, datacenter)
        self.world.launch()

    def run(self, seconds: int) -> None:
        now_s = round(self.world.loop.now_s)
        for second in range(now_s + 1, now_s + seconds + 1):
            self.world.run_until(max(float(second), self.world.loop.now_s))
            self._channel.follow(self.world)
            self.book.apply(at_once(self._recorder.take_sample(float(second))).patch)

    def rows(self, table: str) -> list[Any]:
        return list(self.book.tables.get(table, {}).values())

    def present(self, table: str) -> list[Any]:
        return [row for row in self.rows(table) if row["ended"] is None]

    def ask(self, stub: Any, method: str, request: Any) -> None:
        channel = self.world.network("operator").channel(VRM)

        async def call() -> None:
            await getattr(stub(channel), method)(request, timeout=2.0)

        self.world.run(call())


@pytest.fixture
def watched() -> Iterator[Watched]:
    found = Watched(web_datacenter())
    with found.world:
        found.run(25)
        yield found


def test_an_array_that_does_not_answer_keeps_its_last_figures(watched: Watched) -> None:
    (before,) = watched.present("space")
    assert before["reachable"]
    assert before["promised"] > 0
    watched.world.kill_array(watched.world.datacenter.arrays[0].name)
    watched.run(6)
    (now,) = watched.present("space")
    assert now == {**before, "reachable": False, "began": now["began"]}
    ended = [row["ended"] for row in watched.rows("space") if row["ended"] is not None]
    assert ended[-1] == now["began"]


def test_volumes_know_their_vm_and_datastore(watched: Watched) -> None:
    (store,) = watched.rows("datastores")
    assert store["limit"] == pytest.approx(0.85)
    last = [volume["course"][-1] for volume in watched.present("volumes")]
    assert sorted(vm for _, _, vm, _, _ in last) == ["db", "plain", "web-1", "web-2"]
    assert {datastore for _, datastore, *_ in last} == {store["name"]}


def test_snapshots_have_their_size_until_they_are_deleted(watched: Watched) -> None:
    order = snapshots_pb2.SnapshotOrder(request_id="s", vm="plain", name="before")
    watched.ask(VmSnapshotsStub, "CreateSnapshot", order)
    watched.run(8)
    (snapshot,) = watched.present("snapshots")
    assert (snapshot["vm"], snapshot["name"], snapshot["state"]) == ("plain", "before", "ready")
    assert snapshot["size"] is not None
    order.request_id = "d"
    watched.ask(VmSnapshotsStub, "DeleteSnapshot", order)
    watched.run(8)
    assert not watched.present("snapshots")


def test_snapshots_of_single_volumes_are_there_as_well(watched: Watched) -> None:
    volume = next(iter(watched.book.tables["volumes"]))
    order = volumes_pb2.VolumeSnapshotOrder(request_id="v", volume=volume, name="alone")
    watched.ask(VolumesStub, "CreateVolumeSnapshot", order)
    watched.run(8)
    (snapshot,) = watched.present("snapshots")
    assert (snapshot["volume"], snapshot["vm"], snapshot["name"]) == (volume, "", "alone")
    assert snapshot["size"] is not None


def test_a_closed_port_is_asked_about(watched: Watched) -> None:
    assert watched.book.facts["switched"]
    ways = {(way["source"], way["destination"]): way["reached"] for way in watched.present("ways")}
    assert ways == {("client", "web-1"): True}
    watched.ask(NetworksStub, "SetPort", network_pb2.SetPortRequest(name="web-2", down=True))
    watched.run(12)
    (closed,) = [way for way in watched.present("ways") if way["destination"] == "web-2"]
    assert (closed["port"], closed["reason"]) == (80, "port-down")
    (settings,) = watched.present("networks")
    assert settings["closed"] == [["web-2", "web", "28:6e:d4:00:00:20", "down", "down"]]


def test_a_datacenter_without_a_distributed_switch_says_so() -> None:
    datacenter = small_datacenter()
    watched = Watched(datacenter)
    with watched.world:
        watched.run(15)
    assert watched.book.facts["switched"] is False
    (cluster,) = watched.present("balance")
    assert (cluster["cluster"], cluster["automation"]) == ("production", "off")


def test_a_vrm_that_restarts_leaves_no_second_state(watched: Watched) -> None:
    watched.world.kill_vrm()
    watched.run(3)
    watched.world.run(watched.world.start_vrm())
    watched.run(15)
    for table in ("balance", "networks", "space"):
        assert len(watched.present(table)) == 1, table
