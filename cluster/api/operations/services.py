"""Services of the datacenter file."""

from __future__ import annotations

from cluster.api.operations.rows import Row
from cluster.rpc.v1 import services_pb2 as pb


def service_row(service: pb.Service) -> Row:
    return {
        "name": service.name,
        "state": state_of(service),
        "since_s": service.since_s,
        "reason": service.reason or None,
        "silent_vms": [{"vm": each.vm, "host": each.host or None} for each in service.silent],
        "answered_share": None if state_of(service) == "unknown" else service.answered_share,
        "lost_s": service.lost_s,
        "objective": service.objective,
    }


def state_of(service: pb.Service) -> str:
    name = pb.ServiceState.Name(service.state).removeprefix("SERVICE_STATE_")
    return name.lower().replace("_", " ")
