"""The hosts on which guests have worked, and whether their ports there admitted users."""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from typing import NamedTuple


class Place(NamedTuple):
    """Host of a working guest from an instant on. An outage may interrupt it."""

    from_s: float
    host: str
    #: As in ``GuestChange``.
    obstacle: str = ""


def with_ends(places: Sequence[Place]) -> Iterator[tuple[Place, float]]:
    """Return each place with the beginning of the next one."""
    ends_s = [*(place.from_s for place in places[1:]), math.inf]
    return zip(places, ends_s, strict=False)
