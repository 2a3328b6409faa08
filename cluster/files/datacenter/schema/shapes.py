"""Shapes of the values of keys, which decide how a file merges with its base."""

from __future__ import annotations

from types import NoneType
from typing import Annotated, Any, Union, get_args, get_origin

from cluster.files.datacenter.schema.entry import Entry
from cluster.files.datacenter.schema.readers import Before
from cluster.files.datacenter.schema.values import listed


def named_entries(kind: Any) -> type[Entry] | None:
    """Return the class of the entries if ``kind`` is a list whose entries require a name."""
    plain, _ = _unwrapped(kind)
    item = get_args(plain)[0] if get_origin(plain) is list else None
    entry = entry_of(item)
    return entry if entry is not None and "name" in entry.required_keys() else None


def takes_single_entry(kind: Any) -> bool:
    """Return whether a list of the type ``kind`` can be written as its only entry."""
    _, marks = _unwrapped(kind)
    return any(isinstance(mark, Before) and mark.change is listed for mark in marks)


def is_mapping(kind: Any) -> bool:
    """Return whether ``kind`` is a mapping whose possible keys do not depend on a choice."""
    plain, _ = _unwrapped(kind)
    return get_origin(plain) is dict or entry_of(plain) is not None


def type_below(kind: Any, key: object) -> Any:
    """Return the type of ``key`` in a mapping of the type ``kind``; ``None`` if it is unknown."""
    plain, _ = _unwrapped(kind)
    entry = entry_of(plain)
    if entry is None:
        return get_args(plain)[1]
    return entry.type_of(str(key)) if key in entry.key_names() else None


def default_entries(kind: Any, key: object) -> list[dict[str, Any]]:
    """Return the named entries that a mapping of the type ``kind`` has without ``key``."""
    plain, _ = _unwrapped(kind)
    return [{"name": entry.name} for entry in getattr(plain, str(key), None) or ()]


def entry_of(kind: Any) -> type[Entry] | None:
    """Return the class of the values of ``kind``, if they are entries of one class."""
    plain, _ = _unwrapped(kind)
    return plain if isinstance(plain, type) and issubclass(plain, Entry) else None


def _unwrapped(kind: Any) -> tuple[Any, tuple[object, ...]]:
    """Return ``kind`` without its marks and without the choice of ``None``, and these marks."""
    origin, parts = get_origin(kind), get_args(kind)
    if origin is Annotated:
        plain, marks = _unwrapped(parts[0])
        return plain, (*marks, *parts[1:])
    choices = [part for part in parts if part is not NoneType]
    if origin is Union and len(choices) == 1:
        return _unwrapped(choices[0])
    return kind, ()
