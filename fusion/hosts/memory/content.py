"""Bytes of guest pages, computed from their position and stored nowhere.

Pools are created once per process from fixed seeds, the same in every process. A page is a tile of
a pool, chosen by its key (seed, group, version), with the key and its index in the first 24 bytes,
so that no two pages or versions are equal. Random pages are slices of their pool at an offset given
by the key, so that they are copied only once on their way into a message. No two slices of a VM
begin at one offset up to 64 versions of 2048 groups; slices of two VMs seldom do.
"""

from __future__ import annotations

from functools import cache

import numpy as np
from numpy.typing import NDArray

from fusion.hosts.memory import tiles
from fusion.settings.guest_memory import PAGE_BYTES, Content

Words = NDArray[np.uint64]

PAGE_WORDS = PAGE_BYTES // 8

#: Size of one slice of random pages.
RUN_BYTES = 512 * PAGE_BYTES

_MASK = (1 << 64) - 1
_GOLDEN = 0x9E3779B97F4A7C15  # multiples of it lie far apart (Knuth, TAOCP 3, 6.4)

#: Distances between groups, versions and runs in the pool, as shares of it. They are irrational, so
#: that slices that are sent together do not overlap (the three-gap theorem).
_GROUP_SHARE, _VERSION_SHARE, _RUN_SHARE = 5**0.5 / 2 - 0.5, 2**0.5 - 1, 3**0.5 - 1


def pages(seed: int, group: int, version: int, content: Content, count: int) -> bytes:
    """Return the first ``count`` pages of a group at a version, ``count × PAGE_BYTES`` bytes.

    Zero pages are zero at every version. ``seed`` is that of the VM and has 64 bits; group and
    version have 32.
    """
    return b"".join(runs(seed, group, version, content, count))


def runs(seed: int, group: int, version: int, content: Content, count: int) -> list[memoryview]:
    """Return the first ``count`` pages of a group as read-only pieces of whole pages."""
    match content:
        case Content.ZERO:
            return [memoryview(bytes(count * PAGE_BYTES))]
        case Content.RANDOM:
            return _cut(seed, group, version, count * PAGE_BYTES)
        case _:
            return [_tiled(seed, group, version, content, count)]


def _tiled(seed: int, group: int, version: int, content: Content, count: int) -> memoryview:
    pool = _pool(content)
    first = _mixed(_mixed(seed & _MASK) ^ (group << 32 | version)) % len(pool)
    made = np.empty((count, PAGE_WORDS), dtype=np.uint64)
    done = 0
    while done < count:
        tile = (first + done) % len(pool)
        source = pool[tile : tile + count - done]  # up to the end of the pool
        made[done : done + len(source)] = source
        done += len(source)
    made[:, 0] = seed & _MASK
    made[:, 1] = group << 32 | version
    made[:, 2] = np.arange(count)
    return made.view(np.uint8).reshape(-1).data


def _cut(seed: int, group: int, version: int, size_bytes: int) -> list[memoryview]:
    pool, (by_group, by_version, by_run) = _random_bytes(), _STEPS
    start = _mixed(seed & _MASK) + group * by_group + version * by_version
    cut = []
    for done in range(0, size_bytes, RUN_BYTES):
        place = start % _PLACES
        cut.append(pool[place : place + min(RUN_BYTES, size_bytes - done)])
        start += by_run
    return cut


def make_pools() -> None:
    """Create all pools now, since that takes too long when the first page is needed."""
    for content in tiles.MAKERS:
        _pool(content)
    _random_bytes()


@cache
def _pool(content: Content) -> Words:
    """Return the tiles of a content other than random, ``[T, PAGE_WORDS]``."""
    pool = tiles.MAKERS[content]().view(np.uint64)
    pool.flags.writeable = False
    return pool


#: Offsets in the pool at which a slice may begin.
_PLACES = tiles.TILES * PAGE_BYTES
_STEPS = tuple(round(share * _PLACES) | 1 for share in (_GROUP_SHARE, _VERSION_SHARE, _RUN_SHARE))


@cache
def _random_bytes() -> memoryview:
    """Return the pool of random pages as one row, with its beginning repeated at the end."""
    pool = tiles.random().reshape(-1)
    row = np.concatenate([pool, pool[:RUN_BYTES]])  # NumPy places it in huge pages
    row.flags.writeable = False
    return row.data


def _mixed(key: int) -> int:
    """Return ``key`` mixed by the finaliser of SplitMix64 (Steele et al., OOPSLA 2014), in which
    every bit depends on all.
    """
    key = (key + _GOLDEN) & _MASK
    key = ((key ^ (key >> 30)) * 0xBF58476D1CE4E5B9) & _MASK
    key = ((key ^ (key >> 27)) * 0x94D049BB133111EB) & _MASK
    return key ^ (key >> 31)
