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

_FROM = "Sending VMs: names, wildcards, group patterns or `all`. Default: required."
# ``from`` is a word of Python, so that no class can declare it.
_Senders: Any = entry_class("_Senders", {"from": (Vms | None, None, _FROM)})


class Traffic(_Senders):  # type: ignore[misc]
    """Requests or bulk data. Keys that belong to the other kind are ``None``."""

    to: Vms | None = None
    """Receiving VMs: names, wildcards, group patterns or `all`. Default: required."""
    name: Name = "traffic"
    """Name of this traffic entry, unique within the file."""
    kind: Literal["requests", "bulk"] = "requests"
    """`requests` that get responses, or one-way `bulk` data."""
    port: Annotated[Whole, Limits(1, 65535)] = spec.SERVICE_PORT
    """TCP port on the receiver, which matters for security groups."""
    every: Duration | None = None
    """For requests: time between requests. Default: `1s`."""
    time_limit: Duration | None = None
    """For requests: how long to wait for a response before the request counts as lost. Default:
    `2s`."""
    request: Size | None = None
    """For requests: size of a request. Default: `1KiB`."""
    response: Size | None = None
    """For requests: size of a response. Default: `16KiB`."""
    rate: Rate | None = None
    """For bulk data: maximum rate. Default: no limit."""
    size: Size | None = None
    """For bulk data: total amount to transfer. Default: the transfer never ends."""
    packet: Size | None = None
    """For bulk data: bytes per packet. Default: `1500`."""

    @property
    def senders(self) -> list[str]:
        """Return the value of ``from``."""
        return getattr(self, "from") or []
