"""A black box as plain text: a line for each row, with its events, then the last VMs."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence

from cluster.telemetry.black_boxes.journal import Source
from cluster.telemetry.black_boxes.rows import Document
from fusion.units import GIB


def text(box: Document) -> str:
    """Return the result of ``rows.document`` for readers."""
    return "".join(f"{_printable(line).rstrip()}\n" for line in _lines(box))


def _lines(box: Document) -> Iterator[str]:
    title, rows = f"Host {box['host']}, incarnation {box['incarnation']}", box["rows"]
    if rows:
        yield f"{title}: {box['from_s']:.1f} s to {box['until_s']:.1f} s, {_source(box)}"
    else:
        yield f"{title}: no component had a copy"
    if loss := box["loss"]:
        numbers = ", ".join(map(str, loss["failovers"])) or "none"
        yield f"Lost ({loss['cause']}), detected at {loss['found_s']:.1f} s; failovers: {numbers}"
    if not rows:
        return
    arrays = [*rows[-1]["array_ages_s"]]
    heads = ["AT", "CPU", "DEMAND", "MEMORY", "LEASE LEFT", "VRM", *arrays, "PEER", "VMS"]
    head, *lines = _aligned([heads, *map(_cells, rows)])
    yield ""
    yield head
    for row, line in zip(rows, lines, strict=True):
        yield line
        yield from _event_lines(row["events"])
    yield "Each component's column shows the time since its last response."
    if vms := rows[-1]["vms"]:
        yield ""
        yield from _aligned(
            [["VM", "NAME", "STATE", "EPOCH", "LEASES EXPIRE"], *map(_vm_cells, vms)]
        )


def _source(box: Document) -> str:
    origin = box["origin"]
    return {
        Source.HOST: "from the host",
        Source.FILE: f"from the file {origin}",
        Source.ARRAY: f"from array {origin}",
        Source.VRM: f"stored by the VRM, from {origin}",
    }.get(box["source"], f"from {box['source']}")


def _cells(row: Document) -> list[str]:
    capacity_mhz, until_s = row["cpu_capacity_mhz"], row["lease_until_s"]
    shares = (row["cpu_used_mhz"], row["cpu_demand_mhz"])
    left_s = None if until_s is None else until_s - row["at_s"]
    states = Counter(vm["state"] for vm in row["vms"])
    return [
        _seconds(row["at_s"]),
        *(f"{100 * mhz / capacity_mhz:.0f} %" if capacity_mhz else "-" for mhz in shares),
        f"{row['memory_used_bytes'] / GIB:.1f} GiB",
        "expired" if left_s is not None and left_s <= 0 else _seconds(left_s),
        *map(_seconds, (row["vrm_age_s"], *row["array_ages_s"].values(), row["peer_age_s"])),
        ", ".join(f"{count} {state}" for state, count in states.items()) or "none",
    ]


def _vm_cells(vm: Document) -> list[str]:
    ends = [f"{_seconds(end_s)} on {array}" for array, end_s in vm["leases_until_s"].items()]
    return [vm["id"], vm["name"], vm["state"], str(vm["epoch"]), ", ".join(ends) or "-"]


def _event_lines(events: Sequence[Document]) -> Iterator[str]:
    for event in events:
        yield f"  > {event['at_s']:.2f} s {event['kind']}: {event['message']}"
        for line in (event["traceback"] or "").splitlines():
            yield f"    {line}"


def _seconds(value_s: float | None) -> str:
    return "-" if value_s is None else f"{value_s:.1f} s"


def _aligned(table: Sequence[Sequence[str]]) -> list[str]:
    widths = [max(map(len, column)) for column in zip(*table, strict=True)]
    return ["  ".join(map(str.ljust, cells, widths)) for cells in table]


def _printable(line: str) -> str:
    """Escape control characters: messages of errors may contain any text."""
    return "".join(sign if sign.isprintable() else ascii(sign)[1:-1] for sign in line)
