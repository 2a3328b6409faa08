"""The table of capabilities, and the random choices in its entries."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from fnmatch import fnmatchcase
from functools import cache
from pathlib import Path
from random import Random
from string import Template
from typing import Any

import yaml

#: Hosts and VMs that every generated file has.
HOSTS = ("h1", "h2", "h3")
VMS = ("web-1", "web-2", "db-1", "db-2", "cache-1")


@dataclass(frozen=True)
class Capability:
    """An entry of ``capabilities.yaml``."""

    name: str
    #: Share of the files that have it although no step needs it. With None, no lot is drawn.
    share: float | None = 0.12
    needs: Sequence[str] = ()
    not_with: Sequence[str] = ()
    file: Any = field(default_factory=dict)
    faults: Sequence[Mapping[str, Any]] = ()
    orders: Sequence[Sequence[Any]] = ()


@dataclass(frozen=True)
class OneOf:
    """The tag ``!one``: one of the values."""

    values: Sequence[Any]


@dataclass(frozen=True)
class SomeOf:
    """The tag ``!some``: about half of the keys, and always ``name``."""

    keys: Mapping[str, Any]


class _Loader(yaml.SafeLoader):
    """Reader of the table, with its two tags."""


_Loader.add_constructor("!one", lambda it, node: OneOf(it.construct_sequence(node, deep=True)))
_Loader.add_constructor("!some", lambda it, node: SomeOf(it.construct_mapping(node, deep=True)))


@cache
def capabilities() -> dict[str, Capability]:
    table = yaml.load(Path(__file__).with_suffix(".yaml").read_text("utf-8"), _Loader)
    return {name: Capability(name, **entry) for name, entry in table.items()}


def matching(pattern: str) -> list[Capability]:
    return [it for it in capabilities().values() if fnmatchcase(it.name, pattern)]


class Choices:
    """Makes the choices of one part of an entry, in which ``$host`` and ``$vm`` stay the same."""

    def __init__(self, random: Random) -> None:
        self._random = random
        place = random.randrange(len(HOSTS))
        host, second, third = HOSTS[place:] + HOSTS[:place]
        self._names = {"host": host, "second": second, "third": third, "vm": random.choice(VMS)}

    def choose(self, value: Any) -> Any:
        """Return ``value`` without its own tag. Its parts keep theirs."""
        match value:
            case OneOf(values):
                return self.choose(self._random.choice(values))
            case SomeOf(keys):
                kept = [key for key in keys if key == "name" or self._random.random() < 0.5]
                return {key: keys[key] for key in kept}
            case str():
                return Template(value).substitute(self._names)
        return value

    def choose_all(self, value: Any) -> Any:
        """Return ``value`` as plain data."""
        value = self.choose(value)
        if isinstance(value, dict):
            return {key: self.choose_all(part) for key, part in value.items()}
        return [self.choose_all(part) for part in value] if isinstance(value, list) else value


class Selection:
    """Names of capabilities and traits of a script that are possible together."""

    def __init__(self, *names: str) -> None:
        self.names = {"base", *names}

    def add(self, capability: Capability) -> bool:
        """Add ``capability`` with those that it needs; return whether that was possible."""
        names = {*self.names, capability.name, *capability.needs}
        if any(names.intersection(it.not_with) for it in _named(names)):
            return False
        self.names = names
        return True

    @property
    def capabilities(self) -> list[Capability]:
        return _named(self.names)


def _named(names: set[str]) -> list[Capability]:
    return [it for it in capabilities().values() if it.name in names]
