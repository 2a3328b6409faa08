"""Events of the VRM, as it writes them."""

from __future__ import annotations

from cluster.rpc.v1 import vrm_pb2 as pb
from cluster.rpc.v1.vrm_pb2_grpc import VrmStub
from cluster.telemetry.state_history.sections.section import Channel, Patch, word

#: Events that are read at first.
MOST = 500


class Events:
    """The log ``events``: instant, severity, kind, what it is about, its text, and its host."""

    def __init__(self, channel: Channel) -> None:
        self._vrm = VrmStub(channel)
        self._last = 0

    async def read(self, states: pb.States, patch: Patch) -> None:
        if states.events <= self._last:
            return
        request = pb.WatchEventsRequest(after=self._last, last=0 if self._last else MOST)
        rows = []
        async for event in self._vrm.WatchEvents(request):
            self._last = event.number
            severity = word(pb.Severity, event.severity, "SEVERITY_")
            about = event.vm_name or event.vm or event.about or event.host or event.cluster
            at_s = round(event.time_s, 3)
            rows.append([at_s, severity, event.kind, about, event.message, event.host])
        patch.logs["events"] = rows
