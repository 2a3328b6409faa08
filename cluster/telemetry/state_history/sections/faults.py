"""Faults that were started on purpose.

The VRM does not know them, and they go on while it is away. So each world has a source of its own.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from cluster.telemetry.state_history.sections.section import Patch
from fusion.chaos.faults.parameters import (
    BIT_RATE,
    BYTE_RATE,
    OFFSET,
    PERIOD,
    PLANES,
    SECONDS,
    SHARE,
    VLAN,
    Direction,
    Key,
    LinkFault,
)
from fusion.chaos.faults.schedule import Fault
from fusion.chaos.faults.spans import FaultSpan
from fusion.health.faults import planes_of
from fusion.units import format_duration, format_rate, format_size

#: Limit of the peers that a text names.
MOST_PEERS = 2


class Faults:
    """The table ``faults``."""

    def __init__(self) -> None:
        self._known: dict[str, tuple[float | None, float | None]] = {}

    def read(self, spans: Mapping[str, FaultSpan], patch: Patch) -> None:
        """Add the faults that have begun or ended since the last sample to ``patch``."""
        changed = {}
        for key, span in spans.items():
            if self._known.get(key) != (state := (span.ends_s, span.ended_s)):
                self._known[key] = state
                changed[key] = row(span)
        if len(self._known) > len(spans):
            self._known = {key: self._known[key] for key in spans}
        if changed:
            patch.tables["faults"] = changed


def row(span: FaultSpan) -> dict[str, Any]:
    fault = span.fault
    return {
        "kind": fault.kind.value,
        "targets": list(fault.targets),
        "planes": list(planes_of(fault.parameters)),
        "with": _details(fault),
        "began": round(span.began_s, 3),
        "ends": None if span.ends_s is None else round(span.ends_s, 3),
        "ended": None if span.ended_s is None else round(span.ended_s, 3),
        **({"to_the_end": True} if fault.to_the_end else {}),
    }


def _details(fault: Fault) -> str:
    """Return the parameters that are not as usual: ``latency 300ms, on management``."""
    parameters, parts = fault.parameters, []
    for key in fault.kind.spec.keys:
        value: Any = getattr(parameters, key.field, key.default)
        if value != key.default:
            name = "" if key.name == "percent" else f"{key.name} "
            parts.append(f"{name}{_written(key, value)}")
    if isinstance(parameters, LinkFault):
        if 0 < len(parameters.peers) <= MOST_PEERS:
            parts.append(f"from {', '.join(parameters.peers)}")
        if parameters.direction is not Direction.BOTH:
            parts.append(f"{parameters.direction}going only")
        if parameters.planes != PLANES:
            parts.append(f"on {', '.join(parameters.planes)}")
    return ", ".join(parts)


def _written(key: Key, value: float) -> str:
    if key.quantity in (SECONDS, PERIOD, OFFSET):
        return format_duration(value)
    if key.quantity is SHARE:
        return f"{value * 100:g} %"
    if key.quantity is BIT_RATE:
        return format_rate(value)
    if key.quantity is BYTE_RATE:
        return f"{format_size(value)}/s"
    return f"{value:g}" if key.quantity is VLAN else f"{value:g} %"
