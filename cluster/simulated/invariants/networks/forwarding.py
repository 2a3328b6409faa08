"""Invariant: requests between VMs reach only ports that VLANs and security rules admit."""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Sequence
from functools import partial
from typing import TYPE_CHECKING

from cluster.roles.agent.agent import Agent
from cluster.simulated.invariants.invariant import Invariant, Report, Scene
from fusion.networks.switching.addressing import parse_address, parse_network
from fusion.networks.switching.config import Direction, NetworkConfig, PortMode, SecurityRule
from fusion.networks.switching.ports import Port
from fusion.settings.traffic import RequestSpec

if TYPE_CHECKING:
    from cluster.roles.agent.traffic.batch import Ends

#: Heartbeats for which a request may still be answered that was possible before: settings change
#: while it is under way.
GRACE_INTERVALS = 2.0


class Forwarding(Invariant):
    """Every request that a VM answers came from a port that may reach it.

    That is decided anew here, from the configuration of both hosts alone, without the forwarding
    function. No two ports have the same MAC address, or the same IPv4 address.
    """

    name = "requests reach only permitted ports"

    def __init__(self) -> None:
        self._followed: dict[str, Agent] = {}
        self._admitted_s: dict[tuple[str, str, int], float] = {}  # last time, by ends and port
        self._revisions: dict[str, tuple[int, float]] = {}  # of each process, and since when

    def check(self, scene: Scene, report: Report) -> None:
        if not scene.datacenter.traffic:
            return
        for process in scene.processes():
            agent = process.agent
            if agent is not None and self._followed.get(process.name) is not agent:
                self._followed[process.name] = agent
                if agent.traffic is not None:
                    check = partial(self._check_requests, scene, agent, report)
                    agent.traffic.receivers.answered.follow(check)
        if scene.regular:
            self._note_revisions(scene.now_s)

    def _note_revisions(self, now_s: float) -> None:
        for name, agent in self._followed.items():
            if name not in self._revisions or self._revisions[name][0] != agent.switches.revision:
                self._revisions[name] = agent.switches.revision, now_s

    def finish(self, scene: Scene, report: Report) -> None:
        facts = scene.facts
        if facts is None or facts.network is None:
            return
        ports = [port for _, port in facts.network.ports.all()]
        for what, owned in (
            ("MAC address", [port.mac for port in ports]),
            ("address", [address for port in ports for address in port.addresses]),
        ):
            for address, count in Counter(owned).items():
                if count > 1:
                    report(address, text=f"{count} ports have the {what} {address}")

    def _check_requests(
        self,
        scene: Scene,
        agent: Agent,
        report: Report,
        ends: Ends,
        requests: Sequence[RequestSpec],
    ) -> None:
        now_s = scene.world.loop.now_s
        grace_s = GRACE_INTERVALS * scene.datacenter.heartbeat_interval_s
        for sender, receiver, request in zip(ends.senders, ends.receivers, requests, strict=True):
            key = sender.vm, receiver.vm, request.port
            refused = _why_not_received(agent.switches.config, sender, receiver, request.port)
            why = refused or self._why_not_sent(agent, sender, receiver, request.port)
            if not why:
                self._admitted_s[key] = now_s
            elif now_s > self._admitted_s.get(key, -grace_s) + grace_s:
                # A cut link can hold a request back until the port of its sender has changed.
                since_s = _earliest_sending_s(scene, now_s - request.time_limit_s)
                if not refused and self._has_changed(sender.vm, now_s, since_s):
                    continue
                # Its sender may also have died meanwhile, after a last request that was permitted.
                last_sent_s = self._admitted_s.get(key, -math.inf) + request.every_s + grace_s
                if not refused and not self._is_on_host(sender.vm) and last_sent_s >= since_s:
                    continue
                text = f"{receiver.vm} answered {sender.vm} on port {request.port}, although {why}"
                report(receiver.vm, sender.vm, text=text, at_s=now_s)

    def _is_on_host(self, vm: str) -> bool:
        return any(agent.switches.number_of(vm) is not None for agent in self._followed.values())

    def _has_changed(self, vm: str, now_s: float, since_s: float) -> bool:
        """Return whether a host of ``vm`` has applied another revision after ``since_s``."""
        self._note_revisions(now_s)
        return any(
            self._revisions[name][1] > since_s and agent.switches.number_of(vm) is not None
            for name, agent in self._followed.items()
        )

    def _why_not_sent(self, agent: Agent, sender: Port, receiver: Port, port: int) -> str:
        """Return the reason why no host lets the request out; empty if one does.

        Its former host may have the VM's ports, too.
        """
        vlan, why = _vlan(agent.switches.config, receiver), f"{sender.vm} is on no host"
        for other in self._followed.values():
            number = other.switches.number_of(sender.vm)
            for own in () if number is None else other.switches.ports(number)[:1]:
                why = _why_not_sent(other.switches.config, own, receiver, port, vlan)
                if not why:
                    return ""
        return why


def _earliest_sending_s(scene: Scene, usual_s: float) -> float:
    """Return the earliest instant at which a request that arrives now may have been sent.

    A fault of a link that ends releases what it has held back, also beyond the time limits.
    """
    now_s = scene.world.loop.now_s
    spans = scene.world.faults
    ended = (each for each in spans if usual_s <= (each.ended_s or each.ends_s or -1.0) <= now_s)
    return min([usual_s, *(each.began_s for each in ended if each.fault.kind.spec.of_links)])


def _why_not_received(config: NetworkConfig, sender: Port, receiver: Port, port: int) -> str:
    """Return the reason why the receiver's port does not admit a connection; empty if it does."""
    if not receiver.up or not config.port_groups[receiver.group].up:
        return f"port {receiver.name} is down"
    if not _admits(config, receiver, sender, port, Direction.IN):
        return f"the security rules of {receiver.name} refuse it"
    return ""


def _why_not_sent(
    config: NetworkConfig, sender: Port, receiver: Port, port: int, vlan: int | None
) -> str:
    """Return the reason why a request from ``sender`` does not reach ``vlan``; empty if it does."""
    if not sender.up or not config.port_groups[sender.group].up:
        return f"port {sender.name} is down"
    own = _vlan(config, sender)
    routed = {subnet.vlan for subnet in config.subnets.values() if subnet.gateway}
    if own is not None and vlan is not None and own != vlan and not routed.issuperset((own, vlan)):
        return f"they are in the VLANs {own} and {vlan}, and no router connects these"
    if not _admits(config, sender, receiver, port, Direction.OUT):
        return f"the security rules of {sender.name} refuse it"
    return ""


def _vlan(config: NetworkConfig, port: Port) -> int | None:
    """Return the VLAN of an access port; ``None`` for trunks."""
    group = config.port_groups[port.group]
    if port.vlan is not None:
        return port.vlan
    if group.mode is PortMode.TRUNK:
        return None
    return int(group.vlans) if group.vlans else config.subnets[group.subnet].vlan


def _admits(config: NetworkConfig, own: Port, peer: Port, port: int, direction: Direction) -> bool:
    """Return whether the security groups of ``own`` admit a connection with ``peer``."""
    groups = [config.security_groups[name] for name in own.security_groups]
    rules = [rule for group in groups for rule in group.rules if rule.direction is direction]
    for rule in rules:
        if _fits(rule, peer, port):
            return rule.allow
    if not groups or {*own.security_groups} & {*peer.security_groups}:
        return True
    unruled = [group for group in groups if all(r.direction is not direction for r in group.rules)]
    return direction is Direction.OUT and bool(unruled)


def _fits(rule: SecurityRule, peer: Port, port: int) -> bool:
    first, _, last = rule.ports.partition("-")
    network = parse_network(rule.peer_network) if rule.peer_network else None
    return (
        rule.protocol in (None, "tcp")
        and (not rule.ports or int(first) <= port <= int(last or first))
        and (not rule.peer_group or rule.peer_group in peer.security_groups)
        and (network is None or any(parse_address(one) in network for one in peer.addresses))
    )
