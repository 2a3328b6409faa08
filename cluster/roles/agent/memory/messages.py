"""Message with the frames of a host by use, and the places of the pages of its VMs."""

from __future__ import annotations

import numpy as np

from cluster.rpc.v1 import agent_pb2
from fusion.arrays import Ints
from fusion.fleet.frames import MemoryUse
from fusion.fleet.view import HOLDS, FleetView
from fusion.hosts.memory.places import Mechanism
from fusion.settings.guest_memory import PAGE_BYTES
from fusion.spec import HostSpec


def host_memory(
    spec: HostSpec, view: FleetView, use: MemoryUse | None, saved_bytes: Ints
) -> agent_pb2.HostMemory:
    """Return the memory of the host with ``spec``, which is one of ``view``.

    ``saved_bytes`` ``[H]`` is what linked clones save on hosts without overcommitment.
    """
    host_row = view.hosts.names.index(spec.name)
    counted_bytes = (
        view.hosts.memory_used_bytes[host_row] - view.hosts.memory_expected_bytes[host_row]
    )
    reply = agent_pb2.HostMemory(
        host=spec.name,
        total_bytes=spec.vm_frames_bytes,
        promised_bytes=spec.vm_memory_bytes,
        counted_bytes=int(counted_bytes),
    )
    if use is None or host_row not in use.host_row:
        _add_whole_vms(reply, view, host_row)
        reply.cloned_bytes = int(saved_bytes[host_row])
        reply.expected_bytes = int(view.hosts.memory_expected_bytes[host_row])
    else:
        place = int(use.host_row.searchsorted(host_row))
        _add_places(reply, view, use, place)
        reply.cloned_bytes = int(use.cloned[place]) * PAGE_BYTES
        reply.expected_bytes = int(use.expected[place]) * PAGE_BYTES
    reply.used_bytes = sum(reply.frames_bytes) - reply.cloned_bytes + reply.expected_bytes
    return reply


def _add_whole_vms(reply: agent_pb2.HostMemory, view: FleetView, host_row: int) -> None:
    """Add the VMs of a host that reclaims nothing: all pages that count have frames."""
    rows = slice(*view.hosts.first_vm[host_row : host_row + 2].tolist())
    held = HOLDS[view.vms.state[rows]]
    sizes_bytes = view.vms.memory_bytes[rows][held]
    counted_bytes = view.vms.counted_bytes[rows][held]
    none = [0] * len(sizes_bytes)
    reply.vm_number.extend(view.vms.number[rows][held].tolist())
    reply.vm_name.extend(np.array(view.vms.names[rows], dtype=object)[held].tolist())
    reply.size_bytes.extend(sizes_bytes.tolist())
    reply.shared_bytes.extend((sizes_bytes - counted_bytes).tolist())  # zero pages
    for column in (reply.frames_bytes, reply.needed_bytes):
        column.extend(counted_bytes.tolist())
    for column in (reply.ballooned_bytes, reply.swapped_bytes):
        column.extend(none)
    reply.slower_share.extend(none)
    reply.waiting_share.extend(none)
    reply.swap_reads_s.extend(none)


def _add_places(reply: agent_pb2.HostMemory, view: FleetView, use: MemoryUse, place: int) -> None:
    """Add the VMs and the mechanisms of the overcommitted host in ``place`` of ``use``."""
    rows = np.flatnonzero(use.guests.host == place)
    names = dict(zip(view.vms.number.tolist(), view.vms.names, strict=True))
    numbers = use.vm_number[rows].tolist()
    reply.vm_number.extend(numbers)
    reply.vm_name.extend(names.get(number, "") for number in numbers)

    def sizes_bytes(pages: Ints) -> list[int]:
        found: list[int] = (pages[rows] * PAGE_BYTES).tolist()
        return found

    there = use.places
    reply.size_bytes.extend(sizes_bytes(use.guests.size))
    reply.frames_bytes.extend(sizes_bytes(there.frames(use.guests.size)))
    reply.shared_bytes.extend(sizes_bytes(there.shared))
    reply.ballooned_bytes.extend(sizes_bytes(there.ballooned))
    reply.swapped_bytes.extend(sizes_bytes(there.swapped))
    reply.needed_bytes.extend(sizes_bytes(use.guests.needed))
    reply.slower_share.extend(use.slowdown.lost[rows].tolist())
    reply.waiting_share.extend(use.slowdown.stalled[rows].tolist())
    reply.swap_reads_s.extend(use.slowdown.reads_s[rows].tolist())
    reclaimed = reply.shared_bytes, reply.ballooned_bytes, reply.swapped_bytes
    for mechanism, of_vms in zip(Mechanism, reclaimed, strict=True):
        since_s = float(use.reclaim.since_s[mechanism, place])
        reply.mechanisms.add(
            name=mechanism.name.lower(),
            active=bool(use.reclaim.active[mechanism, place]),
            since_s=since_s if np.isfinite(since_s) else -1.0,
            reclaimed_bytes=sum(of_vms),
        )
