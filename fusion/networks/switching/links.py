"""Uplinks of hosts, and what they reach."""

from __future__ import annotations

import zlib
from collections.abc import Collection

from fusion.networks.gateway import GATEWAY
from fusion.networks.switching.config import Bonding, HostSwitch, Uplink, Wiring
from fusion.networks.switching.fabric import Fabric, admitted
from fusion.networks.switching.learning import Location, Switch


class Links:
    """Physical switches, cables and uplinks, and which of them work."""

    def __init__(self) -> None:
        self.fabric = Fabric()
        self._hosts: dict[Location, HostSwitch] = {}
        self._down: set[tuple[str, str]] = set()  # uplinks, by host and network card
        self._working: dict[Location, list[Uplink]] = {}  # of hosts that were asked for

    def rewire(self, wiring: Wiring) -> None:
        """Replace all connections. Whatever had failed has failed still."""
        self._hosts = {Location(host.switch, host.host): host for host in wiring.hosts}
        self.fabric.rewire(wiring.physical, wiring.cables)
        self._working.clear()

    def set_uplink(self, host: str, nic: str, up: bool) -> None:
        """Record that an uplink works, or that it failed."""
        (self._down.discard if up else self._down.add)((host, nic))
        self._working.clear()

    def set_physical_switch(self, name: str, up: bool) -> None:
        """Record whether a physical switch forwards. Its links are up to ``set_uplink``."""
        self.fabric.set_switch(name, up)

    def working(self, at: Location) -> list[Uplink]:
        """Return the uplinks that have a link. A host can't tell whether their switch forwards."""
        working = self._working.get(at)
        if working is None:
            host = self._hosts.get(at)
            working = self._working[at] = [
                uplink
                for uplink in (host.uplinks if host else ())
                if (at.host, uplink.nic) not in self._down
            ]
        return working

    def uplink(self, at: Location, port: str = "") -> Uplink | None:
        """Return the uplink that ``port`` uses; without a port, that of received broadcasts."""
        working = self.working(at)
        if not working:
            return None
        if port and self._hosts[at].bonding is Bonding.BALANCED:
            return working[zlib.crc32(port.encode()) % len(working)]
        return working[0]

    def in_use(self, at: Location, vlan: int, port: str = "") -> list[Uplink]:
        """Return the uplinks that carry the frames of ``port``, as ``uplink`` does for a host.

        The gateway is a router, so it uses one in each broadcast domain that it is connected to.
        """
        if at.host != GATEWAY:
            return [uplink] if (uplink := self.uplink(at, port)) else []
        used: list[Uplink] = []
        for uplink in self.working(at):
            if not any(self.fabric.joined(other.to, uplink.to, vlan) for other in used):
                used.append(uplink)
        return used

    def uplink_from(self, switch: str, at: Location, vlan: int, port: str = "") -> Uplink | None:
        """Return the uplink over which frames from a physical switch arrive at ``port``."""
        carrying = (it for it in self.in_use(at, vlan, port) if vlan in admitted(it.vlans))
        return next((it for it in carrying if self.fabric.joined(switch, it.to, vlan)), None)

    def receivers(self, switches: Collection[str], vlan: int) -> list[Location]:
        """Return the hosts to which physical switches send the broadcasts of a VLAN."""
        if not switches:
            return []
        return [
            at
            for at in self._hosts
            for uplink in self.in_use(at, vlan)
            if uplink.to in switches and vlan in admitted(uplink.vlans)
        ]

    def reaches(self, here: Switch, port: str, to: Location, vlan: int) -> bool:
        """Return whether frames of a VLAN pass from ``here`` to the host that has ``port``."""
        if here == to:
            return True
        if not isinstance(here, Location):
            return self.uplink_from(here, to, vlan, port) is not None
        first = (it for it in self.in_use(here, vlan) if vlan in admitted(it.vlans))
        return any(self.uplink_from(uplink.to, to, vlan, port) for uplink in first)
