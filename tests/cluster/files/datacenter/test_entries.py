"""Entries of a file: types on demand, defaults, and flaws with their places."""

from __future__ import annotations

import json
import subprocess
import sys
from typing import Annotated, Literal

import pytest

from cluster.files.datacenter.schema.entry import Entry, entry_class, like
from cluster.files.datacenter.schema.readers import Before, ChosenBy, Flaw, Limits, Unreadable
from fusion.errors import InvalidInput


class Card(Entry):
    kind: Literal["card"]
    speed: Annotated[int, Limits(1, 10)] = 1


class Disk(Entry):
    kind: Literal["disk"]
    size: int


class Machine(Entry):
    name: str
    parts: list[Annotated[Card | Disk, ChosenBy("kind")]] = like([{"kind": "card", "speed": 2}])
    labels: dict[str, int] = like({})
    spare: bool | None = None

    def check(self) -> None:
        if self.spare and self.name == "main":
            raise InvalidInput("the main one is no spare")


def flaws_of(kind: type[Entry], written: object) -> list[tuple[str, tuple[object, ...]]]:
    with pytest.raises(Unreadable) as refused:
        kind.read(written)
    return [(flaw.kind, flaw.path) for flaw in refused.value.flaws]


def test_keys_that_are_left_out_have_their_defaults() -> None:
    found = Machine.read({"name": "a"})
    assert (found.given, found.labels, found.spare) == ({"name"}, {}, None)
    assert [part.speed for part in found.parts] == [2]
    assert found.parts is Machine.read({"name": "b"}).parts  # read once
    assert found.changed(spare=True).given == {"name", "spare"}


def test_all_flaws_are_found_in_the_order_of_the_keys() -> None:
    written = {
        "size": 1,
        "labels": {"x": "y", 5: None},
        "parts": [{"kind": "card", "speed": 11}, {"kind": "disk"}, {"kind": "tape"}, {}, 5],
    }
    assert flaws_of(Machine, written) == [
        ("missing", ("name",)),
        ("most", ("parts", 0, "speed")),
        ("missing", ("parts", 1, "size")),
        ("kind", ("parts", 2, "kind")),
        ("missing", ("parts", 3, "kind")),
        ("mapping", ("parts", 4)),
        ("whole", ("labels", "x")),
        ("text", ("labels", 5)),
        ("whole", ("labels", 5)),
        ("unknown", ("size",)),
    ]
    assert flaws_of(Machine, {"name": "main", "spare": True}) == [("sentence", ())]


@pytest.mark.parametrize("value", [True, "1", 1.0, None, 11, 0])
def test_numbers_are_strict(value: object) -> None:
    assert len(flaws_of(Card, {"kind": "card", "speed": value})) == 1


def test_a_value_is_shown_as_it_was_written() -> None:
    kind = entry_class("Door", {"width": (Annotated[int, Before(int), Limits(5)], ..., "")})
    with pytest.raises(Unreadable) as refused:
        kind.read({"width": "3"})
    assert refused.value.flaws == (Flaw("least", "3", {"limit": 5}, ("width",)),)


def test_no_key_has_the_name_of_something_else() -> None:
    waiting, seen = [Entry], set()
    while waiting:
        each = waiting.pop()
        seen.add(each)
        waiting += each.__subclasses__()
    assert len(seen) > 20
    for each in seen:
        assert each.key_names().isdisjoint(vars(Entry)), each


def test_files_load_the_schemas_of_the_keys_that_they_have() -> None:
    program = """
import json, sys
from cluster.files.datacenter.schema.schema import DatacenterFile
host = {"name": "h", "cores": 8, "mhz": 2000, "memory": "64GiB"}
def schemas(**more):
    DatacenterFile.read({"datacenter": "d", "hosts": [host], **more})
    return [name for name in ("fault_schema", "network_schema")
            if f"cluster.files.datacenter.schema.{name}" in sys.modules]
print(json.dumps([schemas(), schemas(faults={}), schemas(networks={})]))
"""
    said = subprocess.run(
        [sys.executable, "-c", program], capture_output=True, text=True, check=True
    )
    faults, network = "fault_schema", "network_schema"
    assert json.loads(said.stdout) == [[], [faults], [faults, network]]
