"""The distributed switch as a whole, its ports, and the way of a packet."""

from __future__ import annotations

from contextlib import suppress

import grpc

from cluster.api import values
from cluster.api.connection import Connection
from cluster.api.operations import network_rows
from cluster.api.operations.arguments import Texts, any_text, count, words
from cluster.api.operations.rows import Row
from cluster.rpc.faults import RECENT_S, fault_from_message, fault_message
from cluster.rpc.v1 import network_pb2 as pb
from cluster.rpc.v1.agent_pb2 import ListHostsRequest
from cluster.rpc.v1.agent_pb2_grpc import AgentStub
from cluster.rpc.v1.network_pb2_grpc import NetworksStub
from cluster.rpc.v1.power_pb2 import PowerListRequest
from cluster.rpc.v1.power_pb2_grpc import PowerLogStub
from cluster.runtime.network import Plane
from cluster.runtime.parties import BMC
from fusion.chaos.faults.kinds import FaultKind
from fusion.errors import FusionError, InvalidInput, NotFound
from fusion.networks.addresses import plain_address
from fusion.units import parse_rate

#: Word for the answer of a DHCP server, with its ports.
_DHCP, _SERVER, _CLIENT = "dhcp", 67, 68

#: Destination that stands for all ports of a VLAN.
TO_ALL = "broadcast"


async def read_network(
    connection: Connection, *parts: str, only: str = ""
) -> pb.GetNetworkResponse:
    """Return some ``parts`` of the network, such as ``mirrors``, or all."""
    request = pb.GetNetworkRequest(parts=parts, only=only)
    return await connection.call(NetworksStub(connection.channel).GetNetwork, request)


async def list_ports(connection: Connection, name: str = "") -> list[Row]:
    """Return all ports, or those that have ``name`` or whose VM has."""
    request = pb.ListPortsRequest(name=name)
    found = await connection.call(NetworksStub(connection.channel).ListPorts, request)
    return [network_rows.port_row(status) for status in found.ports]


async def show_port(connection: Connection, name: str) -> Row:
    """Return the port ``name``, or the only one of that VM."""
    found = await list_ports(connection, name)
    if not found:
        raise NotFound(f"{name} has no port while the VM is off; start it first")
    if len(found) > 1:
        names = ", ".join(row["name"] for row in found)
        raise InvalidInput(f"VM {name} has several ports; specify one of {names}")
    return found[0]


async def set_port(
    connection: Connection,
    name: str,
    *,
    port_group: str | None = None,
    security_group: Texts | None = None,
    address: str | None = None,
    ip_mac_binding: bool | str | None = None,
) -> Row:
    """Change the given settings of a port."""
    request = pb.SetPortRequest(name=name)
    changed = request.mask.paths
    if port_group is not None:
        request.port_group = port_group
        changed.append("port_group")
    if security_group is not None:
        groups = words(security_group, "--security-group")
        request.security_groups.extend([] if groups == ["none"] else groups)
        changed.append("security_groups")
    if address is not None:
        is_any = any_text(address, "--address").lower() == "any"
        request.address = "" if is_any else plain_address(address)
        changed.append("address")
    if ip_mac_binding is not None:
        if (bound := _binding(ip_mac_binding)) is not None:
            request.ip_mac_binding = bound
        changed.append("ip_mac_binding")
    if not changed:
        raise InvalidInput("nothing to change; pass at least one option, such as --port-group")
    return network_rows.port_row(
        await connection.call(NetworksStub(connection.channel).SetPort, request)
    )


async def switch_port(connection: Connection, name: str, *, up: bool) -> Row:
    """Open or close a port."""
    request = pb.SetPortRequest(name=name, down=not up)
    return network_rows.port_row(
        await connection.call(NetworksStub(connection.channel).SetPort, request)
    )


async def _late_ports(connection: Connection, host: str) -> dict[str, str]:
    """Return the VMs whose ports don't work yet, with their hosts. Only the agent knows them."""
    with suppress(FusionError, grpc.aio.AioRpcError, KeyError):
        agent = AgentStub(connection.network.channel(host))
        reply = await agent.ListHosts(ListHostsRequest(), timeout=RECENT_S)
        return {vm.name: it.name for it in reply.hosts for vm in it.vms if vm.has_late_ports}
    return {}


async def trace(
    connection: Connection,
    source: str,
    destination: str,
    *,
    port: int = 0,
    protocol: str = "",
    sender: str = "",
    sender_mac: str = "",
    sender_port: int = 0,
    rate: float | str = "",
) -> Row:
    """Return the way of a packet, which is not sent."""
    usual = "arp" if destination == TO_ALL and not port else "tcp"
    protocol = any_text(protocol, "--protocol").lower() or usual
    if protocol == _DHCP:
        protocol, sender_port, port = "udp", _SERVER, _CLIENT
    request = pb.TracePacketRequest(
        source=source,
        destination=destination,
        protocol=protocol,
        port=count(port, "--port"),
        sender=plain_address(any_text(sender, "--sender")),
        sender_mac=any_text(sender_mac, "--sender-mac"),
        sender_port=count(sender_port, "--sender-port"),
        rate_bps=0.0 if rate == "" else values.parsed(parse_rate, rate, "--rate"),
    )
    with suppress(FusionError, grpc.aio.AioRpcError, KeyError):  # the VRM may be the only party
        active = (span for span in await connection.faults.recent() if span.ended_s is None)
        request.faults.extend(fault_message(span.dated) for span in active)
        log = PowerLogStub(connection.network.channel(BMC, Plane.BMC))
        listing = PowerListRequest(with_power_ons=True)
        request.power.CopyFrom(await log.ListOff(listing, timeout=RECENT_S))
    late = (it for it in map(fault_from_message, request.faults) if it.kind is FaultKind.LATE_PORTS)
    for host in dict.fromkeys(host for fault in late for host in fault.targets):
        request.late_ports.update(await _late_ports(connection, host))
    return network_rows.trace_row(
        await connection.call(NetworksStub(connection.channel).TracePacket, request)
    )


def _binding(given: bool | str) -> bool | None:
    """Return whether a VM can use only its own addresses; None leaves that to its group."""
    if isinstance(given, bool):
        return given
    meanings = {"on": True, "off": False, "group": None}
    if str(given).lower() not in meanings:
        raise InvalidInput(f"--ip-mac-binding: {given!r} is not valid; use on, off or group")
    return meanings[given.lower()]
