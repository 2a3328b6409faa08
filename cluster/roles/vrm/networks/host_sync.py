"""The switch configuration and ports that each host has received."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace
from typing import NamedTuple

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Host, Vm, name_of
from cluster.roles.vrm.networks.configuration import NetworkConfiguration
from cluster.roles.vrm.networks.ports import Ports
from cluster.rpc import networks
from cluster.rpc.v1 import network_pb2 as pb
from cluster.runtime.hooks import Event
from fusion.networks.switching.config import NetworkConfig
from fusion.networks.switching.ports import Port
from fusion.networks.sync import TOLERATED_LAG, is_out_of_sync, may_forward

#: Kind of the rows in the table of changes that hold what a lagging host has.
KIND = "lagging-host"

#: Durable counter: the revision that all hosts without such a row have received.
_SETTLED = "network_settled"

#: Lag at which a host gets its row. A host that sends heartbeats doesn't get that far.
_STORED_LAG = 2


class Settings(NamedTuple):
    """Ports of one VM, on its host, and the configuration that applies to them."""

    config: NetworkConfig
    ports: tuple[Port, ...]


class HostSync:
    """Tracks what hosts have fetched. A host that is cut off keeps forwarding by that.

    Lags are counted in sweeps, so that time in which the VRM didn't run doesn't count.
    """

    def __init__(self, core: Core, configuration: NetworkConfiguration, ports: Ports) -> None:
        self._store, self._inventory = core.store, core.inventory
        self._configuration = configuration
        self._ports = ports
        #: A VM has a new host, or its host has received new settings.
        self.vm_updated = Event[[Vm]]()
        self._settled = core.store.counter(_SETTLED)
        # Until a host reports, a restarted VRM only knows that it has at least this revision.
        self._assumed = replace(configuration.config, revision=self._settled)
        self._configs: dict[str, NetworkConfig] = {}  # by host
        self._sent_ports: dict[int, tuple[Port, ...]] = {}  # by VM
        # By lagging host and VM: earlier ports of VMs on other hosts, which have changed since.
        self._peer_ports: dict[str, dict[int, tuple[Port, ...]]] = {}
        self._behind: list[Host] = []  # at the last sweep, including hosts that are off
        self._swept_revision = self._settled
        self._lags: dict[str, int] = {}  # of hosts that may be forwarding
        self._stored: set[str] = set()
        self._restore()

    # Queries

    def is_out_of_sync(self, host: Host | None) -> bool:
        """Return whether ``host`` lacks the latest configuration, other than briefly."""
        if host is None or not self._is_behind(host):
            return False
        return is_out_of_sync(host.state, self._lags.get(host.name, 0))

    def out_of_sync(self) -> list[Host]:
        """Return all hosts that are out of sync."""
        return [host for host in self._inventory.present_hosts if self.is_out_of_sync(host)]

    def received(self, vm: Vm) -> Settings:
        """Return the settings by which the host of ``vm`` forwards its frames right now."""
        latest = Settings(self._configuration.config, self._ports.in_effect(vm))
        if vm.host is None or not self._is_behind(vm.host):
            return latest
        config, sent = self._config_of(vm.host), self._sent_ports.get(vm.number, latest.ports)
        ports = tuple(replace(port, host=vm.host.name) for port in sent)
        # A VM can start in a new port group just before its host fetches that.
        return Settings(config, ports) if all(map(config.has_groups_of, ports)) else latest

    def shown(self, vm: Vm, port: Port) -> tuple[NetworkConfig, Port]:
        """Return the configuration and the version of ``port`` that views go by.

        These are the latest ones, unless the host of ``vm`` is out of sync.
        """
        if not self.is_out_of_sync(vm.host):
            return self._configuration.config, port
        config, ports = self.received(vm)
        old = next((each for each in ports if each.name == port.name), None)
        if old is None:  # the host doesn't have this port yet, so it passes nothing
            return self._configuration.config, replace(port, up=False)
        return config, old

    def known_at(self, host: Host | None, vm: Vm, port: Port) -> Port:
        """Return the version of ``port`` by which ``host`` judges traffic to ``vm``.

        A host that is out of sync has also missed the changes of ports on other hosts.
        """
        if host is not None and self.is_out_of_sync(host):
            for old in self._peer_ports.get(host.name, {}).get(vm.number, ()):
                if old.name == port.name:
                    return replace(old, host=port.host)
        return self.shown(vm, port)[1]

    def _config_of(self, host: Host) -> NetworkConfig:
        return self._configs.get(host.name, self._assumed)

    def _is_behind(self, host: Host) -> bool:
        return self._config_of(host).revision < self._configuration.revision

    # Messages to and from hosts

    def note_fetch(self, names: Iterable[str]) -> None:
        """Record that these hosts have the latest configuration and ports."""
        latest = self._configuration.config
        for host in filter(None, map(self._inventory.known_host, names)):
            if not self._is_behind(host):
                continue
            has_same_settings = replace(self._config_of(host), revision=latest.revision) == latest
            self._configs[host.name] = latest
            self._end_lag(host)
            for vm in self._inventory.vms_on(host):
                old, new = self._sent_ports.get(vm.number), self._ports.in_effect(vm)
                self._sent_ports[vm.number] = new
                if old is not None and old != new:
                    self._keep_for_lagging_hosts(vm, old)
                if old != new or not has_same_settings:
                    self.vm_updated(vm)

    def note_report(self, names: Iterable[str], revision: int) -> None:
        """Take the ``revision`` that hosts report. They may have fetched it from an earlier VRM."""
        if self._lags and revision >= self._configuration.revision:
            self.note_fetch(names)

    def ports_for_start(self, vm: Vm) -> pb.VmPorts:
        """Return the ports of ``vm`` for the host that starts it."""
        message = self._ports.message(vm)
        self._sent_ports[vm.number] = self._ports.in_effect(vm)
        self.vm_updated(vm)
        return message

    def note_placement(self, vm: Vm) -> None:
        """Follow ``vm`` to its new host, which announces its ports, or off its host."""
        for name, kept in self._peer_ports.items():
            if kept.pop(vm.number, None) is not None and name in self._stored:
                self._save(self._inventory.host(name))
        if vm.host is None:
            self._sent_ports.pop(vm.number, None)
        elif not self._is_behind(vm.host):
            self._sent_ports[vm.number] = self._ports.in_effect(vm)
        self.vm_updated(vm)

    def _keep_for_lagging_hosts(self, vm: Vm, old: tuple[Port, ...]) -> None:
        for host in self._inventory.present_hosts:
            if self._is_behind(host) and may_forward(host.state):
                self._peer_ports.setdefault(host.name, {}).setdefault(vm.number, old)
                if host.name in self._stored:
                    self._save(host)

    # Lags

    def sweep(self) -> None:
        """Count one more heartbeat interval for each host that lacks a change."""
        revision = self._configuration.revision
        if revision != self._swept_revision:
            self._swept_revision, self._behind = revision, list(self._inventory.present_hosts)
        self._behind = [host for host in self._behind if self._is_behind(host)]
        for host in self._behind:
            if host.removed or not may_forward(host.state):
                self._end_lag(host)
                continue
            lag = self._lags[host.name] = self._lags.get(host.name, 0) + 1
            if lag >= _STORED_LAG and host.name not in self._stored:
                self._save(host)
        if self._settled != revision and self._stored.issuperset(self._lags):
            self._settled = revision
            self._store.set_counter(_SETTLED, revision)

    def _end_lag(self, host: Host) -> None:
        self._lags.pop(host.name, None)
        self._peer_ports.pop(host.name, None)
        if host.name in self._stored:
            self._stored.remove(host.name)
            self._store.write(
                "DELETE FROM network_changes WHERE kind = ? AND name = ?", (KIND, host.name)
            )

    # Storage

    def _save(self, host: Host) -> None:
        """Store what ``host`` has, since it can't tell a restarted VRM while it is cut off."""
        message = networks.difference(self._configuration.initial, self._config_of(host))
        message.added_cards.extend(self._configuration.added_cards)
        own = {vm.number: self.received(vm).ports for vm in self._inventory.vms_on(host)}
        for number, ports in (self._peer_ports.get(host.name, {}) | own).items():
            message.ports.extend(networks.port_to_message(port, number) for port in ports)
        row = (KIND, host.name, message.revision, message.SerializeToString())
        self._store.write("INSERT OR REPLACE INTO network_changes VALUES (?, ?, ?, ?)", row)
        self._stored.add(host.name)

    def _restore(self) -> None:
        vms = self._inventory.vms
        rows = self._store.read("SELECT name, object FROM network_changes WHERE kind = ?", (KIND,))
        for name, written in rows:
            message = pb.NetworkChanges.FromString(written)
            self._configs[name] = networks.changed(self._configuration.initial, message)
            self._lags[name] = TOLERATED_LAG + 1
            self._stored.add(name)
            self._swept_revision = -1
            for each in message.ports:
                if vm := vms.get(each.vm_number):
                    is_own = name_of(vm.host) == name
                    ports = self._sent_ports if is_own else self._peer_ports.setdefault(name, {})
                    port = networks.port_from_message(each, vm.name, name_of(vm.host))
                    ports[vm.number] = (*ports.get(vm.number, ()), port)
        for vm in vms.values():
            if vm.host is not None:
                self._sent_ports.setdefault(vm.number, self._ports.in_effect(vm))
