"""Choice of datastores for the volumes of one that is emptied."""

from __future__ import annotations

from collections.abc import Collection, Iterable
from typing import NamedTuple

#: Share of its capacity up to which a datastore is filled while others have more room.
COMFORTABLE = 0.8


class Space(NamedTuple):
    """Datastore that admits volumes."""

    name: str
    array: str
    capacity_bytes: int
    free_bytes: int


def choose_targets(
    spaces: Iterable[Space], array: str, size_bytes: int, failed: Collection[str] = ()
) -> list[Space]:
    """Return the datastores with room for ``size_bytes`` from ``array``, the best first.

    Those to which the move has ``failed`` come last, and before them those that would be nearly
    full. Otherwise the same array goes first, which needs no copy, and then the most free space.
    """

    def rank(space: Space) -> tuple[bool, bool, bool, int, str]:
        crowded = space.free_bytes - size_bytes < (1 - COMFORTABLE) * space.capacity_bytes
        return space.name in failed, crowded, space.array != array, -space.free_bytes, space.name

    return sorted((space for space in spaces if space.free_bytes > size_bytes), key=rank)
