"""Schema of the traffic between VMs."""

from __future__ import annotations

from typing import Annotated, Any, Literal

from cluster.files.datacenter.schema.entry import entry_class
from cluster.files.datacenter.schema.readers import Before, Limits
from cluster.files.datacenter.schema.values import (
    Duration,
    Name,
    Rate,
    Reference,
    Size,
    Whole,
    listed,
)
from fusion import spec

#: Names of VMs, wildcards, patterns of groups, or ``all``, as in ``clients``.
Vms = Annotated[list[Reference], Before(listed), Limits(1)]

_FROM = "VMs that send: names, wildcards, patterns of groups, or `all`. Default: required."
# ``from`` is a word of Python, so that no class can declare it.
_Senders: Any = entry_class("_Senders", {"from": (Vms | None, None, _FROM)})


class Traffic(_Senders):  # type: ignore[misc]
    """Requests or bulk data. Keys that belong to the other kind are ``None``."""

    to: Vms | None = None
    """VMs that receive: names, wildcards, patterns of groups, or `all`. Default: required."""
    name: Name = "traffic"
    """Name of the traffic, unique in the file."""
    kind: Literal["requests", "bulk"] = "requests"
    """`requests` that are answered, or `bulk` data in one direction."""
    port: Annotated[Whole, Limits(1, 65535)] = spec.SERVICE_PORT
    """TCP port of the receiver, which matters for security groups."""
    every: Duration | None = None
    """For requests: time between two requests. Default: `1s`."""
    time_limit: Duration | None = None
    """For requests: time after which a request without an answer is lost. Default: `2s`."""
    request: Size | None = None
    """For requests: size of a request. Default: `1KiB`."""
    response: Size | None = None
    """For requests: size of a response. Default: `16KiB`."""
    rate: Rate | None = None
    """For bulk data: limit of the rate. Default: no limit."""
    size: Size | None = None
    """For bulk data: amount after which the transfer ends. Default: it never ends."""
    packet: Size | None = None
    """For bulk data: bytes in each packet. Default: `1500`."""

    @property
    def senders(self) -> list[str]:
        """Return the value of ``from``."""
        return getattr(self, "from") or []
