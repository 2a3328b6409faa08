"""Digests of guest memory at both ends of migrations, to check that nothing was lost."""

from __future__ import annotations

from collections import deque
from dataclasses import dataclass, field
from typing import NamedTuple

#: The oldest are dropped beyond this number.
KEPT = 256


class MemoryDigest(NamedTuple):
    """Memory of VM number ``vm`` as it paused at ``epoch``, or as it resumed at ``epoch``."""

    migration: str
    vm: int
    epoch: int
    digest: bytes  # of the versions of all its page groups


def _bounded() -> deque[MemoryDigest]:
    return deque(maxlen=KEPT)


@dataclass(frozen=True, slots=True, eq=False)
class MemoryDigests:
    """Last VMs that ``left`` the hosts of a process, and that ``arrived``; read-only.

    A VM that left may have been taken back.
    """

    left: deque[MemoryDigest] = field(default_factory=_bounded)
    arrived: deque[MemoryDigest] = field(default_factory=_bounded)
