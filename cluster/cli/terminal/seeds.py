"""Parser of the option ``--seeds``."""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence

from fusion.errors import InvalidInput

MAX_SEEDS = 1_000_000

SEEDS_METAVAR = "N|A..B|A,B"
#: Last part of the help of every such option.
SEEDS_HELP = "3 means seeds 1..3."

_RANGE = re.compile(r"([0-9]{1,18})(?:\s*(?:\.\.\.?|-|–|…)\s*([0-9]{1,18}))?")


def parse_seeds(written: str) -> Sequence[int]:
    """Return the seeds of ``1..500``, ``1-500`` or ``1,2,5..9``; ``500`` is a count from seed 1.

    Duplicates are dropped. Raises ``InvalidInput``.
    """
    ranges = [_range(part.strip(), written) for part in written.split(",")]
    if sum(map(len, ranges)) > MAX_SEEDS:
        raise InvalidInput(f"--seeds: {written} is too many; the limit is {MAX_SEEDS:,} seeds")
    if len(ranges) > 1:
        return tuple(dict.fromkeys(seed for each in ranges for seed in each))
    (only,) = ranges
    if written.strip().isdigit():
        return _first(only.start)
    return only


def _first(count: int) -> range:
    if not 1 <= count <= MAX_SEEDS:
        raise InvalidInput(
            f"--seeds: a single number is a count, and must be between 1 and {MAX_SEEDS:,}; to "
            f"run only seed {count}, use --seed {count}"
        )
    return range(1, count + 1)


def _range(part: str, written: str) -> range:
    found = _RANGE.fullmatch(part)
    if found is None:
        raise InvalidInput(
            f"--seeds: {written!r} is not a valid range; for example, 1..500, 1,2,5 or 500"
        )
    first, last = int(found[1]), int(found[2] or found[1])
    if last < first:
        raise InvalidInput(f"--seeds: {part} is backwards; use {last}..{first}")
    return range(first, last + 1)


def format_seeds(seeds: Iterable[int]) -> str:
    """Return ``seeds`` as ``parse_seeds`` reads them."""
    ranges: list[list[int]] = []
    for seed in seeds:
        if ranges and seed == ranges[-1][1] + 1:
            ranges[-1][1] = seed
        else:
            ranges.append([seed, seed])
    if len(ranges) > 1:
        return ",".join(f"{a}..{b}" if a < b else f"{a}" for a, b in ranges)
    return "..".join(map(str, ranges[0]))  # one seed too, since a number alone is a count
