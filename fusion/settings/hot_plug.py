"""Settings of a VM on which changes of its size depend."""

from __future__ import annotations

import re
from dataclasses import dataclass
from enum import StrEnum

from fusion.errors import InvalidInput


class GuestSystem(StrEnum):
    """Operating system of a guest, which determines what it accepts while it runs."""

    LINUX = "linux"
    WINDOWS = "windows"
    OTHER = "other"


@dataclass(frozen=True, slots=True)
class ScaleBounds:
    """Numbers of vCPUs between which automatic scaling chooses."""

    least: int
    most: int

    def __str__(self) -> str:
        return f"{self.least}..{self.most}"


_BOUNDS = re.compile(r"\s*([0-9]{1,9})\s*(?:\.\.|-|–|to)\s*([0-9]{1,9})\s*", re.ASCII)


def parse_bounds(text: object) -> ScaleBounds:
    """Return the bounds in a text such as ``2..8``. Raises ``InvalidInput``."""
    found = _BOUNDS.fullmatch(str(text))
    if found is None:
        raise InvalidInput(f"{str(text).lower()!r} is not a valid range; use the form 2..8")
    least, most = map(int, found.groups())
    if not 1 <= least <= most:
        raise InvalidInput(
            f"{least}..{most} is not a valid range; put the lower number first, as in 2..8"
        )
    return ScaleBounds(least, most)
