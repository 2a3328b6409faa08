"""Peaks and totals of a recorded run, as series in which the playhead looks up any instant."""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Iterable
from operator import itemgetter
from typing import Any

from cluster.telemetry.state_history.accounts.rows import vm_outages
from cluster.telemetry.state_history.source import Source, end_of
from fusion.health.accounts.outage_account import AccountKind

#: Points of an instant, the value from then on, and optionally its growth per second.
Series = list[list[Any]]


def running_totals(source: Source) -> dict[str, Series]:
    """Return all series by name. Those of outages add up the accounts that the terminal shows."""
    moves = source.table("moves").values()
    return {
        **_of_vms(source),
        "longest": _longest_outages(source),
        "faults": _counted(row["began"] for row in source.table("faults").values()),
        "alarms": _counted(row["raised"] for row in source.table("alarms").values()),
        "moves": _counted(row["ended"] for row in moves if row["outcome"] == "moved"),
        "demand": source.facts.get("demand_peaks", []),
    }


def _counted(instants_s: Iterable[float | None]) -> Series:
    known_s = sorted(at_s for at_s in instants_s if at_s is not None)
    return [[at_s, number] for number, at_s in enumerate(known_s, 1)]


def _of_vms(source: Source) -> dict[str, Series]:
    """Return the VMs that are down, their peak and downtime, and the longest recovery so far.

    A recovery lasts from the first VM that is down until none is.
    """
    changes = Counter[float]()
    names = {name for name, _ in source.table("vms").values()}  # guest clusters have accounts too
    for row, phase in vm_outages(source.table("accounts").values()):
        if row["name"] in names or "vms" in row:
            changes[phase["began"]] += row.get("vms", 1)
            changes[end_of(phase["ended"])] -= row.get("vms", 1)
    found: dict[str, Series] = {"down": [], "peak": [], "lost": [], "recovery": []}
    down = peak = 0
    lost_s = last_s = since_s = recovery_s = 0.0
    for at_s, change in sorted(changes.items()):
        if not change or at_s == math.inf:
            continue
        lost_s, last_s = lost_s + down * (at_s - last_s), at_s
        since_s = since_s if down else at_s
        down += change
        peak = max(peak, down)
        found["down"].append([at_s, down])
        found["peak"].append([at_s, peak])
        found["lost"].append([at_s, round(lost_s, 3), down])
        if not down:
            recovery_s = max(recovery_s, at_s - since_s)
            found["recovery"].append([at_s, round(recovery_s, 3)])
    return found


def _longest_outages(source: Source) -> Series:
    """Return the duration of the longest outage so far: of a service, or else of a VM."""
    rows = sorted(source.table("accounts").values(), key=itemgetter("began"))
    found: Series = []
    for kind in (AccountKind.VM, AccountKind.SERVICE):
        own: Series = []
        longest_s = 0.0
        for row in (row for row in rows if row["kind"] == kind):
            if (lasted_s := end_of(row["ended"]) - row["began"]) > longest_s:
                own.append([row["began"] + longest_s, longest_s, 1])
                own += [] if row["ended"] is None else [[row["ended"], lasted_s]]
                longest_s = lasted_s
        found = [point for point in found if not own or point[0] < own[0][0]] + own
    return found
