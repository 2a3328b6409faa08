"""Comparisons of the library's objects with what commands print."""

from __future__ import annotations

from collections.abc import Callable
from importlib import import_module
from typing import Any

import pytest

from cluster import Datacenter
from cluster.api.handles.records import Fields, fields_of
from cluster.cli.main import COMMANDS
from tests.support.cli_output import Fusion

#: Returns the document of a command that only asks.
Printed = Callable[[str], Any]


def printing(dc: Datacenter, fusion: Fusion, monkeypatch: pytest.MonkeyPatch) -> Printed:
    """Return a function that runs a command against a simulated datacenter, over its network."""
    modules = [place.partition(":")[0] for name in _GROUPS for place in COMMANDS[name]]
    for module in (*modules, *(f"resources.{name}" for name in _PARTS)):
        found = import_module(f"cluster.cli.{module}")
        monkeypatch.setattr(found, "ask", lambda _, it: dc._driver.do(it), raising=False)
    return lambda words: fusion(*words.split(), "--json").document


_GROUPS = ("vm", "template", "task", "migration", "ft", "datastore", "volume")
_PARTS = ("vm_snapshots", "volume_snapshots", "volume_audit", "volume_reservations")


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
