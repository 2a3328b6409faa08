"""Answers about the network."""

from __future__ import annotations

from cluster.api.handles.records import Record, Records

__all__ = [
    "Capture",
    "Firewall",
    "NetworkUse",
    "PortUse",
    "RateLimit",
    "Trace",
    "TraceCopy",
    "TraceStep",
    "Traffic",
    "TrafficGap",
    "Uplink",
    "UplinkUse",
]


class RateLimit(Record):
    """Limit of each port of a group in one direction."""

    average_bps: float
    peak_bps: float
    burst_bits: float


class Uplink(Record):
    """A network card of a host at a distributed switch."""

    host: str
    switch: str
    nic: str
    physical_switch: str
    link_bps: float
    ports: int
    sent_bps: float | None
    received_bps: float | None
    peak_bps: float | None


class Firewall(Record):
    """Rules of a host. The first that fits decides."""

    host: str
    rules: list[str]


class TraceStep(Record):
    """A hop or a rule on the way of a packet."""

    stage: str
    place: str
    text: str
    #: Place of the step before it.
    after: int | None
    reason: str | None
    #: VLAN or tag with which the packet passed, if the step names one.
    vlan: int | None


class TraceCopy(Record):
    """A copy that a mirror makes of a packet."""

    mirror: str
    port: str | None
    address: str | None
    tag: int | None
    step: int


class Trace(Record):
    """Way of a packet."""

    reached: bool
    #: Word for why it is dropped.
    reason: str | None
    sentence: str | None
    #: Where and why, such as ``Dropped at web-01: its port is closed.``
    dropped: str | None
    #: Hosts at its ends that lack the latest configuration. The trace follows the one they have.
    out_of_sync_hosts: list[str]
    #: Those that it reaches.
    ports: list[str]
    steps: Records[TraceStep]
    copies: Records[TraceCopy]


class PortUse(Record):
    """Traffic of a port, as its VM sees it: rates, and sums."""

    name: str
    vm: str
    host: str | None
    port_group: str
    sent_bps: float
    received_bps: float
    sent_packets_per_s: float
    received_packets_per_s: float
    dropped_packets_per_s: float
    peak_bps: float
    sent_bytes: float
    received_bytes: float
    sent_packets: float
    received_packets: float
    dropped_packets: float


class UplinkUse(Record):
    """Traffic of an uplink, as its host sees it."""

    host: str
    nic: str
    up: bool
    sent_bps: float
    received_bps: float
    capacity_bps: float
    peak_bps: float


class NetworkUse(Record):
    """Ports and uplinks, the busiest first."""

    ports: Records[PortUse]
    uplinks: Records[UplinkUse]


class TrafficGap(Record):
    """Time without answers."""

    from_s: float
    #: None while it lasts.
    to_s: float | None


class Traffic(Record):
    """Requests of one VM to another. Figures that were not measured are None."""

    name: str
    port: int
    requests: int
    answered: int
    lost: int
    #: Turns that it missed in outages, while it waited. They are not among its ``requests``.
    unsent: int
    #: Its open request, and the missed turns that become unsent if it fails.
    pending: int
    #: Answered share of ``requests`` and ``unsent`` together.
    availability: float | None
    latency_p50_s: float | None
    latency_p95_s: float | None
    latency_p99_s: float | None
    longest_gap_s: float | None
    gaps: Records[TrafficGap]

    @property
    def sender(self) -> str:
        """VM that sends them; ``from`` in ``to_dict()``."""
        return str(self._row()["from"])

    @property
    def receiver(self) -> str:
        """VM that answers; ``to`` in ``to_dict()``."""
        return str(self._row()["to"])


class Capture(Record):
    """Result of a capture."""

    port: str
    file: str
    frames: int
    #: Those that came faster than they were written.
    missed_requests: int
    #: From which frames came, in this order.
    hosts: list[str]


COMMANDS: dict[str, str] = {}
