"""Questions to the VRM about datastores, and the devices of arrays."""

from __future__ import annotations

from collections.abc import Collection, Sequence

from cluster.frontends.http.errors import not_found
from cluster.frontends.rest.call import Call
from cluster.frontends.rest.views.storage_devices import Unit, units_of
from cluster.frontends.rest.views.storage_types import StorageTypes
from cluster.rpc.v1 import vrm_pb2
from cluster.rpc.v1.datastores_pb2 import ArrayLayout, ListLayoutsQuery
from cluster.rpc.v1.datastores_pb2_grpc import DatastoresStub
from fusion.storage.pool_spec import PoolKind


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


async def storage_types(call: Call) -> StorageTypes:
    """Return the types of all arrays, which never change."""
    if call.context.storage_types is None:
        answer = await call.ask(call.stub(DatastoresStub).ListLayouts, ListLayoutsQuery())
        call.context.storage_types = StorageTypes(frozenset(answer.pools))
    return call.context.storage_types


def _is_shared(store: vrm_pb2.Datastore) -> bool:
    """Return whether all hosts are connected to a datastore, unlike to a local one."""
    return store.kind != PoolKind.LOCAL


def is_reached(store: vrm_pb2.Datastore, hosts: Collection[str]) -> bool:
    """Return whether a datastore is connected to any of ``hosts``."""
    return _is_shared(store) or any(host in hosts for host in store.hosts)


def reaching(
    hosts: Sequence[vrm_pb2.Host], stores: Sequence[vrm_pb2.Datastore]
) -> list[vrm_pb2.Host]:
    """Return the ``hosts`` that are connected to any of ``stores``."""
    if any(map(_is_shared, stores)):
        return list(hosts)
    owners = {host for store in stores for host in store.hosts}
    return [host for host in hosts if host.spec.name in owners]


async def hosts_in(call: Call, kind: str, name: str) -> set[str]:
    """Return the hosts of a scope whose ``kind`` is ``clusters`` or ``hosts``."""
    if kind == "clusters":
        query = vrm_pb2.ListHostsQuery(cluster=name)
    else:
        query = vrm_pb2.ListHostsQuery(names=[name])
    return {host.spec.name for host in (await call.ask(call.vrm.ListHosts, query)).hosts}


async def all_units(call: Call) -> list[Unit]:
    return [unit for array in await layouts(call) for unit in units_of(array)]


async def find_unit(call: Call, urn: str) -> Unit:
    identity = call.urns.identity(urn, "storageunits")
    for unit in await all_units(call):
        if unit.identity == identity:
            return unit
    raise not_found(f"storage unit '{identity}' not found")
