"""Event and words for hosts that failovers have overfilled. Commands import them without numpy."""

from __future__ import annotations

from collections.abc import Sequence

from fusion.base.names import format_names

#: Kind of the event about a host that a failover has overfilled.
OVERFILLED = "host.overfilled"

_NAMED = 3


def overfilling(hosts: Sequence[str]) -> str:
    """Return the clause with which studies, surveys and forecasts name overfilled hosts."""
    return f"restarts overfill memory on {format_names(hosts, _NAMED)}"
