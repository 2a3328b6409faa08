"""Search for the entries of a base, and for their members, that a ``match`` selects."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from cluster.files.datacenter.bases.changed_entry import ChangedEntry
from cluster.files.datacenter.schema.mistakes import shown
from cluster.files.datacenter.schema.values import listed
from fusion.base.host_names import AmbiguousHostError, HostNames
from fusion.base.name_index import NameIndex
from fusion.base.valid_names import composed
from fusion.errors import InvalidInput


class NothingMatches(InvalidInput):
    """No entry has a name that ``pattern`` matches."""

    def __init__(self, pattern: str) -> None:
        super().__init__(pattern)
        self.pattern = pattern


class Selection(NamedTuple):
    """The ``members`` of an entry that wildcards or names have selected, as indices."""

    entry: ChangedEntry
    members: Sequence[int]
    is_whole: bool


class EntryIndex:
    """Names of the members of ``entries``. Later changes of the entries do not change them."""

    def __init__(self, entries: Sequence[ChangedEntry], *, are_hosts: bool) -> None:
        self._entries = tuple(entries)
        self._counts: list[int] = []
        self._members: list[tuple[int, int]] = []  # row of the entry, and index in it
        self._rows_of_pattern: dict[str, list[int]] = {}
        names: list[str] = []
        for row, entry in enumerate(entries):
            own = entry.member_names()
            names += own
            self._counts.append(len(own))
            self._members += ((row, index) for index in range(len(own)))
            if "{" in entry.pattern:
                self._rows_of_pattern.setdefault(entry.pattern, []).append(row)
        self._index = NameIndex(names)
        self._hosts = HostNames(names) if are_hosts else None

    @property
    def names(self) -> Sequence[str]:
        return self._index.names

    def select(self, match: object) -> list[Selection]:
        """Return what ``match`` selects. Raises ``InvalidInput`` if any part selects nothing."""
        whole: set[int] = set()
        places: set[int] = set()
        for pattern in _patterns(match):
            if pattern in self._rows_of_pattern:
                whole.update(self._rows_of_pattern[pattern])
            else:
                places.update(self._places_of(pattern))
        members: dict[int, list[int]] = {row: [] for row in sorted(whole)}
        for place in sorted(places):
            row, index = self._members[place]
            members.setdefault(row, []).append(index)
        whole.update(row for row, indices in members.items() if len(indices) == self._counts[row])
        return [Selection(self._entries[row], it, row in whole) for row, it in members.items()]

    def _places_of(self, pattern: str) -> Sequence[int]:
        places = self._index.places_of(pattern)
        if not places and self._hosts is not None:
            try:
                hosts = self._hosts.select(pattern)
            except AmbiguousHostError as error:
                raise InvalidInput(str(error)) from None
            places = [place for host in hosts for place in self._index.places_of_name(host)]
        if not places:
            raise NothingMatches(pattern)
        return places


def _patterns(match: object) -> list[str]:
    patterns = listed(match)
    for pattern in patterns or [match]:
        if not isinstance(pattern, str) or not pattern:
            raise InvalidInput(
                f'{shown(pattern)} is not a name or pattern; put one in quotes, such as "db-*"'
            )
    return list(dict.fromkeys(map(composed, patterns)))
