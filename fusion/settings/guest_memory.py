"""Configuration of a guest's memory: its contents and its writes."""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from enum import StrEnum

#: A page of memory.
PAGE_BYTES = 4096
PAGE_BITS = 12


class Content(StrEnum):
    """Content of pages, which decides how far they can be compressed."""

    ZERO = "zero"
    REPETITIVE = "repetitive"
    TEXT = "text"
    CODE = "code"
    RANDOM = "random"


#: Contents by their codes in columns.
CONTENTS = tuple(Content)


@dataclass(frozen=True, slots=True)
class Mix:
    """Shares of the pages that are not zero, by content; they add up to 1."""

    repetitive: float = 0.2
    text: float = 0.3
    code: float = 0.3
    random: float = 0.2


@dataclass(frozen=True, slots=True)
class WriteSet:
    """Pages that a guest writes at random, or in turn if the set is ``sequential``.

    ``size_bytes`` is the size of the set, ``rate_bytes_s`` the rate of writes with repetitions. Of
    ``W`` bytes written at ``D`` bytes a second, ``W · (1 − exp(−D·t / W))`` are distinct after
    ``t`` seconds; in a sequential set, ``min(W, D·t)``.
    """

    size_bytes: int
    rate_bytes_s: float
    sequential: bool = False


@dataclass(frozen=True, slots=True)
class GuestMemory:
    """Memory of a guest; ``profile`` names the source of the figures.

    ``zero_share`` of the pages are zero. Write sets are disjoint parts of the rest. An idle guest
    writes at ``idle_share`` of its rates, one that uses all of its vCPUs at the full rates, and
    between them in proportion. A guest that gets less processor time than it demands writes slower
    in proportion.

    Of its memory a guest needs ``idle_need`` when it is idle and ``busy_need`` at full load: these
    pages it touches again and again. The other pages with content are caches and remains.

    ``intensity`` is the share of its processor time for which it waits for memory, if all of that
    is near (``fusion.hosts.numa``); that of a kernel build by default.

    ``has_memory_used`` is set where ``zero_share`` is the VM's own, and counts as its used memory.
    """

    profile: str = "none"
    zero_share: float = 0.5
    mix: Mix = field(default_factory=Mix)
    write_sets: tuple[WriteSet, ...] = ()
    idle_share: float = 1.0
    idle_need: float = 0.15
    busy_need: float = 0.4
    intensity: float = 0.14
    has_memory_used: bool = False

    def used_bytes(self, memory_bytes: int) -> int:
        """Return how much of ``memory_bytes`` is not zero."""
        return round(memory_bytes * (1.0 - self.zero_share))

    def using(self, used_bytes: int, memory_bytes: int) -> GuestMemory:
        """Return this memory with ``used_bytes`` of ``memory_bytes`` in use.

        Needs that no longer fit are cut. Write sets shrink in proportion, and keep their rates.
        """
        share, sets = used_bytes / memory_bytes, self.write_sets
        written_bytes = sum(one.size_bytes for one in sets)
        if written_bytes > used_bytes:
            sets = tuple(
                replace(
                    one, size_bytes=max(PAGE_BYTES, one.size_bytes * used_bytes // written_bytes)
                )
                for one in sets
            )
        return replace(
            self,
            zero_share=1.0 - share,
            write_sets=sets,
            idle_need=min(self.idle_need, share),
            busy_need=min(self.busy_need, share),
            has_memory_used=True,
        )

    def pace(self, busy: float) -> float:
        """Return the share of the full rates at which a guest writes that is ``busy``, 0 to 1."""
        return self.idle_share + (1.0 - self.idle_share) * busy


@dataclass(frozen=True, slots=True)
class FileProfile:
    """Memory profile that a datacenter file defines, for guests of any size."""

    memory: GuestMemory
    set_shares: tuple[float, ...]  # of the memory, for the write sets whose size is 0

    def of(self, memory_bytes: int) -> GuestMemory:
        """Return the memory of such a guest with ``memory_bytes``."""
        sets = (
            replace(one, size_bytes=one.size_bytes or round(share * memory_bytes))
            for one, share in zip(self.memory.write_sets, self.set_shares, strict=True)
        )
        return replace(self.memory, write_sets=tuple(sets))
