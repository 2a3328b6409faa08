"""Names for entries that join others, whose names are taken."""

from __future__ import annotations

from collections.abc import Collection, Sequence

from fusion.base.valid_names import MAX_NAME_LENGTH, size_of_name


def free_names(names: Sequence[str], taken: Collection[str]) -> dict[str, str]:
    """Return a name for each of ``names`` that is not ``taken``: it itself, or with a number."""
    found, used = dict[str, str](), {*taken, *names}
    for name in names:
        free, number = name, 2
        while name in taken and free in used:
            free, number = _with_ending(name, f"-{number}"), number + 1
        used.add(free)
        found[name] = free
    return found


def _with_ending(name: str, ending: str) -> str:
    while size_of_name(name + ending) > MAX_NAME_LENGTH:
        name = name[:-1]
    return name + ending
