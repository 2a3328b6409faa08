"""Checks of port groups, subnets and security groups, for files and commands."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping

from fusion.base.names import closest
from fusion.base.valid_names import (
    is_name,
    name_remedy,
)
from fusion.base.violation import Violation
from fusion.errors import InvalidInput
from fusion.networks.addresses import parse_range
from fusion.networks.gateway import GATEWAY
from fusion.networks.shaping.limits import violations
from fusion.networks.switching.addressing import parse_address, parse_network
from fusion.networks.switching.config import (
    NetworkConfig,
    PortGroup,
    PortMode,
    Protocol,
    SecurityGroup,
    SecurityRule,
    Subnet,
)
from fusion.networks.switching.limits import port_group_limits, subnet_limits
from fusion.networks.switching.vlans import HIGHEST, UNTAGGED, Vlans, parse_vlans

_PORTS = re.compile(r"([0-9]{1,5})(?:-([0-9]{1,5}))?", re.ASCII)
_HIGHEST_PORT = 65535


def port_group_violations(group: PortGroup, config: NetworkConfig) -> Iterator[Violation]:
    """Yield the mistakes in ``group``, given everything else in ``config``."""
    yield from name_violations(group.name)
    others = len(config.port_groups) - (group.name in config.port_groups)
    yield from (Violation(*each) for each in port_group_limits(group, others))
    for broken in violations(group.shaping):
        yield Violation(f"bandwidth.{broken.field}", broken.sentence)
    if group.name == GATEWAY:
        yield Violation("name", f"{GATEWAY!r} is the gateway's port group; choose another name")
    switch = config.switches.get(group.switch)
    if switch is None:
        yield unknown("switch", "switch", group.switch, config.switches)
        return
    if group.subnet and group.subnet not in config.subnets:
        yield unknown("subnet", "subnet", group.subnet, config.subnets)
        return
    if group.mode is PortMode.ACCESS:
        yield from _access_violations(group)
        vlans = group.vlans or (str(config.subnets[group.subnet].vlan) if group.subnet else "")
    else:
        yield from _trunk_violations(group)
        vlans = group.vlans
    key = "trunk" if group.mode is PortMode.TRUNK else "vlan"
    yield from _pool_violations(key, vlans, parse_vlans(switch.vlans), switch.name)


def name_violations(name: str) -> Iterator[Violation]:
    """Yield the mistake in the ``name`` of an object, if there is one."""
    if not is_name(name):
        yield Violation("name", f"{name[:70]!r} is not a valid name; {name_remedy(name)}")


def _access_violations(group: PortGroup) -> Iterator[Violation]:
    if group.native is not None:
        yield Violation("native", "only valid for trunk port groups; use vlan instead")
    if group.subnet and group.vlans and group.gateway_vlan is None:  # a change may get it wrong
        yield Violation(
            "vlan", f"subnet {group.subnet} already sets the VLAN; remove one of the two"
        )
    if not group.subnet and not group.vlans:
        yield Violation("vlan", "missing; specify a VLAN, such as vlan: 10, or a subnet")
    vlans = _parsed(group.vlans)
    if vlans is not None and len(vlans) > 1:
        yield Violation(
            "vlan", f"{group.vlans!r} is more than one VLAN; specify just one, or use a trunk"
        )


def _trunk_violations(group: PortGroup) -> Iterator[Violation]:
    if group.subnet:
        yield Violation("subnet", "trunk ports don't get addresses; remove it")
    if group.native is not None and not 0 <= group.native <= HIGHEST:
        yield Violation("native", f"VLAN {group.native} does not exist; use 1 to {HIGHEST}")


def _pool_violations(field: str, text: str, pool: Vlans, switch: str) -> Iterator[Violation]:
    """Check that ``text`` has VLANs of the ``pool`` of a switch only."""
    if not text:
        return
    try:
        vlans = parse_vlans(text)
    except InvalidInput as problem:
        yield Violation(field, str(problem))
        return
    outside = next((vlan for vlan in vlans if vlan != UNTAGGED and vlan not in pool), None)
    if outside is not None:
        yield Violation(
            field, f"switch {switch} carries VLANs {pool}, not {outside}; use one of those"
        )


def _parsed(text: str) -> Vlans | None:
    try:
        return parse_vlans(text) if text else None
    except InvalidInput:
        return None  # reported with the pool


def subnet_violations(subnet: Subnet, others: Iterable[Subnet]) -> Iterator[Violation]:
    """Yield the mistakes in ``subnet``, given the correct ones among the ``others``."""
    if not 0 <= subnet.vlan <= HIGHEST:
        yield Violation("vlan", f"VLAN {subnet.vlan} does not exist; use 1 to {HIGHEST}")
    try:
        network = parse_network(subnet.network)
    except InvalidInput as problem:
        yield Violation("network", str(problem))
        return
    yield from (Violation(*each) for each in subnet_limits(subnet))
    for other in others:
        its_network = parse_network(other.network)
        if network.start < its_network.stop and its_network.start < network.stop:
            yield Violation(
                "network",
                f"{subnet.network} overlaps {other.network} of subnet {other.name}; "
                "choose another network",
            )
    if subnet.gateway:
        yield from _range_violations("gateway", subnet.gateway, network, subnet.network)
    for text in subnet.reserved:
        yield from _range_violations("reserved", text, network, subnet.network)


def _range_violations(field: str, text: str, network: range, written: str) -> Iterator[Violation]:
    try:
        part = parse_range(text) if field == "reserved" else [parse_address(text)]
    except InvalidInput as problem:
        yield Violation(field, str(problem))
        return
    if part[0] not in network or part[-1] not in network:
        yield Violation(field, f"{text} is not in {written}; choose addresses within the subnet")


def security_group_violations(
    group: SecurityGroup, groups: Mapping[str, SecurityGroup]
) -> Iterator[Violation]:
    """Yield the mistakes in ``group``. Its rules can name ``groups`` and itself."""
    yield from name_violations(group.name)
    for index, rule in enumerate(group.rules):
        for field, sentence in _rule_violations(rule, [*groups, group.name]):
            yield Violation(f"rules[{index}].{field}", sentence)


def _rule_violations(rule: SecurityRule, groups: Iterable[str]) -> Iterator[tuple[str, str]]:
    if rule.ports:
        if rule.protocol not in (Protocol.TCP, Protocol.UDP):
            yield "ports", "only TCP and UDP have ports; set protocol to tcp or udp"
        if sentence := _wrong_ports(rule.ports):
            yield "ports", sentence
    if rule.peer_group and rule.peer_group not in groups:
        violation = unknown("peer", "security group", rule.peer_group, groups)
        yield violation.field, violation.sentence
    if rule.peer_network:
        try:
            parse_network(rule.peer_network)
        except InvalidInput as problem:
            yield "peer", str(problem)


def _wrong_ports(text: str) -> str:
    """Return a sentence if ``text`` is neither a port nor a range of them."""
    found = _PORTS.fullmatch(text)
    if found is None:
        return (
            f"{text[:40]!r} is not a valid port; use a number such as 80, or a range such as "
            "8000-8080"
        )
    first, last = int(found[1]), int(found[2] or found[1])
    if first > last:
        return f"{text} ends before it starts; use {last}-{first}"
    if first < 1 or last > _HIGHEST_PORT:
        return f"{text} is out of range; ports must be from 1 to {_HIGHEST_PORT}"
    return ""


def unknown(field: str, noun: str, written: str, names: Iterable[str]) -> Violation:
    """Return the violation that there is no ``noun`` with the name ``written``."""
    names = [name for name in names if name != GATEWAY]
    close = closest(written, names)
    hint = f"did you mean {close}?" if close else f"available: {', '.join(names)}"
    hint = hint if names else "none are defined"
    return Violation(field, f"{noun} {written!r} not found; {hint}")
