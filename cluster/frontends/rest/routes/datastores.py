"""Datastores: listed, created on free devices, expanded and deleted."""

from __future__ import annotations

from collections.abc import Sequence

from cluster.frontends.accounts.rights import Right
from cluster.frontends.http.errors import invalid, refused
from cluster.frontends.rest.call import Call, Json
from cluster.frontends.rest.routes.hosts import HOST, host_of
from cluster.frontends.rest.routing import SITE, Routes
from cluster.frontends.rest.storage_queries import (
    all_units,
    datastores,
    find_unit,
    hosts_in,
    is_reached,
    reaching,
    storage_types,
)
from cluster.frontends.rest.views.storage_devices import Unit, units_view
from cluster.frontends.rest.views.volumes import datastore_view
from cluster.frontends.rest.vm_queries import ended
from cluster.rpc.v1 import vrm_pb2
from cluster.rpc.v1.datastores_pb2 import DatastoreOrder
from cluster.rpc.v1.datastores_pb2_grpc import DatastoresStub
from cluster.rpc.v1.volumes_pb2 import UsableDatastoresQuery
from cluster.rpc.v1.volumes_pb2_grpc import VolumesStub

routes = Routes()

DATASTORE = f"{SITE}/datastores/{{datastore}}"

#: Values of ``dataStoreStorageType`` that select these datastores: virtualised ones, and all.
_KINDS = (3, 4)


async def _hosts(call: Call) -> list[vrm_pb2.Host]:
    return list((await call.ask(call.vrm.ListHosts, vrm_pb2.ListHostsQuery())).hosts)


@routes.get(f"{SITE}/datastores")
@routes.get(f"{SITE}/datastores/ex")
async def list_datastores(call: Call) -> Json:
    return await _list(call, await datastores(call))


@routes.get(f"{SITE}/datastores/queryavailabledatastore")
async def list_available_datastores(call: Call) -> Json:
    """Return the datastores that admit and serve a new volume."""
    answer = await call.ask(call.stub(VolumesStub).ListUsableDatastores, UsableDatastoresQuery())
    usable = set(answer.datastores)
    found = [store for store in await datastores(call) if store.reachable and store.name in usable]
    return await _list(call, found)


@routes.get(f"{HOST}/datastores")
async def list_datastores_of_host(call: Call) -> Json:
    host = (await host_of(call)).spec.name
    found = [store for store in await datastores(call) if is_reached(store, [host])]
    return await _list(call, found, good="CONNECTED")


async def _list(call: Call, stores: Sequence[vrm_pb2.Datastore], good: str = "NORMAL") -> Json:
    """Return the datastores that the query selects; normal ones have the status ``good``.

    Filters read the fields that the client gets, so that they cannot disagree with them.
    """
    query = call.query
    views = await _views_in_scope(call, stores)
    if (name := query.text("name")) is not None:
        views = [view for view in views if name.lower() in view["name"].lower()]
    if (status := query.text("status")) is not None:
        wanted = "NORMAL" if status.upper() == good else status.upper()
        views = [view for view in views if view["status"] == wanted]
    if (accessible := query.boolean("accessible")) is not None:
        views = [view for view in views if (view["status"] == "NORMAL") == accessible]
    if query.integer("dataStoreStorageType") not in (None, *_KINDS):
        views = []
    excepted = {each.lower() for each in query.listed("exceptDatastoreType")}
    views = [view for view in views if view["storageType"].lower() not in excepted]
    if (urn := query.text("datastoreURN")) is not None:
        views = [view for view in views if view["name"] == call.urns.identity(urn, "datastores")]
    for view in views:
        if view["status"] == "NORMAL":
            view["status"] = good
    return call.page("datastores", views, dict)


async def _views_in_scope(call: Call, stores: Sequence[vrm_pb2.Datastore]) -> list[Json]:
    match call.urns.parts(call.query.text("scope") or call.urns.site):
        case ():
            return await _views(call, stores)
        case ("datastores", name):
            return await _views(call, [store for store in stores if store.name == name])
        case ("storageunits", unit):
            return [view for view in await _views(call, stores) if unit in view["suIdList"]]
        case ("hosts" | "clusters" as kind, name):
            hosts = await hosts_in(call, kind, name)
            return await _views(call, [store for store in stores if is_reached(store, hosts)])
    raise invalid("scope: expected a cluster, host or datastore URN")


@routes.get(DATASTORE)
async def get_datastore(call: Call) -> Json:
    (view,) = await _views(call, await datastores(call, call.path["datastore"]))
    return view


async def _views(call: Call, stores: Sequence[vrm_pb2.Datastore]) -> list[Json]:
    hosts = await _hosts(call)
    units = await all_units(call)
    types = await storage_types(call)
    views = []
    for store in stores:
        view = datastore_view(call.urns, types, store, reaching(hosts, [store]))
        views.append(view | units_view(call.urns, store.name, _units_of(store, units)))
    return views


def _units_of(store: vrm_pb2.Datastore, units: Sequence[Unit]) -> list[Unit]:
    order = {"": -1} | {device: place for place, device in enumerate(store.devices)}
    own = [unit for unit in units if store.name in unit.parts]
    return sorted(own, key=lambda unit: order.get(unit.device, len(order)))


@routes.query(f"{DATASTORE}/action/ifconcluster")
async def is_connected(call: Call) -> Json:
    """Return whether the datastore is in the scope of a cluster, or without one of the site."""
    (store,) = await datastores(call, call.path["datastore"])
    urn = call.body.text("clusterUrn")
    if not urn:
        return {"ifConnectFlag": True}
    hosts = await hosts_in(call, "clusters", call.urns.identity(urn, "clusters"))
    return {"ifConnectFlag": is_reached(store, hosts)}


@routes.post(f"{SITE}/datastores", Right.MANAGE_STORAGE)
async def create_datastore(call: Call) -> Json:
    """Create a datastore on a free device. All hosts reach it, whichever the client names."""
    name = call.body.name()
    if not name:
        raise invalid("name: missing; the datastore needs a name")
    if host := call.body.text("hostUrn"):
        query = vrm_pb2.ListHostsQuery(names=[call.urns.identity(host, "hosts")])
        await call.ask(call.vrm.ListHosts, query)
    unit = await _free_unit(call)
    order = DatastoreOrder(
        request_id=call.request_id(), datastore=name, array=unit.array, devices=[unit.device]
    )
    task = await call.ask(call.stub(DatastoresStub).CreateDatastore, order)
    return call.started(task, "datastores", name)


@routes.post(f"{DATASTORE}/action/expand", Right.MANAGE_STORAGE)
async def expand_datastore(call: Call) -> Json:
    """Add a free device to a datastore."""
    (store,), unit = await datastores(call, call.path["datastore"]), await _free_unit(call)
    if unit.array != store.array:
        raise invalid(
            f"storageUnitUrn: {unit.name} is on array {unit.array}, but datastore {store.name} is "
            f"on {store.array}; a datastore's devices must all be on one array"
        )
    order = DatastoreOrder(
        request_id=call.request_id(), datastore=store.name, devices=[unit.device]
    )
    return call.started(await call.ask(call.stub(DatastoresStub).ExpandDatastore, order))


async def _free_unit(call: Call) -> Unit:
    urn = call.body.text("storageUnitUrn")
    if not urn:
        raise invalid("storageUnitUrn: missing; specify the URN of a free storage unit")
    unit = await find_unit(call, urn)
    if unit.parts:
        raise refused(
            f"storage unit {unit.name} belongs to {', '.join(unit.parts)}; choose a free one"
        )
    return unit


@routes.delete(DATASTORE, Right.MANAGE_STORAGE)
@routes.delete(f"{DATASTORE}/delete", Right.MANAGE_STORAGE)
async def delete_datastore(call: Call) -> Json:
    """Delete an empty datastore. Its array has the last word on that, so the answer waits."""
    order = DatastoreOrder(request_id=call.request_id(), datastore=call.path["datastore"])
    task = await call.ask(call.stub(DatastoresStub).DeleteDatastore, order)
    return call.started(await ended(call, task))
