"""Descriptions and defaults of keys, from their declarations."""

from __future__ import annotations

import re
from collections.abc import Iterator
from functools import cache
from typing import Any, NamedTuple, get_args

import yaml

from cluster.files.datacenter.editors.quantities import QUANTITIES, Quantity
from cluster.files.datacenter.schema.descriptions import descriptions_of
from cluster.files.datacenter.schema.entry import Entry
from cluster.files.datacenter.schema.readers import Before, Parsed
from cluster.files.datacenter.schema.schema import DatacenterFile
from cluster.files.datacenter.schema.unknown_keys import entries_of
from fusion.settings.platforms import DEFAULT_PLATFORM, NO_PLATFORM, PLATFORMS, defaults_of

REQUIRED = "required"
#: Default of a key whose value is a mapping, which is as if it were written empty.
OF_ITS_KEYS = "the defaults of its keys"


class Key(NamedTuple):
    """Key with its description in Markdown. ``default`` is in words, or in backticks as YAML."""

    name: str
    type: Any
    description: str
    default: str

    @property
    def written_default(self) -> Any:
        """The default as a value in a file; ``None`` if it has only words."""
        found = re.fullmatch("`([^`]+)`", self.default)
        if found is None:
            return None
        return found[1] if found[1] in ("no", "off") else yaml.safe_load(found[1])


def keys_of(entry: type[Entry]) -> Iterator[Key]:
    """Yield the keys of ``entry``. Raises ``KeyError`` if one has no docstring."""
    docstrings = descriptions_of(entry)
    for name in entry.key_names():
        description, _, default = docstrings[name].partition(" Default: ")
        default = default.removesuffix(".") or _default(entry, name)
        if path := _platform_keys().get((entry, name)):
            default = _by_platform(path, default)
        yield Key(name, entry.type_of(name), description, default)


@cache
def _platform_keys() -> dict[tuple[type[Entry], str], str]:
    """Return the paths for which any platform has a default, by the entry and the name of each."""
    entries = {".".join(place).replace("[]", ""): it for place, it in entries_of(DatacenterFile)}
    paths = (path for platform in PLATFORMS.values() for path in platform.defaults)
    return {(entries[path.rpartition(".")[0]], path.rpartition(".")[2]): path for path in paths}


def _by_platform(path: str, of_schema: str) -> str:
    """Return the default of a file without ``platform``, then those of platforms that differ."""
    platforms: dict[str, list[str]] = {}
    for name in dict.fromkeys((DEFAULT_PLATFORM, *PLATFORMS, NO_PLATFORM)):
        default = defaults_of(name).get(path)
        platforms.setdefault(f"`{default}`" if default else of_schema, []).append(f"`{name}`")
    usual, *others = platforms
    return "; ".join([usual, *(f"{it} on platform {' or '.join(platforms[it])}" for it in others)])


def _default(entry: type[Entry], name: str) -> str:
    if name in entry.required_keys():
        return REQUIRED
    value = getattr(entry, name)
    if isinstance(value, Entry):
        return OF_ITS_KEYS
    if value in (None, "", (), [], {}):
        return "none"
    quantity = next(_quantities(entry.type_of(name)), None)
    parts = [_written(each, quantity) for each in (value if isinstance(value, list) else [value])]
    return f"`{parts[0]}`" if len(parts) == 1 else f"`[{', '.join(parts)}]`"


def _written(value: Any, quantity: Quantity | None) -> str:
    if isinstance(value, bool):
        return str(value).lower()
    return str(value if quantity is None or isinstance(value, str) else quantity.write(value))


def _quantities(kind: Any) -> Iterator[Quantity]:
    """Yield the quantities that the marks of a type name."""
    if kind in QUANTITIES:
        yield QUANTITIES[kind]
    elif isinstance(kind, Before | Parsed):
        yield from _quantities(kind.also if isinstance(kind, Before) else kind.written)
    for part in get_args(kind):
        yield from _quantities(part)
