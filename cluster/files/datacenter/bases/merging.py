"""Merger of a file and its bases into one tree, by the shapes that the schema gives their values.

A mapping merges key by key. In a list whose entries require a name, an entry with ``match`` changes
entries of the base, and the others are added. Any other value replaces the one before it. Values
are not checked here: a wrong one is passed on, and is refused with its origin later.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Sequence
from fnmatch import fnmatchcase
from typing import Any, NamedTuple

from cluster.files.datacenter.bases.chain import Layer
from cluster.files.datacenter.bases.changed_entry import GROUP_KEYS, ChangedEntry, EntryChange, Part
from cluster.files.datacenter.bases.matching import EntryIndex, NothingMatches
from cluster.files.datacenter.expansion.group_parts import GroupPart, GroupParts
from cluster.files.datacenter.expansion.traces import TraceFinder
from cluster.files.datacenter.reading.origins import Origin, Origins
from cluster.files.datacenter.reading.sources import Source
from cluster.files.datacenter.reading.totals import MOST, too_many
from cluster.files.datacenter.reading.tree import MAX_ALIASED, count_values
from cluster.files.datacenter.schema import shapes
from cluster.files.datacenter.schema.entry import Entry
from cluster.files.datacenter.schema.host_schema import HostGroup
from cluster.files.datacenter.schema.mistakes import did_you_mean
from cluster.files.datacenter.schema.schema import LATER_NAMES, DatacenterFile
from cluster.files.datacenter.schema.workload_schema import TracesLoad
from fusion.errors import InvalidInput

#: Limit of the values that all matches stand for: each is checked as if it were written out.
MAX_MATCHED = MAX_ALIASED

#: Selected names that take as long as one value.
_NAMES_PER_VALUE = 20

#: Keys of which a mapping can have only one, by the place of that mapping.
_ALTERNATIVES: dict[str, Iterable[tuple[str, str]]] = {
    "": LATER_NAMES.items(),
    "second_site": [("file", "name")],
}


class _Written(NamedTuple):
    value: Any
    origin: Origin


class Merger:
    """Merges the files of one datacenter, and records in ``origins`` where each value is from."""

    def __init__(self, origins: Origins, finder_of: Callable[[Source], TraceFinder]) -> None:
        self.mistakes: list[str] = []
        self.parts = GroupParts()
        self._origins = origins
        self._finder_of = finder_of
        self._matched_values = 0
        self._with_base: set[str] = set()  # names of files

    def merge(self, chain: Sequence[Layer], replaced: Collection[str]) -> dict[Any, Any]:
        """Return the tree of ``chain``, whose lowest base is first, without ``replaced`` keys.

        Raises ``DatacenterFileError`` if it is past a limit.
        """
        self._with_base = {layer.file.name for layer in chain[1:]}
        trees = []
        for file, tree, mistakes in chain:
            self.mistakes += (self._origins.mistake_in(file, each) for each in mistakes)
            kept = {key: it for key, it in tree.items() if key != "base" and key not in replaced}
            trees.append(_Written(kept, Origin(file, "")))
        return self._mapping(DatacenterFile, trees, "")

    def _mapping(self, kind: Any, layers: Sequence[_Written], place: str) -> dict[Any, Any]:
        by_key: dict[Any, list[_Written]] = {}
        for mapping, origin in layers:
            for key in _displaced(mapping, place):
                by_key.pop(key, None)
            for key, value in mapping.items():
                by_key.setdefault(key, []).append(_Written(value, origin.at_key(key)))
        return {key: self._value(kind, key, written, place) for key, written in by_key.items()}

    def _value(self, parent: Any, key: Any, layers: Sequence[_Written], above: str) -> Any:
        """Return the value of ``key`` in the mapping of the type ``parent`` at ``above``."""
        place = f"{above}.{key}" if above else str(key)
        kind = shapes.type_below(parent, key)
        entry = shapes.named_entries(kind)
        forms: tuple[type, ...] = (dict,) if shapes.is_mapping(kind) else ()
        if entry is not None:
            forms = (list, dict) if shapes.takes_single_entry(kind) else (list,)
        layers = _in_effect(layers, forms)
        value, origin = layers[-1]
        self._origins.of_values[place] = origin
        if not isinstance(value, forms):
            return value
        if entry is None:
            return self._mapping(kind, layers, place)
        return self._list(entry, layers, shapes.default_entries(parent, key), place)

    def _list(
        self, kind: type[Entry], layers: Sequence[_Written], defaults: list[Any], place: str
    ) -> list[Any]:
        entries: list[ChangedEntry] = []
        malformed: list[_Written] = []
        for layer in layers:
            written = _entries_of(layer)
            malformed += (each for each in written if not isinstance(each.value, dict))
            mappings = [each for each in written if isinstance(each.value, dict)]
            matches = [each for each in mappings if self._is_match(each)]
            others = [each for each in mappings if not self._is_match(each)]
            added = [self._entry(kind, each) for each in self._new_among(others, kind, entries)]
            if matches and layer is layers[0]:  # the base has the default, such as one cluster
                entries = [self._entry(kind, _Written(it, matches[0].origin)) for it in defaults]
            if matches:
                self._change(self._index(kind, entries, layer.origin), matches, added)
            entries += added
        return self._flattened(entries, malformed, place)

    def _new_among(
        self, written: Sequence[_Written], kind: type[Entry], entries: Sequence[ChangedEntry]
    ) -> Sequence[_Written]:
        """Return ``written`` without the hosts or VMs that ``entries`` have, which are mistakes."""
        if not (written and entries and "count" in kind.key_names()):
            return written
        taken = set(self._index(kind, entries, written[0].origin).names)
        new = []
        for each in written:
            name = each.value.get("name")
            if isinstance(name, str) and "count" not in each.value and name in taken:
                advice = (
                    f"{name!r} already exists in the base; use match instead of name to change it"
                )
                self._add(each.origin.at_key("name"), advice)
            else:
                new.append(each)
        return new

    def _flattened(
        self, entries: Sequence[ChangedEntry], malformed: Sequence[_Written], place: str
    ) -> list[Any]:
        """Return the list at ``place``, in which each part of a group is an entry."""
        merged: list[Any] = []
        for entry in entries:
            group = f"{place}[{len(merged)}]"
            for part in entry.parts():
                self._record(part, entry.origin, f"{place}[{len(merged)}]", group)
                merged.append(part.values.tree)
        for value, origin in malformed:
            self._origins.of_values[f"{place}[{len(merged)}]"] = origin
            merged.append(value)
        return merged

    def _is_match(self, entry: _Written) -> bool:
        return "match" in entry.value and entry.origin.file.name in self._with_base

    def _entry(self, kind: type[Entry], written: _Written) -> ChangedEntry:
        return ChangedEntry(kind, written.value, written.origin, self._count_traces)

    def _index(
        self, kind: type[Entry], entries: Sequence[ChangedEntry], origin: Origin
    ) -> EntryIndex:
        """Return the index of ``entries``, after a check that their names fit into memory."""
        noun = "hosts" if kind is HostGroup else "VMs"
        total = sum(entry.count_members() for entry in entries)
        if "count" in kind.key_names() and total > MOST[noun]:
            raise self._origins.error([self._mistake(origin, too_many(noun, total))])
        return EntryIndex(entries, are_hosts=kind is HostGroup)

    def _change(
        self, index: EntryIndex, matches: Sequence[_Written], added: Sequence[ChangedEntry]
    ) -> None:
        """Apply the ``matches`` of one file, which also has the entries ``added``."""
        for written, origin in matches:
            values = {key: value for key, value in written.items() if key != "match"}
            try:
                selected = index.select(written["match"])
            except NothingMatches as error:
                self._add(origin.at_key("match"), _why_nothing(error.pattern, index, added))
                continue
            except InvalidInput as error:
                self._add(origin.at_key("match"), str(error))
                continue
            names = sum(len(each.members) for each in selected)
            self._spend(count_values(values) * len(selected) + names // _NAMES_PER_VALUE, origin)
            group_key = next((key for key in GROUP_KEYS if key in values), None)
            for entry, members, is_whole in selected:
                if is_whole or group_key is None:
                    entry.add_change(EntryChange(values, origin, None if is_whole else members))
                else:
                    self._add(origin.at_key(group_key), _why_not_for_some(entry))

    def _record(self, part: Part, origin: Origin, place: str, group: str) -> None:
        """Record the origins of the entry at ``place``, and its position in its group."""
        values = part.values
        self._origins.of_values[place] = origin
        for key, change in values.changes.items():
            self._origins.of_values[f"{place}.{key}"] = change.origin.at_key(key)
        if values.applied:
            self._origins.of_changes[place] = values.applied[-1]
        if part.in_group is not None:
            last_origin = values.applied[-1] if values.applied else origin
            self._spend(count_values(values.tree) + len(values.applied), last_origin)
            self.parts.of_groups[place] = GroupPart(group, part.in_group, part.in_matches)
        # Only an earlier merger can have put sizes beside a flavour in a tree that it has checked.
        was_resized = self._origins.is_stand_in(origin.file) and values.has_flavour_and_sizes
        if values.resizes_flavour or was_resized:
            self.parts.resized.add(place)

    def _count_traces(self, load: TracesLoad, origin: Origin) -> int:
        try:
            return len(self._finder_of(origin.file).group(load, None).workloads)
        except InvalidInput as error:
            sentences = str(error).split("\n")
            mistakes = [self._mistake(origin.at_key("folder"), each) for each in sentences]
            raise self._origins.error(mistakes) from None

    def _spend(self, values: int, origin: Origin) -> None:
        self._matched_values += values
        if self._matched_values > MAX_MATCHED:
            sentence = f"the matches expand to more than {MAX_MATCHED:,} values; use fewer matches"
            raise self._origins.error([self._mistake(origin, sentence)])

    def _add(self, origin: Origin, sentence: str) -> None:
        self.mistakes.append(self._mistake(origin, sentence))

    def _mistake(self, origin: Origin, sentence: str) -> str:
        return self._origins.mistake_in(origin.file, f"{origin.place}: {sentence}")


def _displaced(mapping: Collection[Any], place: str) -> list[str]:
    """Return the keys of a base that cannot stay beside the keys of ``mapping``."""
    alternatives = _ALTERNATIVES.get(place, ())
    return [key for keys in alternatives if any(it in mapping for it in keys) for key in keys]


def _in_effect(layers: Sequence[_Written], forms: tuple[type, ...]) -> Sequence[_Written]:
    """Return the values that merge, all of which have one of these ``forms``, or a single value.

    An empty value discards those before it. A value of a wrong form is returned to be refused,
    since what its author meant would be missing from the result.
    """
    merging: list[_Written] = []
    for layer in layers if forms else ():
        if layer.value is not None and not isinstance(layer.value, forms):
            return [layer]
        merging = [] if layer.value is None else [*merging, layer]
    return merging or layers[-1:]


def _entries_of(layer: _Written) -> list[_Written]:
    if not isinstance(layer.value, list):
        return [layer]
    return [_Written(each, layer.origin.at_row(row)) for row, each in enumerate(layer.value)]


def _why_nothing(pattern: str, index: EntryIndex, added: Sequence[ChangedEntry]) -> str:
    hint = did_you_mean(pattern, index.names, "available")
    if any(pattern == it.pattern or fnmatchcase(it.pattern, pattern) for it in added):
        hint = "to change an entry from this file, edit it directly"
    return f"{pattern!r} doesn't match anything in the base; {hint}"


def _why_not_for_some(entry: ChangedEntry) -> str:
    return (
        f"only some members of {entry.pattern} match, but this key applies to the whole group; "
        f'use match: "{entry.pattern}", or remove the key'
    )
