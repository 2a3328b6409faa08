"""Datastores, which hold volumes: partitions of arrays, pools, and local ones."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from cluster.api import values
from cluster.api.connection import Connection, only
from cluster.api.operations.rows import Row
from cluster.api.values import Size
from cluster.rpc.pools import reason_of
from cluster.rpc.v1 import vrm_pb2 as vrm
from cluster.rpc.v1.datastores_pb2 import ArrayLayout, DatastoreOrder, ListLayoutsQuery
from cluster.rpc.v1.datastores_pb2_grpc import DatastoresStub
from cluster.rpc.v1.volume_moves_pb2 import EvacuateDatastoreOrder
from cluster.rpc.v1.volume_moves_pb2_grpc import EvacuationsStub
from cluster.rpc.v1.vrm_pb2_grpc import VrmStub
from fusion.errors import InvalidInput


class Space(NamedTuple):
    """Free devices of an array, or else a capacity."""

    devices: Sequence[str]
    size_bytes: int


def space_of(devices: Sequence[str], size: Size | None) -> Space:
    """Return the space that a datastore is to get. Raises ``InvalidInput``."""
    if bool(devices) == (size is not None):
        raise InvalidInput("specify either --device (such as lun-2) or --size (such as 3TiB)")
    return Space(devices, 0 if size is None else values.size(size, "--size"))


async def create_datastore(
    connection: Connection, name: str, space: Space, array: str = ""
) -> vrm.Task:
    """Create a datastore; ``array`` is needed if several are possible."""
    order = DatastoreOrder(
        request_id=connection.request_id(), datastore=name, array=array, **space._asdict()
    )
    return await connection.call(DatastoresStub(connection.channel).CreateDatastore, order)


async def expand_datastore(connection: Connection, name: str, space: Space) -> vrm.Task:
    """Enlarge a datastore by devices, or to a capacity."""
    order = DatastoreOrder(request_id=connection.request_id(), datastore=name, **space._asdict())
    return await connection.call(DatastoresStub(connection.channel).ExpandDatastore, order)


async def evacuate_datastore(connection: Connection, name: str, to: Sequence[str] = ()) -> vrm.Task:
    """Admit no new volumes to a datastore, and move all others ``to`` these or any datastores."""
    order = EvacuateDatastoreOrder(request_id=connection.request_id(), datastore=name, to=to)
    return await connection.call(EvacuationsStub(connection.channel).EvacuateDatastore, order)


async def reopen_datastore(connection: Connection, name: str) -> vrm.Task:
    """Let a datastore admit new volumes again."""
    order = DatastoreOrder(request_id=connection.request_id(), datastore=name)
    return await connection.call(DatastoresStub(connection.channel).ReopenDatastore, order)


async def delete_datastore(connection: Connection, name: str) -> vrm.Task:
    """Delete an empty datastore."""
    order = DatastoreOrder(request_id=connection.request_id(), datastore=name)
    return await connection.call(DatastoresStub(connection.channel).DeleteDatastore, order)


async def list_datastores(connection: Connection) -> list[Row]:
    """Return the datastores of all arrays."""
    stub = VrmStub(connection.channel)
    answer = await connection.call(stub.ListDatastores, vrm.ListDatastoresQuery())
    return [datastore_row(each) for each in answer.datastores]


async def find_datastore(connection: Connection, name: str) -> Row:
    """Return a datastore, for which only its own array is asked. Raises ``NotFound``."""
    stub = VrmStub(connection.channel)
    answer = await connection.call(stub.ListDatastores, vrm.ListDatastoresQuery(names=[name]))
    return datastore_row(only(answer.datastores, "datastore", name))


async def list_devices(connection: Connection) -> list[Row]:
    """Return the devices of all arrays, free or with their datastores."""
    stub = DatastoresStub(connection.channel)
    answer = await connection.call(stub.ListLayouts, ListLayoutsQuery())
    return [row for array in answer.arrays for row in _device_rows(array)]


def _device_rows(array: ArrayLayout) -> list[Row]:
    users = {device: each.name for each in array.datastores for device in each.devices}
    return [
        {
            "name": each.name,
            "array": array.array,
            "size_bytes": each.size_bytes,
            "datastore": users.get(each.name),
        }
        for each in array.devices
    ]


def datastore_row(datastore: vrm.Datastore) -> Row:
    """Return a datastore as ``--json`` prints it, with the last figures that its array reported."""
    pool = datastore.pool
    return {
        "name": datastore.name,
        "array": datastore.array,
        "reachable": datastore.reachable,
        "capacity_bytes": datastore.capacity_bytes,
        "allocated_bytes": datastore.allocated_bytes,
        "provisioned_bytes": datastore.provisioned_bytes,
        "volumes": datastore.volumes,
        "swap_bytes": datastore.swap_bytes,
        "devices": list(datastore.devices),
        "expansions": datastore.expansions,
        "admits_volumes": not datastore.closed,
        "kind": datastore.kind or "array",
        "hosts": list(datastore.hosts),
        "condition": (pool.condition or "healthy") if datastore.reachable else None,
        "missing_hosts": list(pool.missing),
        "reason": reason_of(pool) or None,
        "witness": pool.witness or None,
        "rebuild": pool.rebuild or None,
        "rebuild_progress": pool.rebuild_progress if pool.rebuild else None,
    }
