"""Mappings in a file as objects."""

from __future__ import annotations

import builtins
import sys
from collections.abc import Collection, Mapping, Sequence
from collections.abc import Set as AbstractSet
from importlib import import_module
from typing import Any, Self

from cluster.files.datacenter.schema.readers import (
    Flaw,
    Reader,
    Unreadable,
    failing,
    followed,
    reader_of,
    unchanged,
)


class Entry:
    """Mapping whose keys a class declares: annotations are their types, and attributes their
    defaults. The docstring of a key describes it for editors and for the reference of keys, and
    ends in a sentence ``Default: ….`` where the attribute does not show the default.

    Unknown keys and wrong types are flaws, unless a class has ``others``. A type is inspected when
    a file has its key; a name in it that the module of the class lacks is a module beside it, which
    is imported then.
    """

    _types: Mapping[str, tuple[object, str]] = {}  # with the module of each
    _required: Sequence[str] = ()
    _readers: dict[object, Reader]
    _others: bool

    def __init_subclass__(cls, *, others: bool = False) -> None:
        own = {key: (kind, cls.__module__) for key, kind in cls.__annotations__.items()}
        with_default = {name for each in cls.__mro__ for name in vars(each)}
        cls._types = {**cls._types, **own}
        cls._required = [key for key in cls._types if key not in with_default]
        cls._readers, cls._others = {}, others

    def __init__(self, **values: Any) -> None:
        """``values`` are in the form of checked ones."""
        vars(self).update(values)

    @classmethod
    def read(cls, written: object) -> Self:
        """Return the entry in ``written``. Raises ``Unreadable`` with all flaws."""
        if not isinstance(written, dict):
            raise Unreadable([Flaw("mapping", written, {"possible": cls.key_names()})])
        values: dict[str, Any] = {}
        flaws: dict[Any, list[Flaw]] = {}
        for key, value in cls.prepared(written).items():
            read = cls._readers.get(key) or cls.reader(key)
            try:
                values[key] = read(value)
            except Unreadable as error:
                flaws[key] = error.below(key)
        for key in cls._required:
            if key not in values and key not in flaws:
                flaws[key] = [Flaw("missing", written, path=(key,))]
        if flaws:
            order = dict.fromkeys([key for key in cls._types if key in flaws] + [*flaws])
            raise Unreadable(each for key in order for each in flaws[key])
        entry = cls(**values)
        followed(unchanged, lambda _: entry.check())(written)
        return entry

    @classmethod
    def reader(cls, key: object) -> Reader:
        """Return the reader of the values of ``key``."""
        if key not in cls._readers:
            cls._readers[key] = cls._new_reader(key)
        return cls._readers[key]

    @classmethod
    def _new_reader(cls, key: object) -> Reader:
        if not isinstance(key, str):
            return failing("key")
        if key in cls._types:
            return reader_of(cls.type_of(key))
        return unchanged if cls._others else failing("unknown", possible=cls.key_names())

    @classmethod
    def type_of(cls, key: str) -> Any:
        """Return the type of ``key``."""
        kind, module = cls._types[key]
        return eval(kind, {}, _Names(module)) if isinstance(kind, str) else kind

    @classmethod
    def key_names(cls) -> AbstractSet[str]:
        """Return the possible keys, in the order of their declaration."""
        return cls._types.keys()

    @classmethod
    def required_keys(cls) -> Collection[str]:
        """Return the keys without a default."""
        return cls._required

    @classmethod
    def prepared(cls, written: dict[Any, Any]) -> dict[Any, Any]:
        """Return the mapping that is read in place of ``written``."""
        return written

    def check(self) -> None:
        """Raise ``InvalidInput`` if the values do not go together."""

    @property
    def given(self) -> AbstractSet[str]:
        """The keys that the file has."""
        return vars(self).keys()

    @property
    def others(self) -> Mapping[str, Any]:
        """The values of keys that the class does not declare."""
        return {key: value for key, value in vars(self).items() if key not in self._types}

    def changed(self, **values: Any) -> Self:
        """Return a copy with other values, in the form of checked ones."""
        return type(self)(**{**vars(self), **values})


class _Names(dict[str, Any]):
    """Names in annotations of a module, for ``eval``."""

    def __init__(self, module: str) -> None:
        super().__init__()
        self._module = sys.modules[module]

    def __missing__(self, name: str) -> Any:
        if hasattr(self._module, name):
            return getattr(self._module, name)
        if hasattr(builtins, name):
            raise KeyError(name)
        return import_module(f"{self._module.__package__}.{name}")


class _Unwritten:
    """Default in the form of the file, which is read when it is needed first."""

    def __init__(self, written: object) -> None:
        self._written = written

    def __set_name__(self, owner: type[Entry], name: str) -> None:
        self._name = name

    def __get__(self, entry: Entry | None, owner: type[Entry]) -> Any:
        value = owner.reader(self._name)(self._written)
        setattr(owner, self._name, value)
        return value


def like(written: object) -> Any:
    """Return the default of a key that means the same as ``written`` if it is left out."""
    return _Unwritten(written)


def entry_class(name: str, keys: Mapping[str, tuple[object, object, str]]) -> type[Entry]:
    """Return a class with the types, defaults and descriptions of ``keys``.

    The default ``...`` marks a required key.
    """
    members = {
        "__annotations__": {key: kind for key, (kind, _, _) in keys.items()},
        "__module__": __name__,
        "key_docstrings": {key: text for key, (_, _, text) in keys.items()},
        **{key: default for key, (_, default, _) in keys.items() if default is not ...},
    }
    return type(name, (Entry,), members)
