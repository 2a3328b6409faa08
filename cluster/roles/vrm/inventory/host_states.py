"""States of hosts, and their incarnations."""

from __future__ import annotations

from dataclasses import dataclass

from cluster.roles.vrm.inventory.columns import HostFigures
from cluster.roles.vrm.inventory.records import Host
from cluster.roles.vrm.inventory.revisions import Revisions
from cluster.roles.vrm.inventory.tables import InventoryTables
from cluster.rpc import enumerations
from fusion.hosts.states import HostEvent, HostState
from fusion.hosts.states import next_state as next_host_state


@dataclass(eq=False)
class HostStates:
    """Changes the states of hosts, so that records, columns and the store always agree."""

    tables: InventoryTables
    revisions: Revisions
    host_figures: HostFigures

    def restore(self, host: Host) -> None:
        """Set the state of a host that was read from the store: disconnected, if it was on."""
        if host.incarnation > host.ended:
            self._set_state(host, HostState.DISCONNECTED)

    def apply_event(self, host: Host, event: HostEvent) -> None:
        """Apply ``event`` by the table of host states. Raises ``Refused``."""
        self._set_state(host, next_host_state(host.name, host.state, event))

    def _set_state(self, host: Host, state: HostState) -> None:
        host.state = state
        self.host_figures.state[host.row] = enumerations.HOST_STATES[state]
        self.revisions.count(host)

    def set_incarnation(self, host: Host, incarnation: int) -> None:
        """Record that the host was switched on; its agent has yet to register."""
        self.tables.write_host(host, incarnation=incarnation, address="")
        host.previous, host.incarnation, host.address = host.incarnation, incarnation, ""
        host.session = host.sequence = 0
        self.revisions.count(host)

    def end_incarnation(self, host: Host, incarnation: int) -> None:
        """Record that the power of the host was cut, which ends all incarnations up to this one."""
        self.tables.write_host(host, incarnation=incarnation, ended=incarnation)
        host.incarnation = host.ended = incarnation
        host.session = host.sequence = 0
        self.revisions.count(host)

    def set_switched_off(self, host: Host, *, off: bool) -> None:
        """Store whether the host was requested to be off; it is not on standby from now on."""
        self.set_standby(host, standby=False)
        if host.switched_off != off:
            self.tables.write_host(host, switched_off=off)
            host.switched_off = off

    def set_standby(self, host: Host, *, standby: bool) -> None:
        """Store whether power management has switched the host off."""
        if host.standby != standby:
            self.tables.write_host(host, standby=standby)
            host.standby = standby
            self.revisions.count(host)

    def set_maintenance(self, host: Host, *, maintenance: bool) -> None:
        """Store whether an operator requested maintenance."""
        if host.maintenance != maintenance:
            self.tables.write_host(host, maintenance=maintenance)
            host.maintenance = maintenance

    def set_endpoint(self, host: Host, address: str, metrics_url: str, pid: int) -> None:
        self.tables.write_host(host, address=address, metrics_url=metrics_url, pid=pid)
        host.address, host.metrics_url, host.pid = address, metrics_url, pid
