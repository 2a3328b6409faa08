"""Failures of agents, which leave their decisions to packaged policies."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping
from typing import NamedTuple


class PolicyFailure(NamedTuple):
    """Number of ``times`` that a packaged policy decided for an agent, which failed."""

    times: int
    why: str

    def __str__(self) -> str:
        count = "once" if self.times == 1 else f"{self.times:,} times"
        return f"fell back to a built-in policy {count}: {self.why}"


def most_frequent(times: Mapping[str, int]) -> tuple[PolicyFailure, ...]:
    """Return the failures with ``times`` by reason, the most frequent first."""
    return tuple(PolicyFailure(count, why) for why, count in Counter(times).most_common())
