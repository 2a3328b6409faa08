"""Bases of all objects of the library: rows of JSON behind typed attributes."""

from __future__ import annotations

import copy
from collections.abc import Iterable, Mapping
from enum import StrEnum
from typing import (
    TYPE_CHECKING,
    Any,
    Union,
    get_args,
    get_origin,
    get_type_hints,
)

from cluster.api.operations.rows import Row

__all__ = ["Json", "Record", "Records"]

#: A JSON value.
type Json = str | int | float | bool | list[Json] | dict[str, Json] | None

_FIELDS: dict[type, dict[str, Any]] = {}


class Fields:
    """An object whose annotated attributes are keys of a row. They cannot be set."""

    def _row(self) -> Row:
        raise NotImplementedError

    def to_dict(self) -> dict[str, Json]:
        """Return the object as its command prints it with ``--json``."""
        return copy.deepcopy(self._row())

    def _field(self, name: str, row: Row | None = None) -> object:
        # A few rows have keys only where they apply. A test compares all rows with their classes.
        return _converted((row or self._row()).get(name), fields_of(type(self))[name])

    if not TYPE_CHECKING:  # otherwise a type checker would accept every name

        def __getattr__(self, name: str) -> object:
            if name.startswith("_") or name not in fields_of(type(self)):
                kind = type(self).__name__
                raise AttributeError(f"{kind!r} has no attribute {name!r}", name=name, obj=self)
            return self._field(name)

        def __setattr__(self, name: str, value: object) -> None:
            if not name.startswith("_"):
                raise AttributeError(f"{name!r} is read-only; use methods to change a datacenter")
            object.__setattr__(self, name, value)

    def __dir__(self) -> Iterable[str]:
        return [*super().__dir__(), *fields_of(type(self))]


class Record(Fields):  # noqa: PLW1641 - its values are lists and dictionaries
    """A result whose values are fixed at the time it was read."""

    def __init__(self, row: Row) -> None:
        self._values = row

    def _row(self) -> Row:
        return self._values

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Record) and (type(other), other._values) == (
            type(self),
            self._values,
        )

    def __repr__(self) -> str:
        shown = ", ".join(f"{name}={self._values.get(name)!r}" for name in fields_of(type(self)))
        return f"{type(self).__name__}({shown})"


class Records[Item: Fields](list[Item]):
    """A list of library objects."""

    def to_dicts(self) -> list[dict[str, Json]]:
        """Return a dictionary for each object, for example for ``pandas.DataFrame``."""
        return [each.to_dict() for each in self]


def fields_of(kind: type) -> Mapping[str, Any]:
    """Return the types of the attributes of a class of ``Fields``."""
    if kind not in _FIELDS:
        hints = get_type_hints(kind)
        _FIELDS[kind] = {name: hint for name, hint in hints.items() if not name.startswith("_")}
    return _FIELDS[kind]


def _converted(value: Any, hint: Any) -> object:
    """Return a value of JSON as the type ``hint``: with members of enumerations, and records."""
    origin, inner = get_origin(hint), get_args(hint)
    if value is None:
        return None
    if origin is Union:
        return _converted(value, inner[0])
    if origin in (list, Records):
        return origin(_converted(each, inner[0]) for each in value)
    if origin is dict:
        return {key: _converted(each, inner[1]) for key, each in value.items()}
    if isinstance(hint, type) and issubclass(hint, StrEnum | Record):
        return hint(value)
    return value
