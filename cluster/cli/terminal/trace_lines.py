"""The path of a traced packet, with one row for each VM, host and switch that it passes."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field

from cluster.api.operations.rows import Row
from cluster.cli.terminal import output
from cluster.cli.terminal.short_names import shorten
from cluster.cli.terminal.text import padded, width_of
from fusion.networks.gateway import GATEWAY
from fusion.networks.switching.trace import Stage, split_place

_HEADING = ("HOP", "TYPE", "VLAN", "PATH")


@dataclass(slots=True)
class _Hop:
    """Consecutive steps in one place. ``remarks`` are rules and drops, which get their own rows."""

    place: str
    kind: str
    is_copy: bool
    vlans: dict[int, None] = field(default_factory=dict)
    parts: list[str] = field(default_factory=list)
    remarks: list[str] = field(default_factory=list)


def print_path(steps: Sequence[Row]) -> None:
    """Print the hops of a trace, and then those of mirrored copies."""
    rows = [_HEADING]
    for hop in sorted(_hops(steps), key=lambda hop: hop.is_copy):
        kind = f"{hop.kind} (copy)" if hop.is_copy else hop.kind
        vlans = " → ".join(map(str, hop.vlans)) or "-"
        first, *others = filter(None, (_path_through(hop), *hop.remarks))
        rows.append((shorten(hop.place), kind, vlans, first))
        rows += (("", "", "", text) for text in others)
    widths = [max(width_of(row[column]) for row in rows) + 2 for column in range(3)]
    for *cells, text in rows:
        output.sentence(text, "".join(map(padded, cells, widths)))


def _hops(steps: Sequence[Row]) -> list[_Hop]:
    hops: list[_Hop] = []
    reached: list[tuple[_Hop, int | None]] = []  # hop and VLAN of each step
    for step in steps:
        hop, vlan = (None, None) if step["after"] is None else reached[step["after"]]
        place, kind, part = _place_of(step)
        if hop is None or (hop.place, hop.kind) != (place, kind):
            is_copy = step["stage"] == Stage.MIRROR or (hop is not None and hop.is_copy)
            hop = _Hop(place, kind, is_copy)
            hops.append(hop)
        if vlan := step["vlan"] or vlan:
            hop.vlans[vlan] = None
        if step["stage"] == Stage.RULE:
            hop.remarks.append(f"rule {step['text']}")
        elif step["reason"]:
            hop.remarks.append(f"dropped: {step['text']}")
        if part:
            hop.parts.append(part)
        reached.append((hop, vlan))
    return hops


def _place_of(step: Row) -> tuple[str, str, str]:
    """Return where a step happens, the type of that place, and the part of it that is passed."""
    stage, name = Stage(step["stage"]), step["place"]
    place, within = split_place(stage, name)
    match stage:
        case Stage.VNIC:
            kind, part = "VM", "sent" if step["after"] is None else "delivered"
            part = "" if step["reason"] else part
        case Stage.PORT:
            kind, part = "VM", f"port {name}"
        case Stage.RULE:
            kind, part = "VM", ""
        case Stage.SWITCH:
            kind, part = "host", f"distributed switch {within}"
        case Stage.UPLINK:
            kind, part = "host", f"uplink {within}" if within else ""
        case Stage.PHYSICAL:
            return name, "physical switch", "" if step["reason"] else "forwarded"
        case Stage.MIRROR:
            return name, "mirror", step["text"]
    return (GATEWAY, "router", part) if place == GATEWAY else (place, kind, part)


def _path_through(hop: _Hop) -> str:
    if hop.kind != "router":
        return " → ".join(hop.parts)
    if "sent" in hop.parts:
        return "sent by a client"
    return "routed" if len(hop.vlans) > 1 else "received"
