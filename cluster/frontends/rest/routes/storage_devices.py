"""Storage resources and units, which are arrays and their devices."""

from __future__ import annotations

from cluster.frontends.accounts.rights import Right
from cluster.frontends.http.errors import HttpError, not_found, unsupported
from cluster.frontends.rest.call import Call, Json
from cluster.frontends.rest.joint_tasks import joint
from cluster.frontends.rest.routes.hosts import hosts_in_scope, page_of_hosts
from cluster.frontends.rest.routing import SITE, Routes
from cluster.frontends.rest.storage_queries import (
    all_units,
    datastores,
    layouts,
    reaching,
    storage_types,
)
from cluster.frontends.rest.views.storage_devices import resource_view, unit_view

routes = Routes()

RESOURCES, UNITS = f"{SITE}/storageresources", f"{SITE}/storageunits"

#: Code by which clients see that they need not add a storage resource.
EXISTS = "10410021"

#: Values of ``useState`` by whether a unit has a datastore; others select all.
_IN_USE = {"used": True, "true": True, "unused": False, "false": False, "free": False}


def _selected(call: Call, views: list[Json]) -> list[Json]:
    """Return the ``views`` that the query selects by name and type."""
    name, kind = call.query.text("name"), call.query.text("type")
    if name is not None:
        views = [view for view in views if name.lower() in view["name"].lower()]
    if kind is not None:
        views = [view for view in views if kind.lower() == view["storageType"].lower()]
    return views


@routes.get(RESOURCES)
@routes.get(f"{RESOURCES}/queryallstorageresource")
async def list_resources(call: Call) -> Json:
    arrays, stores = await layouts(call), await datastores(call)
    types = await storage_types(call)
    views = [resource_view(call.urns, types, *each, stores) for each in enumerate(arrays, 1)]
    return call.page("storeResInfoList", _selected(call, views), dict)


@routes.post(RESOURCES, Right.MANAGE_STORAGE)
async def add_resource(call: Call) -> Json:
    name = call.body.text("name")
    if any(array.array == name for array in await layouts(call)):
        raise HttpError(409, EXISTS, f"storage resource {name} already exists")
    raise unsupported(
        "the emulator does not support arrays other than those in its datacenter file"
    )


@routes.get(f"{RESOURCES}/{{resource}}/querystorageresourcehosts")
async def list_hosts_of_resource(call: Call) -> Json | bytes:
    """Return the hosts that reach a datastore of the resource; all if it has none."""
    number = call.path["resource"]
    arrays = {str(place): each.array for place, each in enumerate(await layouts(call), 1)}
    if number not in arrays:
        raise not_found(f"storage resource {number} not found")
    stores = [store for store in await datastores(call) if store.array == arrays[number]]
    hosts = await hosts_in_scope(call)
    return await page_of_hosts(call, reaching(hosts, stores) if stores else hosts)


@routes.get(UNITS)
@routes.get(f"{UNITS}/queryallstorageunit")
async def list_units(call: Call) -> Json:
    units, stores = await all_units(call), await datastores(call)
    if (used := _IN_USE.get((call.query.text("useState") or "").lower())) is not None:
        units = [unit for unit in units if bool(unit.parts) == used]
    types = await storage_types(call)
    views = [unit_view(call.urns, types, unit, stores) for unit in units]
    return call.page("suList", _selected(call, views), dict)


@routes.post(f"{UNITS}/action/refresh", Right.MANAGE_STORAGE)
async def refresh_units(call: Call) -> Json:
    """Search for new storage, which never is there."""
    return joint(call, "storage.refresh", ("storageunits", ""))
