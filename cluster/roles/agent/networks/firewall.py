"""Firewalls of the hosts of a process, between the process and its network (white paper 3.7.4)."""

from __future__ import annotations

import asyncio
from collections.abc import Iterable, Mapping, Sequence

import grpc

from cluster.roles.agent.host.host_group import HostGroup
from cluster.roles.agent.networks.guarded_calls import GuardedChannel, guarded_server
from cluster.roles.agent.networks.host_switches import HostSwitches
from cluster.runtime.clock import Clock
from cluster.runtime.network import Network, Plane, Registration, Server
from cluster.runtime.parties import VRM
from fusion.chaos.faults.parameters import PLANES
from fusion.networks.switching.config import Direction, FirewallRule, NetworkConfig
from fusion.networks.switching.host_firewall import refusal
from fusion.storage.pool_spec import LOCAL_ROLE

#: A connection without a response is closed after this time, as on a link that is cut.
SILENCE_S = 15.0

#: Answers of the VRM after which the revision of its configuration is known: the reporter notes the
#: one in the first answer before it calls again.
_ANSWERS = 2


class HostFirewall:
    """Network of a process of hosts that opens and accepts connections as their rules allow.

    Nothing answers a connection that they refuse, as if its link was cut; it opens if the rules
    change in time. Hosts of one process share its links, so the rules of each apply to all. Power
    control has a network of its own, and operators are no party: rules do not apply to either.

    A host that is switched on begins with the rules of the datacenter file, until it has the
    configuration of the VRM: so a rule that isolates its host can be corrected.
    """

    def __init__(
        self, network: Network, clock: Clock, config: NetworkConfig | None, hosts: Sequence[str]
    ) -> None:
        self._network = network
        self._clock = clock
        self._config = config
        self._hosts = tuple(hosts)
        self._switches: HostSwitches | None = None
        self._host_group: HostGroup | None = None
        self._powered: Mapping[str, int] = {}
        self._answers = _ANSWERS  # of the VRM since a host was switched on in this process
        self._channels: dict[tuple[str, Plane], tuple[grpc.aio.Channel, GuardedChannel]] = {}
        self._changed = asyncio.Event()
        self._rules: tuple[tuple[FirewallRule, ...], ...] = ()
        if config is not None:
            self._apply(config.firewalls)

    def follow(self, switches: HostSwitches, host_group: HostGroup) -> None:
        """Apply the rules that ``switches`` have from now on."""
        if self._config is not None:
            self._switches, self._host_group = switches, host_group
            self._powered = host_group.powered
            switches.changed.follow(self._update)

    # Interface ``cluster.runtime.network.Network``

    def channel(self, peer: str, plane: Plane = Plane.MANAGEMENT) -> grpc.aio.Channel:
        """Return the channel to ``peer``, whose calls obey the rules."""
        plain = self._network.channel(peer, plane)
        if self._config is None or plane not in PLANES:
            return plain
        known = self._channels.get((peer, plane))
        if known is None or known[0] is not plain:
            known = self._channels[peer, plane] = plain, GuardedChannel(plain, self, peer, plane)
        return known[1]

    async def serve(
        self, name: str, register: Registration, plane: Plane = Plane.MANAGEMENT
    ) -> Server:
        """Serve the calls to ``name`` that the rules admit."""
        if self._config is None:
            return await self._network.serve(name, register, plane)

        def register_guarded(server: grpc.aio.Server) -> None:
            register(guarded_server(server, self))  # type: ignore[arg-type]

        return await self._network.serve(name, register_guarded, plane)

    # Interface ``guarded_calls.Guard``

    @property
    def idle(self) -> bool:
        """Return whether all connections pass, and no answer is awaited."""
        return not self._rules and self._answers >= _ANSWERS

    def refuses(self, direction: Direction, plane: str, peers: Iterable[str]) -> bool:
        """Return whether a rule refuses connections with a peer, which may have several names."""
        if self._host_group is not None and self._host_group.powered is not self._powered:
            self._note_power(self._host_group.powered)
        return plane in PLANES and any(
            refusal(rules, direction, plane, peer) for peer in peers for rules in self._rules
        )

    def holds(self, plane: str, peer: str) -> bool:
        """Return whether a call to ``peer`` has to wait, or its answer is awaited."""
        refused = peer != LOCAL_ROLE and self.refuses(Direction.OUT, plane, (peer,))
        return refused or (peer == VRM and self._answers < _ANSWERS)

    async def admit(
        self, direction: Direction, plane: str, peers: Sequence[str], limit_s: float | None
    ) -> float | None:
        """Return what is left of ``limit_s`` as soon as the rules admit a connection.

        Raises ``AioRpcError`` if they do not in time, or the connection counts as lost before.
        """
        began_s = self._clock.now()
        in_time = limit_s is not None and limit_s < SILENCE_S
        try:
            async with self._clock.timeout(limit_s if in_time else SILENCE_S):
                while self.refuses(direction, plane, peers):
                    await self._changed.wait()
        except TimeoutError:
            code = grpc.StatusCode.DEADLINE_EXCEEDED if in_time else grpc.StatusCode.UNAVAILABLE
            nothing, details = grpc.aio.Metadata(), "no response: the connection was refused"
            raise grpc.aio.AioRpcError(code, nothing, nothing, details) from None
        return None if limit_s is None else limit_s - (self._clock.now() - began_s)

    def note_answer(self, peer: str) -> None:
        """Note that ``peer`` has answered a call."""
        switches = self._switches
        if peer == VRM and switches is not None and self._answers < _ANSWERS:
            if self._answers < _ANSWERS - 1 or switches.revision >= switches.latest:
                self._answers += 1
            self._update()

    # Rules

    def _note_power(self, powered: Mapping[str, int]) -> None:
        """Begin again with the rules of the datacenter file if a host was switched on."""
        before, self._powered = self._powered, powered
        if any(incarnation != before.get(host) for host, incarnation in powered.items()):
            self._answers = 0
            self._update()

    def _update(self) -> None:
        """Apply the present rules of the hosts."""
        assert self._config is not None
        assert self._switches is not None
        config = self._config if self._answers < _ANSWERS else self._switches.config
        self._apply(config.firewalls)

    def _apply(self, firewalls: Mapping[str, tuple[FirewallRule, ...]]) -> None:
        rules = tuple(firewalls[host] for host in self._hosts if host in firewalls)
        if rules != self._rules:
            self._rules = rules
            changed, self._changed = self._changed, asyncio.Event()
            changed.set()
