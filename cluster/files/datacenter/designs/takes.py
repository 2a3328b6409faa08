"""The new cluster or datastore of each old one: by ``takes``, by name, or the only one."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from typing import NamedTuple

from cluster.files.datacenter.designs.trees import Tree
from cluster.files.datacenter.expansion.plan import Mistakes
from cluster.files.datacenter.schema.mistakes import did_you_mean
from cluster.files.datacenter.schema.readers import Unreadable, reader_of
from cluster.files.datacenter.schema.values import Takes
from cluster.files.yaml_text import flow
from fusion.base.destinations import destinations, matches
from fusion.base.names import format_names
from fusion.policy.rules import is_pattern

#: Names that a message lists in its sentence. The line to write has all.
_MOST_NAMED = 5


class Taker(NamedTuple):
    """Entry of a new cluster or datastore, with its place in the design."""

    entry: Tree
    place: str

    @property
    def name(self) -> str:
        return str(self.entry["name"])


def assign(
    noun: str,
    old: Sequence[str],
    takers: Sequence[Taker],
    needed: Collection[str],
    mistakes: Mistakes,
) -> dict[str, str]:
    """Return the one of ``takers`` that gets each of ``old``, and remove their key ``takes``.

    It is a mistake if one that is ``needed`` is left over. It then goes to the first, so that the
    other mistakes of the file are found too.
    """
    named, patterns = dict[str, str](), dict[str, str]()
    takes = [_pop_takes(taker) for taker in takers]
    for taker, names in zip(takers, takes, strict=True):
        for name in names:
            if why := _why_not(name, noun, old, named):
                mistakes.add(f"{taker.place}.takes", why)
            else:
                (patterns if is_pattern(name) else named).setdefault(name, taker.name)
    new = list(dict.fromkeys(taker.name for taker in takers))
    found = destinations(old, new, named, patterns, equal_names_first=True)
    if left_over := [name for name in old if name in needed and name not in found]:
        mistakes.add(
            takers[0].place,
            f"it isn't clear where the old {noun}{'s' * (len(left_over) > 1)} "
            f"{format_names(left_over, _MOST_NAMED)} should go; add takes: "
            f"{flow([*takes[0], *left_over])} to {new[0]}, or use takes in another new {noun}",
        )
    return dict.fromkeys(left_over, new[0]) | found


def _pop_takes(taker: Taker) -> list[str]:
    try:
        names: list[str] = reader_of(Takes)(taker.entry.get("takes", []))
    except Unreadable:
        return []  # it stays, and the schema refuses it
    taker.entry.pop("takes", None)
    return names


def _why_not(name: str, noun: str, old: Sequence[str], named: dict[str, str]) -> str:
    if name in named:
        return f"{name} is already taken by {named[name]}; list it only once"
    if name in old or (is_pattern(name) and any(matches(each, name) for each in old)):
        return ""
    hint = did_you_mean(name, old, "available") if old else "add storage to replaces"
    return f"{noun} {name!r} not found among those that this file replaces; {hint}"
