"""Conversion between the model of the distributed switch and its messages."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, replace
from typing import Any

from cluster.rpc import network_objects as objects
from cluster.rpc.network_objects import word
from cluster.rpc.v1 import network_pb2 as pb
from fusion.hosts.changes import with_cards
from fusion.networks.shaping.settings import (
    LAST_PRIORITY,
    UNSHAPED,
    USUAL_WEIGHT,
    PortShaping,
    RateLimit,
)
from fusion.networks.switching import layers
from fusion.networks.switching.config import (
    Binding,
    Direction,
    HostSwitch,
    NetworkConfig,
    PortGroup,
    PortMode,
    Protocol,
    SecurityGroup,
    SecurityRule,
    Uplink,
)
from fusion.networks.switching.ports import Port
from fusion.networks.switching.wiring import connected
from fusion.spec import Vnic

__all__ = ["word"]


#: Protocols that security rules and traces can name.
PROTOCOLS = (Protocol.TCP, Protocol.UDP, Protocol.ICMP)


def port_group_to_message(group: PortGroup) -> pb.PortGroup:
    return pb.PortGroup(
        name=group.name,
        switch=group.switch,
        mode=group.mode,
        vlans=group.vlans,
        native=group.native,
        subnet=group.subnet,
        down=not group.up,
        dynamic=group.binding is Binding.DYNAMIC,
        dhcp_isolation=group.dhcp_isolation,
        ip_mac_binding=group.ip_mac_binding,
        arp_suppression_kbps=group.arp_suppression_kbps,
        ip_suppression_kbps=group.ip_suppression_kbps,
        shaping=None if group.shaping == UNSHAPED else shaping_to_message(group.shaping),
        gateway_vlan=group.gateway_vlan,
    )


def port_group_from_message(message: pb.PortGroup) -> PortGroup:
    """Return the port group in ``message``. Raises ``InvalidInput``."""
    return PortGroup(
        name=message.name,
        switch=message.switch,
        mode=word("mode", message.mode or PortMode.ACCESS, PortMode),
        vlans=message.vlans,
        native=message.native if message.HasField("native") else None,
        subnet=message.subnet,
        binding=Binding.DYNAMIC if message.dynamic else Binding.STATIC,
        dhcp_isolation=message.dhcp_isolation,
        ip_mac_binding=message.ip_mac_binding,
        arp_suppression_kbps=message.arp_suppression_kbps,
        ip_suppression_kbps=message.ip_suppression_kbps,
        shaping=shaping_from_message(message.shaping),
        up=not message.down,
        gateway_vlan=message.gateway_vlan if message.HasField("gateway_vlan") else None,
    )


def shaping_to_message(shaping: PortShaping) -> pb.PortShaping:
    return pb.PortShaping(
        sent=_limit_to_message(shaping.sent),
        received=_limit_to_message(shaping.received),
        priority=shaping.priority,
        weight=shaping.weight,
    )


def shaping_from_message(message: pb.PortShaping) -> PortShaping:
    return PortShaping(
        sent=_limit_from_message(message.sent),
        received=_limit_from_message(message.received),
        priority=message.priority or LAST_PRIORITY,
        weight=message.weight or USUAL_WEIGHT,
    )


def _limit_to_message(limit: RateLimit) -> pb.RateLimit:
    return pb.RateLimit(
        average_bps=limit.average_bps, peak_bps=limit.peak_bps, burst_bits=limit.burst_bits
    )


def _limit_from_message(message: pb.RateLimit) -> RateLimit:
    return RateLimit(message.average_bps, message.peak_bps, message.burst_bits)


def security_group_to_message(group: SecurityGroup) -> pb.SecurityGroup:
    return pb.SecurityGroup(
        name=group.name,
        rules=[
            pb.SecurityRule(
                direction=rule.direction,
                protocol=rule.protocol or "",
                ports=rule.ports,
                peer_group=rule.peer_group,
                peer_network=rule.peer_network,
                refuse=not rule.allow,
            )
            for rule in group.rules
        ],
    )


def security_group_from_message(message: pb.SecurityGroup) -> SecurityGroup:
    """Return the security group in ``message``. Raises ``InvalidInput``."""
    return SecurityGroup(
        message.name,
        tuple(
            SecurityRule(
                direction=word(
                    f"rules[{index}].direction", rule.direction or Direction.IN, Direction
                ),
                protocol=(
                    word(f"rules[{index}].protocol", rule.protocol, PROTOCOLS)
                    if rule.protocol
                    else None
                ),
                ports=rule.ports,
                peer_group=rule.peer_group,
                peer_network=rule.peer_network,
                allow=not rule.refuse,
            )
            for index, rule in enumerate(message.rules)
        ),
    )


@dataclass(frozen=True, slots=True)
class Kind:
    """Kind of objects of which a configuration has many, by name or host.

    ``field`` is theirs in ``NetworkConfig`` and ``NetworkChanges``.
    """

    field: str
    message: type[Any]
    to_message: Callable[[str, Any], Any]
    from_message: Callable[[Any], Any]

    def key(self, message: Any) -> str:
        """Return the name or host of the object in ``message``."""
        key: str = message.host if self.message is pb.Firewall else message.name
        return key


def _named[T](to_message: Callable[[T], Any]) -> Callable[[str, T], Any]:
    """Return ``to_message`` for objects that have their names."""
    return lambda name, item: to_message(item)


#: Kinds by the names that the VRM stores.
KINDS: Mapping[str, Kind] = {
    "port-group": Kind(
        "port_groups", pb.PortGroup, _named(port_group_to_message), port_group_from_message
    ),
    "security-group": Kind(
        "security_groups",
        pb.SecurityGroup,
        _named(security_group_to_message),
        security_group_from_message,
    ),
    "subnet": Kind(
        "subnets", pb.Subnet, _named(objects.subnet_to_message), objects.subnet_from_message
    ),
    "switch": Kind(
        "switches",
        pb.DistributedSwitch,
        _named(objects.switch_to_message),
        objects.switch_from_message,
    ),
    "mirror": Kind(
        "mirrors", pb.Mirror, _named(objects.mirror_to_message), objects.mirror_from_message
    ),
    "firewall": Kind(
        "firewalls", pb.Firewall, objects.firewall_to_message, objects.firewall_from_message
    ),
}


def changed(config: NetworkConfig, changes: pb.NetworkChanges) -> NetworkConfig:
    """Return ``config`` with ``changes``."""
    items: dict[str, dict[str, Any]] = {}
    for name, kind in KINDS.items():
        found = {kind.key(each): kind.from_message(each) for each in getattr(changes, kind.field)}
        removed = getattr(changes, f"removed_{kind.field}", ())
        if found or removed:
            items[name] = found | dict.fromkeys(removed)
    if changes.added_cards:
        config = _with_added(config, changes.added_cards)
    return replace(with_changes(config, items), revision=changes.revision)


def difference(old: NetworkConfig, new: NetworkConfig) -> pb.NetworkChanges:
    """Return the changes that make ``new`` of ``old``, except for added hosts."""
    changes = pb.NetworkChanges(revision=new.revision)
    for name, kind in KINDS.items():
        before, after = getattr(old, kind.field), getattr(new, kind.field)
        for key in {**before, **after}:
            if before.get(key) != after.get(key):
                add_change(changes, name, key, after.get(key))
    return changes


def add_change(changes: pb.NetworkChanges, kind_name: str, key: str, item: Any) -> None:
    """Add the object ``key`` of a kind to ``changes``, or its removal if ``item`` is ``None``."""
    kind = KINDS[kind_name]
    if item is not None:
        getattr(changes, kind.field).append(kind.to_message(key, item))
    elif kind.message is pb.Firewall:
        changes.firewalls.append(pb.Firewall(host=key))
    else:
        getattr(changes, f"removed_{kind.field}").append(key)


def _with_added(config: NetworkConfig, added: Iterable[pb.NetworkChanges.Card]) -> NetworkConfig:
    """Return ``config`` with the network cards of hosts that were added."""
    uplinks: dict[str, tuple[Uplink, ...]] = {}
    for card in added:
        uplinks[card.host] = (*uplinks.get(card.host, ()), Uplink(card.nic, card.to, card.vlans))
    cards = {each.host: each for each in config.wiring.cards}
    cards |= {host: HostSwitch(host, "", its) for host, its in uplinks.items()}
    return with_cards(config, [*cards.values()])


def with_changes(config: NetworkConfig, changes: Mapping[str, Mapping[str, Any]]) -> NetworkConfig:
    """Return ``config`` with other objects, by kind and name.

    ``None`` is a removal, and so is a firewall without rules.
    """
    fields: dict[str, Any] = {}
    for name, items in changes.items():
        field = KINDS[name].field
        fields[field] = layers.changed(
            getattr(config, field), {key: item or None for key, item in items.items()}
        )
    if "switches" in fields:
        fields["wiring"] = connected(config.wiring, fields["switches"].values())
    return replace(config, **fields)


def port_to_message(port: Port, vm_number: int, card: Vnic | None = None) -> pb.Port:
    """Return the message of a port, for hosts with the kind of its network ``card``."""
    return pb.Port(
        kind="" if card is None else card.kind,
        queues=0 if card is None or card.queues == 1 else card.queues,
        name=port.name,
        vm_number=vm_number,
        vnic=port.vnic,
        group=port.group,
        mac=port.mac,
        addresses=port.addresses,
        security_groups=port.security_groups,
        down=not port.up,
        ip_mac_binding=port.ip_mac_binding,
        vlan=port.vlan,
        refuses_clients=port.refuses_clients,
    )


def port_from_message(message: pb.Port, vm: str, host: str = "") -> Port:
    """Return the port in ``message``, of the VM named ``vm`` on ``host``."""
    return Port(
        name=message.name,
        vm=vm,
        group=message.group,
        mac=message.mac,
        vnic=message.vnic,
        addresses=tuple(message.addresses),
        security_groups=tuple(message.security_groups),
        host=host,
        up=not message.down,
        ip_mac_binding=message.ip_mac_binding if message.HasField("ip_mac_binding") else None,
        vlan=message.vlan if message.HasField("vlan") else None,
        refuses_clients=message.refuses_clients,
    )
