"""``state.json``: the origin of a saved state, and the files that it consists of."""

from __future__ import annotations

import hashlib
import json
import math
import re
from collections.abc import Mapping
from dataclasses import asdict, dataclass, field, fields
from typing import Any, NamedTuple

#: Version of the format. It rises when earlier versions of fusion would misread a state; keys that
#: they may ignore are added with a default instead.
FORMAT = 1

#: Name of a store: that of a node with a slash may come first.
_STORE = re.compile(r"(\w[\w.-]*/)?\w[\w.-]*")


@dataclass(frozen=True, slots=True)
class LaunchOptions:
    """Options of ``fusion up`` that belong to a datacenter, wherever it runs."""

    api: bool = False
    libvirt: bool = False
    libvirt_tcp: bool = False
    observe: bool = False

    def __or__(self, other: LaunchOptions) -> LaunchOptions:
        return LaunchOptions(**{key: on or getattr(other, key) for key, on in asdict(self).items()})


@dataclass(frozen=True, slots=True)
class LaunchInputs:
    """Inputs of a launch besides its resolved datacenter. Files have their SHA-256, by path."""

    options: LaunchOptions = LaunchOptions()
    source: Mapping[str, str] = field(default_factory=dict)  # the datacenter file, then its bases
    policies: Mapping[str, str] = field(default_factory=dict)
    #: What it continues, the oldest first: names of runs, and the ``identity`` of states.
    ancestors: tuple[str, ...] = ()

    @staticmethod
    def of(tree: Any) -> LaunchInputs:
        """Return the inputs in JSON. Raises ``ValueError``."""
        options = _value(tree, "options", dict)
        ancestors = _value({"ancestors": ()} | tree, "ancestors", list | tuple)
        known = (each.name for each in fields(LaunchOptions) if each.name in options)
        return LaunchInputs(
            LaunchOptions(**{key: _value(options, key, bool) for key in known}),
            _digests(tree, "source"),
            _digests(tree, "policies"),
            tuple(map(str, ancestors)),
        )


class StoredFile(NamedTuple):
    """File of a store. SQLite counts its own ``changes`` in it, unlike damage."""

    schema: int
    changes: int
    sha256: str


@dataclass(frozen=True, slots=True)
class Moment:
    """The instant of a state, and the run that it was taken from, if that was a launched one.

    A state is ``complete`` unless its stores may have lost their last commits in a power failure.
    """

    at_s: float
    run: str = ""
    complete: bool = True


@dataclass(frozen=True, slots=True)
class Manifest:
    """Content of ``state.json``."""

    datacenter: str
    datacenter_sha256: str
    fusion_version: str
    saved_at: str  # ISO 8601, with the time zone
    moment: Moment
    launch: LaunchInputs
    stores: Mapping[str, StoredFile]
    programs_sha256: str = ""  # of the folders of real programs, if there are any

    @property
    def identity(self) -> str:
        """Differs between all states. Their instants need not, since a pause allows changes."""
        digests = (file.sha256 for file in self.stores.values())
        return hashlib.sha256(" ".join((self.saved_at, *digests)).encode()).hexdigest()[:16]

    def text(self) -> str:
        tree = {"format": FORMAT, **asdict(self), **asdict(self.moment)}
        del tree["moment"]
        if not self.programs_sha256:
            del tree["programs_sha256"]
        tree["stores"] = {name: file._asdict() for name, file in self.stores.items()}
        return json.dumps(tree, indent=2) + "\n"

    @staticmethod
    def of(tree: Any) -> Manifest:
        """Return the manifest in JSON of a known format. Raises ``ValueError``."""
        at_s = float(_value(tree, "at_s", int | float))
        if not 0.0 <= at_s < math.inf:
            raise ValueError("at_s is not a valid time")
        stores = _value(tree, "stores", dict)
        for name in stores:
            if not _STORE.fullmatch(name):
                raise ValueError(f"{name!r} is not a valid store name")
        return Manifest(
            datacenter=_value(tree, "datacenter", str),
            datacenter_sha256=_value(tree, "datacenter_sha256", str),
            fusion_version=_value(tree, "fusion_version", str),
            saved_at=_value(tree, "saved_at", str),
            moment=Moment(at_s, _value(tree, "run", str), _value(tree, "complete", bool)),
            launch=LaunchInputs.of(_value(tree, "launch", dict)),
            stores={name: _stored_file(file) for name, file in stores.items()},
            programs_sha256=str(tree.get("programs_sha256", "")),
        )


def format_of(tree: Any) -> int:
    """Return the format of a manifest. Raises ``ValueError``."""
    number: int = _value(tree, "format", int)
    if number < 1:
        raise ValueError(f"unknown format {number}")
    return number


def _stored_file(tree: Any) -> StoredFile:
    return StoredFile(
        _value(tree, "schema", int), _value(tree, "changes", int), _value(tree, "sha256", str)
    )


def _digests(tree: Any, key: str) -> dict[str, str]:
    found = _value(tree, key, dict)
    return {path: _value(found, path, str) for path in found}


def _value(tree: Any, key: str, kind: Any) -> Any:
    if not isinstance(tree, dict) or not isinstance(tree.get(key), kind):
        raise ValueError(f"{key} is missing or invalid")
    return tree[key]
