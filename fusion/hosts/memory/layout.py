"""Layout of a guest's memory: groups of pages, their contents, and the write sets.

Groups of every kind are spread evenly over the memory, so that any long run of them holds zero
pages, write sets and contents in the proportions of the whole.
"""

from __future__ import annotations

from dataclasses import dataclass
from functools import lru_cache

import numpy as np

from fusion.arrays import Bools, Codes, Floats, Ints
from fusion.base.repeatable import expm1
from fusion.errors import InvalidInput
from fusion.settings.guest_memory import CONTENTS, PAGE_BYTES, Content, GuestMemory, Mix
from fusion.units import format_size

#: Approximate number of groups of a memory, and the least number per write set, so that its
#: contents match the proportions of the mix.
GROUPS = 2048
LEAST_GROUPS_OF_SET = 64


@dataclass(frozen=True, slots=True)
class MemoryLayout:
    """Columns of groups, and the groups of each write set. It is shared, so it must not be
    changed.
    """

    pages: Ints  # [G]
    content: Codes  # [G]: codes of ``CONTENTS``
    sets: tuple[Ints, ...]  # groups of each write set, the larger ones first
    set_pages: Floats  # [S]
    sequential: Bools  # [S]

    def written_shares(self, writes: Floats) -> Floats:
        """Return the share of each write set that ``writes`` ``[..., S]`` reach, which count pages
        with repetitions. See ``WriteSet``.
        """
        passes = writes / np.maximum(self.set_pages, 1.0)
        return np.where(self.sequential, np.minimum(passes, 1.0), -expm1(-passes))


def check(memory: GuestMemory, memory_bytes: int) -> None:
    """Raise ``InvalidInput`` if a VM with ``memory_bytes`` cannot have ``memory``."""
    mix = memory.mix
    shares = (mix.repetitive, mix.text, mix.code, mix.random)
    if not 0.0 <= memory.zero_share <= 1.0:
        raise InvalidInput(f"a zero share of {memory.zero_share:g} is not between 0 and 1")
    if not 0.0 <= memory.idle_share <= 1.0:
        raise InvalidInput(f"an idle share of {memory.idle_share:g} is not between 0 and 1")
    if not 0.0 <= memory.idle_need <= memory.busy_need <= 1.0:
        raise InvalidInput(
            f"the idle need ({memory.idle_need:g}) and busy need ({memory.busy_need:g}) must be "
            "fractions in ascending order"
        )
    if not (min(shares) >= 0.0 and abs(sum(shares) - 1.0) <= 1e-6):  # also refuses NaN
        raise InvalidInput(
            f"the shares in the mix add up to {sum(shares):g}; they must add up to 1"
        )
    for number, one in enumerate(memory.write_sets):
        if one.size_bytes < PAGE_BYTES or not 0.0 <= one.rate_bytes_s < np.inf:
            raise InvalidInput(
                f"write set {number} needs a rate and at least one page of {PAGE_BYTES} bytes"
            )
    if (
        memory.has_memory_used
    ):  # its sets may fill it, and must not keep the VM from becoming smaller
        return
    written_bytes = sum(one.size_bytes for one in memory.write_sets)
    kept_bytes = memory.used_bytes(memory_bytes)
    # Sets consist of whole pages, so each may be up to a page larger.
    if written_bytes > kept_bytes + PAGE_BYTES * len(memory.write_sets):
        name = "the guest" if memory.profile in ("", "none") else memory.profile
        raise InvalidInput(
            f"{name} writes to {format_size(written_bytes)}, but only {format_size(kept_bytes)} "
            f"of the {format_size(memory_bytes)} is non-zero"
        )


@lru_cache(maxsize=256)
def layout(memory: GuestMemory, memory_bytes: int) -> MemoryLayout:
    """Return the layout. Write sets that do not fit (see ``check``) are cut, the last first."""
    total = memory_bytes // PAGE_BYTES
    zero = round(total * memory.zero_share)
    rest = total - zero
    regions: list[int] = []  # pages of each write set, then other used pages, then zero pages
    for one in memory.write_sets:
        regions.append(min(-(-one.size_bytes // PAGE_BYTES), rest))
        rest -= regions[-1]
    sets = len(regions)
    regions += [rest, zero]
    group_pages = max(1, -(-total // GROUPS))
    counts = [
        min(size, max(-(-size // group_pages), LEAST_GROUPS_OF_SET if number < sets else 0))
        for number, size in enumerate(regions)
    ]
    region = _spread(counts)
    pages = np.zeros(len(region), dtype=np.int64)
    content = np.full(len(region), CONTENTS.index(Content.ZERO), dtype=np.int8)
    members = [np.flatnonzero(region == number) for number in range(len(regions))]
    for number, groups in enumerate(members):
        if len(groups):
            pages[groups] = regions[number] // len(groups)
            pages[groups[: regions[number] % len(groups)]] += 1
        if number <= sets:
            content[groups] = _contents(memory.mix, len(groups))
    for column in (pages, *members):
        column.flags.writeable = False
    content.flags.writeable = False
    return MemoryLayout(
        pages,
        content,
        tuple(members[:sets]),
        np.array(regions[:sets], dtype=np.float64),
        np.array([one.sequential for one in memory.write_sets], dtype=np.bool_),
    )


def _contents(mix: Mix, groups: int) -> Codes:
    shares = {
        Content.REPETITIVE: mix.repetitive,
        Content.TEXT: mix.text,
        Content.CODE: mix.code,
        Content.RANDOM: mix.random,
    }
    upto = np.cumsum([shares.get(content, 0.0) for content in CONTENTS])
    counts = np.diff(np.rint(upto / upto[-1] * groups).astype(np.int64), prepend=0)
    return _spread(counts.tolist()).astype(np.int8)


def _spread(counts: list[int]) -> Ints:
    """Return a sequence with ``counts[kind]`` entries of every kind, each spread evenly over it."""
    kinds = np.repeat(np.arange(len(counts)), counts)
    places = np.concatenate([(np.arange(count) + 0.5) / count for count in counts])
    spread: Ints = kinds[np.argsort(places, kind="stable")]
    return spread
