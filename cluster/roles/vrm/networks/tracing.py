"""Paths of packets through the network, by the configuration that the hosts apply."""

from __future__ import annotations

import re
from collections.abc import Collection, Sequence
from typing import Any

from cluster.roles.vrm.inventory.records import Vm
from cluster.roles.vrm.networks.distributed_switch import DistributedSwitch
from cluster.rpc import networks
from cluster.rpc.v1 import network_pb2 as pb
from fusion.errors import InvalidInput, Refused
from fusion.networks.drops import explain_drop
from fusion.networks.gateway import GATEWAY_PORT, connect, connect_gateway
from fusion.networks.packet_ways import connect_others, trace_packet
from fusion.networks.switching.addressing import parse_address
from fusion.networks.switching.config import NetworkConfig, Protocol
from fusion.networks.switching.network import Network
from fusion.networks.switching.ports import Port
from fusion.networks.switching.trace import Reason, Trace

#: Source that stands for the clients behind the gateway, and destination for all ports of a VLAN.
CLIENT, TO_ALL = "client", "broadcast"

_PROTOCOLS = (*networks.PROTOCOLS, Protocol.ARP)
_HIGHEST_PORT = 65535
_MAC = re.compile(r"[0-9a-f]{2}(:[0-9a-f]{2}){5}", re.ASCII)


def trace(
    request: pb.TracePacketRequest,
    switch: DistributedSwitch,
    failed_uplinks: Collection[tuple[str, str]] = (),
) -> pb.TracePacketResponse:
    """Return the way of the packet in ``request``. Raises ``InvalidInput`` and ``NotFound``.

    The host at each end checks the packet against its own configuration, and either can drop it.
    """
    protocol, changes = _protocol(request), _changes(request)
    receiver = None if request.destination == TO_ALL else switch.ports.find(request.destination)
    sender = None if request.source == CLIENT else switch.ports.find(request.source)
    ends = [end for end in (sender, receiver) if end is not None]
    source = GATEWAY_PORT if sender is None else switch.sync.shown(*sender)[1]
    target = None if receiver is None else switch.sync.shown(*receiver)[1]
    if target is not None and source.name == target.name:
        raise InvalidInput(f"port {source.name} is both source and destination; name two")
    for config, only_on in _configs(switch, ends):
        network = _network(config, failed_uplinks, source, target)
        others = (switch.sync.shown(*each)[1] for each in switch.ports.all())
        known = filter(config.has_groups_of, others)
        connect_others(network, known, source, target, request.sender)
        legs = trace_packet(network, source, target, protocol, request.port, changes=changes)
        if isinstance(legs, str):
            response = pb.TracePacketResponse(reason=Reason.NO_ROUTE, sentence=legs)
        else:
            response = _message(legs)
        if not response.reached:
            response.dropped = explain_drop(config, source, target, legs, only_on)
            break
    hosts = {port.host for port in network.ports} if target is None else {source.host, target.host}
    out_of_sync = (host.name for host in switch.sync.out_of_sync())
    response.out_of_sync_hosts.extend(name for name in out_of_sync if name in hosts)
    return response


def _configs(
    switch: DistributedSwitch, ends: Sequence[tuple[Vm, Port]]
) -> list[tuple[NetworkConfig, str]]:
    """Return the configuration of the hosts at ``ends``; if they differ, each with its host.

    One that lacks a group of the other end can't be traced, and is left out.
    """
    shown = [switch.sync.shown(*end) for end in ends]
    if len({config.revision for config, _ in shown}) < 2:
        return [(shown[0][0] if shown else switch.configuration.config, "")]
    complete = [
        (config, own.host)
        for config, own in shown
        if all(config.has_groups_of(port) for _, port in shown)
    ]
    if not complete:
        raise Refused(
            "can't trace this packet: a host is out of sync, and each end uses a group that the "
            "other end's host doesn't have; 'fusion net list' names the host"
        )
    return complete


def _network(
    config: NetworkConfig,
    failed_uplinks: Collection[tuple[str, str]],
    source: Port,
    target: Port | None,
) -> Network:
    """Return a network with the gateway and both ends of a packet."""
    network = Network(config)
    for host, nic in failed_uplinks:
        network.set_uplink(host, nic, False)
    connect_gateway(network)
    for port in (target, source):
        if port is not None and port is not GATEWAY_PORT:
            connect(network, port)
    return network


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
