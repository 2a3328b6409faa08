"""Subnets, and distributed switches with their uplinks."""

from __future__ import annotations

from collections.abc import Iterable, Mapping

from google.protobuf.field_mask_pb2 import FieldMask

from cluster.api.connection import Connection
from cluster.api.operations import network_rows
from cluster.api.operations.arguments import Texts, any_text, count, words
from cluster.api.operations.port_groups import vlan_list
from cluster.api.operations.rows import Row
from cluster.rpc.v1 import network_pb2 as pb
from cluster.rpc.v1.network_pb2_grpc import NetworksStub


async def put_subnet(
    connection: Connection,
    name: str,
    *,
    vlan: int | None = None,
    network: str | None = None,
    gateway: str | None = None,
    reserved: Texts | None = None,
    replace: bool = False,
) -> Row:
    """Add a subnet, or ``replace`` the given settings of one."""
    subnet = pb.Subnet(
        name=name,
        vlan=0 if vlan is None else count(vlan, "--vlan"),
        network="" if network is None else any_text(network, "--network"),
        gateway="" if gateway is None else any_text(gateway, "--gateway"),
        reserved=[] if reserved is None else words(reserved, "--reserved"),
    )
    given = {"vlan": vlan, "network": network, "gateway": gateway, "reserved": reserved}
    request = pb.PutSubnetRequest(
        subnet=subnet, replace=replace, mask=_mask(given) if replace else None
    )
    found = await connection.call(NetworksStub(connection.channel).PutSubnet, request)
    return network_rows.subnet_row(found) | ({"problem": found.problem} if found.problem else {})


async def remove_subnet(connection: Connection, name: str) -> Row:
    request = pb.RemoveSubnetRequest(name=name)
    return network_rows.subnet_row(
        await connection.call(NetworksStub(connection.channel).RemoveSubnet, request)
    )


async def put_switch(
    connection: Connection,
    name: str,
    *,
    uplinks: Texts | None = None,
    vlans: int | str | Iterable[int | str] | None = None,
    bonding: str | None = None,
    replace: bool = False,
) -> Row:
    """Add a distributed switch, or ``replace`` the given settings of one."""
    switch = pb.DistributedSwitch(
        name=name,
        uplinks=[] if uplinks in (None, "all") else words(uplinks, "--uplinks"),
        vlans=vlan_list("" if vlans is None else vlans),
        bonding="" if bonding is None else any_text(bonding, "--bonding").lower(),
    )
    given = {"uplinks": uplinks, "vlans": vlans, "bonding": bonding}
    request = pb.PutSwitchRequest(
        switch=switch, replace=replace, mask=_mask(given) if replace else None
    )
    return network_rows.switch_row(
        await connection.call(NetworksStub(connection.channel).PutSwitch, request)
    )


async def remove_switch(connection: Connection, name: str) -> Row:
    request = pb.RemoveSwitchRequest(name=name)
    return network_rows.switch_row(
        await connection.call(NetworksStub(connection.channel).RemoveSwitch, request)
    )


def _mask(given: Mapping[str, object]) -> FieldMask:
    """Return the fields that have a value."""
    return FieldMask(paths=[field for field, value in given.items() if value is not None])
