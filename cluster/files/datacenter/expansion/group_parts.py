"""Parts of groups whose members have different values, because a file has changed some of them.

Each part is an entry of its own. Several values depend on the position of a member: lists are taken
in turn, flavours in blocks, and each VM has its own trace or phase. So a part keeps, for each key,
its position among the members for which the value was written.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import NamedTuple


class Span(NamedTuple):
    """``length`` consecutive members from the index ``start`` on, among ``total`` members."""

    start: int
    length: int
    total: int

    @property
    def indices(self) -> range:
        return range(self.start, self.start + self.length)

    def in_turn[Value](self, values: Sequence[Value]) -> list[Value]:
        """Return the list from which these members take the same values in turn."""
        return [values[index % len(values)] for index in self.indices[: len(values)]]


@dataclass(frozen=True, slots=True)
class GroupPart:
    """Part of the group whose first part is at the place ``group``."""

    group: str
    in_group: Span
    #: By key, for the values that were written for some members only.
    in_matches: Mapping[str, Span]

    def span_of(self, key: str) -> Span:
        """Return the position of this part among the members that share the value of ``key``."""
        return self.in_matches.get(key, self.in_group)


@dataclass(frozen=True, slots=True)
class GroupParts:
    """Facts about entries that their values do not show, by the places of the entries."""

    of_groups: dict[str, GroupPart] = field(default_factory=dict)
    #: Entries whose sizes replace some of the values of their flavour.
    resized: set[str] = field(default_factory=set)
