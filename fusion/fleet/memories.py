"""Memory of the guests of a fleet whose pages were transferred at least once."""

from __future__ import annotations

from collections.abc import Mapping

from fusion.fleet.domains import WRITING, Domains
from fusion.fleet.frames import FleetFrames
from fusion.hosts.memory.kept import KeptMemory
from fusion.hosts.memory.ram import GuestRam, PageBatch
from fusion.hosts.memory.sharing import LinkedMemory, MemoryOrigin
from fusion.settings.guest_memory import PAGE_BYTES
from fusion.spec import VmSpec


class FleetMemories:
    """Keeps the memory of guests between operations; other VMs have no record here.

    Versions of pages only rise for as long as a VM is on hosts, so that a version stands for one
    content.
    """

    def __init__(self, domains: Domains, frames: FleetFrames) -> None:
        self._domains = domains
        self._frames = frames

    def take(self, host: str, number: int, spec: VmSpec) -> GuestRam:
        """Return the memory of the guest of a VM with ``spec``, with its writes up to now.

        The caller counts the writes from now on, until it calls ``keep``. Raises ``NotFound``.
        """
        domains = self._domains
        row = domains.vm_row(host, number)
        kept = domains.memories.get((domains.host_row(host), number))
        if kept is None:
            return GuestRam(spec.memory, spec.memory_bytes)
        if kept.boot != domains.vms.boot[row]:
            kept.ram.renew()
            return kept.ram
        lasting_s = domains.now_s - kept.written_s
        if lasting_s > 0:
            domains.processors.settle(domains.now_s)
            used_mhz = (float(domains.vms.used_mhz_s[row]) - kept.used_mhz_s) / lasting_s
            pace = spec.memory.pace(min(used_mhz / spec.cpu_mhz, 1.0))
            kept.ram.write(lasting_s, pace, float(domains.vms.hog_bytes_s[row]))
            changed_pages = self._frames.changed_pages(host, number) - kept.changed_pages
            if changed_pages > 0:
                kept.ram.write(1.0, 0.0, changed_pages * PAGE_BYTES)
        return kept.ram

    def keep(self, host: str, number: int, ram: GuestRam, written_s: float) -> None:
        """Keep the memory of a guest after an operation, with its writes up to ``written_s``."""
        domains = self._domains
        row = domains.vm_row(host, number)
        domains.processors.settle(domains.now_s)
        domains.memories[domains.host_row(host), number] = KeptMemory(
            ram,
            int(domains.vms.boot[row]),
            written_s,
            float(domains.vms.used_mhz_s[row]),
            self._frames.changed_pages(host, number),
        )

    def resize(self, host: str, number: int, spec: VmSpec) -> None:
        """Give the memory of a guest, if it is kept, the size in ``spec``."""
        kept = self._domains.memories.get((self._domains.host_row(host), number))
        if kept is not None:
            kept.ram = kept.ram.resized(spec.memory, spec.memory_bytes)

    def written(self, host: str, number: int, spec: VmSpec) -> PageBatch:
        """Return the pages that a guest has written since its memory was taken, and keep it."""
        ram = self.take(host, number, spec)
        self.keep(host, number, ram, self._domains.now_s)
        return ram.left()

    # Linked clones

    @property
    def linked(self) -> Mapping[tuple[int, int], LinkedMemory]:
        """Memory of linked clones by host row and number; see ``fusion.fleet.sharing``.

        It is a copy, which any thread may take.
        """
        return self._domains.linked.copy()

    def link(self, host: str, number: int, origin: MemoryOrigin) -> None:
        """Let a VM that has just arrived share the pages of ``origin``, until its guest boots."""
        domains = self._domains
        row, place = domains.vm_row(host, number), (domains.host_row(host), number)
        spec = domains.specs[place]
        domains.processors.settle(domains.now_s)
        domains.linked[place] = LinkedMemory(
            origin,
            spec.memory,
            spec.memory_bytes,
            spec.cpu_mhz,
            at_s=domains.now_s,
            used_mhz_s=float(domains.vms.used_mhz_s[row]),
            hog_bytes_s=float(domains.vms.hog_bytes_s[row]),
            writes=domains.vms.guest[row] in WRITING,
        )

    def origin(self, host: str, number: int) -> MemoryOrigin | None:
        """Return the origin of a linked clone's memory, with its writes up to now, if it has one.

        Raises ``NotFound``.
        """
        domains = self._domains
        row = domains.vm_row(host, number)
        linked = domains.linked.get((domains.host_row(host), number))
        if linked is None:
            return None
        return linked.origin_at(domains.now_s, float(domains.vms.used_mhz_s[row]))
