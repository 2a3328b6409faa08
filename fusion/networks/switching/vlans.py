"""VLANs, and sets of them as operators write them."""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass
from functools import lru_cache
from itertools import pairwise

from fusion.errors import InvalidInput

HIGHEST = 4094
#: Untagged frames that no port assigns to a VLAN.
UNTAGGED = 0
#: Longest text for a set of VLANs, as in FusionCompute.
MOST_CHARACTERS = 2047

_PART = re.compile(r"\s*([0-9]{1,9})\s*(?:-\s*([0-9]{1,9})\s*)?", re.ASCII)


@dataclass(frozen=True, slots=True)
class Vlans:
    """Set of VLANs, as ranges in ascending order."""

    ranges: tuple[range, ...]

    def __contains__(self, vlan: int) -> bool:
        return any(vlan in part for part in self.ranges)

    def __iter__(self) -> Iterator[int]:
        for part in self.ranges:
            yield from part

    def __len__(self) -> int:
        return sum(map(len, self.ranges))

    def __str__(self) -> str:
        return ",".join(
            str(part[0]) if len(part) == 1 else f"{part[0]}-{part[-1]}" for part in self.ranges
        )


#: All VLANs, and untagged frames.
EVERY = Vlans((range(UNTAGGED, HIGHEST + 1),))


def tidy(text: str) -> str:
    """Return a text such as ``1 - 5, 9`` or ``1-5 9`` with commas alone between its parts."""
    return ",".join(re.split(r"[\s,;]+", re.sub(r"\s*[-\u2013]\s*", "-", text.strip())))


@lru_cache(4096)
def parse_vlans(text: str) -> Vlans:
    """Return the VLANs of a text such as ``1-5,9``; 0 stands for untagged frames.

    Raises ``InvalidInput`` with a sentence that suggests a correction.
    """
    if len(text) > MOST_CHARACTERS:
        raise InvalidInput(
            f"the VLAN list is too long ({len(text)} characters); shorten it to at most "
            f"{MOST_CHARACTERS}, for example with ranges such as 100-199"
        )
    ranges = sorted((_range(part, text) for part in text.split(",")), key=lambda part: part.start)
    for one, next_one in pairwise(ranges):
        if next_one.start < one.stop:
            both = Vlans((range(one.start, max(one.stop, next_one.stop)),))
            raise InvalidInput(
                f"{Vlans((one,))} and {Vlans((next_one,))} overlap; use {both} instead"
            )
    return Vlans(tuple(ranges))


def _range(part: str, text: str) -> range:
    found = _PART.fullmatch(part)
    if found is None:
        shown = text if len(text) <= 40 else text[:37] + "..."
        raise InvalidInput(f"{shown!r} is not a list of VLANs; use the form 10 or 1-5,9")
    first, last = int(found[1]), int(found[2] or found[1])
    if first > last:
        raise InvalidInput(f"{first}-{last} ends before it starts; use {last}-{first}")
    if last > HIGHEST:
        raise InvalidInput(f"VLAN {last} does not exist; use 1 to {HIGHEST}")
    return range(first, last + 1)
