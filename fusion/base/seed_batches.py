"""States of many generators of NumPy, computed together from their seeds."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

import numpy as np
from numpy.random.bit_generator import ISeedSequence
from numpy.typing import NDArray

_Words = NDArray[np.uint32]


class StirredSeed(ISeedSequence):
    """Precomputed output of ``numpy.random.SeedSequence`` for a PCG64."""

    def __init__(self, words: NDArray[np.uint64]) -> None:
        self._words = words

    def generate_state(self, n_words: int, dtype: object = np.uint64) -> NDArray[Any]:
        return self._words


def _hashing(constant: int, factor: int) -> Callable[[_Words], _Words]:
    """Return a hash function for words that changes with every call."""

    def stir(words: _Words) -> _Words:
        nonlocal constant
        words = words ^ np.uint32(constant)
        constant = constant * factor & 0xFFFFFFFF
        words *= np.uint32(constant)
        return words ^ (words >> np.uint32(16))

    return stir


def stirred(seeds: _Words) -> NDArray[np.uint64]:
    """Return the state ``[N, 4]`` that a ``SeedSequence`` makes of each 64-bit seed ``[N, 2]``.

    The algorithm is that of M. E. O'Neill's seed_seq_fe128, whose streams NumPy keeps as they are.
    """
    stir = _hashing(0x43B0D7E5, 0x931E8875)
    nothing = np.zeros(len(seeds), np.uint32)
    pool = [stir(word) for word in (seeds[:, 0], seeds[:, 1], nothing, nothing)]
    for source in range(4):
        for target in range(4):
            if source != target:
                mixed = pool[target] * np.uint32(0xCA01F9DD)
                mixed -= stir(pool[source]) * np.uint32(0x4973F715)
                pool[target] = mixed ^ (mixed >> np.uint32(16))
    stir = _hashing(0x8B51F9DD, 0x58F38DED)
    return np.stack([stir(word) for word in pool * 2], axis=1).view(np.uint64)
