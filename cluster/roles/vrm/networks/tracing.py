"""Paths of packets through the network, by the configuration that the hosts apply."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace
from typing import Any, NamedTuple

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Vm
from cluster.roles.vrm.networks.distributed_switch import DistributedSwitch
from cluster.roles.vrm.networks.trace_faults import apply_faults
from cluster.rpc import networks
from cluster.rpc.v1 import network_pb2 as pb
from fusion.errors import InvalidInput, NotFound, Refused
from fusion.networks.drops import explain_drop
from fusion.networks.gateway import GATEWAY_PORT, connect, connect_gateway
from fusion.networks.packet_ways import connect_others, trace_packet
from fusion.networks.switching.addressing import parse_address
from fusion.networks.switching.config import NetworkConfig, Protocol
from fusion.networks.switching.network import Network
from fusion.networks.switching.ports import Port
from fusion.networks.switching.trace import Trace

#: Source that stands for the clients behind the gateway, and destination for all ports of a VLAN.
CLIENT, TO_ALL = "client", "broadcast"

_PROTOCOLS = (*networks.PROTOCOLS, Protocol.ARP)
_HIGHEST_PORT = 65535
_ADDRESS = re.compile(r"[0-9]+(\.[0-9]+){3}")
_MAC = re.compile(r"[0-9a-f]{2}(:[0-9a-f]{2}){5}", re.ASCII)

_End = tuple[Vm, Port]


class _Check(NamedTuple):
    """The configuration and both ends of a packet, as one host knows them."""

    config: NetworkConfig
    source: Port
    target: Port | None
    only_on: str = ""  # that host, if the one at the other end knows them differently

    @property
    def has_all_groups(self) -> bool:
        return all(map(self.config.has_groups_of, filter(None, (self.source, self.target))))


def trace(
    request: pb.TracePacketRequest,
    core: Core,
    switch: DistributedSwitch,
    failed_uplinks: Collection[tuple[str, str]] = (),
) -> pb.TracePacketResponse:
    """Return the way of the packet in ``request``. Raises ``InvalidInput`` and ``NotFound``.

    The host at each end checks the packet against its own configuration, and either can drop it.
    """
    protocol, changes = _protocol(request), _changes(request)
    receiver = None if request.destination == TO_ALL else _find(switch, request.destination)
    sender = None if request.source == CLIENT else _find(switch, request.source)
    if sender is not None and receiver is not None and sender[1].name == receiver[1].name:
        raise InvalidInput(
            f"port {sender[1].name} is both source and destination; specify two different ports"
        )
    for config, source, target, only_on in _checks(switch, sender, receiver):
        network = _network(config, failed_uplinks, source, target)
        connect_others(network, _other_ports(switch, config), source, target, request.sender)
        apply_faults(network, request, core, source.host)
        legs = trace_packet(network, source, target, protocol, request.port, changes=changes)
        response = _message(legs)
        if not response.reached:
            response.dropped = explain_drop(config, source, target, legs[-1], only_on)
            break
    hosts = {port.host for port in network.ports} if target is None else {source.host, target.host}
    out_of_sync = (host.name for host in switch.sync.out_of_sync())
    response.out_of_sync_hosts.extend(name for name in out_of_sync if name in hosts)
    return response


def _find(switch: DistributedSwitch, name: str) -> _End:
    """Return the port that has ``name`` as its name, its VM's name, or its address."""
    if not _ADDRESS.fullmatch(name):
        return switch.ports.find(name)
    for vm, port in switch.ports.all():
        if name in port.addresses or name == vm.name:
            return vm, port
    raise NotFound(f"no port has the address {name}; 'fusion net port list' shows all addresses")


def _checks(switch: DistributedSwitch, sender: _End | None, receiver: _End | None) -> list[_Check]:
    """Return the checks that a packet has to pass: one, or two if the hosts at its ends disagree.

    A configuration that lacks a group of the other end can't be traced, and is left out.
    """
    sync, checks = switch.sync, []
    source = GATEWAY_PORT if sender is None else sync.shown(*sender)[1]  # it comes with requests
    for vm, port in filter(None, (sender, receiver)):
        target = None if receiver is None else sync.known_at(vm.host, *receiver)
        checks.append(_Check(sync.shown(vm, port)[0], source, target, port.host))
    if not checks:  # a broadcast of the clients
        return [_Check(switch.configuration.config, GATEWAY_PORT, None)]
    if len({(each.config.revision, each.target) for each in checks}) == 1:
        return [checks[0]._replace(only_on="")]
    if complete := [each for each in checks if each.has_all_groups]:
        return complete
    raise Refused(
        "can't trace this packet: a host is out of sync, and each end uses a group that the "
        "other end's host doesn't have; 'fusion net list' names the host"
    )


def _other_ports(switch: DistributedSwitch, config: NetworkConfig) -> Iterator[Port]:
    """Yield the ports for a trace under ``config``; closed if their hosts' own ones close them."""
    for vm, latest in switch.ports.all():
        own_config, port = switch.sync.shown(vm, latest)
        if config.has_groups_of(port):
            differs = own_config.revision != config.revision
            is_closed = differs and switch.watch.state(vm, latest).is_closed
            yield replace(port, up=False) if is_closed else port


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
            raise InvalidInput(f"port: {protocol.upper()} doesn't use ports; remove it")
    elif not 0 < request.port <= _HIGHEST_PORT:
        raise InvalidInput(f"port: specify the destination port, from 1 to {_HIGHEST_PORT}")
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
                f"sender_mac: {request.sender_mac[:40]!r} is not a MAC address; use the form "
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
