"""Traffic of ports for operators: their use, and captures that follow them from host to host."""

from __future__ import annotations

import asyncio
import contextlib
import math
from collections.abc import AsyncIterator, Iterator, Mapping
from dataclasses import dataclass
from datetime import datetime
from typing import Any, NamedTuple

import grpc

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import name_of
from cluster.roles.vrm.networks.distributed_switch import DistributedSwitch
from cluster.roles.vrm.networks.port_counters import ReportedCounters
from cluster.roles.vrm.networks.refusals import configured
from cluster.roles.vrm.networks.uplink_loads import UplinkLoad
from cluster.rpc import networks
from cluster.rpc.errors import streaming, unary
from cluster.rpc.port_counters import counters_to_message
from cluster.rpc.v1 import capture_pb2 as pb
from cluster.rpc.v1 import capture_pb2_grpc
from cluster.runtime.log import Logger
from cluster.runtime.network import Network, Stubs
from fusion.errors import NotFound
from fusion.networks.switching.config import ToPort, ToTunnel, ToVlan
from fusion.networks.switching.ports import Port
from fusion.networks.switching.tagging import tagging_of

log = Logger(__name__)

#: Share of a heartbeat interval after which a capture looks for its port again. A VM that migrates
#: takes longer, so that the next host captures from its arrival on.
_LOCATE_SHARE = 0.1
#: Messages of agents that wait for an operator. More of them wait at the agents.
_WAITING = 4


class PortTrafficService(capture_pb2_grpc.PortTrafficServicer):
    """Answers operators. Without a distributed switch, all methods are refused."""

    def __init__(
        self,
        core: Core,
        switch: DistributedSwitch | None,
        counters: ReportedCounters,
        network: Network,
        starts_at: datetime,
    ) -> None:
        self._core = core
        self._optional = switch
        self._counters = counters
        self._agents = Stubs(network, capture_pb2_grpc.CapturesStub)
        self._starts_at = starts_at

    @property
    def _switch(self) -> DistributedSwitch:
        return configured(self._optional)

    @unary
    async def ReadPortUse(self, request: pb.ReadPortUseRequest) -> pb.ReadPortUseResponse:
        ports = {(vm.number, port.vnic): port for vm, port in self._switch.ports.all()}
        use = self._counters.use()
        busiest = (-use.rates[:2].sum(axis=0)).argsort(kind="stable").tolist()
        rows = [(row, (int(use.vm[row]), int(use.vnic[row]))) for row in busiest]
        rows = [(row, port) for row, port in rows if port in ports][: request.most or None]
        return pb.ReadPortUseResponse(
            ports=[
                pb.ReadPortUseResponse.PortUse(
                    port=ports[port].name,
                    vm=ports[port].vm,
                    host=ports[port].host,
                    port_group=ports[port].group,
                    total=counters_to_message(use.totals[:, row].tolist()),
                    per_second=counters_to_message(use.rates[:, row].tolist()),
                    peak_bps=8.0 * float(use.peaks[:, row].max()),
                )
                for row, port in rows
            ],
            uplinks=[
                pb.ReadPortUseResponse.UplinkUse(host=host, nic=nic, **load._asdict())
                for (host, nic), load in sorted(self._counters.uplinks.present(), key=_idleness)
            ],
        )

    @streaming
    async def CapturePort(
        self, request: pb.CapturePortRequest, context: Any
    ) -> AsyncIterator[pb.CapturedFrames]:
        _, port = self._switch.ports.find(request.port)
        capture = _FollowedPort(self._core, self._switch, self._agents, port.name)
        context.add_done_callback(lambda _: capture.end())
        capture.locate_port()
        await capture.wait_until_begun()
        yield pb.CapturedFrames(
            host=port.host, port=port.name, starts_at=self._starts_at.isoformat()
        )
        while True:
            yield await capture.next()


def _idleness(uplink: tuple[tuple[str, str], UplinkLoad]) -> tuple[float, tuple[str, str]]:
    """Return a key that sorts busy uplinks first, after those that have failed."""
    name, load = uplink
    busier_bps = max(load.sent_bps, load.received_bps)
    return (-busier_bps / load.capacity_bps if load.capacity_bps else -math.inf), name


class _Stream(NamedTuple):
    """Frames from one host, requested at an instant."""

    request: pb.CaptureRequest
    task: asyncio.Task[None]
    begun_s: float


@dataclass(eq=False)
class _FollowedPort:
    """Capture at a port, with a stream from each host that can have frames of it."""

    core: Core
    switch: DistributedSwitch
    agents: Stubs[capture_pb2_grpc.CapturesStub]
    name: str

    def __post_init__(self) -> None:
        self._streams: dict[str, _Stream] = {}  # by host
        self._messages: asyncio.Queue[pb.CapturedFrames] = asyncio.Queue(_WAITING)
        self._begun = asyncio.Event()
        self._located_s = 0.0

    async def next(self) -> pb.CapturedFrames:
        """Return the next message, from whichever host has one."""
        while True:
            left_s = self._located_s + _LOCATE_SHARE * self.core.interval_s - self.core.clock.now()
            if left_s <= 0.0:
                self.locate_port()
                continue
            try:
                async with self.core.clock.timeout(left_s):
                    return await self._messages.get()
            except TimeoutError:
                continue

    def locate_port(self) -> None:
        """Begin and end streams, so that all hosts take part that can have frames.

        Raises ``NotFound`` once the VM was deleted.
        """
        now_s = self._located_s = self.core.clock.now()
        wanted = self._requests()
        for host, stream in list(self._streams.items()):
            broken = stream.task.done() and now_s - stream.begun_s >= self.core.interval_s
            if wanted.get(host) != stream.request or broken:
                stream.task.cancel()
                del self._streams[host]
        for host, request in wanted.items():
            if host not in self._streams:
                task = asyncio.create_task(self._receive(host, request))
                self._streams[host] = _Stream(request, task, now_s)

    async def wait_until_begun(self) -> None:
        """Return once a host captures. Without any answer, return after a heartbeat interval."""
        with contextlib.suppress(TimeoutError):
            async with self.core.clock.timeout(self.core.interval_s if self._streams else 0.0):
                await self._begun.wait()

    def end(self) -> None:
        """End all streams."""
        for stream in self._streams.values():
            stream.task.cancel()

    async def _receive(self, host: str, request: pb.CaptureRequest) -> None:
        """Receive frames from a host until cancelled, or until it does not answer."""
        call = self.agents[host].Capture(request)
        try:
            await call.initial_metadata()
            self._begun.set()
            async for message in call:
                message.host = host
                await self._messages.put(message)
        except grpc.aio.AioRpcError as failure:
            log.info("a capture was interrupted", host=host, code=failure.code().name)
        finally:
            call.cancel()

    def _requests(self) -> Mapping[str, pb.CaptureRequest]:
        """Return the request for each host that can have frames of the port."""
        vm, port = self.switch.ports.find(self.name)
        migration = self.core.migrations.open_for(vm)
        coming = migration.destination if migration is not None else None
        # Where the port is, or will be, it counts as present.
        places = dict.fromkeys(self._hosts_of_copies(port), port.host)
        places |= {host: host for host in (port.host, name_of(coming)) if host}
        message = networks.port_to_message(port, vm.number)
        return {
            host: pb.CaptureRequest(port=message, vm=vm.name, host=at, by=host)
            for host, at in places.items()
        }

    def _hosts_of_copies(self, port: Port) -> Iterator[str]:
        """Yield the hosts of the ports whose frames mirrors copy to ``port``."""
        config = self.switch.configuration.config
        for mirror in config.mirrors.values() if port.host else ():
            match mirror.to:
                case ToPort(name):
                    reached = name == port.name
                case ToVlan(vlan):
                    reached = tagging_of(config.port_groups[port.group], config).carries(vlan)
                case ToTunnel():
                    reached = mirror.to.address in port.addresses
            for source in mirror.sources if reached else ():
                with contextlib.suppress(NotFound):  # its VM was deleted
                    _, found = self.switch.ports.find(source)
                    if found.host:
                        yield found.host
