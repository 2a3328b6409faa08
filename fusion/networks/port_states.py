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
        self, config: NetworkConfig, failed_uplinks: Iterable[tuple[str, str]] = ()
    ) -> None:
        """``failed_uplinks`` are given by host and NIC."""
        self._network = Network(config)
        for host, nic in failed_uplinks:
            self._network.set_uplink(host, nic, False)
        uplinks = (uplink for host in config.wiring.hosts for uplink in host.uplinks)
        limits = [link.vlans for link in uplinks] + [link.vlans for link in config.wiring.cables]
        self._links_limit_vlans = any(limits)

    def of(self, port: Port) -> PortState:
        """Return the state of ``port``, whose port group must be in the configuration."""
        network = self._network
        if closed := network.why_closed(port):
            return closed.state
        vlan = network.usual_tagging(port).main_vlan  # in which the gateway sends to it
        if not network.tagging(port).carries(vlan):
            return PortState.WRONG_VLAN
        if not network.links.working(network.location(port)):
            return PortState.NO_UPLINK
        if self._links_limit_vlans:
            reason, _ = obstacle(network, GATEWAY_PORT, vlan, port)
            if reason is Reason.VLAN_NOT_CARRIED:
                return PortState.VLAN_NOT_CARRIED
        return PortState.BLOCKS_CLIENTS if port.refuses_clients else PortState.UP
