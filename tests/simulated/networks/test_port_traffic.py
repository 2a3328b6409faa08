"""Traffic of ports in a simulated datacenter: counters and captures follow their VMs."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator
from dataclasses import replace
from datetime import datetime
from itertools import groupby
from pathlib import Path
from typing import Any

import grpc
import pytest

from cluster.rpc.v1 import capture_pb2 as pb
from cluster.rpc.v1 import network_pb2, vrm_pb2
from cluster.rpc.v1.capture_pb2_grpc import PortTrafficStub
from cluster.rpc.v1.network_pb2_grpc import NetworksStub
from fusion.networks.switching.config import Direction, Mirror, ToTunnel
from fusion.networks.switching.pcapng import Captured, capture
from fusion.settings.traffic import RequestSpec, Traffic
from fusion.vms.guest.client_log import RequestOutcome
from tests.support.networks.switched_datacenter import web_datacenter
from tests.support.networks.tshark import TSHARK, read_valid
from tests.support.worlds.site import Site, site

VM, PORT = "web-1", "web-1.0"


class Operator:
    """Operator who reads the traffic of ports in ``place``."""

    def __init__(self, place: Site) -> None:
        self.place = place
        self._stub = PortTrafficStub(place.channel)
        self.messages: list[pb.CapturedFrames] = []
        self._call: Any = None

    def used(self) -> dict[str, pb.ReadPortUseResponse.PortUse]:
        async def asked() -> pb.ReadPortUseResponse:
            return await self._stub.ReadPortUse(pb.ReadPortUseRequest())

        return {each.port: each for each in self.place.world.run(asked()).ports}

    def begin_capture(self, port: str) -> None:
        async def receive() -> None:
            self._call = self._stub.CapturePort(pb.CapturePortRequest(port=port))
            try:
                async for message in self._call:
                    self.messages.append(message)
            except grpc.aio.AioRpcError, asyncio.CancelledError:
                pass

        self.place.world.loop.create_task(receive())
        self.place.until(lambda: self.messages, "the beginning of the capture")

    def end_capture(self) -> None:
        self._call.cancel()

    def read(self, folder: Path, *fields: str) -> list[dict[str, str]]:
        """Return ``fields`` of all captured frames, after checks of every frame."""
        begun, file = self.messages[0], folder / "web.pcapng"
        frames = [
            Captured(each.at_s, each.content, Direction.OUT if each.sent else Direction.IN)
            for message in self.messages
            for each in message.frames
        ]
        file.write_bytes(capture(frames, [begun.port], datetime.fromisoformat(begun.starts_at)))
        return read_valid(file, *fields)

    def hosts(self) -> list[str]:
        """Return the hosts from which frames came, in their order."""
        return [host for host, _ in groupby(each.host for each in self.messages if each.frames)]

    def move(self) -> str:
        """Migrate the VM, and return its new host."""
        here = self.place.vms()[VM].host
        to = next(host for host in self.place.host_states() if host != here)
        order = vrm_pb2.MigrateVmOrder(vm=VM, host=to)
        self.place.order(lambda: self.place.vrm.MigrateVm(order))
        return to


@pytest.fixture
def operator() -> Iterator[Operator]:
    with site(web_datacenter()) as place:
        place.wait(3.0)
        yield Operator(place)
        assert place.found == []


def test_counters_never_decrease(operator: Operator) -> None:
    place, seen = operator.place, [operator.used()[PORT].total]

    def watch(duration_s: float) -> None:
        for _ in range(int(duration_s * 2)):
            place.wait(0.5)
            seen.append(operator.used()[PORT].total)

    clients = place.world.gateway.facts
    watch(5.0)
    there = operator.move()
    watch(5.0)
    place.world.kill_host(there)
    watch(40.0)
    place.settle()
    watch(5.0)
    received = [each.received_bytes for each in seen]
    assert received == sorted(received)
    assert received[-1] > received[-5] > received[20] > received[0] > 0
    row, client = next((k, one) for k, one in enumerate(clients.clients) if one.vm == VM)
    attempts = clients.attempts()[row]
    answered = int((attempts["outcome"] == RequestOutcome.ANSWERED).sum())
    assert 0.9 * client.size_bytes * answered < received[-1] <= client.size_bytes * len(attempts)


@TSHARK
def test_a_capture_follows_its_port(operator: Operator, tmp_path: Path) -> None:
    place = operator.place
    first = place.vms()[VM].host
    followers = len(place.world.agent(first)._host_group.viewed)
    operator.begin_capture(VM)
    begun, *_ = operator.messages
    assert (begun.port, begun.host) == (PORT, first)
    place.wait(3.0)
    second = operator.move()
    place.wait(3.0)
    place.world.kill_host(second)
    place.wait(5.0)
    place.settle()
    third = place.vms()[VM].host
    place.wait(3.0)
    operator.end_capture()
    place.wait(1.0)
    assert operator.hosts() == [first, second, third]
    for host in (first, third):
        assert not place.world.agent(host).networks.captures.active
        assert len(place.world.agent(host)._host_group.viewed) == followers

    rows = operator.read(tmp_path, "tcp.dstport", "arp.isannouncement")
    assert len([row for row in rows if row["tcp.dstport"] == "80"]) > 30
    assert len([row for row in rows if row["arp.isannouncement"] == "1"]) == 2


def test_a_capture_ends_with_its_vm(operator: Operator) -> None:
    place = operator.place
    operator.begin_capture(VM)
    place.order(lambda: place.vrm.StopVm(vrm_pb2.VmOrder(vm=VM)))
    place.wait(2.0)
    assert not operator._call.done()
    place.order(lambda: place.vrm.DeleteVm(vrm_pb2.VmOrder(vm=VM)))
    place.until(operator._call.done, "the end of the capture")


@TSHARK
def test_copies_in_a_tunnel_reach_a_capture_on_another_host(tmp_path: Path) -> None:
    facts = web_datacenter()
    assert facts.network is not None
    mirror = Mirror("copies", (PORT,), ToTunnel("10.0.10.3", session=5))
    network = replace(facts.network, mirrors={mirror.name: mirror})
    with site(replace(facts, network=network)) as place:
        place.wait(3.0)
        operator = Operator(place)
        operator.begin_capture("web-2")
        place.wait(2.0)
        operator.move()  # the source
        place.wait(3.0)
        hosts = {each.host for each in operator.messages if each.frames}
        rows = operator.read(tmp_path, "erspan.spanid", "tcp.dstport", "ip.dst")
        rows = [row for row in rows if row["tcp.dstport"]]  # without announcements
        copied = [row for row in rows if row["erspan.spanid"]]
        assert {row["erspan.spanid"] for row in copied} == {"5"}
        # Those of the inner packets, and of the port's own:
        assert {row["ip.dst"] for row in copied} == {"10.0.10.2", "203.0.113.1"}
        assert {row["ip.dst"] for row in rows if row not in copied} == {"10.0.10.3", "203.0.113.1"}
        assert len(copied) > 30
        assert hosts <= set(place.host_states()) and len(hosts) > 1
        assert place.found == []


@TSHARK
def test_hosts_in_one_process_capture_nothing_twice(tmp_path: Path) -> None:
    facts = web_datacenter()
    assert facts.network is not None
    mirror = Mirror("copies", (PORT,), ToTunnel("10.0.10.3"))
    network = replace(facts.network, mirrors={mirror.name: mirror})
    traffic = Traffic(requests=(RequestSpec("sync", VM, "web-2", 80, every_s=0.2),))
    facts = replace(facts, network=network, traffic=traffic, hosts_per_actor=3)
    with site(facts) as place:
        place.wait(3.0)
        for port in (VM, "web-2"):
            operator = Operator(place)
            operator.begin_capture(port)
            place.wait(2.0)
            operator.move()
            place.wait(3.0)
            operator.end_capture()
            fields = ("frame.time_epoch", "tcp.len", "erspan.spanid", "tcp.dstport")
            rows = operator.read(tmp_path, *fields)
            for size in ("1200", "1024"):  # last packets of clients, and requests of the other VM
                frames = [tuple(row.values()) for row in rows if row["tcp.len"] == size]
                assert len(frames) > 20
                assert len({*frames}) == len(frames)
        assert place.found == []


def test_counters_of_idle_ports_survive_the_vrm(operator: Operator) -> None:
    place = operator.place
    networks = NetworksStub(place.channel)

    async def close() -> None:
        await networks.SetPort(network_pb2.SetPortRequest(name=PORT, down=True))

    place.world.run(close())
    place.wait(5.0)
    before = operator.used()[PORT].total
    vm = place.world.agent(place.vms()[VM].host).switches.number_of(VM)
    rows = place.world.agent(place.vms()[VM].host).networks.counters.changed_rows()
    assert rows is None or vm not in rows.vm_number
    place.world.kill_vrm()
    place.wait(5.0)
    place.world.run(place.world.start_vrm())
    place.settle()
    place.until(lambda: PORT in operator.used(), "the counters")
    place.world.kill_host(place.vms()[VM].host)
    place.wait(5.0)
    place.settle()
    assert operator.used()[PORT].total == before
