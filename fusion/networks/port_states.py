"""The state of a port under one switch configuration. Every view of ports calls this."""

from __future__ import annotations

from collections.abc import Iterable

from fusion.networks.gateway import GATEWAY_PORT
from fusion.networks.switching.config import NetworkConfig
from fusion.networks.switching.network import Network
from fusion.networks.switching.obstacles import obstacle
from fusion.networks.switching.port_state import PortState
from fusion.networks.switching.ports import Port
from fusion.networks.switching.trace import Reason


class PortStates:
    """Asks the code that forwards frames, so that views can't disagree with the packets.

    Settings and the host's own uplinks count. Other links and security groups don't.
    """

    def __init__(
        self,
        config: NetworkConfig,
        failed_uplinks: Iterable[tuple[str, str]] = (),
        failed_switches: Iterable[str] = (),
    ) -> None:
        """``failed_uplinks`` are given by host and NIC."""
        self._network = Network(config)
        for host, nic in failed_uplinks:
            self._network.set_uplink(host, nic, False)
        for name in failed_switches:
            self._network.set_physical_switch(name, False)
        self._links_limit_vlans = config.wiring.limits_vlans

    def of(self, port: Port) -> PortState:
        """Return the state of ``port``, whose port group must be in the configuration."""
        network = self._network
        if closed := network.why_closed(port):
            return closed.state
        if not network.tagging(port).carries(network.gateway_vlan(port)):
            return PortState.WRONG_VLAN
        if not network.links.working(network.location(port)):
            return PortState.NO_UPLINK
        if self.missing_vlan(port):
            return PortState.VLAN_NOT_CARRIED
        return PortState.BLOCKS_CLIENTS if port.refuses_clients else PortState.UP

    def missing_vlan(self, port: Port) -> str:
        """Return a clause about the trunk that keeps clients from ``port``, if one does."""
        if not self._links_limit_vlans:
            return ""
        network = self._network
        reason, text = obstacle(network, GATEWAY_PORT, network.gateway_vlan(port), port)
        return text if reason is Reason.VLAN_NOT_CARRIED else ""
