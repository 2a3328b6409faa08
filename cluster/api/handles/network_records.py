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
    """The rate limit for each port in a group, in one direction."""

    average_bps: float
    peak_bps: float
    burst_bits: float


class Uplink(Record):
    """A host NIC that is attached to a distributed switch."""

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
    """A host's firewall rules. The first matching rule applies."""

    host: str
    rules: list[str]


class TraceStep(Record):
    """A hop or rule on a packet's path."""

    stage: str
    place: str
    text: str
    #: Index of the previous step.
    after: int | None
    reason: str | None
    #: VLAN or tag that the packet carried, if the step has one.
    vlan: int | None


class TraceCopy(Record):
    """A copy that a mirror makes of a packet."""

    mirror: str
    port: str | None
    address: str | None
    tag: int | None
    step: int


class Trace(Record):
    """A packet's path."""

    reached: bool
    #: Keyword for why the packet is dropped.
    reason: str | None
    sentence: str | None
    #: Where and why, such as ``Dropped at web-01: its port is closed.``
    dropped: str | None
    #: Hosts at either end that are missing the latest configuration. The trace uses the one they
    #: have.
    out_of_sync_hosts: list[str]
    #: The ports that the packet reaches.
    ports: list[str]
    steps: Records[TraceStep]
    copies: Records[TraceCopy]


class PortUse(Record):
    """A port's traffic rates and totals, as seen by its VM."""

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
    """An uplink's traffic, as seen by its host."""

    host: str
    nic: str
    up: bool
    sent_bps: float
    received_bps: float
    capacity_bps: float
    peak_bps: float


class NetworkUse(Record):
    """Ports and uplinks, busiest first."""

    ports: Records[PortUse]
    uplinks: Records[UplinkUse]


class TrafficGap(Record):
    """A period without responses."""

    from_s: float
    #: None while the gap is ongoing.
    to_s: float | None


class Traffic(Record):
    """Requests from one VM to another. Values that weren't measured are None."""

    name: str
    port: int
    requests: int
    answered: int
    lost: int
    #: Requests that were due during outages, but not sent because it was waiting. Not counted in
    #: ``requests``.
    unsent: int
    #: The outstanding request, plus the overdue ones that become ``unsent`` if it fails.
    pending: int
    #: Share of ``requests`` plus ``unsent`` that got a response.
    availability: float | None
    latency_p50_s: float | None
    latency_p95_s: float | None
    latency_p99_s: float | None
    longest_gap_s: float | None
    gaps: Records[TrafficGap]

    @property
    def sender(self) -> str:
        """The VM that sends the requests; ``from`` in ``to_dict()``."""
        return str(self._row()["from"])

    @property
    def receiver(self) -> str:
        """The VM that responds; ``to`` in ``to_dict()``."""
        return str(self._row()["to"])


class Capture(Record):
    """Result of a capture."""

    port: str
    file: str
    frames: int
    #: Requests that arrived faster than they could be written.
    missed_requests: int
    #: The hosts that frames were captured on, in order.
    hosts: list[str]


COMMANDS: dict[str, str] = {}
