"""Expansion of mirrors and host firewalls."""

from __future__ import annotations

import re
from collections.abc import Sequence

from cluster.files.datacenter.schema import network_schema as shape
from cluster.files.datacenter.schema.vm_schema import VmGroup
from fusion.networks.switching.config import (
    Direction,
    FirewallRule,
    Mirror,
    ToPort,
    ToTunnel,
    ToVlan,
)
from fusion.policy.rules import matches


def mirrors(written: shape.Networks, vms: Sequence[VmGroup]) -> dict[str, Mirror]:
    """Return the mirrors by name."""
    return {each.name: mirror(each, vms) for each in written.mirrors}


def mirror(entry: shape.Mirror, vms: Sequence[VmGroup]) -> Mirror:
    """Return a mirror. The name of a VM stands for its first port."""
    to: ToPort | ToVlan | ToTunnel
    if entry.to.port is not None:
        to = ToPort(_port(entry.to.port, vms))
    elif entry.to.vlan is not None:
        to = ToVlan(entry.to.vlan)
    else:
        to = ToTunnel(entry.to.address or "", entry.to.session)
    return Mirror(
        name=entry.name,
        sources=tuple(_port(name, vms) for name in entry.sources),
        to=to,
        directions=frozenset(map(Direction, entry.directions)),
    )


def _port(name: str, vms: Sequence[VmGroup]) -> str:
    """Return the port that ``name`` stands for; unknown names stay."""
    vm, _, vnic = name.rpartition(".")
    if vnic.isdecimal() and _is_vm(vm, vms):
        return name
    return f"{name}.0" if _is_vm(name, vms) else name


def _is_vm(name: str, vms: Sequence[VmGroup]) -> bool:
    return any(_pattern(group.name).fullmatch(name) for group in vms)


def _pattern(name: str) -> re.Pattern[str]:
    before, brace, after = name.partition("{")
    number = "[0-9]+" if brace else ""
    return re.compile(re.escape(before) + number + re.escape(after.partition("}")[2]))


def firewalls(written: shape.Networks, hosts: Sequence[str]) -> dict[str, tuple[FirewallRule, ...]]:
    """Return the rules of each host that has some, in the order of the file."""
    found: dict[str, tuple[FirewallRule, ...]] = {}
    for entry in written.firewalls:
        rules = firewall_rules(entry)
        for host in hosts:
            if rules and matches(entry.hosts, host):
                found[host] = (*found.get(host, ()), *rules)
    return found


def firewall_rules(entry: shape.Firewall) -> tuple[FirewallRule, ...]:
    """Return the rules for each host of ``entry``."""
    return tuple(
        FirewallRule(
            direction=Direction(rule.direction),
            planes=tuple(rule.planes),
            peers=tuple(rule.peers),
            allow=rule.action == "allow",
        )
        for rule in entry.rules
    )
