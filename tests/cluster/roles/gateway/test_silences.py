"""Reports of VMs of services that give no answer, from the gateway to a VRM."""

from __future__ import annotations

from typing import Any

import pytest

from cluster.rpc.services import add_services
from cluster.rpc.v1 import services_pb2 as pb
from cluster.rpc.v1.services_pb2_grpc import ServiceReportsServicer
from cluster.runtime.clock import Clock
from cluster.runtime.parties import VRM
from cluster.simulated.network.network import SimulatedNetwork
from fusion.spec import ClientSpec
from tests.support.gateway_world import World, a_client, running
from tests.support.virtual_time import in_virtual_time

#: A silence counts 1 s after the first request without an answer.
QUICK = ClientSpec("quick", "web-01", every_s=0.5, time_limit_s=1.0)


class Watching(ServiceReportsServicer):
    """VRM that keeps the reports, with the silences in each: VM, beginning and end, -1 if none."""

    def __init__(self, clock: Clock) -> None:
        self.clock = clock
        self.reports: list[list[tuple[str, float, float]]] = []

    async def ReportSilences(
        self, request: pb.ReportSilencesRequest, context: Any
    ) -> pb.ReportSilencesResponse:
        now_s = self.clock.now()
        rows = zip(request.vm, request.began_ago_s, request.ended_ago_s, strict=True)
        self.reports.append([(vm, now_s - a, now_s - b if b >= 0 else -1.0) for vm, a, b in rows])
        return pb.ReportSilencesResponse()


async def watch(world: World) -> Watching:
    """Let the VRM receive reports as well."""
    watching = Watching(world.clock)
    await world.down(VRM)

    def register(server: Any) -> None:
        add_services(server, world.vrm)
        add_services(server, watching)

    world._servers[VRM] = await SimulatedNetwork(world.fabric, VRM).serve(VRM, register)
    return watching


def test_a_silence_is_reported_from_its_first_request_on() -> None:
    async def scenario() -> None:
        async with running(World(QUICK, a_client(vm="web-02"), watched=["web-01"])) as world:
            watching = await watch(world)
            await world.at(10.2)
            assert watching.reports and not any(watching.reports)
            world.hosts["cna-01"].silent.add("i-00000001")
            await world.at(14.9)
            assert watching.reports[-1] == [("web-01", pytest.approx(10.5), -1.0)]
            world.hosts["cna-01"].silent.clear()
            await world.at(18.9)
            [(vm, began_s, ended_s)] = watching.reports[-1]
            assert (vm, began_s) == ("web-01", pytest.approx(10.5))
            assert 14.9 <= ended_s <= 16.0

    in_virtual_time(scenario())


def test_without_services_nothing_is_reported() -> None:
    async def scenario() -> None:
        async with running(World(QUICK)) as world:
            watching = await watch(world)
            await world.at(20.0)
            assert watching.reports == []

    in_virtual_time(scenario())


def test_nothing_is_reported_before_the_vrm_has_told_where_vms_are() -> None:
    async def scenario() -> None:
        world = World(QUICK, watched=["web-01"])
        world.vrm.answering.clear()
        async with running(world):
            watching = await watch(world)
            await world.at(10.0)
            assert watching.reports == []
            world.vrm.answering.set()
            await world.at(20.0)
            assert watching.reports and not any(watching.reports)

    in_virtual_time(scenario())
