"""Steps of a frame through the network, and what became of it."""

from __future__ import annotations

from dataclasses import dataclass
from enum import StrEnum
from typing import NamedTuple

from fusion.networks.switching.changes import Part
from fusion.networks.switching.config import Direction, ToTunnel
from fusion.networks.switching.learning import Switch
from fusion.networks.switching.packet import Packet


class Stage(StrEnum):
    """Place of a step."""

    VNIC = "vnic"
    PORT = "port"
    RULE = "rule"
    SWITCH = "switch"  # part of a distributed switch on a host
    UPLINK = "uplink"
    PHYSICAL = "physical-switch"
    MIRROR = "mirror"


class Reason(StrEnum):
    """Reason why a frame got no further. The values are labels of metrics."""

    OFF = "vm-off"
    PORT_DOWN = "port-down"
    MIRROR_PORT = "mirror-port"  # a port that receives copies does nothing else
    TAG = "vlan-tag"  # the port does not accept the tag of the guest
    IP_MAC_BINDING = "ip-mac-binding"
    DHCP_ISOLATION = "dhcp-isolation"
    SUPPRESSION = "broadcast-suppression"
    RULE = "security-rule"
    OTHER_VLAN = "other-vlan"
    NO_UPLINK = "no-uplink"
    VLAN_NOT_CARRIED = "vlan-not-carried"  # by an uplink or a cable
    NO_PATH = "no-path"  # between physical switches
    BACKWARDS = "backwards"  # a switch knows the address where the frame came from
    OLD_LOCATION = "old-location"  # no announcement since the VM moved
    MIRROR_AWAY = "mirror-away"  # the destination of copies is not on the host of their source
    NO_ROUTE = "no-route"  # between subnets
    NOBODY = "nobody"  # no port has the address
    HOST_DOWN = "host-down"  # only operators' traces have it


def split_place(stage: Stage, name: str) -> tuple[str, str]:
    """Return the VM, host or switch in the ``name`` of a step, and the part of a host, if any."""
    if stage is Stage.SWITCH:
        switch, _, host = name.rpartition(" on ")
        return host, switch
    if stage is Stage.UPLINK:
        host, _, nic = name.partition(" ")
        return host, nic
    return (name.rpartition(".")[0] or name if stage in (Stage.PORT, Stage.RULE) else name), ""


class FrameStep(NamedTuple):
    """Step of a frame at the place ``name``. It followed the step with the index ``after``, -1 for
    the first one. A frame that got no further has a ``reason``. ``vlan`` is the VLAN or tag with
    which it passed, or 0 if the step names none.
    """

    stage: Stage
    name: str
    text: str
    after: int
    reason: Reason | None = None
    vlan: int = 0


class Arrival(NamedTuple):
    """Frame that reached a network card, with its VLAN ``tag``; ``step`` is the index of it."""

    port: str
    tag: int | None
    step: int


class Copy(NamedTuple):
    """Copy of a frame by a mirror, for a port or for a ``tunnel``.

    The port is empty where no port has the address of the tunnel.
    """

    mirror: str
    port: str
    tag: int | None
    step: int
    tunnel: ToTunnel | None = None


class Crossing(NamedTuple):
    """Passage of a frame or a copy over the uplink of a host."""

    host: str
    nic: str
    direction: Direction


@dataclass(frozen=True, slots=True)
class Trace:
    """Way of a frame from the port ``source``. Broadcasts and frames for unknown addresses have
    several ends.

    ``reason`` is ``None`` if the frame reached its receiver or, as a broadcast, any port at all.
    ``vlan`` is ``None`` if the source did not accept the frame. ``switches`` are those that it
    passed, and ``flooded_by`` the physical ones among them that sent it to their whole VLAN.
    ``parts`` are the parts of the network that decided on all this.
    """

    source: str
    packet: Packet
    vlan: int | None
    reason: Reason | None
    sentence: str
    steps: tuple[FrameStep, ...]
    arrivals: tuple[Arrival, ...]
    copies: tuple[Copy, ...]
    crossings: tuple[Crossing, ...]
    switches: tuple[Switch, ...]
    flooded_by: tuple[str, ...]
    parts: frozenset[Part]

    def way(self, step: int) -> list[FrameStep]:
        """Return the steps that led to the step with an index, and that step."""
        steps = []
        while step >= 0:
            steps.append(self.steps[step])
            step = self.steps[step].after
        return steps[::-1]


class TraceBuilder:
    """Trace under construction. Methods get the index of the step before as ``after``."""

    def __init__(self) -> None:
        self.steps: list[FrameStep] = []
        self.arrivals: list[Arrival] = []
        self.copies: list[Copy] = []
        self.crossings: list[Crossing] = []
        self.switches: list[Switch] = []
        self.flooded_by: list[str] = []
        self.parts: set[Part] = set()

    def step(self, stage: Stage, name: str, text: str, after: int, vlan: int = 0) -> int:
        """Add a step, and return its index."""
        self.steps.append(FrameStep(stage, name, text, after, None, vlan))
        return len(self.steps) - 1

    def stop(self, stage: Stage, name: str, text: str, after: int, reason: Reason) -> None:
        """Add a last step."""
        self.steps.append(FrameStep(stage, name, text, after, reason))

    def build(
        self, source: str, packet: Packet, vlan: int | None, reason: Reason | None, sentence: str
    ) -> Trace:
        """Return the trace, with its verdict."""
        return Trace(
            source=source,
            packet=packet,
            vlan=vlan,
            reason=reason,
            sentence=sentence,
            steps=tuple(self.steps),
            arrivals=tuple(self.arrivals),
            copies=tuple(self.copies),
            crossings=tuple(self.crossings),
            switches=tuple(self.switches),
            flooded_by=tuple(self.flooded_by),
            parts=frozenset(self.parts),
        )
