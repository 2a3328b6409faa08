"""VLAN tags at the ports of a port group."""

from __future__ import annotations

from dataclasses import dataclass

from fusion.networks.switching.config import NetworkConfig, PortGroup, PortMode
from fusion.networks.switching.vlans import UNTAGGED, Vlans, parse_vlans


@dataclass(frozen=True, slots=True)
class Tagging:
    """VLAN of untagged frames and, at a trunk, those of tagged ones.

    ``untagged`` is ``None`` at a trunk without a native VLAN.
    """

    untagged: int | None
    trunk: Vlans | None = None

    @property
    def main_vlan(self) -> int:
        """VLAN of untagged frames, or else the lowest one."""
        return min(self.trunk or ()) if self.untagged is None else self.untagged

    def carries(self, vlan: int) -> bool:
        """Return whether frames of a VLAN come out at the port."""
        return vlan == self.untagged or (self.trunk is not None and vlan in self.trunk)

    def entering(self, tag: int | None) -> int | None:
        """Return the VLAN of a frame that the guest sends with ``tag``; ``None`` if it has none."""
        if not tag:  # a tag of VLAN 0 has a priority only
            return self.untagged
        return tag if self.trunk is not None and self.carries(tag) else None

    def leaving(self, vlan: int) -> int | None:
        """Return the tag with which the guest receives a frame of ``vlan``; ``None`` for none."""
        return None if self.trunk is None or vlan in (self.untagged, UNTAGGED) else vlan

    def __str__(self) -> str:
        if self.trunk is None:
            return f"VLAN {self.untagged}"
        native = "" if self.untagged is None else f", untagged: {self.untagged}"
        return f"VLANs {self.trunk}{native}"


def tagging_of(group: PortGroup, config: NetworkConfig) -> Tagging:
    """Return the treatment of tags at the ports of ``group``."""
    if group.subnet and not group.vlans:
        return Tagging(config.subnets[group.subnet].vlan)
    vlans = parse_vlans(group.vlans)
    if group.mode is PortMode.ACCESS:
        return Tagging(next(iter(vlans)))
    native = group.native
    if native is None and UNTAGGED in vlans:
        native = UNTAGGED
    return Tagging(native, vlans)


def gateway_vlan_of(group: PortGroup, config: NetworkConfig) -> int:
    """Return the VLAN in which the gateway sends to the ports of ``group``."""
    return tagging_of(group, config).main_vlan if group.gateway_vlan is None else group.gateway_vlan


def vlan_problem(group: PortGroup, config: NetworkConfig) -> str:
    """Return why the VLAN of ``group`` cuts its VMs off, and what to do; empty if it doesn't."""
    if group.gateway_vlan is None or tagging_of(group, config).carries(group.gateway_vlan):
        return ""
    return (
        f"the VMs in port group {group.name} are cut off until you set it back to VLAN "
        f"{group.gateway_vlan}, where the gateway reaches it; to renumber, add a port group with "
        "the new VLAN and move the ports there"
    )
