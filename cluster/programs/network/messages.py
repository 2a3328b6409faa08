"""State of the switch on the hosts of one process, on its way to the supervisor."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import asdict, replace
from typing import TYPE_CHECKING

from cluster.files.datacenter_json import record_from_json, record_to_json
from cluster.programs.messages import SwitchMessage
from fusion.chaos.faults.uplinks import LinkState, Uplink
from fusion.networks.switching.config import NetworkConfig
from fusion.networks.switching.ports import Port
from fusion.programs.passages import SwitchView

if TYPE_CHECKING:
    from cluster.roles.agent.vms.guest_facts import GuestFacts


class SwitchChanges:
    """Side of the agent."""

    def __init__(self, facts: GuestFacts) -> None:
        self._facts = facts
        self._version = -1
        self._config: NetworkConfig | None = None
        self._links = LinkState()
        self._ports: dict[int, Port] = {}

    def take(self) -> SwitchMessage:
        """Return the changes since the last call, as JSON."""
        switches, links = self._facts.switches, self._facts.links.state
        if not switches.enabled or switches.version == self._version:
            return {}
        self._version = switches.version
        changes: SwitchMessage = {}
        if self._config is None:  # the supervisor has no other source for hosts that were added
            hosts = self._facts.hosts
            changes["cards"] = [
                (it.name, nic.name, nic.link_bps) for it in hosts for nic in it.nics
            ]
        if switches.config is not self._config:
            changes["config"] = record_to_json(switches.config)
        if links != self._links:
            changes["shares"] = [(*uplink, share) for uplink, share in links.shares.items()]
            changes["switches_down"] = [*links.switches_down]
        ports = switches.first_ports()
        if new := [(vm, asdict(it)) for vm, it in ports.items() if self._ports.get(vm) != it]:
            changes["ports"] = new
        self._config, self._links, self._ports = switches.config, links, ports
        return changes


class HostsSwitch:
    """Side of the supervisor. ``shared`` returns one view for all hosts that agree."""

    def __init__(self, shared: Callable[[NetworkConfig, LinkState], SwitchView]) -> None:
        self._shared = shared
        self._written: object = None  # most hosts have no programs, so it is read on demand
        self._config: NetworkConfig | None = None
        self._links = LinkState()
        self._view: SwitchView | None = None
        self._ports: dict[int, Port] = {}

    def add(self, changes: SwitchMessage) -> None:
        if "config" in changes:
            self._written, self._config, self._view = changes["config"], None, None
        if "shares" in changes:
            shares = {Uplink(host, nic): share for host, nic, share in changes["shares"]}
            self._links, self._view = LinkState(shares, tuple(changes["switches_down"])), None
        for vm, fields in changes.get("ports", ()):
            self._ports[vm] = record_from_json(Port, fields, "port")

    def port(self, vm: int, host: str) -> Port | None:
        """Return the first port of a VM, which is on ``host``."""
        return replace(self._ports[vm], host=host) if vm in self._ports else None

    def view(self) -> SwitchView | None:
        """Return the switch; ``None`` if the datacenter has none."""
        if self._view is None and self._written is not None:
            self._config = self._config or record_from_json(NetworkConfig, self._written, "network")
            self._view = self._shared(self._config, self._links)
        return self._view
