"""Distributed switches, their ports, and security groups."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from google.protobuf.field_mask_pb2 import FieldMask

from cluster.frontends.accounts.rights import Right
from cluster.frontends.http.errors import invalid, unsupported
from cluster.frontends.rest.call import Call, Json
from cluster.frontends.rest.fields import Fields
from cluster.frontends.rest.joint_tasks import joint
from cluster.frontends.rest.labels import labels_of
from cluster.frontends.rest.network_queries import find_switch, is_switched, read_network
from cluster.frontends.rest.routing import SITE, Routes
from cluster.frontends.rest.views.networks import (
    security_group_view,
    subnet_vlans,
    switch_view,
    vlan_of,
    vsp_view,
)
from cluster.frontends.rest.vm_lists import all_vms
from cluster.rpc.v1 import network_pb2, vrm_pb2
from cluster.rpc.v1.network_pb2_grpc import NetworksStub
from fusion.networks.switching.port_state import PortState
from fusion.networks.switching.vlans import HIGHEST, Vlans, parse_vlans
from fusion.vms.states import vm_id

routes = Routes()

SWITCH = f"{SITE}/dvswitchs/{{switch}}"

_PARTS = "port_groups", "uplinks"


@routes.get(f"{SITE}/dvswitchs")
async def list_switches(call: Call) -> Json:
    """Return the switches, those of one host or cluster if ``location`` is its URN.

    The one of a datacenter without ``networks`` has no uplinks, and spans all hosts.
    """
    network = await read_network(call, "switches", *_PARTS)
    found = [*network.switches]
    name, location = call.query.text("name"), call.query.text("location")
    if name is not None:
        found = [one for one in found if name.lower() in one.name.lower()]
    if location is not None and (place := call.urns.parts(location)) and network.uplinks:
        hosts = await _hosts_at(call, place)
        used = {uplink.switch for uplink in network.uplinks if uplink.host in hosts}
        found = [one for one in found if one.name in used]
    return call.page("dvSwitchs", found, lambda one: switch_view(call.urns, one, network))


async def _hosts_at(call: Call, place: tuple[str, ...]) -> set[str]:
    kind, name = place[0], place[-1]
    if kind == "hosts":
        return {name}
    query = vrm_pb2.ListHostsQuery(cluster=name)
    return {host.spec.name for host in (await call.ask(call.vrm.ListHosts, query)).hosts}


@routes.get(SWITCH)
async def get_switch(call: Call) -> Json:
    network = await find_switch(call, *_PARTS)
    (switch,) = (one for one in network.switches if one.name == call.path["switch"])
    return switch_view(call.urns, switch, network)


@routes.post(f"{SWITCH}/action/addvlanpool", Right.MANAGE_NETWORKS)
async def add_vlans(call: Call) -> Json:
    return await _change_vlans(call, added=True)


@routes.post(f"{SWITCH}/action/delvlanpool", Right.MANAGE_NETWORKS)
async def remove_vlans(call: Call) -> Json:
    return await _change_vlans(call, added=False)


async def _change_vlans(call: Call, *, added: bool) -> Json:
    """Add the VLANs in the body to the pool of a switch, or remove them."""
    name = call.path["switch"]
    (switch,) = (one for one in (await find_switch(call)).switches if one.name == name)
    given: set[int] = set()
    for one in call.body.objects("vlanPoolSet"):
        start, end = one.integer("startVlanId"), one.integer("endVlanId")
        if start is None or end is None or not 0 < start <= end <= HIGHEST:
            raise invalid(f"vlanPoolSet: needs startVlanId and endVlanId from 1 to {HIGHEST}")
        given |= set(range(start, end + 1))
    present = set(parse_vlans(switch.vlans)) if switch.vlans else set()
    switch.vlans = str(_vlans(present | given if added else present - given))
    request = network_pb2.PutSwitchRequest(
        switch=switch, replace=True, mask=FieldMask(paths=["vlans"])
    )
    await call.ask(call.stub(NetworksStub).PutSwitch, request)
    return joint(call, "switch.modify", ("dvswitchs", name))


def _vlans(numbers: set[int]) -> Vlans:
    """Return a set of VLANs as ranges."""
    ranges: list[range] = []
    for vlan in sorted(numbers):
        if ranges and ranges[-1].stop == vlan:
            ranges[-1] = range(ranges[-1].start, vlan + 1)
        else:
            ranges.append(range(vlan, vlan + 1))
    return Vlans(tuple(ranges))


# Ports


@routes.get(f"{SITE}/vsps")
async def list_ports(call: Call) -> Json:
    return await _ports(call, [])


@routes.query(f"{SITE}/vsps")
async def find_ports(call: Call) -> Json:
    """Return the ports with one of the tags in the body, or all if it has none."""
    return await _ports(call, call.body_objects if call.json else [])


@routes.get(f"{SITE}/vsps/getVspsCount")
async def count_ports(call: Call) -> Json:
    vlan = call.query.integer("vlanId")
    found = (await _ports(call, [], paged=False))["vsps"]
    return {"vspTotalNum": sum(vlan is None or port["vlanId"] == vlan for port in found)}


async def _ports(call: Call, tags: list[Fields], *, paged: bool = True) -> Json:
    if not await is_switched(call):
        return {"total": 0, "vsps": []}
    network = await read_network(call, "port_groups", "subnets")
    groups = {group.name: group for group in network.port_groups}
    vlans = subnet_vlans(network.subnets)
    vms = await all_vms(call)
    rows = [row for row in vms.all_ports if row.port.group in groups]

    def vm_of(row: network_pb2.PortStatus) -> vrm_pb2.Vm:
        return vms.vms[row.port.vm_number].message

    def name_of(row: network_pb2.PortStatus) -> str:
        return vms.names[vm_of(row).id]

    scope, vm, mac = (call.query.text(name) for name in ("scope", "vmName", "mac"))
    if scope is not None and (place := call.urns.parts(scope)):
        rows = [row for row in rows if place[-1] in (row.switch, row.port.group)[len(place) > 2 :]]
    if vm is not None:
        rows = [row for row in rows if vm.lower() in name_of(row).lower()]
    if mac is not None:
        rows = [row for row in rows if mac.lower() in row.port.mac.lower()]
    rows = await _by_mirrors(call, rows)
    wanted = {value for tag in tags if (value := tag.text("tagValue"))}
    if wanted:
        given = _given_identities(vms.messages)
        rows = [
            row
            for row in rows
            if given.get((row.port.vm_number, row.port.vnic), row.port.name) in wanted
        ]

    # With a limit of 0, clients send any offset.
    page = call.page_of(rows) if paged and call.query.integer("limit") != 0 else rows
    states = await _states(call, page)

    def view(row: network_pb2.PortStatus) -> Json:
        group = groups[row.port.group]
        shown = {"vmName": name_of(row), "hostName": vm_of(row).host}
        state = states.get(row.port.name, PortState.VM_OFF)
        return vsp_view(call.urns, row, group, vlan_of(group, vlans), state) | shown

    return {"total": len(rows), "vsps": [view(row) for row in page]}


async def _states(call: Call, rows: Sequence[network_pb2.PortStatus]) -> dict[str, PortState]:
    """Return the states of these ports by name."""
    if not rows:
        return {}
    request = network_pb2.ListPortsRequest(only=[row.port.name for row in rows])
    listed = await call.ask(call.stub(NetworksStub).ListPorts, request)
    return {each.port.name: PortState(each.state) for each in listed.ports}


async def _by_mirrors(
    call: Call, rows: list[network_pb2.PortStatus]
) -> list[network_pb2.PortStatus]:
    """Leave out the destinations of mirrors (``mirrorPortType`` 0), or their sources (1)."""
    kind = call.query.integer("mirrorPortType")
    if kind is None:
        return rows
    if kind not in (0, 1):
        raise invalid("mirrorPortType: expected 0 (no destinations) or 1 (no sources)")
    mirrors = (await read_network(call, "mirrors")).mirrors
    others = {port for one in mirrors for port in (one.sources if kind else [one.to_port])}
    return [row for row in rows if row.port.name not in others]


def _given_identities(vms: Iterable[vrm_pb2.Vm]) -> dict[tuple[int, int], str]:
    """Return the ``portId`` that clients gave network cards, by VM and card."""
    found = {}
    for vm in vms:
        for name, value in labels_of(vm.spec).items():
            kind, _, rest = name.partition(".")
            if kind == "nics" and rest.endswith(".portId"):
                found[int(vm.id[2:]), int(rest.partition(".")[0])] = value
    return found


@routes.post(f"{SWITCH}/vsps", Right.MANAGE_NETWORKS)
@routes.delete(f"{SWITCH}/vsps/{{vsp}}", Right.MANAGE_NETWORKS)
async def refuse_ports(call: Call) -> Json:
    raise unsupported("the emulator creates and deletes ports along with VM NICs; use virtualNics")


# Security groups


@routes.get(f"{SITE}/securitygroups")
async def list_security_groups(call: Call) -> Json:
    found = [*(await read_network(call, "security_groups")).security_groups]
    name = call.query.text("name")
    if name is not None:
        found = [one for one in found if name.lower() in one.name.lower()]
    members: dict[str, dict[str, str]] = {one.name: {} for one in found}
    if found:
        vms = await all_vms(call)
        for status in vms.all_ports:
            vm = vm_id(status.port.vm_number)
            for group in status.port.security_groups:
                if group in members:
                    members[group][vm] = vms.names[vm]
    return call.page(
        "securityGroups", found, lambda one: security_group_view(call.urns, one, members[one.name])
    )
