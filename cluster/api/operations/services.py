"""Services of the datacenter file."""

from __future__ import annotations

from cluster.api.connection import Connection
from cluster.api.operations.rows import Row
from cluster.rpc.v1 import services_pb2 as pb
from cluster.rpc.v1.services_pb2_grpc import ServicesStub


async def list_services(connection: Connection) -> list[Row]:
    stub = ServicesStub(connection.channel)
    answer = await connection.call(stub.ListServices, pb.ListServicesRequest())
    return [service_row(each) for each in answer.services]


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
