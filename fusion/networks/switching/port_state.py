"""States of a port: up, or the reason why traffic doesn't reach its VM."""

from __future__ import annotations

from enum import StrEnum


class PortState(StrEnum):
    """State of a port. The values appear in JSON and in run records."""

    UP = "up"
    # No frame passes in either direction.
    VM_OFF = "vm-off"
    DOWN = "down"
    GROUP_DOWN = "group-down"
    MIRROR_ONLY = "mirror-only"
    # Frames pass the port, but none from clients.
    WRONG_VLAN = "wrong-vlan"
    VLAN_NOT_CARRIED = "vlan-not-carried"
    NO_UPLINK = "no-uplink"
    BLOCKS_CLIENTS = "blocks-clients"

    @property
    def label(self) -> str:
        """Short text for a table."""
        return _WORDS[self][0]

    @property
    def clause(self) -> str:
        """Text about the port's VM, such as ``its port is closed``."""
        return _WORDS[self][1]

    @property
    def is_closed(self) -> bool:
        """Whether no frame passes in either direction."""
        return self in (self.VM_OFF, self.DOWN, self.GROUP_DOWN, self.MIRROR_ONLY)

    @property
    def blocks_vm(self) -> bool:
        """Whether the port keeps clients from a VM that is on."""
        return self not in (PortState.UP, PortState.VM_OFF)


_WORDS = {
    PortState.UP: ("up", "its port is open"),
    PortState.VM_OFF: ("VM off", "the VM is off"),
    PortState.DOWN: ("down", "its port is closed"),
    PortState.GROUP_DOWN: ("down (port group)", "its port group is closed"),
    PortState.MIRROR_ONLY: ("mirror only", "its port only receives mirrored traffic"),
    PortState.WRONG_VLAN: ("wrong VLAN", "its port is in the wrong VLAN"),
    PortState.VLAN_NOT_CARRIED: ("VLAN not carried", "a link to its host doesn't carry its VLAN"),
    PortState.NO_UPLINK: ("no uplink", "its host has no working uplink for its switch"),
    PortState.BLOCKS_CLIENTS: ("blocks clients", "a rule on its port blocks clients"),
}
