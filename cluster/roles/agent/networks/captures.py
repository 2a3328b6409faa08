"""Captures of the frames at ports of these hosts."""

from __future__ import annotations

from collections import deque
from collections.abc import AsyncIterator, Iterator
from typing import Any, NamedTuple

import numpy as np

from cluster.roles.agent.host.schedule import Signal
from cluster.roles.agent.networks.exchanges import Exchange
from cluster.roles.agent.networks.parts import NetworkContext, NetworkPart
from cluster.rpc import networks
from cluster.rpc.v1 import capture_pb2 as pb
from cluster.rpc.v1 import capture_pb2_grpc
from fusion.arrays import Bools, Ints
from fusion.fleet.view import STATES, FleetView
from fusion.networks.gateway import connect_gateway
from fusion.networks.switching.capturing import Message, PortCapture
from fusion.networks.switching.config import Direction, NetworkConfig
from fusion.networks.switching.network import Network
from fusion.networks.switching.pcapng import Captured
from fusion.networks.switching.ports import Port
from fusion.vms.states import VmState

#: Requests of one capture that wait for their caller; the frames of others are missing.
MOST_WAITING = 4096
#: Size from which on a message is sent.
_MESSAGE_BYTES = 1 << 18


#: By code of state: true if the guest has booted, and uses its addresses.
_IS_UP: Bools = np.array(
    [
        state in (VmState.RUNNING, VmState.PAUSING, VmState.PAUSED, VmState.RESUMING)
        for state in STATES
    ]
)


class _Announced(NamedTuple):
    """Announcement of the addresses of ``port``."""

    port: Port
    now_s: float


class Captures(NetworkPart, capture_pb2_grpc.CapturesServicer):
    """Captures that operators have started. ``active`` is false while there is none."""

    def __init__(self, context: NetworkContext) -> None:
        self._context = context
        self._captures: dict[_Capture, None] = {}
        self.active = False
        self._up: Ints = np.zeros(0, np.int64)  # VMs that have announced their addresses
        if context.switches.enabled:
            context.services.serve(self)

    def note(self, exchange: Exchange) -> None:
        """Capture a request and its answer, or a request without one. Call it while ``active``.

        If both ports are on these hosts, there is a call for each. Answers come in the order of
        their instants.
        """
        for capture in self._captures:
            capture.note(exchange)

    def _announce(self, view: FleetView) -> None:
        """Capture the announcements of VMs that have booted or arrived since the last view."""
        up = view.vms.number[_IS_UP[view.vms.state]]
        arrived = up[~np.isin(up, self._up)].tolist()
        self._up = up
        for port in (port for vm in arrived for port in self._context.switches.ports(vm)):
            for capture in self._captures:
                capture.note_announcement(port, self._context.clock.now())

    async def Capture(
        self, request: pb.CaptureRequest, context: Any
    ) -> AsyncIterator[pb.CapturedFrames]:
        capture = _Capture(self._context, request)
        if not self.active:
            view = self._context.host_group.current_view()
            self._up = view.vms.number[_IS_UP[view.vms.state]]
            self._context.host_group.viewed.follow(self._announce)
        self._captures[capture] = None
        self.active = True
        context.add_done_callback(lambda _: self._end(capture))  # also if the caller dies
        await context.send_initial_metadata(())  # from now on, nothing is missing
        while True:
            await capture.any.wait()
            for message in capture.messages():
                yield message

    def _end(self, capture: _Capture) -> None:
        del self._captures[capture]
        if not self._captures:
            self.active = False
            self._context.host_group.viewed.unfollow(self._announce)


class _Capture:
    """Capture for one caller, until it is gone."""

    def __init__(self, context: NetworkContext, request: pb.CaptureRequest) -> None:
        self._switches = context.switches
        self._clock = context.clock
        self._port = networks.port_from_message(request.port, request.vm, request.host)
        self._host = request.by
        self._waiting: deque[Exchange | _Announced] = deque()
        self._missed = 0
        self.any = Signal()
        self._config: NetworkConfig | None = None
        self._capture: PortCapture | None = None
        self._sources: frozenset[str] = frozenset()  # of mirrors

    def note(self, exchange: Exchange) -> None:
        """Add an exchange if it can have frames at the port."""
        self._update()
        at = exchange.sender if exchange.at_sender else exchange.receiver
        if at.host == self._host and (at.name == self._port.name or at.name in self._sources):
            self._add(exchange)

    def note_announcement(self, port: Port, now_s: float) -> None:
        """Add the announcement of the addresses of ``port``."""
        if port.host == self._host:
            self._add(_Announced(port, now_s))

    def _add(self, one: Exchange | _Announced) -> None:
        """Let something wait for the caller, unless too much waits already."""
        if len(self._waiting) < MOST_WAITING:
            self._waiting.append(one)
        else:
            self._missed += 1
        self.any.set()

    def messages(self) -> Iterator[pb.CapturedFrames]:
        """Yield the messages for the caller until nothing waits."""
        frames: list[Captured] = []
        size = 0
        for one in self._frames():
            frames.append(one)
            size += len(one.frame)
            if size >= _MESSAGE_BYTES:
                yield self._message(frames)
                frames, size = [], 0
        if frames or self._missed:
            yield self._message(frames)

    def _message(self, frames: list[Captured]) -> pb.CapturedFrames:
        missed, self._missed = self._missed, 0
        return pb.CapturedFrames(
            frames=[
                pb.CapturedFrames.Frame(
                    at_s=one.now_s + self._clock.skipped_s,
                    content=one.frame,
                    sent=one.direction is Direction.OUT,
                )
                for one in sorted(frames, key=lambda one: one.now_s)
            ],
            missed=missed,
        )

    def _frames(self) -> Iterator[Captured]:
        """Yield the frames of all that waits, also of what is added meanwhile."""
        while self._waiting:
            one = self._waiting.popleft()
            self._update()
            if self._capture is None:
                continue
            if isinstance(one, _Announced):
                yield from self._capture.announcement(one.port, one.now_s)
            else:
                request = Message(one.sender, one.receiver, one.request_bytes, one.sent_s)
                answer = Message(one.receiver, one.sender, one.response_bytes, one.answered_s)
                at = one.sender if one.at_sender else one.receiver
                yield from self._capture.exchange(request, answer, one.port, at.name)

    def _update(self) -> None:
        """Continue with the present configuration of the switches."""
        config = self._switches.config
        if config is self._config:
            return
        self._config = config
        network = Network(config)
        connect_gateway(network)
        if self._capture is None:
            self._capture = PortCapture(network, self._port, self._host)
        else:
            self._capture.continue_in(network)
        mirrors = config.mirrors.values()
        self._sources = frozenset(source for mirror in mirrors for source in mirror.sources)
