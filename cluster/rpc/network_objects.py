"""Conversion of subnets, distributed switches, mirrors and host firewalls to messages and back."""

from __future__ import annotations

from collections.abc import Iterable
from enum import StrEnum

from cluster.rpc.v1 import network_pb2 as pb
from fusion.base.names import closest
from fusion.errors import InvalidInput
from fusion.networks.switching.config import (
    Bonding,
    Direction,
    DistributedSwitch,
    FirewallRule,
    Mirror,
    Subnet,
    SwitchKind,
    ToPort,
    ToTunnel,
    ToVlan,
)


def word[E: StrEnum](field: str, text: str, possible: Iterable[E]) -> E:
    """Return the one of ``possible`` that ``text`` names. Raises ``InvalidInput``."""
    words = {str(one): one for one in possible}
    if text not in words:
        close = closest(text, words)
        hint = f"did you mean {close}?" if close else f"use {' or '.join(words)}"
        raise InvalidInput(f"{field}: {text!r} is not valid; {hint}")
    return words[text]


def subnet_to_message(subnet: Subnet) -> pb.Subnet:
    return pb.Subnet(
        name=subnet.name,
        vlan=subnet.vlan,
        network=subnet.network,
        gateway=subnet.gateway,
        reserved=subnet.reserved,
    )


def subnet_from_message(message: pb.Subnet) -> Subnet:
    return Subnet(
        message.name, message.vlan, message.network, message.gateway, tuple(message.reserved)
    )


def switch_to_message(switch: DistributedSwitch) -> pb.DistributedSwitch:
    return pb.DistributedSwitch(
        name=switch.name,
        kind=switch.kind,
        vlans=switch.vlans,
        uplinks=switch.uplinks,
        bonding=switch.bonding,
    )


def switch_from_message(message: pb.DistributedSwitch) -> DistributedSwitch:
    """Return the distributed switch in ``message``. Raises ``InvalidInput``."""
    return DistributedSwitch(
        name=message.name,
        kind=word("kind", message.kind or SwitchKind.SOFTWARE, SwitchKind),
        vlans=message.vlans or DistributedSwitch("").vlans,
        uplinks=tuple(message.uplinks),
        bonding=word("bonding", message.bonding or Bonding.ACTIVE_BACKUP, Bonding),
    )


def mirror_to_message(mirror: Mirror) -> pb.Mirror:
    message = pb.Mirror(
        name=mirror.name,
        sources=mirror.sources,
        directions=[each for each in Direction if each in mirror.directions],
    )
    match mirror.to:
        case ToPort():
            message.to_port = mirror.to.port
        case ToVlan():
            message.to_vlan = mirror.to.vlan
        case ToTunnel():
            message.to_address, message.session = mirror.to.address, mirror.to.session
    return message


def mirror_from_message(message: pb.Mirror) -> Mirror:
    """Return the mirror in ``message``. Raises ``InvalidInput``."""
    given = [bool(message.to_port), bool(message.to_vlan), bool(message.to_address)]
    if sum(given) != 1:
        raise InvalidInput("to: specify one destination: a port, a VLAN or an address")
    to: ToPort | ToVlan | ToTunnel = ToPort(message.to_port)
    if message.to_vlan:
        to = ToVlan(message.to_vlan)
    elif message.to_address:
        to = ToTunnel(message.to_address, message.session)
    return Mirror(
        name=message.name,
        sources=tuple(message.sources),
        to=to,
        directions=frozenset(word("directions", each, Direction) for each in message.directions),
    )


def firewall_to_message(host: str, rules: Iterable[FirewallRule]) -> pb.Firewall:
    return pb.Firewall(
        host=host,
        rules=[
            pb.Firewall.Rule(
                direction=rule.direction, planes=rule.planes, peers=rule.peers, allow=rule.allow
            )
            for rule in rules
        ],
    )


def firewall_from_message(message: pb.Firewall) -> tuple[FirewallRule, ...]:
    """Return the rules in ``message``. Raises ``InvalidInput``."""
    return tuple(
        FirewallRule(
            direction=word(f"rules[{index}].direction", rule.direction or Direction.IN, Direction),
            planes=tuple(rule.planes),
            peers=tuple(rule.peers),
            allow=rule.allow,
        )
        for index, rule in enumerate(message.rules)
    )
