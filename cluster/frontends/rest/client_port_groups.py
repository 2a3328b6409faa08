"""Port groups that clients make in a datacenter without a distributed switch.

They separate nothing, since all VMs there reach each other. The VRM keeps them as annotations.
"""

from __future__ import annotations

from google.protobuf import json_format

from cluster.frontends.rest.annotations import annotate, annotations_below
from cluster.frontends.rest.call import Call
from cluster.rpc.v1 import network_pb2
from fusion.errors import Refused
from fusion.networks.switching.vlans import parse_vlans

_KIND = "clientportgroups"
_SETTINGS = "settings"


async def client_port_groups(call: Call) -> list[network_pb2.PortGroup]:
    found = await annotations_below(call, _KIND)
    return [
        json_format.Parse(labels[_SETTINGS], network_pb2.PortGroup()) for labels in found.values()
    ]


async def keep_port_group(call: Call, group: network_pb2.PortGroup) -> network_pb2.PortGroup:
    """Store a port group. Raises ``FusionError`` if it cannot exist."""
    if group.subnet:
        raise Refused("subnetUrn: this datacenter has no subnets; add 'networks' to its file")
    parse_vlans(group.vlans)
    settings = json_format.MessageToJson(group, indent=None)
    await annotate(call, (_KIND, group.name), {_SETTINGS: settings})
    return group


async def drop_port_group(call: Call, name: str) -> bool:
    """Forget a port group, and return whether there was one."""
    found = name in await annotations_below(call, _KIND)
    if found:
        await annotate(call, (_KIND, name), {})
    return found
