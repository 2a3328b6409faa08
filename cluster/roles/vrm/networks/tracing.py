"""Ways of packets through the network as the VRM has it."""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence
from typing import Any

from cluster.roles.vrm.networks.configuration import NetworkConfiguration
from cluster.roles.vrm.networks.ports import Ports
from cluster.rpc import networks
from cluster.rpc.v1 import network_pb2 as pb
from fusion.errors import InvalidInput
from fusion.networks.gateway import GATEWAY, connect, connect_gateway
from fusion.networks.packet_ways import connect_others, trace_packet
from fusion.networks.switching.addressing import parse_address
from fusion.networks.switching.config import Protocol
from fusion.networks.switching.network import Network
from fusion.networks.switching.trace import Reason, Trace

#: Source that stands for the clients behind the gateway, and destination for all ports of a VLAN.
CLIENT, TO_ALL = "client", "broadcast"

_PROTOCOLS = (*networks.PROTOCOLS, Protocol.ARP)
_HIGHEST_PORT = 65535
_MAC = re.compile(r"[0-9a-f]{2}(:[0-9a-f]{2}){5}", re.ASCII)


def trace(
    request: pb.TracePacketRequest,
    configuration: NetworkConfiguration,
    ports: Ports,
    failed_uplinks: Iterable[tuple[str, str]] = (),
) -> pb.TracePacketResponse:
    """Return the way of the packet in ``request``. Raises ``InvalidInput`` and ``NotFound``."""
    protocol, changes = _protocol(request), _changes(request)
    network = Network(configuration.config)
    for host, nic in failed_uplinks:
        network.set_uplink(host, nic, False)
    connect_gateway(network)
    source, target = network.ports[GATEWAY], None
    if request.destination != TO_ALL:
        _, target = ports.find(request.destination)
        connect(network, target)
    if request.source != CLIENT:
        _, source = ports.find(request.source)
        connect(network, source)
    if target is not None and source.name == target.name:
        raise InvalidInput(f"port {source.name} is both source and destination; name two")
    others = (port for _, port in ports.all())
    connect_others(network, others, source, target, request.sender)
    legs = trace_packet(network, source, target, protocol, request.port, changes=changes)
    if isinstance(legs, str):
        return pb.TracePacketResponse(reason=Reason.NO_ROUTE, sentence=legs)
    return _message(legs)


def _protocol(request: pb.TracePacketRequest) -> Protocol:
    """Return the protocol of the packet, whose port must fit."""
    protocol = networks.word("protocol", request.protocol or Protocol.TCP, _PROTOCOLS)
    if protocol not in (Protocol.TCP, Protocol.UDP):
        if request.port:
            raise InvalidInput(f"port: {protocol.upper()} has no ports; leave it out")
    elif not 0 < request.port <= _HIGHEST_PORT:
        raise InvalidInput(f"port: name the port of the receiver, from 1 to {_HIGHEST_PORT}")
    return protocol


def _changes(request: pb.TracePacketRequest) -> dict[str, Any]:
    """Return the fields in which the packet differs from a usual one of its sender."""
    changes: dict[str, Any] = {}
    if request.sender:
        parse_address(request.sender)
        changes["sender"] = request.sender
    if request.sender_mac:
        changes["sender_mac"] = request.sender_mac.lower().replace("-", ":")
        if not _MAC.fullmatch(changes["sender_mac"]):
            raise InvalidInput(
                f"sender_mac: {request.sender_mac[:40]!r} is not a MAC address; write for example "
                "28:6e:d4:00:00:01"
            )
    if request.sender_port:
        changes["sender_port"] = request.sender_port
    if request.rate_bps:
        changes["rate_bps"] = request.rate_bps
    return changes


def _message(legs: Sequence[Trace]) -> pb.TracePacketResponse:
    """Return the steps and copies of a packet. Its second leg continues the first one."""
    end = legs[-1]
    response = pb.TracePacketResponse(
        reached=end.reason is None,
        reason=end.reason or "",
        sentence=end.sentence,
        ports=[arrival.port for arrival in end.arrivals],
    )
    last = -1
    for way in legs:
        first = len(response.steps)
        for step in way.steps:
            response.steps.add(
                stage=step.stage,
                place=step.name,
                text=step.text,
                after=step.after + first if step.after >= 0 else last,
                reason=step.reason or "",
                vlan=step.vlan,
            )
        for copy in way.copies:
            response.copies.add(
                mirror=copy.mirror,
                port=copy.port,
                address=copy.tunnel.address if copy.tunnel else "",
                tag=copy.tag or 0,
                step=copy.step + first,
            )
        last = first + way.arrivals[0].step if way.arrivals else last
    return response
