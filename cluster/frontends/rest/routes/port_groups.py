"""Port groups: list, queries, creation, changes and deletion."""

from __future__ import annotations

from cluster.frontends.accounts.rights import Right
from cluster.frontends.http.errors import invalid, not_found, unsupported
from cluster.frontends.rest.annotations import Labels, described
from cluster.frontends.rest.call import Call, Json
from cluster.frontends.rest.fields import Fields
from cluster.frontends.rest.joint_tasks import joint
from cluster.frontends.rest.labels import name_label
from cluster.frontends.rest.names import with_free_name
from cluster.frontends.rest.network_queries import (
    find_switch,
    put_port_group,
    read_network,
    remove_port_group,
)
from cluster.frontends.rest.port_group_names import (
    describe_port_group,
    port_group_name,
    port_group_texts,
    texts_of_port_group,
)
from cluster.frontends.rest.routes.switches import SWITCH
from cluster.frontends.rest.routing import SITE, Routes
from cluster.frontends.rest.views.networks import MBIT, port_group_view, subnet_vlans, vlan_of
from cluster.rpc.v1 import network_pb2
from fusion.networks.switching.config import PortMode

routes = Routes()

PORT_GROUP = f"{SWITCH}/portgroups/{{group}}"

_PARTS = "port_groups", "subnets"

#: Keys of limits with the fields of ``PortShaping`` that they set.
_LIMITS = {
    f"{key}{name}": (direction, field)
    for key, direction in (("tx", "sent"), ("rx", "received"))
    for name, field in (
        ("Limit", "average_bps"),
        ("PeakLimit", "peak_bps"),
        ("BurstSize", "burst_bits"),
    )
}


@routes.get(f"{SWITCH}/portgroups")
async def list_port_groups_of_switch(call: Call) -> Json:
    network = await find_switch(call, *_PARTS)
    return await _page(call, network, switch=call.path["switch"])


@routes.get(f"{SITE}/portgroups")
async def list_port_groups(call: Call) -> Json:
    return await _page(call, await read_network(call, *_PARTS))


@routes.query(f"{SITE}/portgroups")
async def find_port_groups(call: Call) -> Json:
    """Return the port groups that the body names; this creates none."""
    return await _page(call, await read_network(call, *_PARTS), call.body)


async def _page(
    call: Call,
    network: network_pb2.GetNetworkResponse,
    wanted: Fields | None = None,
    switch: str | None = None,
) -> Json:
    """Return the page of port groups that fit the query, and the names and URNs in ``wanted``."""
    vlans, texts = subnet_vlans(network.subnets), await port_group_texts(call)
    rows = [
        (group, ports)
        for group, ports in zip(network.port_groups, network.ports, strict=True)
        if switch is None or group.switch == switch
    ]
    name, vlan = call.query.text("portGroupName"), call.query.integer("vlan")
    if name is not None:
        rows = [row for row in rows if name.lower() in port_group_name(texts, row[0].name).lower()]
    if vlan is not None:
        rows = [row for row in rows if _has_vlan(row[0], vlan, vlans)]
    if call.query.integer("vxlan") is not None:
        rows = []
    if wanted is not None:
        names = set(wanted.texts("names"))
        groups = {call.urns.identity(urn, "portgroups") for urn in wanted.texts("pgurns")}
        switches = {call.urns.identity(urn, "dvswitchs") for urn in wanted.texts("dvsurns")}
        if names:
            rows = [row for row in rows if port_group_name(texts, row[0].name) in names]
        if groups:
            rows = [row for row in rows if row[0].name in groups]
        if switches:
            rows = [row for row in rows if row[0].switch in switches]
    return call.page(
        "portGroups",
        rows,
        lambda row: described(port_group_view(call.urns, *row, vlans), texts.get(row[0].name)),
    )


def _has_vlan(group: network_pb2.PortGroup, vlan: int, vlans: dict[str, int]) -> bool:
    return group.mode != PortMode.TRUNK and vlan_of(group, vlans) == vlan


@routes.get(PORT_GROUP)
async def get_port_group(call: Call) -> Json:
    await find_switch(call)
    group, ports = await _present(call)
    subnets = await read_network(call, "subnets", only=group.subnet or group.name)
    view = port_group_view(call.urns, group, ports, subnet_vlans(subnets.subnets))
    return described(view, await texts_of_port_group(call, group.name))


@routes.post(f"{SWITCH}/portgroups", Right.MANAGE_NETWORKS)
async def create_port_group(call: Call) -> Json:
    name = call.body.name()
    if name is None:
        raise invalid("name: the port group needs a name")
    network, texts = await find_switch(call, "port_groups"), await port_group_texts(call)
    present = {group.name: group.switch for group in network.port_groups}
    switch = call.path["switch"]
    if any((port_group_name(texts, one), at) == (name, switch) for one, at in present.items()):
        raise invalid(f"name: switch {switch} already has a port group {name}")
    group = network_pb2.PortGroup(switch=switch)
    if "vlans" not in _change(call, group):
        raise invalid("specify vlanId, vlanRange or subnetUrn")

    async def order(own_name: str) -> network_pb2.PortGroup:
        group.name = own_name
        return await put_port_group(call, group)

    async def is_taken(own_name: str) -> bool:
        return own_name in present

    made = await with_free_name(call, name, order, is_taken)
    await describe_port_group(
        call, made.name, _texts(call.body) | {"userName": call.user} | name_label(name, made.name)
    )
    return call.urns.both("dvswitchs", made.switch, "portgroups", made.name) | {"name": name}


def _texts(body: Fields) -> Labels:
    return {"description": body.text("description") or ""} if "description" in body else {}


@routes.put(PORT_GROUP, Right.MANAGE_NETWORKS)
async def modify_port_group(call: Call) -> Json:
    group, ports = await _present(call)
    name, paths = call.body.name(), _change(call, group, has_ports=ports > 0)
    if paths:
        await put_port_group(call, group, paths)
    texts = (await port_group_texts(call)).get(group.name, {}) | _texts(call.body)
    if name is not None:
        texts |= name_label(name, group.name)
    await describe_port_group(call, group.name, texts)
    urns = call.urns.both("dvswitchs", group.switch, "portgroups", group.name)
    return joint(call, "portgroup.modify", ("portgroups", group.name)) | urns


@routes.delete(PORT_GROUP, Right.MANAGE_NETWORKS)
async def delete_port_group(call: Call) -> Json:
    group, _ = await _present(call)
    await remove_port_group(call, group.name)
    await describe_port_group(call, group.name, {})
    return joint(call, "portgroup.delete", ("portgroups", group.name))


async def _present(call: Call) -> tuple[network_pb2.PortGroup, int]:
    """Return the port group in the path of the request, and the number of its ports."""
    network = await read_network(call, "port_groups", only=call.path["group"])
    for group, ports in zip(network.port_groups, network.ports, strict=True):
        if (group.switch, group.name) == (call.path["switch"], call.path["group"]):
            return group, ports
    raise not_found(f"port group {call.path['group']!r} not found on switch {call.path['switch']}")


def _change(call: Call, group: network_pb2.PortGroup, *, has_ports: bool = False) -> list[str]:
    """Write the settings in the body into ``group``. Returns the fields that it names."""
    body, paths = call.body, []
    if body.integer("vxlanId"):
        raise unsupported("vxlanId: the emulator only supports VLANs")
    if (kind := body.integer("portType")) is not None:
        if kind not in (0, 1):
            raise invalid("portType: expected 0 (access) or 1 (trunk)")
        group.mode = PortMode.TRUNK if kind else PortMode.ACCESS
        paths.append("mode")
    trunk = group.mode == PortMode.TRUNK
    vlans = body.text("vlanRange") if trunk else body.integer("vlanId")
    if vlans is not None:
        group.vlans, group.subnet = str(vlans), group.subnet if has_ports else ""
        paths += ["vlans", "subnet"]
    elif subnet := body.text("subnetUrn"):
        group.vlans, group.subnet = "", call.urns.identity(subnet, "subnets")
        paths += ["vlans", "subnet"]
    for key, field in (
        ("isDhcpIsolation", "dhcp_isolation"),
        ("isIpMacBind", "ip_mac_binding"),
        ("adminStatus", "down"),
    ):
        if (on := body.boolean(key)) is not None:
            setattr(group, field, on)
            paths.append(field)
    for key, field in (
        ("arpBcstSuppress", "arp_suppression_kbps"),
        ("ipBcstSuppress", "ip_suppression_kbps"),
    ):
        if (kbps := body.integer(key)) is not None:
            setattr(group, field, _whole(key, kbps))
            paths.append(field)
    return paths + _change_limits(body, group.shaping)


def _change_limits(body: Fields, shaping: network_pb2.PortShaping) -> list[str]:
    """Write the limits, priority and weight in ``body``; 0 and null leave them as they are."""
    given = False
    for key, (direction, field) in _LIMITS.items():
        if (mbit := body.integer(key)) is not None:
            setattr(getattr(shaping, direction), field, _whole(key, mbit) * MBIT)
            given = True
    for key, field in (("priority", "priority"), ("txWeight", "weight")):
        if value := body.integer(key):
            setattr(shaping, field, _whole(key, value))
            given = True
    return ["shaping"] if given else []


def _whole(key: str, value: int) -> int:
    if not 0 <= value < 1 << 31:
        raise invalid(f"{key}: must be 0 or more")
    return value
