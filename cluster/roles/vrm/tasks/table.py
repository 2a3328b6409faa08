"""Tables of the store, each with the records of one dataclass."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import fields
from enum import Enum
from itertools import chain
from operator import attrgetter
from types import MappingProxyType
from typing import Any, NamedTuple, get_type_hints

from google.protobuf.message import Message

from cluster.roles.vrm.tasks.store import VrmStore


class ColumnCodec(NamedTuple):
    """Stored form of a field: its columns, and the conversions to their values and back."""

    columns: Sequence[str]
    write: Callable[[Any], Iterable[object]]
    read: Callable[..., Any]


class Table[T]:
    """Rows of ``name``: one column for each field of ``record``, or for those in ``only``.

    A field that is a named tuple has a column for each part: ``volume`` has ``volume_number``.
    Messages are stored as bytes.
    Fields that no column can keep, such as other records, have their own ``forms``.
    """

    def __init__(
        self,
        store: VrmStore,
        name: str,
        record: type[T],
        only: Sequence[str] = (),
        forms: Mapping[str, ColumnCodec] = MappingProxyType({}),
    ) -> None:
        self._store, self._name, self._record = store, name, record
        hints = get_type_hints(record)
        names = only or [each.name for each in fields(record)]  # type: ignore[arg-type]
        self._forms = {each: forms.get(each) or _form(each, hints[each]) for each in names}
        self._values: Callable[[T], tuple[Any, ...]] = attrgetter(*names)
        columns = [column for form in self._forms.values() for column in form.columns]
        self._columns = ", ".join(columns)
        marks = ", ".join("?" * len(columns))
        self._put = f"REPLACE INTO {name} ({self._columns}) VALUES ({marks})"
        self._plain = all(form.write is _alone for form in self._forms.values())

    def read(self, then: str = "", values: Sequence[object] = ()) -> Iterator[T]:
        """Yield records; ``then`` is the rest of the statement, such as ``WHERE …``."""
        for row in self._store.read(f"SELECT {self._columns} FROM {self._name} {then}", values):
            left = iter(row)
            given = {
                each: form.read(*(next(left) for _ in form.columns))
                for each, form in self._forms.items()
            }
            yield self._record(**given)

    def put(self, record: T) -> None:
        """Store a record, in place of the one with its key."""
        values = self._values(record)
        if not self._plain:
            forms = zip(self._forms.values(), values, strict=True)
            values = tuple(chain.from_iterable(form.write(value) for form, value in forms))
        self._store.write(self._put, values)


def _form(name: str, hint: Any) -> ColumnCodec:
    """Return the usual form of the field ``name``, which has the type ``hint``."""
    if hasattr(hint, "_fields"):
        return ColumnCodec([f"{name}_{part}" for part in hint._fields], tuple, hint)
    if isinstance(hint, type) and issubclass(hint, Message):
        return ColumnCodec([name], lambda message: (message.SerializeToString(),), hint.FromString)
    converted = isinstance(hint, type) and issubclass(hint, Enum | bool)
    return ColumnCodec([name], _alone, hint if converted else _same)


def _alone(value: Any) -> tuple[Any]:
    return (value,)


def _same(value: Any) -> Any:
    return value
