"""Comparisons of the library's objects with their rows, and with what commands print."""

from __future__ import annotations

from collections.abc import Callable
from enum import StrEnum
from importlib import import_module
from typing import Any, Union, get_args, get_origin

import pytest

import cluster
from cluster import Datacenter
from cluster.api.handles.records import Fields, Record, fields_of
from cluster.cli.subcommands import COMMANDS
from tests.support.commands.cli_output import Fusion

#: Returns the document of a command that only asks.
Printed = Callable[[str], Any]


def printing(dc: Datacenter, fusion: Fusion, monkeypatch: pytest.MonkeyPatch) -> Printed:
    """Return a function that runs a command against a simulated datacenter, over its network."""
    modules = [place.partition(":")[0] for name in _GROUPS for place in COMMANDS[name]]
    for module in (*modules, *(f"resources.{name}" for name in _PARTS)):
        found = import_module(f"cluster.cli.{module}")
        monkeypatch.setattr(found, "ask", lambda _, it: dc._driver.do(it), raising=False)
    return lambda words: fusion(*words.split(), "--json").document


_GROUPS = ("vm", "template", "task", "migration", "ft", "datastore", "volume", "cluster")
_PARTS = ("vm_snapshots", "volume_snapshots", "volume_audit", "volume_reservations", "host_memory")


def assert_typed(found: object) -> None:
    """Assert that every key of an object's row is an attribute, at every depth."""
    if isinstance(found, list):
        for each in found:
            assert_typed(each)
    elif isinstance(found, dict):
        raise AssertionError(f"{found} has no class")
    elif isinstance(found, Fields):
        for name in {*found.to_dict(), *fields_of(type(found))}:
            assert_typed(getattr(found, name))


_OF_CLIENTS = {"guest_cluster", "memory_only", "summed"}
#: Keys that released JSON has only where they apply, by class. Give a new key None instead.
OPTIONAL_KEYS = {
    cluster.Client: _OF_CLIENTS,
    cluster.VerifiedClient: _OF_CLIENTS,
    cluster.Task: {"migration"},
    cluster.PendingChanges: set(fields_of(cluster.PendingChanges)),
    cluster.Workload: set(fields_of(cluster.Workload)) - {"kind"},
}
#: Keys without an annotation. Properties with other names read the keywords of Python.
FURTHER_KEYS = {
    cluster.Alarm: {"class"},
    cluster.Switchover: {"from", "to"},
    cluster.Traffic: {"from", "to"},
    cluster.Vm: {"memory_shared_bytes", "memory_shared_clones"},  # only ``show()`` measures them
}


def subclasses(kind: type) -> set[type]:
    """Return the library's classes below ``kind``, at every depth."""
    own = [each for each in kind.__subclasses__() if each.__module__.startswith("cluster.")]
    return set(own).union(*map(subclasses, own))


class RowAudit:
    """Compares each row that the library reads with the annotations of its class.

    mypy cannot: a row is a plain dictionary, and a missing key reads as None.
    """

    def __init__(self, patch: pytest.MonkeyPatch) -> None:
        #: All keys that the rows of each class have had.
        self.keys: dict[type, set[str]] = {}
        self.mismatches: set[str] = set()
        construct = Record.__init__

        def checked_init(record: Record, row: dict[str, Any]) -> None:
            construct(record, row)
            self.check_row(type(record), row)

        patch.setattr(Record, "__init__", checked_init)
        for kind in subclasses(Fields) - {Record}:
            if "_row" in vars(kind):
                patch.setattr(kind, "_row", self._checking(kind._row))

    def unseen(self, kinds: set[type]) -> list[str]:
        """Return the attributes of ``kinds`` that no row has had, optional ones included."""
        return sorted(
            f"{kind.__name__}.{key}"
            for kind in kinds
            for key in fields_of(kind).keys() - self.keys.get(kind, set())
        )

    def _checking(self, read: Callable[[Fields], dict[str, Any]]) -> Callable[[Fields], Any]:
        def checked_read(handle: Fields) -> dict[str, Any]:
            self.check_row(type(handle), row := read(handle))
            return row

        return checked_read

    def check_row(self, kind: type, row: dict[str, Any]) -> None:
        self.keys.setdefault(kind, set()).update(row)
        hints = {**fields_of(kind), **dict.fromkeys(FURTHER_KEYS.get(kind, ()), object)}
        for key in {*hints, *row}:
            place = f"{kind.__name__}.{key}"
            if key not in row:
                if key not in OPTIONAL_KEYS.get(kind, ()):
                    self.mismatches.add(f"{place} is not in the row")
            elif key not in hints:
                if not isinstance(getattr(kind, key, None), property):  # such as ``Handle.name``
                    self.mismatches.add(f"{place} is only in the row")
            elif not self._fits(row[key], hints[key]):
                self.mismatches.add(f"{place} cannot be {row[key]!r}")

    def _fits(self, value: Any, hint: Any) -> bool:
        origin, inner = get_origin(hint), get_args(hint)
        if origin is Union:
            return any(self._fits(value, each) for each in inner)
        if origin is dict:
            return isinstance(value, dict) and self._fits([*value.values()], list[inner[1]])
        if origin is not None:  # list or Records
            return isinstance(value, list) and all(self._fits(each, inner[0]) for each in value)
        if not isinstance(hint, type):  # the reference of ``Json`` to itself
            return True
        if issubclass(hint, Record) and isinstance(value, dict):
            self.check_row(hint, value)
            return True
        if issubclass(hint, StrEnum):
            return value in list(hint)
        return isinstance(value, (int, float) if hint is float else hint)
