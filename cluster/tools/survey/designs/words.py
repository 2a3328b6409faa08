"""Words that the headline and the table of a comparison of designs share."""

from __future__ import annotations

import math
from enum import StrEnum

from cluster.tools.survey.designs.capacity import Redundancy, Shortage, Usage
from cluster.tools.survey.findings.worst_cases import FailureKind
from fusion.units import format_count, format_duration, format_percent, format_size

#: Follows each time that rests on a value without a source.
MARK = "*"

OCCASIONS = {
    FailureKind.HOST: "a host dies",
    FailureKind.ARRAY: "an array dies",
    FailureKind.RACK: "a rack loses power",
    FailureKind.SWITCH: "a switch fails",
}


class Direction(StrEnum):
    """Verdict on a difference between two designs. JSON has these values as keys."""

    BETTER = "better"
    WORSE = "worse"
    NOT_COMPARED = "not_compared"


HEADINGS = {
    Direction.BETTER: "Better",
    Direction.WORSE: "Worse",
    Direction.NOT_COMPARED: "Not compared",
}


class Topic(StrEnum):
    """Subject of a row, and of the changes in it. JSON has these values."""

    VMS = "vms"
    WITHOUT_HA = "vms-without-ha"
    SERVICES = "services"
    PROTECTION = "protection"
    CPU = "cpu"
    MEMORY = "memory"
    STORAGE = "storage"
    TOLERANCE = "tolerates-host-failure"
    # The others are of one kind of failure.
    TRIED = "tried"
    AFFECTED = "affected"
    STAYING_DOWN = "staying-down"
    DOWNTIME = "downtime"
    SERVICES_DOWN = "services-down"
    LOST_WRITES = "lost-writes"
    REDUNDANCY = "redundancy"
    SIDE_EFFECTS = "side-effects"


def format_time(time_s: float, *, is_assumed: bool = False) -> str:
    """Return a time in whole seconds, unless it is shorter, with its mark."""
    rounded_s = round(time_s) if time_s >= 1.0 else round(time_s, 3)
    return format_duration(rounded_s) + MARK * is_assumed


def format_usage(usage: Usage) -> str:
    return format_percent(usage.share) if math.isfinite(usage.share) else "none left"


def format_redundancy(redundancy: Redundancy) -> str:
    if redundancy.back_s is None:
        return "unknown"
    if redundancy.back_s == math.inf:
        return "never"
    if not redundancy.back_s:
        return "no copy lost"
    return f"after {format_time(redundancy.back_s, is_assumed=redundancy.is_assumed)}"


def format_shortage(shortage: Shortage) -> str:
    """Return ``5 VMs with 160 GiB don't fit``."""
    if not shortage.vms:
        return "the VMs don't fit"
    verb = "doesn't" if shortage.vms == 1 else "don't"
    return (
        f"{format_count(shortage.vms, 'VM')} ({format_size(shortage.memory_bytes)} of memory) "
        f"{verb} fit"
    )


def vms_that(count: int, one: str, several: str) -> str:
    """Return so many VMs with the form of a verb that fits: ``1 VM stays``, ``no VM stays``."""
    subject = format_count(count, "VM") if count else "no VM"
    return f"{subject} {several if count > 1 else one}"
