"""Events of the VRM."""

from __future__ import annotations

from cluster.api.operations.rows import Row
from cluster.rpc.v1 import vrm_pb2 as vrm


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
