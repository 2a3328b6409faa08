"""State and services that all parts of the traffic between VMs use."""

from __future__ import annotations

from dataclasses import dataclass
from typing import NamedTuple

from cluster.roles.agent.host.background import Background
from cluster.roles.agent.host.host_group import HostGroup
from cluster.roles.agent.host.surroundings import Surroundings
from cluster.roles.agent.networks.host_switches import HostSwitches
from cluster.roles.agent.networks.peers import Peers
from cluster.roles.agent.vms.ledgers.memories import ANSWERING
from cluster.roles.agent.vms.vm_copies import VmCopies
from cluster.roles.agent.vms.vm_copy import VmCopy
from cluster.runtime.clock import Clock
from cluster.runtime.network import Network
from fusion.settings.traffic import RequestSpec


class Version(NamedTuple):
    """Version of the VMs here, and of their ports and peers."""

    states: object
    number: int


@dataclass(frozen=True, slots=True)
class TrafficContext:
    """Shared by all parts. ``party`` is the name of the process."""

    party: str
    surroundings: Surroundings
    host_group: HostGroup
    copies: VmCopies
    switches: HostSwitches
    network: Network
    clock: Clock
    background: Background
    interval_s: float  # of heartbeats

    @property
    def requests(self) -> tuple[RequestSpec, ...]:
        """Requests of the datacenter file; their indexes are their numbers."""
        return self.surroundings.traffic.requests

    @property
    def peers(self) -> Peers:
        return self.switches.peers

    def runs(self, copy: VmCopy) -> bool:
        """Return whether the guest of a copy works."""
        return self.host_group.guest(copy.host, copy.vm)[0] in ANSWERING

    def version(self) -> Version:
        """Return the present version of the VMs here, their ports and their peers."""
        return Version(self.copies.version(), self.switches.version)

    def is_current(self, version: Version | None) -> bool:
        """Return whether nothing has changed since ``version``."""
        return (
            version is not None
            and version.states is self.copies.version()
            and version.number == self.switches.version
        )
