"""An entry of a list with the changes that later files make to it, or to some of its members."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence
from itertools import groupby
from typing import Any, NamedTuple

from cluster.files.datacenter.expansion.group_parts import Span
from cluster.files.datacenter.reading.origins import Origin
from cluster.files.datacenter.schema.entry import Entry
from cluster.files.datacenter.schema.readers import Unreadable
from cluster.files.datacenter.schema.workload_schema import TracesLoad

#: Keys that say which members a group has.
GROUP_KEYS = ("name", "count", "first")

_FLAVOURS = frozenset({"flavour", "flavours"})
_SIZES = frozenset({"vcpus", "mhz", "memory"})
_REQUIRED_SIZES = frozenset({"vcpus", "memory"})

#: Returns the number of VMs in a set of traces, or raises ``DatacenterFileError``.
TraceCounter = Callable[[TracesLoad, Origin], int]


class EntryChange(NamedTuple):
    """Values for the ``members`` of an entry, which are indices; for all of them if ``None``."""

    values: Mapping[Any, Any]
    origin: Origin
    members: Sequence[int] | None = None


class Values:
    """Keys of an entry or of some of its members, after a series of changes."""

    def __init__(self, written: Mapping[Any, Any], *, has_flavours: bool) -> None:
        self.tree = dict(written)
        #: The change that gave each key its value; the other keys are those of the entry.
        self.changes: dict[Any, EntryChange] = {}
        #: Origins of all changes, in their order.
        self.applied: list[Origin] = []
        self._has_flavours = has_flavours
        self._are_sizes_later = False  # than the flavour

    @property
    def resizes_flavour(self) -> bool:
        """Whether the sizes replace some of the values of the flavour."""
        return self._are_sizes_later and bool(_given(self.tree) & _FLAVOURS)

    @property
    def has_flavour_and_sizes(self) -> bool:
        given = _given(self.tree)
        return self._has_flavours and bool(given & _FLAVOURS and given & _SIZES)

    def apply(self, change: EntryChange) -> None:
        if self._has_flavours:
            self._displace_sizes(change.values)
        self.tree |= change.values
        self.changes |= dict.fromkeys(change.values, change)
        self.applied.append(change.origin)

    def _displace_sizes(self, values: Mapping[Any, Any]) -> None:
        """Remove what ``values`` displace. A flavour stays for as long as it fills a gap."""
        given = _given(values)
        if given & _FLAVOURS:
            self._remove(_FLAVOURS | _SIZES)
            self._are_sizes_later = False
        elif given & _SIZES:
            if _given({**self.tree, **values}) >= _REQUIRED_SIZES:
                self._remove(_FLAVOURS)
            self._are_sizes_later = True

    def _remove(self, keys: frozenset[str]) -> None:
        for key in keys:
            self.tree.pop(key, None)
            self.changes.pop(key, None)


class Part(NamedTuple):
    """Consecutive members with the same changes. Without a span, they are the whole entry."""

    values: Values
    in_group: Span | None = None
    in_matches: Mapping[str, Span] = {}


class ChangedEntry:
    """Entry of the class ``kind``, as it was written at ``origin``, and its changes in order."""

    def __init__(
        self, kind: type[Entry], written: Mapping[Any, Any], origin: Origin, counter: TraceCounter
    ) -> None:
        self.origin = origin
        self._kind = kind
        self._written = written
        self._count_traces = counter
        self._changes: list[EntryChange] = []
        self._common = self._unchanged()  # after the changes of all members

    @property
    def pattern(self) -> str:
        """The name as it is written; empty if it is not valid."""
        return str(self._read("name") or "")

    def count_members(self) -> int:
        """Return the number of members; 0 if a mistake leaves it open."""
        is_counted = "count" in self._kind.key_names()
        if is_counted and self._common.tree.get("count") is not None:
            return int(self._read("count") or 0)
        load = self._set_of_traces()
        return 1 if load is None else self._count_traces(load, self._origin_of("workload"))

    def member_names(self) -> list[str]:
        """Return the names of the members; none if a mistake leaves them open."""
        pattern = self.pattern
        if "{" not in pattern:
            return [pattern] if pattern else []
        first = self._read("first")
        numbers = () if first is None else range(first, first + self.count_members())
        return [pattern.format(number) for number in numbers]

    def add_change(self, change: EntryChange) -> None:
        if change.members is None:
            change = self._keeping_members(change)
            self._common.apply(change)
        self._changes.append(change)

    def parts(self) -> Iterator[Part]:
        """Yield the entry, in several parts if its members have different changes."""
        is_divided = any(change.members is not None for change in self._changes)
        total = self.count_members() if is_divided else 0
        first = self._read("first") if is_divided else None
        if not total or first is None:
            yield Part(self._common)
            return
        of_all = [row for row, change in enumerate(self._changes) if change.members is None]
        rows_of_members = self._partial_changes(total)
        sizes = Counter(row for rows in rows_of_members for row in rows)
        passed = Counter[int]()  # members of each change in the parts so far
        start = 0
        for own_rows, run in groupby(rows_of_members):
            in_group = Span(start, len(list(run)), total)
            spans = {row: Span(passed[row], in_group.length, sizes[row]) for row in own_rows}
            rows = sorted((*of_all, *own_rows))
            yield self._part({row: spans.get(row, in_group) for row in rows}, in_group, first)
            passed.update(dict.fromkeys(own_rows, in_group.length))
            start += in_group.length

    def _partial_changes(self, total: int) -> list[list[int]]:
        """Return for each member the rows of its changes that not all members have."""
        rows_of_members: list[list[int]] = [[] for _ in range(total)]
        for row, change in enumerate(self._changes):
            for index in change.members or ():
                if index < total:  # a later change can lower the count
                    rows_of_members[index].append(row)
        return rows_of_members

    def _part(self, spans: Mapping[int, Span], in_group: Span, first: int) -> Part:
        """Return the part that has these ``spans`` among the members of its changes."""
        values = self._unchanged()
        in_matches: dict[str, Span] = {}
        for row, span in spans.items():
            values.apply(self._changes[row])
            in_matches |= dict.fromkeys(self._changes[row].values, span)
        values.tree |= {"first": first + in_group.start, "count": in_group.length}
        return Part(values, in_group, in_matches)

    def _keeping_members(self, change: EntryChange) -> EntryChange:
        """Return ``change`` with a count, if it takes away the traces that gave the group one."""
        is_counted = {**self._common.tree, **change.values}.get("count") is not None
        load = change.values.get("workload")
        if is_counted or load is None or _is_set_of_traces(load) or not self._set_of_traces():
            return change
        return change._replace(values={**change.values, "count": self.count_members()})

    def _set_of_traces(self) -> TracesLoad | None:
        has_loads = "workload" in self._kind.key_names()
        is_set = has_loads and _is_set_of_traces(self._common.tree.get("workload"))
        load: TracesLoad | None = self._read("workload") if is_set else None
        return load

    def _unchanged(self) -> Values:
        return Values(self._written, has_flavours="flavour" in self._kind.key_names())

    def _origin_of(self, key: str) -> Origin:
        change = self._common.changes.get(key)
        return (self.origin if change is None else change.origin).at_key(key)

    def _read(self, key: str) -> Any:
        """Return the value that all members have; ``None`` if it is wrong, as is reported later."""
        if key not in self._common.tree:
            return getattr(self._kind, key, None)
        try:
            return self._kind.reader(key)(self._common.tree[key])
        except Unreadable:
            return None


def _given(values: Mapping[Any, Any]) -> set[Any]:
    return {key for key, value in values.items() if value is not None}


def _is_set_of_traces(load: object) -> bool:
    return isinstance(load, dict) and load.get("kind") == "traces"
