"""Verdicts on frames, and the obstacles between two ports."""

from __future__ import annotations

from itertools import product

from fusion.networks.switching.addressing import is_group
from fusion.networks.switching.changes import FABRIC, Part
from fusion.networks.switching.fabric import admitted
from fusion.networks.switching.network import Network
from fusion.networks.switching.packet import Packet
from fusion.networks.switching.ports import Port
from fusion.networks.switching.trace import Reason, TraceBuilder


def verdict(
    network: Network, source: Port, packet: Packet, vlan: int | None, trace: TraceBuilder
) -> tuple[Reason | None, str]:
    """Return the reason why a frame did not reach its receiver, with a sentence.

    The reason is ``None`` if it did. ``vlan`` is ``None`` if the port of the sender refused it.
    """
    if vlan is None:
        refusal = next(step for step in trace.steps if step.reason and step.name == source.name)
        return refusal.reason, f"port {source.name}: {refusal.text}"
    mac = packet.receiver_mac
    if is_group(mac):
        nobody = f"no other port in VLAN {vlan} is reachable"
        return (None, "") if trace.arrivals else (Reason.NOBODY, nobody)
    trace.parts.add(Part("address", mac))
    receiver = network.ports.with_mac(mac)
    if receiver is None:
        return Reason.NOBODY, f"no port has the address {mac}"
    if any(arrival.port == receiver.name for arrival in trace.arrivals):
        return None, ""
    for step in trace.steps:
        if step.reason and step.name == receiver.name:
            return step.reason, f"port {receiver.name}: {step.text}"
    trace.parts.update(
        (
            FABRIC,
            Part("port", receiver.name),
            Part("uplinks", receiver.host),
            Part("uplinks", source.host),
        )
    )
    return obstacle(network, source, vlan, receiver)


def obstacle(network: Network, source: Port, vlan: int, target: Port) -> tuple[Reason, str]:
    """Return the first obstacle between ``source`` and ``target`` for frames of a VLAN."""
    if barrier := network.barriers.get(target.host):
        return barrier
    closed = network.why_closed(target)
    if closed:
        return closed.reason, f"port {target.name}: {closed.text}"
    tagging = network.tagging(target)
    if not tagging.carries(vlan):
        return (
            Reason.OTHER_VLAN,
            f"port {target.name} has {tagging}, but the frame is in VLAN {vlan}",
        )
    here, there = network.location(source), network.location(target)
    if here != there:
        ends = []
        for port, at in ((source, here), (target, there)):
            uplinks = network.links.in_use(at, vlan, port.name)
            if not uplinks:
                return Reason.NO_UPLINK, f"host {at.host} has no working uplink"
            if vlan not in admitted(uplinks[0].vlans):
                return (
                    Reason.VLAN_NOT_CARRIED,
                    f"switch {uplinks[0].to} does not carry VLAN {vlan} to host {at.host}",
                )
            ends.append([uplink.to for uplink in uplinks])
        of_ways = [_between(network, first, last, vlan) for first, last in product(*ends)]
        if of_ways[0] and all(of_ways):
            return of_ways[0]
    return (
        Reason.OLD_LOCATION,
        f"switches are sending frames for {target.mac} to where they last saw that address",
    )


def _between(network: Network, here: str, to: str, vlan: int) -> tuple[Reason, str] | None:
    fabric = network.links.fabric
    if failed := next((name for name in (here, to) if not fabric.works(name)), ""):
        return Reason.NO_PATH, f"switch {failed} isn't forwarding"
    if not fabric.connected(here, to):
        return Reason.NO_PATH, f"there is no working path between {here} and {to}"
    while here != to:
        hop = fabric.next_hop(here, to)
        if not fabric.carries(here, hop, vlan):
            return (
                Reason.VLAN_NOT_CARRIED,
                f"the cable between {here} and {hop} does not carry VLAN {vlan}",
            )
        here = hop
    return None
