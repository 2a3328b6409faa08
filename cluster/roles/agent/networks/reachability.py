"""Reachability between ports, as the network of one process of hosts decides it."""

from __future__ import annotations

from collections.abc import Collection, Iterable
from dataclasses import replace

from fusion.networks.gateway import GATEWAY, connect, connect_gateway
from fusion.networks.switching.config import NetworkConfig, Protocol
from fusion.networks.switching.lookups import Lookup, Lookups
from fusion.networks.switching.network import Network
from fusion.networks.switching.ports import Port


class Reachability:
    """Network with the ports that were asked for. It is built for the first question.

    Links of other hosts count as working: these hosts decide on their own links.
    """

    def __init__(self, config: NetworkConfig, hosts: Collection[str] | None) -> None:
        """``hosts`` are those whose uplinks matter, besides the gateway; ``None`` means all."""
        self._config = config
        self._hosts = None if hosts is None else {GATEWAY, *hosts}
        self._network: Network | None = None
        self._lookups = Lookups(Network())
        self._uplinks_down: dict[tuple[str, str], None] = {}  # host and network card
        self._switches_down: dict[str, None] = {}

    def from_clients(self, target: Port, port: int) -> Lookup | None:
        """Return the result for clients that call TCP ``port``.

        ``None``: settings have not arrived yet.
        """
        network = self._built()
        return self._find(network, GATEWAY, target, port) if self._is_known(target) else None

    def between(self, sender: Port, receiver: Port, port: int) -> Lookup | None:
        """Return the result for packets to TCP ``port`` of another VM, like ``from_clients``."""
        if not self._is_known(sender) or not self._is_known(receiver):
            return None
        network = self._built()
        if network.ports.get(sender.name) != sender:
            connect(network, sender)
        return self._find(network, sender.name, receiver, port)

    def uplink(self, port: Port) -> str:
        """Return the network card that carries the traffic of ``port``; empty if none works."""
        if not self._is_known(port):
            return ""
        network = self._built()
        uplink = network.links.uplink(network.location(port), port.name)
        return "" if uplink is None else uplink.nic

    def configure(self, config: NetworkConfig, changed: Collection[str]) -> None:
        """Replace the configuration, in which the port groups ``changed`` differ."""
        self._config = config
        if self._network is not None:
            # Their VLAN may be another one, or none.
            ports = self._network.ports
            self.remove([name for group in changed for name in ports.of_group(group)])
            self._network.configure(self._own_part())

    def remove(self, ports: Iterable[str]) -> None:
        """Remove ports until they are asked for again."""
        if self._network is not None:
            for name in ports:
                if name in self._network.ports:
                    self._network.remove(name)

    def set_uplink(self, host: str, nic: str, *, up: bool) -> None:
        """Note that an uplink of a host works, or that it failed."""
        _note(self._uplinks_down, (host, nic), up=up)
        if self._network is not None:
            self._network.set_uplink(host, nic, up)

    def set_physical_switch(self, name: str, *, up: bool) -> None:
        """Note that a physical switch works, or that it failed."""
        _note(self._switches_down, name, up=up)
        if self._network is not None:
            self._network.set_physical_switch(name, up)

    def _find(self, network: Network, source: str, target: Port, port: int) -> Lookup:
        if network.ports.get(target.name) != target:
            connect(network, target)
        return self._lookups.find(source, target.name, Protocol.TCP, port)

    def _is_known(self, port: Port) -> bool:
        """Return whether the groups of ``port`` have arrived here."""
        return self._config.has_groups_of(port)

    def _built(self) -> Network:
        if self._network is None:
            self._network = Network(self._own_part())
            for host, nic in self._uplinks_down:
                self._network.set_uplink(host, nic, False)
            for name in self._switches_down:
                self._network.set_physical_switch(name, False)
            connect_gateway(self._network)
            self._lookups = Lookups(self._network)
        return self._network

    def _own_part(self) -> NetworkConfig:
        """Return the configuration without the uplinks of hosts that do not matter."""
        if self._hosts is None:
            return self._config
        wiring = self._config.wiring
        hosts = tuple(each for each in wiring.hosts if each.host in self._hosts)
        return replace(self._config, wiring=replace(wiring, hosts=hosts))


def _note[T](down: dict[T, None], what: T, *, up: bool) -> None:
    """Add ``what`` to those that are down, or remove it."""
    down.pop(what, None)
    if not up:
        down[what] = None
