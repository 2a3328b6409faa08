"""Subnets: list, details, creation, changes and deletion."""

from __future__ import annotations

from ipaddress import IPv4Network

from google.protobuf.field_mask_pb2 import FieldMask

from cluster.frontends.accounts.rights import Right
from cluster.frontends.http.errors import invalid, not_found
from cluster.frontends.identities import Urns
from cluster.frontends.rest.annotations import (
    annotate,
    annotation_of,
    annotations_below,
    described,
    forget,
)
from cluster.frontends.rest.call import Call, Json
from cluster.frontends.rest.joint_tasks import joint
from cluster.frontends.rest.labels import name_label
from cluster.frontends.rest.names import with_free_name
from cluster.frontends.rest.network_queries import read_network
from cluster.frontends.rest.routing import SITE, Routes
from cluster.rpc.v1 import network_pb2
from cluster.rpc.v1.network_pb2_grpc import NetworksStub

routes = Routes()

SUBNET = f"{SITE}/subnets/{{subnet}}"


def _view(urns: Urns, subnet: network_pb2.Subnet) -> Json:
    network = IPv4Network(subnet.network)
    return {
        **urns.both("subnets", subnet.name),
        "name": subnet.name,
        "description": "",
        "vlanId": subnet.vlan,
        "netAddr": str(network.network_address),
        "netMask": network.prefixlen,
        "gateway": subnet.gateway,
        "reserveIps": [*subnet.reserved],
        "availableAddrNum": subnet.free_addresses,
    }


@routes.get(f"{SITE}/subnets")
async def list_subnets(call: Call) -> Json:
    found = [*(await read_network(call, "subnets")).subnets]
    if call.query.integer("type"):
        found = []  # those of security groups, which the emulator does not have
    texts = await annotations_below(call, "subnets")
    return call.page(
        "subnets", found, lambda one: described(_view(call.urns, one), texts.get(one.name))
    )


@routes.get(SUBNET)
async def get_subnet(call: Call) -> Json:
    subnet = await _present(call)
    return described(_view(call.urns, subnet), await annotation_of(call, "subnets", subnet.name))


async def _present(call: Call) -> network_pb2.Subnet:
    for subnet in (await read_network(call, "subnets", only=call.path["subnet"])).subnets:
        return subnet
    raise not_found(f"subnet {call.path['subnet']!r} not found")


@routes.post(f"{SITE}/subnets", Right.MANAGE_NETWORKS)
async def create_subnet(call: Call) -> Json:
    shown, subnet = call.body.name(), network_pb2.Subnet()
    if shown is None:
        raise invalid("name: the subnet needs a name")
    if not {"vlan", "network"} <= set(_change(call, subnet)):
        raise invalid("specify vlanId, netAddr and netMask")
    present = {one.name for one in (await read_network(call, "subnets")).subnets}

    async def order(name: str) -> network_pb2.Subnet:
        subnet.name = name
        request = network_pb2.PutSubnetRequest(subnet=subnet)
        return await call.ask(call.stub(NetworksStub).PutSubnet, request)

    async def is_taken(name: str) -> bool:
        return name in present

    made = await with_free_name(call, shown, order, is_taken)
    texts = {"description": call.body.text("description") or ""} | name_label(shown, made.name)
    await annotate(call, ("subnets", made.name), texts)
    return call.urns.both("subnets", made.name)


@routes.put(SUBNET, Right.MANAGE_NETWORKS)
async def modify_subnet(call: Call) -> Json:
    subnet, body = await _present(call), call.body
    paths = _change(call, subnet)
    if paths:
        request = network_pb2.PutSubnetRequest(
            subnet=subnet, replace=True, mask=FieldMask(paths=paths)
        )
        await call.ask(call.stub(NetworksStub).PutSubnet, request)
    texts = await annotation_of(call, "subnets", subnet.name)
    if "description" in body:
        texts["description"] = body.text("description") or ""
    if (shown := body.name()) is not None:
        texts |= name_label(shown, subnet.name)
    await annotate(call, ("subnets", subnet.name), texts)
    return joint(call, "subnet.modify", ("subnets", subnet.name))


@routes.delete(SUBNET, Right.MANAGE_NETWORKS)
async def delete_subnet(call: Call) -> Json:
    request = network_pb2.RemoveSubnetRequest(name=(await _present(call)).name)
    await call.ask(call.stub(NetworksStub).RemoveSubnet, request)
    await forget(call, "subnets", request.name)
    return joint(call, "subnet.delete", ("subnets", request.name))


def _change(call: Call, subnet: network_pb2.Subnet) -> list[str]:
    """Write the settings in the body into ``subnet``. Returns the fields that changed."""
    body, before = call.body, network_pb2.Subnet()
    before.CopyFrom(subnet)
    if (vlan := body.integer("vlanId")) is not None:
        if not 0 < vlan < 4095:
            raise invalid("vlanId: expected a number from 1 to 4094")
        subnet.vlan = vlan
    address, mask = body.text("netAddr"), body.integer("netMask")
    if address is not None or mask is not None:
        old_address, _, old_mask = subnet.network.partition("/")
        written = f"{address or old_address}/{old_mask if mask is None else mask}"
        try:
            subnet.network = str(IPv4Network(written, strict=False))
        except ValueError:
            raise invalid(f"netAddr, netMask: {written} is not an IPv4 network") from None
    if "gateway" in body:
        subnet.gateway = body.text("gateway") or "none"
    if "reserveIps" in body:
        del subnet.reserved[:]
        subnet.reserved.extend(body.texts("reserveIps"))
    fields = ("vlan", "network", "gateway", "reserved")
    return [field for field in fields if getattr(subnet, field) != getattr(before, field)]
