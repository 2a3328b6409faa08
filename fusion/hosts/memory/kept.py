"""Memory of a guest, kept from one operation that transfers its pages to the next."""

from __future__ import annotations

from dataclasses import dataclass

from fusion.hosts.memory.ram import GuestRam


@dataclass(slots=True, eq=False)
class KeptMemory:
    """Memory of a guest, with its writes up to ``written_s``.

    Between two operations nobody counts writes. The next one adds them at the guest's mean load
    since then, for which ``used_mhz_s`` is its processor time at ``written_s``.
    """

    ram: GuestRam
    boot: int  # of the guest: each boot has new content in all pages
    written_s: float
    used_mhz_s: float
    changed_pages: int = 0  # that the guest had filled or given to its balloon by then
