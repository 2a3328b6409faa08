"""Changes of ports, port groups and security groups by operators."""

from __future__ import annotations

import dataclasses
from collections.abc import Mapping
from typing import Any

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.holds import Hold
from cluster.roles.vrm.inventory.records import Vm
from cluster.roles.vrm.networks.configuration import (
    PORT_GROUP,
    SECURITY_GROUP,
    NetworkConfiguration,
)
from cluster.roles.vrm.networks.host_sync import HostSync
from cluster.roles.vrm.networks.mirrors import Mirrors
from cluster.roles.vrm.networks.port_mistakes import PortMistakes
from cluster.roles.vrm.networks.port_watch import PortWatch
from cluster.roles.vrm.networks.ports import Ports
from cluster.roles.vrm.networks.refusals import check_existence, refuse
from cluster.roles.vrm.tasks.events import Severity
from cluster.rpc.networks import with_changes
from fusion.errors import InvalidInput
from fusion.networks.checks import port_group_violations, security_group_violations
from fusion.networks.switching.config import DEFAULT_GROUP, PortGroup, SecurityGroup
from fusion.networks.switching.limits import port_limits
from fusion.networks.switching.ports import Port
from fusion.networks.switching.tagging import gateway_vlan_of, tagging_of
from fusion.networks.vm_cards import cards_of, group_of


class DistributedSwitch:
    """Port groups, security groups and ports. Hosts receive changes after their next heartbeat.

    Methods raise ``InvalidInput``, ``NotFound`` or ``Refused`` before anything changes.
    """

    def __init__(self, core: Core, configuration: NetworkConfiguration, ports: Ports) -> None:
        self._events = core.events
        self.configuration = configuration
        self.ports = ports
        self.mirrors = Mirrors(core, configuration, ports)
        #: Mistakes at ports, which faults cause.
        self.mistakes = PortMistakes(core, ports)
        self.sync = HostSync(core, configuration, ports)
        self.watch = PortWatch(core, self.sync, configuration.initial)

    # Ports

    def set_port(self, name: str, changes: Mapping[str, Any]) -> tuple[Vm, Port]:
        """Change a port: ``up``, or fields of the network card in the specification of its VM."""
        vm, port = self.ports.find(name)
        port = self.ports.get(port.name) or port  # without mistakes, which are no settings
        own = {field: value for field, value in changes.items() if field != "up"}
        card, up = cards_of(vm.spec)[port.vnic], changes.get("up", port.up)
        new = dataclasses.replace(card, **own)
        if group_of(new) != group_of(card) and "address" not in own:
            new = dataclasses.replace(new, address="")  # it was of the former subnet
        if new != card:
            vm.holds.check(vm.title, Hold.CHANGE)
            self.ports.check_card(port, new)
            moved = dataclasses.replace(port, group=group_of(new))
            self.mirrors.check(self.configuration.config, [moved])
        if new != card or up != port.up:
            self.ports.set(vm, port.vnic, new, up=up)
            done = "changed" if new != card else "opened" if up else "closed"
            text = f"port {port.name} of VM {vm.title} was {done}"
            self._events.emit_about(vm, Severity.INFO, "network.port", text)
        found = self.ports.named(port.name)
        # In a port group with dynamic binding, the port of a VM that is off has ended.
        gone = dataclasses.replace(port, group=group_of(new), addresses=())
        return found[0] if found else (vm, gone)

    # Port groups

    def put_port_group(self, group: PortGroup, *, replace: bool) -> PortGroup:
        """Add a port group, or ``replace`` one. The gateway doesn't follow it to another VLAN."""
        config = self.configuration.config
        check_existence("port group", group.name, config.port_groups, replace=replace)
        if not group.switch and len(config.switches) == 1:
            group = dataclasses.replace(group, switch=next(iter(config.switches)))
        old = config.port_groups.get(group.name)
        # Only a group without ports can change its subnet, and then it is as good as new.
        vlan = gateway_vlan_of(old, config) if old and old.subnet == group.subnet else None
        group = dataclasses.replace(group, gateway_vlan=vlan)
        refuse(port_group_violations(group, config))
        if group.subnet and tagging_of(group, config).carries(config.subnets[group.subnet].vlan):
            group = dataclasses.replace(group, vlans="")
        if old is not None:
            if dataclasses.replace(old, gateway_vlan=vlan) == group:
                return old
            for kept in ("subnet", "switch"):
                if getattr(old, kept) != getattr(group, kept):
                    self._check_unused(group.name, f"keep its {kept}")
            self._check_ports(group)
        self.configuration.put(PORT_GROUP, {group.name: group})
        if old is not None and old.binding is not group.binding:
            self.ports.rebind()
        return group

    def remove_port_group(self, name: str) -> PortGroup:
        """Remove a port group without ports."""
        groups = self.configuration.config.port_groups
        check_existence("port group", name, groups, replace=True)
        if name == DEFAULT_GROUP:
            raise InvalidInput(
                f"name: VMs without 'nics' get their ports in {name!r}, so it can't be removed"
            )
        self._check_unused(name, "delete its VMs, or move their ports first")
        group = groups[name]
        self.configuration.put(PORT_GROUP, {name: None})
        return group

    def _check_unused(self, group: str, remedy: str) -> None:
        """Raise ``InvalidInput`` if a VM has a network card in ``group``, be it on or off."""
        cards = self.ports.cards()
        ports = [f"{vm.name}.{index}" for vm, index, card in cards if group_of(card) == group]
        if ports:
            more = f" and {len(ports) - 1} more" if len(ports) > 1 else ""
            raise InvalidInput(f"name: port group {group} contains port {ports[0]}{more}; {remedy}")

    def _check_ports(self, group: PortGroup) -> None:
        """Raise ``InvalidInput`` if the ports in ``group`` cannot have its new settings."""
        ports = [port for _, port in self.ports.of_group(group.name)]
        for port in ports:
            for _, sentence in port_limits(port, group):
                raise InvalidInput(f"name: port {port.name}: {sentence}")
        new = with_changes(self.configuration.config, {PORT_GROUP: {group.name: group}})
        self.mirrors.check(new, ports)

    # Security groups

    def put_security_group(self, group: SecurityGroup, *, replace: bool) -> SecurityGroup:
        """Add a security group, or ``replace`` the rules of one."""
        groups = self.configuration.config.security_groups
        check_existence("security group", group.name, groups, replace=replace)
        refuse(security_group_violations(group, groups))
        if groups.get(group.name) != group:
            self.configuration.put(SECURITY_GROUP, {group.name: group})
        return group

    def remove_security_group(self, name: str) -> SecurityGroup:
        """Remove a security group without ports, which no rule names."""
        groups = self.configuration.config.security_groups
        check_existence("security group", name, groups, replace=True)
        for vm, index, card in self.ports.cards():
            if name in card.security_groups:
                port = f"{vm.name}.{index}"
                raise InvalidInput(
                    f"name: port {port} of VM {vm.title} is in {name}, so the group can't be "
                    "removed"
                )
        for other in groups.values():
            if other.name != name and any(rule.peer_group == name for rule in other.rules):
                raise InvalidInput(
                    f"name: a rule in {other.name} refers to {name}; change that rule first"
                )
        group = groups[name]
        self.configuration.put(SECURITY_GROUP, {name: None})
        return group
