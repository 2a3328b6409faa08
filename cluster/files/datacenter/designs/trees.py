"""Trees in the form of a file whose mappings remember where they were written."""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import Any

from cluster.files.datacenter.schema.values import listed

Tree = dict[str, Any]

_STEP = re.compile(r"\.?([^.\[\]: ]+)|\[([0-9]+)\]")


class Placed(dict[str, Any]):
    """Mapping that was at ``place`` before entries were moved or removed."""

    place = ""
    #: The members, if it is a group of hosts or VMs.
    members: Sequence[str] = ()


def placed(value: Any, place: str = "") -> Any:
    """Return a copy of ``value``, which is at ``place``, that shares no list or mapping with it."""
    if isinstance(value, list):
        return [placed(each, f"{place}[{row}]") for row, each in enumerate(value)]
    if not isinstance(value, dict):
        return value
    copy = Placed({key: placed(it, f"{place}.{key}".lstrip(".")) for key, it in value.items()})
    copy.place = place
    return copy


def former_place(tree: Placed, place: str) -> str:
    """Return where the value at ``place`` was written. Text after the place is kept."""
    value: Any = tree
    former, offset = place, 0
    while step := _STEP.match(place, offset):
        key, row = step.groups()
        if key is not None and isinstance(value, dict):
            value = value.get(key)
        elif row is not None and isinstance(value, list) and int(row) < len(value):
            value = value[int(row)]
        else:
            break
        offset = step.end()
        if isinstance(value, Placed):
            former = value.place + place[offset:]
    return former


def entries(tree: object, path: str) -> list[Tree]:
    """Return the mappings at ``path``, such as ``vms.nics``, which may lead through lists."""
    found = [tree] if isinstance(tree, dict) else []
    for key in filter(None, path.split(".")):
        found = [it for each in found for it in listed(each.get(key)) if isinstance(it, dict)]
    return found


def names_of(entry: Tree) -> Sequence[str]:
    """Return the members of a group, or the name of another entry; none if it has no name."""
    if isinstance(entry, Placed) and entry.members:
        return entry.members
    return [str(entry["name"])] if "name" in entry else []


def put(mapping: Tree, key: str, value: object) -> None:
    """Set ``key``, or remove it if ``value`` is empty."""
    if value:
        mapping[key] = value
    else:
        mapping.pop(key, None)
