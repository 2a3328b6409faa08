"""Events of the VRM."""

from __future__ import annotations

from cluster.api.connection import Connection
from cluster.api.operations.rows import Row
from cluster.rpc.v1 import vrm_pb2 as vrm
from cluster.rpc.v1.vrm_pb2_grpc import VrmStub


async def list_events(connection: Connection, *, last: int = 0, after: int = 0) -> list[Row]:
    """Return the ``last`` events (0: all) with a number above ``after``, oldest first."""
    request = vrm.WatchEventsRequest(after=after, last=last)

    async def collect(request: vrm.WatchEventsRequest, timeout: float) -> list[Row]:
        stream = VrmStub(connection.channel).WatchEvents(request, timeout=timeout)
        return [event_row(event) async for event in stream]

    return await connection.call(collect, request)


def event_row(event: vrm.Event) -> Row:
    return {
        "number": event.number,
        "time_s": event.time_s,
        "severity": event_severity(event),
        "kind": event.kind,
        "message": event.message,
        "cluster": event.cluster or None,
        "host": event.host or None,
        "vm": event.vm or None,
        "task": event.task or None,
    }


def event_severity(event: vrm.Event) -> str:
    return vrm.Severity.Name(event.severity).removeprefix("SEVERITY_").lower()
