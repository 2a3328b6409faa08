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
    if group.subnet:
        return Tagging(config.subnets[group.subnet].vlan)
    vlans = parse_vlans(group.vlans)
    if group.mode is PortMode.ACCESS:
        return Tagging(next(iter(vlans)))
    native = group.native
    if native is None and UNTAGGED in vlans:
        native = UNTAGGED
    return Tagging(native, vlans)
