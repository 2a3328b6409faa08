"""Memory that the linked clones of a fleet share, computed when it is read."""

from __future__ import annotations

from collections.abc import Mapping
from typing import NamedTuple

import numpy as np

from fusion.arrays import Ints
from fusion.fleet.view import FleetView
from fusion.hosts.memory.sharing import LinkedMemory, MemoryOrigin, share, written_pages
from fusion.settings.guest_memory import PAGE_BYTES, GuestMemory

#: Row of a host, and number of a VM there.
type Place = tuple[int, int]
#: Clones on one host that share pages: row of the host, VM and snapshot, and their memory.
type _Group = tuple[int, int, int, GuestMemory, int]


class SharedPart(NamedTuple):
    """Memory that a VM shares, with a number of other clones on its host."""

    size_bytes: int
    clones: int


class SharedMemory(NamedTuple):
    """Memory that each host saves ``[H]``, and the shared memory of its linked clones."""

    saved_bytes: Ints
    vms: Mapping[Place, SharedPart]


def shared_memory(view: FleetView, linked: Mapping[Place, LinkedMemory]) -> SharedMemory:
    """Return what the ``linked`` clones of a fleet share at the instant of ``view``."""
    saved_bytes = np.zeros(len(view.hosts.names), dtype=np.int64)
    vms: dict[Place, SharedPart] = {}
    groups: dict[_Group, dict[Place, MemoryOrigin]] = {}
    for place, one in linked.items():
        row = _row(view, place)
        if row >= 0:
            origin = one.origin_at(view.now_s, float(view.vms.cpu_used_mhz_s[row]))
            image = place[0], origin.vm, origin.snapshot, one.memory, one.memory_bytes
            groups.setdefault(image, {})[place] = origin
    for (host_row, _, _, memory, memory_bytes), clones in groups.items():
        parts, written = written_pages(memory, memory_bytes, list(clones.values()))
        frames, pages = share(parts, written)
        saved_bytes[host_row] += (int(parts.sum()) * len(clones) - frames) * PAGE_BYTES
        for place, shared in zip(clones, pages.tolist(), strict=True):
            vms[place] = SharedPart(shared * PAGE_BYTES, len(clones) - 1)
    return SharedMemory(saved_bytes, vms)


def _row(view: FleetView, place: Place) -> int:
    """Return the row of a VM in ``view``, or -1 if it came later."""
    host_row, number = place
    first, end = view.hosts.first_vm[host_row : host_row + 2].tolist()
    row = first + int(view.vms.number[first:end].searchsorted(number))
    return row if row < end and view.vms.number[row] == number else -1
