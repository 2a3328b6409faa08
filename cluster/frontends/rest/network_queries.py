"""Questions to the VRM about the distributed switch, which several files of routes ask."""

from __future__ import annotations

from collections.abc import Sequence

import grpc
from google.protobuf.field_mask_pb2 import FieldMask

from cluster.frontends.http.errors import not_found
from cluster.frontends.rest.call import Call
from cluster.frontends.rest.client_port_groups import (
    client_port_groups,
    drop_port_group,
    keep_port_group,
)
from cluster.rpc.v1 import network_pb2
from cluster.rpc.v1.network_pb2_grpc import NetworksStub

#: Network of a datacenter without ``networks``: all VMs reach each other. Clients need a port group
#: to create VMs.
FLAT = network_pb2.GetNetworkResponse(
    switches=[network_pb2.DistributedSwitch(name="default")],
    port_groups=[network_pb2.PortGroup(name="default", switch="default", vlans="0")],
    ports=[0],
)


async def read_network(call: Call, *parts: str, only: str = "") -> network_pb2.GetNetworkResponse:
    """Return ``parts`` of the network; entries with other names than ``only`` may be left out.

    If the datacenter has no ``networks``, it is ``FLAT`` with the port groups of clients.
    """
    request = network_pb2.GetNetworkRequest(parts=parts, only=only)
    try:
        return await call.ask(call.stub(NetworksStub).GetNetwork, request)
    except grpc.aio.AioRpcError as failure:
        if failure.code() is not grpc.StatusCode.FAILED_PRECONDITION:
            raise
    network, groups = network_pb2.GetNetworkResponse(), await client_port_groups(call)
    network.CopyFrom(FLAT)
    network.port_groups.extend(groups)
    network.ports.extend(0 for _ in groups)
    return network


async def put_port_group(
    call: Call, group: network_pb2.PortGroup, paths: Sequence[str] = ()
) -> network_pb2.PortGroup:
    """Store a new port group, or the fields ``paths`` of one that exists."""
    request = network_pb2.PutPortGroupRequest(
        port_group=group, replace=bool(paths), mask=FieldMask(paths=paths) if paths else None
    )
    if await is_switched(call) or group.name == FLAT.port_groups[0].name:
        return await call.ask(call.stub(NetworksStub).PutPortGroup, request)
    return await keep_port_group(call, group)


async def remove_port_group(call: Call, name: str) -> None:
    if not await drop_port_group(call, name):
        request = network_pb2.RemovePortGroupRequest(name=name)
        await call.ask(call.stub(NetworksStub).RemovePortGroup, request)


async def is_switched(call: Call) -> bool:
    """Return whether there is a distributed switch."""
    request = network_pb2.GetNetworkRequest(parts=["revision"])
    try:
        await call.ask(call.stub(NetworksStub).GetNetwork, request)
    except grpc.aio.AioRpcError as failure:
        if failure.code() is grpc.StatusCode.FAILED_PRECONDITION:
            return False
        raise
    return True


async def find_switch(call: Call, *parts: str, name: str = "") -> network_pb2.GetNetworkResponse:
    """Return ``parts`` of the network if it has the switch ``name``, or that in the path."""
    network = await read_network(call, "switches", *parts)
    name = name or call.path["switch"]
    if all(switch.name != name for switch in network.switches):
        raise not_found(f"switch {name!r} not found")
    return network
