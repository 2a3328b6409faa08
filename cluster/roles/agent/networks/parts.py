"""Parts of the hosts' network beside forwarding, and what they are built from."""

from __future__ import annotations

from dataclasses import dataclass

from cluster.roles.agent.host.background import Background
from cluster.roles.agent.host.host_group import HostGroup
from cluster.roles.agent.host.notices import DatedNotices
from cluster.roles.agent.host.surroundings import Surroundings
from cluster.roles.agent.networks.host_switches import HostSwitches
from cluster.rpc.services import Services
from cluster.runtime.clock import Clock
from cluster.runtime.network import Network


@dataclass(frozen=True, slots=True)
class NetworkContext:
    """Shared by all parts. ``party`` is the name of the process."""

    party: str
    surroundings: Surroundings
    host_group: HostGroup
    switches: HostSwitches
    network: Network
    clock: Clock
    background: Background
    services: Services
    interval_s: float  # of heartbeats
    notices: DatedNotices | None = None  # for the VRM


class NetworkPart:
    """Part with loops of its own, in datacenters with a distributed switch."""

    def keep_running(self) -> None:
        """Start its loops."""
