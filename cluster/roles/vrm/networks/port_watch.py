"""States of ports, for port lists and for the breakdown of outages."""

from __future__ import annotations

from dataclasses import replace

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Vm, name_of
from cluster.roles.vrm.inventory.wait_log import FIRST_SEEN
from cluster.roles.vrm.networks.host_sync import HostSync
from fusion.health.accounts.causes import TRUNK_KEY, WaitCause
from fusion.health.accounts.waits import Wait
from fusion.networks.port_states import PortStates
from fusion.networks.switching.config import NetworkConfig
from fusion.networks.switching.port_state import PortState
from fusion.networks.switching.ports import Port
from fusion.vms.states import VmState

#: Configurations whose ``PortStates`` are cached: the latest one, and those of lagging hosts.
_CACHED = 8

#: Hosts fetch a change one after the other. Those within this time share one update of all waits.
_TOGETHER_S = 0.2

#: Uplinks by host and NIC.
Uplinks = frozenset[tuple[str, str]]


class PortWatch:
    """Tracks the VMs that have a blocked port, by the settings that their hosts have received."""

    def __init__(self, core: Core, sync: HostSync, initial: NetworkConfig) -> None:
        self._core = core
        self._initial = initial
        self._failed: Uplinks = frozenset()
        self._is_update_due = False
        self._sync = sync
        #: Rises whenever a port is blocked or unblocked.
        self.changes = 0
        self._blocked: dict[int, tuple[PortState, ...]] = {}  # states of all ports, by VM
        # By id() of the configuration that each keeps, and by the failed uplinks.
        self._cache: dict[tuple[int, Uplinks], PortStates] = {}
        for vm in core.inventory.vms.values():
            if vm.host is not None:
                self._update(vm)
        sync.vm_updated.follow(self._update)
        core.hooks.declare_waits.follow(self._declare_waits)

    def state(self, vm: Vm, port: Port, failed: Uplinks = frozenset()) -> PortState:
        """Return the state of a port as views show it, while the uplinks ``failed`` are down."""
        config, port = self._sync.shown(vm, port)
        return self._states(config, failed).of(port)

    def note_uplinks(self, failed: Uplinks) -> None:
        """Take the uplinks that hosts report as failed."""
        changed, self._failed = failed ^ self._failed, failed
        inventory = self._core.inventory
        for host in filter(None, map(inventory.known_host, sorted({name for name, _ in changed}))):
            for vm in inventory.vms_on(host):
                self._update(vm)

    def _states(self, config: NetworkConfig, failed: Uplinks = frozenset()) -> PortStates:
        key = id(config), failed
        if key not in self._cache:
            if len(self._cache) == _CACHED:
                self._cache.clear()
            self._cache[key] = PortStates(config, failed)
        return self._cache[key]

    def _update(self, vm: Vm) -> None:
        config, ports = self._sync.received(vm)
        states = tuple(map(self._states(config, self._failed).of, ports))
        before = self._blocked.pop(vm.number, None)
        if any(state.blocks_vm for state in states):
            self._blocked[vm.number] = states
        if self._blocked.get(vm.number) != before:
            self.changes += 1
            self._update_waits_soon()

    def _update_waits_soon(self) -> None:
        def update() -> None:
            self._is_update_due = False
            if not self._core.store.closed:
                self._core.hooks.waits_changed()

        if not self._is_update_due:
            self._is_update_due = True
            self._core.clock.call_later(_TOGETHER_S, update)

    def _declare_waits(self, waits: list[Wait]) -> None:
        # Clients and other VMs send to the first port of a VM.
        for number, (first, *_) in self._blocked.items():
            vm = self._core.inventory.vms.get(number)
            if vm is None or not first.blocks_vm:
                continue
            if vm.works or vm.state is VmState.UNKNOWN:  # on a host that is cut off
                config, ports = self._sync.received(vm)
                waits += (self._wait_of(vm, config, port, first) for port in ports[:1])

    def _wait_of(self, vm: Vm, config: NetworkConfig, port: Port, state: PortState) -> Wait:
        is_stale = self._sync.is_out_of_sync(vm.host)
        detail = state.clause + (" on a host that is out of sync" if is_stale else "")
        is_of_uplinks = self._failed and not self._states(config).of(port).blocks_vm
        subject = name_of(vm.host) if is_of_uplinks else vm.name
        wait = Wait(vm.name, WaitCause.NO_NETWORK, subject, FIRST_SEEN, detail=detail)
        if state is PortState.VLAN_NOT_CARRIED:
            missing = self._states(config, self._failed).missing_vlan(port)
            wait = replace(wait, detail=missing or detail, other_key=TRUNK_KEY)
        return replace(wait, cuts_off=not self._is_closed_by_design(port))

    def _is_closed_by_design(self, port: Port) -> bool:
        """Return whether the datacenter file keeps users from ``port``, as from a private VLAN."""
        plain = replace(port, up=True, vlan=None, refuses_clients=False, security_groups=())
        return (
            self._initial.has_groups_of(plain) and self._states(self._initial).of(plain).blocks_vm
        )
