"""Readers of the values in a file, made from the types of its keys.

A type may have marks, each of which applies to what stands before it, as in
``Annotated[int, Before(number), Limits(least=1)]``. Their functions raise ``InvalidInput`` for what
they refuse.

Libraries for this take longer to load than the study of a thousand VMs takes to run.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from types import NoneType
from typing import Annotated, Any, Literal, Union, get_args, get_origin

from fusion.errors import InvalidInput

#: Keys and indices; keys that are not text are mistakes.
Path = tuple[Any, ...]
Reader = Callable[[Any], Any]


@dataclass(frozen=True, slots=True)
class Before:
    """Changes a value before its type is checked.

    ``also`` is the type of the further values that are accepted that way, for the JSON Schema.
    """

    change: Reader
    also: Any = None


@dataclass(frozen=True, slots=True)
class After:
    """Checks or changes a value of the right type."""

    change: Reader


@dataclass(frozen=True, slots=True)
class Parsed:
    """Reads a value in place of its type. ``written`` is the type that it has in the file."""

    read: Reader
    written: Any = Any


@dataclass(frozen=True, slots=True)
class Matching:
    """Regular expression that all valid texts match, with a ``hint`` for editors."""

    pattern: str
    hint: str


@dataclass(frozen=True, slots=True)
class Limits:
    """Range of a number, or of the length of a text or list."""

    least: float = -math.inf
    most: float = math.inf
    above: float = -math.inf


@dataclass(frozen=True, slots=True)
class ChosenBy:
    """Selects one of several entries by the value of ``key``."""

    key: str


@dataclass(frozen=True, slots=True)
class Flaw:
    """Mistake in the value at ``path``. ``details`` depend on the kind."""

    kind: str
    value: object
    details: Mapping[str, Any] = field(default_factory=dict)
    path: Path = ()


class Unreadable(Exception):
    """A value with flaws."""

    def __init__(self, flaws: Iterable[Flaw]) -> None:
        super().__init__()
        self.flaws = tuple(flaws)

    def below(self, step: str | int) -> list[Flaw]:
        """Return the flaws, with paths from the mapping or list that has the value at ``step``."""
        return [
            Flaw(each.kind, each.value, each.details, (step, *each.path)) for each in self.flaws
        ]


def reader_of(kind: Any) -> Reader:
    """Return the function that reads a value of the type ``kind``, or raises ``Unreadable``."""
    if kind in _SINGLE:
        return _SINGLE[kind]
    origin, parts = get_origin(kind), get_args(kind)
    if origin is Annotated:
        return _marked(parts[0], *parts[1:])
    if origin is Literal:
        return _choice(parts)
    if origin is list:
        return _list_of(reader_of(parts[0]))
    if origin is dict:
        return _mapping_of(reader_of(parts[0]), reader_of(parts[1]))
    if origin is Union:
        return _union(parts)
    read: Reader = kind.read  # an entry
    return read


def _marked(kind: Any, first: object, *others: object) -> Reader:
    """Return the reader of a type with marks."""
    read: Reader
    match first:
        case Parsed(function):
            read = unchanged
            others = (After(function), *others)
        case ChosenBy(key):
            read = _chosen(get_args(kind), key)
        case _:
            read, others = reader_of(kind), (first, *others)
    for mark in others:
        match mark:
            case Before(function):
                read = followed(followed(unchanged, function), read)
            case After(function):
                read = followed(read, function)
            case Limits():
                read = _within(read, mark)
    return read


def one_of(words: Iterable[str]) -> Any:
    """Return the type of one of ``words``, which a table has."""
    return Literal[tuple(map(str, words))]


def unchanged(value: object) -> object:
    return value


def failing(kind: str, **details: Any) -> Reader:
    """Return the reader of a key that cannot have a value."""

    def reader(value: object) -> Any:
        raise Unreadable([Flaw(kind, value, details)])

    return reader


def followed(read: Reader, function: Reader) -> Reader:
    """Return ``read`` with ``function`` after it."""

    def reader(value: object) -> Any:
        found = read(value)
        try:
            return function(found)
        except InvalidInput as error:
            raise Unreadable([Flaw("sentence", value, {"sentence": str(error)})]) from None

    return reader


def _within(read: Reader, limits: Limits) -> Reader:
    def reader(value: object) -> Any:
        found = read(value)
        if isinstance(found, str | list):
            size, few, many = len(found), "empty", "long"
        else:
            size, few, many = found, "least", "most"
        if size < limits.least:
            raise Unreadable([Flaw(few, value, {"limit": limits.least})])
        if size <= limits.above:
            raise Unreadable([Flaw("above", value, {"limit": limits.above})])
        if size > limits.most:
            raise Unreadable([Flaw(many, value, {"limit": limits.most})])
        return found

    return reader


def _of_type(kind: str, *types: type) -> Reader:
    """Return the reader of values of ``types``; ``kind`` names the flaw of others."""

    def reader(value: object) -> object:
        # true and false are numbers in Python
        if not isinstance(value, types) or (isinstance(value, bool) and bool not in types):
            raise Unreadable([Flaw(kind, value)])
        return value

    return reader


def _number(value: object) -> float:
    if isinstance(value, int | float) and not isinstance(value, bool):
        with suppress(OverflowError):
            if math.isfinite(number := float(value)):
                return number
    raise Unreadable([Flaw("number", value)])


#: Readers of the types without parts.
_SINGLE: dict[Any, Reader] = {
    Any: unchanged,
    str: _of_type("text", str),
    int: _of_type("whole", int),
    float: _number,
    bool: _of_type("switch", bool),
}


def _choice(possible: Sequence[str]) -> Reader:
    def reader(value: object) -> object:
        if not isinstance(value, str) or value not in possible:
            raise Unreadable([Flaw("choice", value, {"possible": possible})])
        return value

    return reader


def _list_of(read: Reader) -> Reader:
    def reader(value: object) -> list[Any]:
        if not isinstance(value, list):
            raise Unreadable([Flaw("list", value)])
        found: list[Any] = []
        flaws: list[Flaw] = []
        for index, item in enumerate(value):
            try:
                found.append(read(item))
            except Unreadable as error:
                flaws += error.below(index)
        if flaws:
            raise Unreadable(flaws)
        return found

    return reader


def _mapping_of(read_key: Reader, read: Reader) -> Reader:
    def reader(value: object) -> dict[Any, Any]:
        if not isinstance(value, dict):
            raise Unreadable([Flaw("mapping", value)])
        found: dict[Any, Any] = {}
        flaws: list[Flaw] = []
        for key, item in value.items():
            for read_part, part in ((read_key, key), (read, item)):  # both may have flaws
                try:
                    found[key] = read_part(part)
                except Unreadable as error:
                    flaws += error.below(key)
        if flaws:
            raise Unreadable(flaws)
        return found

    return reader


def _union(kinds: Sequence[Any]) -> Reader:
    """Return the reader of one type or none, or of texts that several types list."""
    others = [kind for kind in kinds if kind is not NoneType]
    if len(others) == 1:
        read = reader_of(others[0])
    else:
        read = _choice([text for kind in others for text in get_args(kind)])
    return (
        read if len(others) == len(kinds) else lambda value: None if value is None else read(value)
    )


def _chosen(entries: Sequence[Any], key: str) -> Reader:
    """Return the reader of entries of which each has its own value of ``key``."""
    by_value = {value: entry for entry in entries for value in get_args(entry.type_of(key))}

    def reader(value: object) -> Any:
        if not isinstance(value, dict):
            raise Unreadable([Flaw("mapping", value)])
        if key not in value:
            raise Unreadable([Flaw("missing", value, path=(key,))])
        chosen = value[key]
        if not isinstance(chosen, str) or chosen not in by_value:
            raise Unreadable([Flaw("kind", chosen, {"possible": [*by_value]}, (key,))])
        return by_value[chosen].read(value)

    return reader
