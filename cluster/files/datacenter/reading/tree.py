"""Tree of a YAML document, built in one pass over its events.

The texts of scalars are still known here. They are needed where YAML reads something else than
people mean. PyYAML's own way, over nodes, takes four times as long.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Sequence
from typing import Any, NamedTuple

import yaml
from yaml.composer import ComposerError
from yaml.constructor import ConstructorError

from cluster.files.datacenter.schema.mistakes import place_of
from fusion.units import decimal_comma, with_point

# libyaml's parser is ten times as fast, but optional.
Loader: type[yaml.SafeLoader] | type[yaml.CSafeLoader] = getattr(
    yaml, "CSafeLoader", yaml.SafeLoader
)

#: Limit of nesting; datacenter files need seven levels.
MAX_DEPTH = 50

#: Limit of the values that all aliases stand for: each is checked as if it were written out.
MAX_ALIASED = 2_000_000

#: Limit of the length of a number. Longer ones take quadratic time, and no message can show them.
MAX_DIGITS = 1000
_MORE_DIGITS = re.compile(rf"(?<!\d)\d{{{MAX_DIGITS + 1},}}")

#: Characters of a text that count as one value.
_VALUE_CHARACTERS = 100

#: Keys whose values are lists with commas.
_LISTS = ("vlan", "vlans", "trunk")

_TEXT = "tag:yaml.org,2002:str"
_MERGE = "tag:yaml.org,2002:merge"
_NUMBERS = ("tag:yaml.org,2002:int", "tag:yaml.org,2002:float")
_COLLECTIONS = ("tag:yaml.org,2002:map", "tag:yaml.org,2002:seq")


class TooDeep(Exception):
    """The document has more than ``MAX_DEPTH`` levels at ``event``."""

    def __init__(self, event: Any) -> None:
        super().__init__(f"line {event.start_mark.line + 1}")


class BadValue(Exception):
    """The document is past a limit at ``event``, or has an impossible date or number there."""

    def __init__(self, event: Any, sentence: str) -> None:
        super().__init__(f"line {event.start_mark.line + 1}: {sentence}")


class _Pair(NamedTuple):
    """Key and value of a mapping, with the events from which they were read."""

    name: Any
    key: Any
    written: Any
    value: Any


class Tree:
    """Builder of the tree. ``mistakes`` are duplicate keys, and decimal commas inside braces."""

    def __init__(self, text: str) -> None:
        self._loader: Any = Loader(text)
        self._next: Callable[[], Any] = self._loader.get_event  # events differ between loaders
        self._path: list[Any] = []
        self._anchors: dict[str, Any] = {}
        self._values = self._aliased = 0  # so far: all, and those that aliases stand for
        self._sizes: dict[str, int] = {}  # values of each complete anchor
        self._plain: dict[str, Any] = {}  # values by their text without quotes
        self._commas: list[tuple[int, str]] = []
        self._twice: list[tuple[int, str]] = []

    @property
    def mistakes(self) -> list[str]:
        """Mistakes found so far, of each kind in the order of the text."""
        return [sentence for _, sentence in (*sorted(self._commas), *sorted(self._twice))]

    def read(self) -> Any:
        """Return the only document of the text, or ``None`` if it has none.

        Raises ``yaml.YAMLError`` if it is not YAML, ``TooDeep`` or ``BadValue``.
        """
        try:
            self._next()  # start of the stream
            started = self._next()
            if isinstance(started, yaml.StreamEndEvent):
                return None
            found = self._value(self._next())
            self._next()  # end of the document
            other = self._next()
            if not isinstance(other, yaml.StreamEndEvent):
                raise ComposerError(
                    "expected a single document in the stream",
                    started.start_mark,
                    "but found another document",
                    other.start_mark,
                )
            return found
        finally:
            self._loader.dispose()

    def _value(self, event: Any) -> Any:
        kind, before = type(event), self._values
        if kind is yaml.AliasEvent:
            return self._alias(event)
        if kind is yaml.ScalarEvent:
            self._values += 1 + len(event.value) // _VALUE_CHARACTERS
            value = self._scalar(event)
        else:
            self._values += 1
            value = self._collection(event)
        if event.anchor is not None:
            self._sizes[event.anchor] = self._values - before
            self._anchors[event.anchor] = value
        return value

    def _alias(self, event: Any) -> Any:
        if event.anchor not in self._anchors:
            problem = f"found undefined alias {event.anchor!r}"
            raise ComposerError(None, None, problem, event.start_mark)
        size = self._sizes.get(event.anchor, 1)
        self._values += size
        self._aliased += size
        if self._aliased > MAX_ALIASED:
            raise BadValue(
                event, f"the aliases expand to more than {MAX_ALIASED:,} values; use count instead"
            )
        return self._anchors[event.anchor]

    def _collection(self, event: Any) -> Any:
        kind = type(event)
        if len(self._path) >= MAX_DEPTH:
            raise TooDeep(event)
        if event.tag not in (None, "!", *_COLLECTIONS):
            problem = f"could not determine a constructor for the tag {event.tag!r}"
            raise ConstructorError(None, None, problem, event.start_mark)
        collection: Any = [] if kind is yaml.SequenceStartEvent else {}
        if event.anchor is not None:
            self._anchors[event.anchor] = collection  # which may contain itself
        if kind is yaml.SequenceStartEvent:
            self._fill_sequence(collection)
        else:
            self._fill_mapping(collection, event)
        return collection

    def _fill_sequence(self, items: list[Any]) -> None:
        self._path.append(0)
        while type(event := self._next()) is not yaml.SequenceEndEvent:
            self._path[-1] = len(items)
            items.append(self._value(event))
        self._path.pop()

    def _scalar(self, event: Any) -> Any:
        text, (plain, _) = event.value, event.implicit
        if len(text) > MAX_DIGITS and (digits := _MORE_DIGITS.search(text)):
            raise _too_long(event, digits[0])  # also in quotes, or before a unit
        if event.tag not in (None, "!"):
            return self._constructed(event.tag, event)
        if not plain or (":" in text and self._is_time_of_day()):
            return text
        if text not in self._plain:
            tag = self._loader.resolve(yaml.ScalarNode, text, (True, False))
            self._plain[text] = text if tag == _TEXT else self._constructed(tag, event)
        return self._plain[text]

    def _constructed(self, tag: str, event: Any) -> Any:
        if tag == _MERGE:
            return event.value
        if tag in _NUMBERS and len(event.value) > MAX_DIGITS:
            raise _too_long(event, event.value)  # also in other bases than ten
        node = yaml.ScalarNode(tag, event.value, event.start_mark, event.end_mark)
        try:
            return self._loader.construct_object(node, deep=True)
        except (ValueError, OverflowError) as error:  # an invalid date or number
            raise BadValue(event, f"YAML can't read this value: {error}") from error

    def _is_time_of_day(self) -> bool:
        """Return whether a plan of hibernation is read: YAML reads its ``20:00`` as 1200."""
        keys = [step for step in self._path if isinstance(step, str)]
        return keys[-2:-1] == ["hibernation"] and keys[-1] in ("at", "wake_at")

    def _fill_mapping(self, found: dict[Any, Any], started: Any) -> None:
        pairs: list[_Pair] = []
        self._path.append(None)
        while type(name := self._next()) is not yaml.MappingEndEvent:
            key = self._value(name)
            if isinstance(key, list | dict):
                raise ConstructorError(None, None, "found unhashable key", name.start_mark)
            self._path[-1] = getattr(name, "value", "")
            written = self._next()
            pairs.append(_Pair(name, key, written, self._value(written)))
        self._path.pop()
        if started.flow_style and any(_is_empty(pair.written) for pair in pairs):
            pairs = self._without_commas(pairs)
        found.update({pair.key: pair.value for pair in pairs})
        if "<<" in found:
            _merge(found, started.start_mark)
        if len(set(map(_text_of, pairs))) < len(pairs):
            self._report_duplicates(pairs)

    def _without_commas(self, pairs: Sequence[_Pair]) -> list[_Pair]:
        """Put values together again that a comma divides, in a mapping with braces.

        There YAML reads ``percent: 12,5`` as 12 and a key named 5. A number becomes one that causes
        no further mistakes. VLANs such as ``trunk: 10,20`` are right as they are written.
        """
        kept: list[_Pair] = []
        for pair in pairs:
            before = kept[-1] if kept else None
            if (
                before is None
                or not _is_empty(pair.written)
                or type(before.written) is not yaml.ScalarEvent
            ):
                kept.append(pair)
                continue
            name, after = before.name.value, pair.name.value
            text = before.value if isinstance(before.value, str) else before.written.value
            start, space, number = text.rpartition(" ")
            if name in _LISTS:
                kept[-1] = before._replace(value=f"{text},{after}")
            elif corrected := with_point(f"{number},{after}"):
                sentence = decimal_comma(f"{number},{after}", ", which ends a value inside braces")
                place = place_of((*self._path, name))
                self._commas.append((before.name.start_mark.index, f"{place}: {sentence}"))
                kept[-1] = before._replace(value=f"{start}{space}{corrected[0]}")
            else:
                kept.append(pair)
        return kept

    def _report_duplicates(self, pairs: Sequence[_Pair]) -> None:
        lines: dict[str, int] = {}
        for pair in pairs:
            name, mark = _text_of(pair), pair.name.start_mark
            first, line = lines.get(name), mark.line + 1
            if first is None:
                lines[name] = line
                continue
            where = f"on line {line}" if line == first else f"on lines {first} and {line}"
            place = place_of((*self._path, name))
            self._twice.append((mark.index, f"{place}: specified twice, {where}; remove one"))


def count_values(tree: object) -> int:
    """Return the number of values in ``tree``; above ``MAX_ALIASED``, counting stops.

    A tree can contain itself.
    """
    count, waiting = 0, [tree]
    while waiting and count + len(waiting) <= MAX_ALIASED:
        value = waiting.pop()
        count += 1 + (len(value) // _VALUE_CHARACTERS if isinstance(value, str) else 0)
        if isinstance(value, dict | list):
            waiting += value.values() if isinstance(value, dict) else value
    return count + len(waiting)


def _too_long(event: Any, number: str) -> BadValue:
    sentence = f"a {len(number):,}-digit number is too long; the maximum is {MAX_DIGITS:,} digits"
    return BadValue(event, sentence)


def _text_of(pair: _Pair) -> str:
    return str(getattr(pair.name, "value", pair.key))


def _is_empty(event: Any) -> bool:
    return type(event) is yaml.ScalarEvent and not event.value and not event.style


def _merge(found: dict[Any, Any], mark: Any) -> None:
    """Replace ``<<`` by the keys of its mappings; others have priority, then earlier ones."""
    written = found.pop("<<")
    for each in written if isinstance(written, list) else [written]:
        if not isinstance(each, dict):
            problem = "expected a mapping or list of mappings for merging"
            raise ConstructorError(None, None, problem, mark)
        for key, value in each.items():
            found.setdefault(key, value)
