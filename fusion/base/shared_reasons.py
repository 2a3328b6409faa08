"""Groups many VMs that were affected for a few reasons, and summarises them in a few sentences."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class SharedReason:
    """VMs, by name, that were affected in the same way for one reason."""

    vms: tuple[str, ...]
    why: str


def grouped(reasons: Mapping[str, str]) -> tuple[SharedReason, ...]:
    """Return the VMs of ``reasons`` by reason, the most frequent first."""
    found: dict[str, list[str]] = {}
    for vm, why in reasons.items():
        found.setdefault(why, []).append(vm)
    groups = [SharedReason(tuple(vms), why) for why, vms in found.items()]
    return tuple(sorted(groups, key=lambda group: len(group.vms), reverse=True))


def sentences(
    groups: Sequence[SharedReason], what: str, *, most_vms: int = 3, most_reasons: int = 3
) -> list[str]:
    """Return a sentence for each of the most frequent reasons, with some VMs by name. ``what`` is
    the part of the sentence that states what happened to them.
    """
    summary = []
    for group in groups[:most_reasons]:
        named, others = group.vms[:most_vms], len(group.vms) - most_vms
        more = f" and {others:,} more" if others > 0 else ""
        summary.append(f"{', '.join(named)}{more} {what}: {group.why}")
    left_out = groups[most_reasons:]
    if left_out:
        vms = sum(len(group.vms) for group in left_out)
        reasons = "another reason" if len(left_out) == 1 else f"{len(left_out):,} other reasons"
        summary.append(f"{vms:,} more {what}, for {reasons}")
    return summary
