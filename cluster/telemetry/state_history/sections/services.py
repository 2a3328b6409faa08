"""Services of the datacenter file, with the VMs that do not answer."""

from __future__ import annotations

from typing import Any

from cluster.rpc.v1 import services_pb2 as pb
from cluster.rpc.v1 import vrm_pb2
from cluster.rpc.v1.services_pb2_grpc import ServicesStub
from cluster.telemetry.state_history.sections.section import Channel, Patch, word
from cluster.telemetry.state_history.sections.timeline import StateTimeline


class Services:
    """The table ``services``, without rows where the file names none."""

    def __init__(self, channel: Channel) -> None:
        self._services = ServicesStub(channel)
        self._states = StateTimeline("services")
        self._changes: tuple[int, int] | None = None

    async def read(self, states: vrm_pb2.States, patch: Patch) -> None:
        changes = (states.generation, states.service_changes)
        if not states.service_changes or changes == self._changes:
            return
        answer = await self._services.ListServices(pb.ListServicesRequest())
        self._changes = changes
        for service in answer.services:
            state = _state(service)
            before = self._states.state(service.name) or {}
            if state.items() <= before.items():
                continue  # only its instants differ, by the time that messages take
            since = {"since": round(service.since_s, 3)}
            self._states.put(service.name, {**state, **since}, states.now_s, patch)


def _state(service: pb.Service) -> dict[str, Any]:
    return {
        "name": service.name,
        "state": word(pb.ServiceState, service.state, "SERVICE_STATE_").replace("-", " "),
        "share": round(service.answered_share, 4),
        "reason": service.reason,
        "silent": [[each.vm, each.host] for each in service.silent],
    }
