"""Schema of the traffic between VMs."""

from __future__ import annotations

from typing import Annotated, Any, Literal

from cluster.files.datacenter.schema.entry import entry_class
from cluster.files.datacenter.schema.readers import Before, Limits
from cluster.files.datacenter.schema.values import (
    Duration,
    Name,
    Rate,
    Size,
    Whole,
    listed,
)
from fusion import spec

#: Names of VMs, patterns of their groups, or ``all``, as in ``clients``.
Vms = Annotated[list[str], Before(listed), Limits(1)]

# ``from`` is a word of Python, so that no class can declare it.
_Senders: Any = entry_class("_Senders", {"from": (Vms | None, None)})


class Traffic(_Senders):  # type: ignore[misc]
    """Requests or bulk data. Keys that belong to the other kind are ``None``."""

    to: Vms | None = None
    name: Name = "traffic"
    kind: Literal["requests", "bulk"] = "requests"
    port: Annotated[Whole, Limits(1, 65535)] = spec.SERVICE_PORT
    every: Duration | None = None
    time_limit: Duration | None = None
    request: Size | None = None
    response: Size | None = None
    rate: Rate | None = None
    size: Size | None = None
    packet: Size | None = None

    @property
    def senders(self) -> list[str]:
        """Return the value of ``from``."""
        return getattr(self, "from") or []
