"""Checks of mirrors, for files and commands."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence

from fusion.base.violation import Violation
from fusion.errors import InvalidInput
from fusion.networks.checks import unknown
from fusion.networks.switching.addressing import parse_address
from fusion.networks.switching.config import Mirror, NetworkConfig, ToPort, ToTunnel, ToVlan
from fusion.networks.switching.ports import Port, PortTable
from fusion.networks.switching.tagging import tagging_of
from fusion.networks.switching.vlans import HIGHEST

#: Sessions of ERSPAN have ten bits.
MOST_SESSION = 1023

_VLAN = re.compile(r"[0-9]{1,9}", re.ASCII)
_ADDRESS = re.compile(r"[0-9]+(?:\.[0-9]+){3}", re.ASCII)

#: A port that received its own copies would copy these, too.
_ITSELF = Violation("to", "a mirror can't copy a port to itself; choose another destination")


def target_of(text: str) -> ToPort | ToVlan | ToTunnel:
    """Return the destination that ``text`` names: a number is a VLAN, an IPv4 address the end of a
    tunnel, and everything else a port.
    """
    if _VLAN.fullmatch(text):
        return ToVlan(int(text))
    return ToTunnel(text) if _ADDRESS.fullmatch(text) else ToPort(text)


def mirror_violations(
    mirror: Mirror, config: NetworkConfig, ports: PortTable
) -> Iterator[Violation]:
    """Yield the mistakes in ``mirror``, given the correct ``config`` and all ``ports``.

    Its name is not checked.
    """
    if not mirror.sources:
        yield Violation("sources", "missing; specify at least one port")
    if not mirror.directions:
        yield Violation("directions", "missing; specify in, out or both")
    others = [other for other in config.mirrors.values() if other.name != mirror.name]
    targets = {other.to.port: other.name for other in others if isinstance(other.to, ToPort)}
    for index, name in enumerate(mirror.sources):
        if name not in ports:
            yield unknown(f"sources[{index}]", "port", name, ports.names)
        elif name in targets:
            yield Violation(
                f"sources[{index}]",
                f"port {name} is the destination of mirror {targets[name]}; a port can't be both "
                "a source and a destination",
            )
    sources = [ports[name] for name in mirror.sources if name in ports]
    match mirror.to:
        case ToPort():
            yield from _port_violations(mirror, mirror.to.port, others, sources, ports)
        case ToVlan():
            yield from vlan_violations(mirror.to.vlan, sources, config)
        case ToTunnel():
            yield from _tunnel_violations(mirror.to, sources)


def _port_violations(
    mirror: Mirror,
    target: str,
    others: Sequence[Mirror],
    sources: Sequence[Port],
    ports: PortTable,
) -> Iterator[Violation]:
    if target in mirror.sources:
        yield _ITSELF
        return
    if target not in ports:
        yield unknown("to", "port", target, ports.names)
        return
    for other in others:
        if target in other.sources:
            yield Violation(
                "to",
                f"port {target} is a source of mirror {other.name}; a port can't be both a source "
                "and a destination",
            )
    apart = _apart(target, {port.name: port.host for port in (*sources, ports[target])})
    if apart:
        yield Violation("to", f"{apart}; mirror to a VLAN or a tunnel instead")


def _apart(target: str, host_of: Mapping[str, str | None]) -> str:
    """Return a clause with the ports that are on other hosts than ``target``; empty without any."""
    host = host_of[target]
    away = [name for name, other in host_of.items() if host and other not in ("", None, host)]
    if not away:
        return ""
    more = f", and {len(away) - 1} more ports are elsewhere" if len(away) > 1 else ""
    return f"port {target} is on host {host}, but {away[0]} is on {host_of[away[0]]}{more}"


def why_missing(mirror: Mirror, host_of: Mapping[str, str | None]) -> str:
    """Return why ``mirror`` does not copy all frames now; empty if it does.

    ``host_of`` has the hosts of its ports: an empty name if the VM is off, and ``None`` if there is
    no such port any more.
    """
    target = [mirror.to.port] if isinstance(mirror.to, ToPort) else []
    gone = [name for name in (*mirror.sources, *target) if host_of[name] is None]
    if gone:
        return f"port {gone[0]} no longer exists"
    return _apart(target[0], host_of) if target else ""


def vlan_violations(
    vlan: int, sources: Sequence[Port], config: NetworkConfig
) -> Iterator[Violation]:
    """Yield the reasons why the frames of ``sources`` cannot be copied to a VLAN."""
    if not 1 <= vlan <= HIGHEST:
        yield Violation("to.vlan", f"VLAN {vlan} does not exist; use 1 to {HIGHEST}")
    for subnet in config.subnets.values():
        if subnet.vlan == vlan:
            yield Violation(
                "to.vlan",
                f"VLAN {vlan} has subnet {subnet.name}; use a VLAN dedicated to mirrored traffic",
            )
    for port in sources:
        if tagging_of(config.port_groups[port.group], config).carries(vlan):
            yield Violation(
                "to.vlan",
                f"port {port.name} is in VLAN {vlan}; use a VLAN dedicated to mirrored traffic",
            )


def _tunnel_violations(to: ToTunnel, sources: Sequence[Port]) -> Iterator[Violation]:
    try:
        parse_address(to.address)
    except InvalidInput as problem:
        yield Violation("to.address", str(problem))
    if any(to.address in port.addresses for port in sources):
        yield _ITSELF
    if not 0 <= to.session <= MOST_SESSION:
        yield Violation(
            "to.session", f"session {to.session} is out of range; must be from 0 to 1023"
        )
