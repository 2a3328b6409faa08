"""Subnets and distributed switches, as operators change them."""

from __future__ import annotations

import dataclasses

from cluster.roles.vrm.networks.configuration import (
    PORT_GROUP,
    SUBNET,
    SWITCH,
    NetworkConfiguration,
)
from cluster.roles.vrm.networks.mirrors import Mirrors
from cluster.roles.vrm.networks.ports import Ports
from cluster.roles.vrm.networks.refusals import check_existence, refuse
from cluster.rpc.networks import with_changes
from fusion.base.violation import Violation
from fusion.errors import InvalidInput
from fusion.networks.addresses import first_address, plain_address
from fusion.networks.checks import name_violations, port_group_violations, subnet_violations
from fusion.networks.gateway import GATEWAY
from fusion.networks.switch_checks import switch_violations
from fusion.networks.switching.config import DistributedSwitch, NetworkConfig, Subnet
from fusion.networks.switching.tagging import gateway_vlan_of
from fusion.networks.switching.wiring import cards_of


class Topology:
    """Parts on which port groups depend. Methods raise ``InvalidInput`` or ``NotFound`` before
    anything changes.
    """

    def __init__(self, configuration: NetworkConfiguration, ports: Ports, mirrors: Mirrors) -> None:
        self._configuration = configuration
        self._ports = ports
        self._mirrors = mirrors

    def put_subnet(self, subnet: Subnet, *, replace: bool) -> Subnet:
        """Add a subnet, or ``replace`` one. Ports keep their addresses.

        The gateway of a new one has the first address, unless it names another, or ``none``.
        """
        config = self._configuration.config
        check_existence("subnet", subnet.name, config.subnets, replace=replace)
        subnet = _with_gateway(subnet, new=not replace)
        others = [other for other in config.subnets.values() if other.name != subnet.name]
        refuse([*name_violations(subnet.name), *subnet_violations(subnet, others)])
        new = with_changes(config, {SUBNET: {subnet.name: subnet}})
        self._check_groups(new, subnet=subnet.name)
        self._mirrors.check(new)
        taken = self._ports.addresses_in(subnet.name) if replace else []
        pool = self._ports.addresses.changed(subnet, taken)
        if config.subnets.get(subnet.name) != subnet:
            # The gateway doesn't follow its port groups to another VLAN.
            if moved := {
                name: dataclasses.replace(group, gateway_vlan=gateway_vlan_of(group, config))
                for name, group in config.port_groups.items()
                if group.subnet == subnet.name and config.subnets[group.subnet].vlan != subnet.vlan
            }:
                self._configuration.put(PORT_GROUP, moved)
            self._configuration.put(SUBNET, {subnet.name: subnet})
            self._ports.addresses.replace(subnet.name, pool)
        return subnet

    def remove_subnet(self, name: str) -> Subnet:
        """Remove a subnet that no port group uses."""
        config = self._configuration.config
        check_existence("subnet", name, config.subnets, replace=True)
        for group in config.port_groups.values():
            if group.subnet == name:
                raise InvalidInput(f"name: port group {group.name} uses {name}; remove it first")
        subnet = config.subnets[name]
        self._configuration.put(SUBNET, {name: None})
        self._ports.addresses.replace(name, None)
        return subnet

    def put_switch(self, switch: DistributedSwitch, *, replace: bool) -> DistributedSwitch:
        """Add a distributed switch, or ``replace`` one."""
        config = self._configuration.config
        check_existence("switch", switch.name, config.switches, replace=replace)
        others = [other for other in config.switches.values() if other.name != switch.name]
        for other in others:
            if not other.uplinks:
                raise InvalidInput(
                    f"uplinks: switch {other.name} uses all host NICs; specify which ones it "
                    f"should keep: fusion net switch set {other.name} --uplinks eth0"
                )
        nics = cards_of(config.wiring)
        refuse(switch_violations(switch, others, nics, several=bool(others)))
        new = with_changes(config, {SWITCH: {switch.name: switch}})
        self._check_groups(new, switch=switch.name)
        if config.switches.get(switch.name) != switch:
            self._configuration.put(SWITCH, {switch.name: switch})
        return switch

    def remove_switch(self, name: str) -> DistributedSwitch:
        """Remove a distributed switch without port groups."""
        config = self._configuration.config
        check_existence("switch", name, config.switches, replace=True)
        for group in config.port_groups.values():
            if group.switch == name:
                why = (
                    "clients are connected to it, so it can't be removed"
                    if group.name == GATEWAY
                    else f"it still has port group {group.name}; remove that first"
                )
                raise InvalidInput(f"name: {why}")
        switch = config.switches[name]
        self._configuration.put(SWITCH, {name: None})
        return switch

    def _check_groups(self, config: NetworkConfig, *, subnet: str = "", switch: str = "") -> None:
        """Raise ``InvalidInput`` if port groups of a subnet or switch do not fit to ``config``."""
        for group in config.port_groups.values():
            if group.name != GATEWAY and (
                (subnet and group.subnet == subnet) or (switch and group.switch == switch)
            ):
                faults = port_group_violations(group, config)
                refuse(
                    Violation(
                        "vlans" if switch else "vlan", f"port group {group.name}: {each.sentence}"
                    )
                    for each in faults
                )


def _with_gateway(subnet: Subnet, *, new: bool) -> Subnet:
    gateway = plain_address(subnet.gateway)
    if gateway.lower() == "none":
        gateway = ""
    elif new and not gateway:
        gateway = first_address(subnet.network)
    return dataclasses.replace(subnet, gateway=gateway)
