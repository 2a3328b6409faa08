"""Separate network for the VMs of a test."""

from __future__ import annotations

from dataclasses import dataclass, replace

from cluster.roles.vrm.networks.distributed_switch import DistributedSwitch
from fusion.base.reasons import ObstacleKind, blocked_by
from fusion.errors import Refused
from fusion.networks.gateway import GATEWAY
from fusion.networks.switching.config import NetworkConfig, PortGroup, ToVlan
from fusion.networks.switching.vlans import parse_vlans
from fusion.networks.vm_cards import cards_of, group_of
from fusion.spec import VmSpec, Vnic


@dataclass(eq=False)
class IsolatedNetworks:
    """Port groups whose names begin with a ``prefix``: one on each distributed switch.

    Each has a VLAN of its own and no subnet, so that no router connects it to anything. Without a
    distributed switch, VMs only get requests that name them.
    """

    switch: DistributedSwitch | None

    def cards(self, spec: VmSpec, prefix: str) -> tuple[Vnic, ...]:
        """Return the network cards of a VM in the separate network, which is made if necessary.

        Raises ``FusionError`` if that is not possible.
        """
        if self.switch is None:
            return spec.vnics
        cards = []
        for card in cards_of(spec).values():
            config = self.switch.configuration.config
            switch = config.port_groups[group_of(card)].switch
            name = f"{prefix}{[*config.switches].index(switch)}"
            if name not in config.port_groups:
                group = PortGroup(name, switch, vlans=str(free_vlan(config, switch)))
                self.switch.put_port_group(group, replace=False)
            cards.append(replace(card, port_group=name, address="", mac="", security_groups=()))
        return tuple(cards)

    def names(self, prefix: str) -> list[str]:
        """Return the port groups with ``prefix``."""
        groups = self.switch.configuration.config.port_groups if self.switch is not None else ()
        return [name for name in groups if name.startswith(prefix)]

    def remove(self, prefix: str) -> None:
        """Remove the network. Raises ``InvalidInput`` while it has ports."""
        for name in self.names(prefix):
            assert self.switch is not None
            self.switch.remove_port_group(name)


def free_vlan(config: NetworkConfig, switch: str) -> int:
    """Return the highest VLAN of a switch that nothing uses. Raises ``Refused``."""
    used = {subnet.vlan for subnet in config.subnets.values()}
    used |= {each.to.vlan for each in config.mirrors.values() if isinstance(each.to, ToVlan)}
    for group in config.port_groups.values():
        if group.vlans and group.name != GATEWAY:
            used.update(parse_vlans(group.vlans))
    free = [vlan for vlan in parse_vlans(config.switches[switch].vlans) if vlan not in used]
    if not any(free):
        why = f"switch {switch} has no free VLAN for an isolated network"
        raise Refused(blocked_by(ObstacleKind.NETWORK, why))
    return max(free)
