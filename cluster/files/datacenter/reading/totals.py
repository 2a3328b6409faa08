"""Limits of what a datacenter file describes in all.

A few lines can stand for billions of VMs. So the sums are taken from the tree, before anything is
validated or expanded. Values of a wrong type count as little here, and are refused later.
"""

from __future__ import annotations

import re
from collections import Counter
from contextlib import suppress
from functools import cache
from typing import Any

from cluster.files.datacenter.schema.values import MAX_COUNT, listed, number
from fusion.base.name_index import NameIndex
from fusion.base.names import WILDCARD
from fusion.errors import InvalidInput

#: Most of each kind in one file.
MOST = {
    "hosts": 200_000,
    "host NICs": 2_000_000,
    "VMs": 1_000_000,
    "volumes": 2_000_000,
    "VM NICs": 2_000_000,
    "clients": 1_000_000,
    "VM pairs": 1_000_000,
}

#: Key of the file with a list below it, and the start of the line of each entry.
_LIST = re.compile(r"^(?P<key>hosts|vms|clients):(?:\s|#.*+)*?(?P<entry>\n *- )", re.MULTILINE)
_NEXT_KEY = re.compile(r"\n[^\s#-]")

Entry = dict[Any, Any]


def excesses(tree: Entry) -> list[str]:
    """Return a sentence for each kind of which ``tree`` has too many."""
    hosts, vms = _entries(tree, "hosts"), _entries(tree, "vms")
    sizes = Counter[str]()  # VMs by what other entries call them
    for group in vms:
        sizes[_text(group.get("name"))] += _count(group)
    sizes["all"] = sizes.total()
    groups = _Groups(vms)

    @cache
    def size(name: str) -> int:
        if not WILDCARD.search(name):
            return sizes.get(name, 1)
        return groups.most_matches(name)

    def named(entry: Entry, key: str) -> int:
        names = set(map(_text, listed(entry.get(key))))
        return min(sizes["all"], sum(map(size, names)))

    clients = (named(each, "vms") for each in _entries(tree, "clients"))
    pairs = (named(each, "from") for each in _entries(tree, "traffic"))
    totals = (
        ("hosts", "hosts", sum(map(_count, hosts))),
        ("hosts", "host NICs", _parts(hosts, "nics")),
        ("vms", "VMs", sizes["all"]),
        ("vms", "volumes", _parts(vms, "volumes")),
        ("vms", "VM NICs", _parts(vms, "nics")),
        ("clients", "clients", sum(clients)),
        ("traffic", "VM pairs", sum(pairs)),
    )
    return [f"{key}: {too_many(kind, total)}" for key, kind, total in totals if total > MOST[kind]]


def written_excesses(text: str) -> dict[str, int]:
    """Return a sentence and the line for each list in ``text`` that has too many entries.

    This counts lines, since the tree of so many entries takes several seconds.
    """
    found = {}
    for start in _LIST.finditer(text) if len(text) > MOST["hosts"] else ():
        key, kind = start["key"], "VMs" if start["key"] == "vms" else start["key"]
        end = _NEXT_KEY.search(text, start.end())
        entries = text.count(start["entry"], start.start(), end.start() if end else None)
        if entries > MOST[kind]:
            sentence = (
                f"too many entries: {entries:,}; a file can have at most {MOST[kind]:,} {kind}"
            )
            found[f"{key}: {sentence}"] = text.count("\n", 0, start.start()) + 1
    return found


def too_many(kind: str, total: int) -> str:
    return f"too many {kind}: {total:,} in total; a file can have at most {MOST[kind]:,}"


class _Groups:
    """Numbers of VMs that a wildcard can match in groups whose names are not expanded yet."""

    def __init__(self, groups: list[Entry]) -> None:
        self._single = Counter[str]()  # by the whole name
        self._numbered = Counter[str]()  # by the part of the name before the number
        for group in groups:
            common, brace, _ = _text(group.get("name")).partition("{")
            counts = self._numbered if brace else self._single
            counts[common] += _count(group)
        self._single_names = NameIndex(self._single)
        self._beginnings = NameIndex(self._numbered)
        self._lengths = set(map(len, self._numbered))

    def most_matches(self, wildcard: str) -> int:
        names = self._single_names.matching(wildcard)
        wanted = WILDCARD.split(wildcard)[0]
        # Names of a numbered group can match if one of the two beginnings continues the other.
        beginnings = {wanted[:length] for length in self._lengths}
        beginnings.update(self._beginnings.matching(f"{wanted}*"))
        of_single = sum(self._single[name] for name in names)
        return of_single + sum(self._numbered[beginning] for beginning in beginnings)


def _entries(tree: Entry, key: str) -> list[Entry]:
    return [each for each in listed(tree.get(key)) if isinstance(each, dict)]


def _text(value: object) -> str:
    return value if isinstance(value, str) else ""


def _count(group: Entry) -> int:
    with suppress(InvalidInput):
        count = number(group.get("count"))
        if isinstance(count, int | float) and 1 <= count <= MAX_COUNT:
            return int(count)
    return 1


def _parts(groups: list[Entry], key: str) -> int:
    """Return the number of entries below ``key`` that all members of ``groups`` have."""
    return sum(_count(each) * len(listed(each[key])) for each in groups if key in each)
