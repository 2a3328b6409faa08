"""Service by which a living host shows its black box, and those of its earlier incarnations."""

from __future__ import annotations

from contextlib import suppress

from cluster.roles.agent.black_boxes.recorder import Recorder
from cluster.roles.agent.host.host_group import HostGroup, PoweredOff
from cluster.rpc.errors import unary
from cluster.rpc.v1 import black_boxes_pb2 as pb
from cluster.rpc.v1.black_boxes_pb2_grpc import BlackBoxesServicer
from cluster.runtime.black_box_files import BlackBoxFiles
from cluster.runtime.clock import Clock
from cluster.telemetry.black_boxes.journal import Source, copies_in
from fusion.errors import InvalidInput


class HostBlackBoxes(BlackBoxesServicer):
    """Black boxes of the hosts of a process that have power."""

    def __init__(
        self, host_group: HostGroup, recorder: Recorder, files: BlackBoxFiles, clock: Clock
    ) -> None:
        self._host_group = host_group
        self._recorder = recorder
        self._files = files
        self._clock = clock

    @unary
    async def ReadBlackBoxes(self, request: pb.ReadBlackBoxesRequest) -> pb.ReadBlackBoxesReply:
        hosts = dict.fromkeys(request.hosts)
        for host in hosts:
            if not self._host_group.incarnation(host):
                raise PoweredOff(host)
        present = copies_in(self._recorder.journal(self._clock.now()), hosts, Source.HOST)
        reply = pb.ReadBlackBoxesReply(copies=present)
        for host in hosts:
            for journal in self._files.former(host):
                with suppress(InvalidInput):
                    reply.copies.extend(copies_in(journal, (host,), Source.HOST))
        return reply
