"""One generator per purpose, derived from the run's seed by name."""

import hashlib
from collections.abc import Iterator, Sequence

import numpy as np


def derive(seed: int, *purpose: str) -> int:
    """Return a 64-bit seed that depends on ``seed`` and on every part of ``purpose``."""
    return int.from_bytes(_digest(seed, purpose), "little")


def generator(seed: int, *purpose: str) -> np.random.Generator:
    """Return the generator of ``purpose``; the same seed and names give the same stream."""
    return np.random.default_rng(derive(seed, *purpose))


def generators(seed: int, purposes: Sequence[tuple[str, ...]]) -> Iterator[np.random.Generator]:
    """Yield the ``generator`` of each of ``purposes``, in a sixth of the time if there are many.

    NumPy takes longer to initialise one generator than to draw from it, so all are initialised
    together.
    """
    from fusion.base.seed_batches import StirredSeed, stirred  # numpy.random takes long to import

    digests = b"".join([_digest(seed, purpose) for purpose in purposes])
    for words in stirred(np.frombuffer(digests, "<u4").reshape(-1, 2)):
        yield np.random.Generator(np.random.PCG64(StirredSeed(words)))  # type: ignore[arg-type]


def _digest(seed: int, purpose: Sequence[str]) -> bytes:
    text = "\x1f".join((str(seed), *purpose))
    return hashlib.blake2b(text.encode(), digest_size=8).digest()
