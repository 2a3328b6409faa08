"""Questions to the VRM about datastores, and the devices of arrays."""

from __future__ import annotations

from collections.abc import Sequence

from cluster.frontends.http.errors import not_found
from cluster.frontends.rest.call import Call
from cluster.frontends.rest.views.storage_devices import Unit, units_of
from cluster.rpc.v1 import vrm_pb2
from cluster.rpc.v1.datastores_pb2 import ArrayLayout, ListLayoutsQuery
from cluster.rpc.v1.datastores_pb2_grpc import DatastoresStub


async def datastores(call: Call, *names: str) -> list[vrm_pb2.Datastore]:
    """Return the datastores with these names, by default all."""
    request = vrm_pb2.ListDatastoresQuery(names=names)
    found = list((await call.ask(call.vrm.ListDatastores, request)).datastores)
    if len(found) < len(names):
        raise not_found(f"datastore {', '.join(names)} has just been deleted")
    return found


async def layouts(call: Call) -> Sequence[ArrayLayout]:
    """Return all arrays, in the order of the datacenter file."""
    answer = await call.ask(call.stub(DatastoresStub).ListLayouts, ListLayoutsQuery())
    return list(answer.arrays)


async def all_units(call: Call) -> list[Unit]:
    return [unit for array in await layouts(call) for unit in units_of(array)]


async def find_unit(call: Call, urn: str) -> Unit:
    identity = call.urns.identity(urn, "storageunits")
    for unit in await all_units(call):
        if unit.identity == identity:
            return unit
    raise not_found(f"there is no storage unit {identity}")
