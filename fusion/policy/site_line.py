"""Shares that copies have of the line between two sites."""

from __future__ import annotations

from collections.abc import Iterable

from fusion.units import format_rate


class SharedLine:
    """Transfers that divide a line equally, so that a large one does not hold up the others."""

    def __init__(self) -> None:
        self.left_bytes: dict[object, float] = {}

    def carry(self, size_bytes: float) -> None:
        """Divide ``size_bytes`` among the transfers. Those that end leave the rest to others."""
        smallest_first = sorted(self.left_bytes, key=self.left_bytes.__getitem__)
        for place, transfer in enumerate(smallest_first):
            share_bytes = size_bytes / (len(smallest_first) - place)
            carried_bytes = min(share_bytes, self.left_bytes[transfer])
            self.left_bytes[transfer] -= carried_bytes
            size_bytes -= carried_bytes


def transfer_s(size_bytes: float, all_bytes: Iterable[float], line_bps: float) -> float:
    """Return the duration of one of the transfers ``all_bytes``. A line of 0 has no limit."""
    if not line_bps:
        return 0.0
    return 8.0 * sum(min(size_bytes, each) for each in all_bytes) / line_bps


def steady_age_s(change_bps: float, line_bps: float, volume_bytes: int) -> float:
    """Return the age that a line forces on copies in the long run; 0 if it keeps up.

    Otherwise each copy ends up with the whole volumes, and is the newest until the next arrives.
    """
    return 2 * 8.0 * volume_bytes / line_bps if 0.0 < line_bps < change_bps else 0.0


def describe_load(change_bps: float, line_bps: float) -> str:
    """Return a clause on the rate of changes against the speed of the line."""
    relation = "more than" if change_bps > line_bps else "within"
    return (
        f"the replicated VMs write {format_rate(change_bps)}, which is {relation} the site link's "
        f"{format_rate(line_bps)}"
    )
