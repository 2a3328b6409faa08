"""Services of the datacenter file."""

from __future__ import annotations

from cluster.api.connection import Connection
from cluster.api.operations.rows import Row
from cluster.rpc.v1 import services_pb2 as pb
from cluster.rpc.v1.services_pb2_grpc import ServicesStub
from fusion.availability.services.error_budget import error_budget
from fusion.base.names import suggestion
from fusion.errors import NotFound, Refused


async def list_services(connection: Connection, only: str = "") -> list[Row]:
    """Return the services. With a name in ``only``, return that one."""
    stub = ServicesStub(connection.channel)
    answer = await connection.call(stub.ListServices, pb.ListServicesRequest(only=only))
    return [service_row(each, answer.now_s) for each in answer.services]


async def find_service(connection: Connection, service: str) -> Row:
    """Return a service. Raises ``NotFound``."""
    for row in await list_services(connection, service):
        if row["name"] == service:
            return row
    names = [row["name"] for row in await list_services(connection)]
    hint = suggestion(service, names, "see 'fusion service list'")
    raise NotFound(f"service {service!r} not found; {hint}")


async def find_leader(connection: Connection, service: str) -> Row:
    """Return the only leader of ``service``. Raises ``NotFound`` and ``Refused``."""
    row = await find_service(connection, service)
    leaders: list[Row] = row["leaders"]
    if row["state"] == "unknown":
        raise Refused(
            f"the leader of {service} is unknown because the service isn't being measured right now"
        )
    if len(leaders) != 1:
        raise Refused(
            f"{service} has {len(leaders) or 'no'} groups with a leader; specify the target"
        )
    return leaders[0]


def service_row(service: pb.Service, now_s: float) -> Row:
    leaders = [{"group": it.group, "vm": it.vm, "host": it.host or None} for it in service.leaders]
    return {
        "name": service.name,
        "state": state_of(service),
        "since_s": service.since_s,
        "reason": service.reason or None,
        "silent_vms": [{"vm": each.vm, "host": each.host or None} for each in service.silent],
        "cut_off_vms": [{"vm": each.vm, "host": each.host or None} for each in service.cut_off],
        "answered_share": None if state_of(service) == "unknown" else service.answered_share,
        "lost_s": service.lost_s,
        "objective": service.objective,
        "unmeasured_s": service.unmeasured_s,
        "leader": leaders[0]["vm"] if len(leaders) == 1 else None,
        "leaders": leaders,
        **error_budget(service.objective, service.lost_s, now_s),
    }


def state_of(service: pb.Service) -> str:
    name = pb.ServiceState.Name(service.state).removeprefix("SERVICE_STATE_")
    return name.lower().replace("_", " ")
