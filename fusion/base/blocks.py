"""Division of entries into consecutive blocks."""

from __future__ import annotations

from fusion.arrays import Ints


def block_of[Index: (int, Ints)](index: Index, count: int, blocks: int) -> Index:
    """Return the block of one or more of ``count`` entries in as many equal ``blocks``.

    The last one may be smaller, as in CloudSim. Where it would be empty, all of them differ by one
    entry at most.
    """
    size = -(-count // blocks)
    return index // size if size * (blocks - 1) < count else index * blocks // count
