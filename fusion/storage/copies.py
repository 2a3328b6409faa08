"""Copies of volumes on the hosts of a pool, and the choice of these hosts."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from functools import lru_cache
from hashlib import blake2b

import numpy as np

from fusion.storage.pool_spec import Condition


@dataclass(slots=True, eq=False)
class Copies:
    """Copies of one volume of a vSAN, or of all volumes of a striped pool."""

    seed: str  # from which the holders are drawn; empty in a striped pool
    holders: tuple[str, ...]  # in a vSAN, the first ones have data and the others only vote
    stale: set[str] = field(default_factory=set)  # holders that lack writes, or all data
    stall_until_s: float = 0.0  # after the return of the quorum
    condition: Condition = Condition.HEALTHY
    had_quorum: bool = True  # at the last change of the pool

    @property
    def is_outside(self) -> bool:
        """Whether the volume needs no host of the pool, as that of a controller."""
        return bool(self.seed) and not self.holders

    @property
    def lost(self) -> bool:
        return self.condition is Condition.LOST


@lru_cache(maxsize=1 << 16)
def ranking(seed: str, hosts: tuple[str, ...]) -> tuple[str, ...]:
    """Return ``hosts`` in the order in which a volume prefers them.

    This is rendezvous hashing: the order of two hosts does not depend on the others.
    """
    # A large pool has many hosts for each volume, so their common beginning is hashed once.
    beginning = blake2b(f"{seed}/".encode(), digest_size=8)
    digests = []
    for host in hosts:
        whole = beginning.copy()
        whole.update(host.encode())
        digests.append(whole.digest())
    order = np.frombuffer(b"".join(digests), dtype=">u8").argsort(kind="stable")
    return tuple(map(hosts.__getitem__, order.tolist()))


def in_distinct_domains(
    hosts: Iterable[str], domain_of: Mapping[str, str], count: int
) -> tuple[str, ...]:
    """Return the first ``count`` of ``hosts`` of which no two share a domain, or fewer."""
    chosen: dict[str, str] = {}
    for host in hosts:
        chosen.setdefault(domain_of[host], host)
        if len(chosen) == count:
            break
    return tuple(chosen.values())
