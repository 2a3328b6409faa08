"""The new part, such as a cluster, that takes the place of each old one."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from fnmatch import fnmatchcase


def destinations(
    old: Sequence[str],
    new: Sequence[str],
    named: Mapping[str, str],
    patterns: Mapping[str, str],
    *,
    equal_names_first: bool = False,
) -> dict[str, str]:
    """Return the destination of each of ``old`` that has one.

    It is the one for which it is ``named``, or else that of the first of ``patterns`` that matches,
    or else the one of ``new`` with its name, or else the only one. With ``equal_names_first``, the
    same name wins over a pattern.
    """
    found: dict[str, str] = {}
    for name in old:
        matching = (it for pattern, it in patterns.items() if matches(name, pattern))
        by_pattern, by_name = next(matching, None), equal_name(name, new)
        implied = (by_name, by_pattern) if equal_names_first else (by_pattern, by_name)
        choices = (named.get(name), *implied, new[0] if len(new) == 1 else None)
        if (chosen := next((each for each in choices if each is not None), None)) is not None:
            found[name] = chosen
    return found


def matches(name: str, pattern: str) -> bool:
    """Return whether ``name`` matches ``pattern``, perhaps but for letter case."""
    return fnmatchcase(name.casefold(), pattern.casefold())


def equal_name(name: str, names: Sequence[str]) -> str | None:
    """Return the one of ``names`` that equals ``name``, perhaps but for letter case."""
    if name in names:
        return name
    return next((each for each in names if each.casefold() == name.casefold()), None)
