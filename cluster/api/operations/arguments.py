"""Checks of arguments that several operations have. Each raises ``InvalidInput``."""

from __future__ import annotations

from collections.abc import Iterable

from cluster.api import values
from fusion.errors import InvalidInput

#: One text, or several.
type Texts = str | Iterable[str]

#: Largest numbers that fit into requests.
MOST_32, MOST_64 = 2**32 - 1, 2**63 - 1


def any_text(value: object, place: str) -> str:
    """Return a text, which may be empty."""
    if not isinstance(value, str):
        raise InvalidInput(f"{place}: {value!r} is not a string")
    return value


def several(value: object) -> list[object]:
    """Return the elements of a list or the like, and else ``value`` alone."""
    if isinstance(value, Iterable) and not isinstance(value, str | bytes | dict):
        return list(value)
    return [value]


def texts(value: object, place: str) -> list[str]:
    """Return one text or several as a list."""
    return [any_text(each, place) for each in several(value)]


def words(value: object, place: str) -> list[str]:
    """Return the parts between the commas of one text or several."""
    parts = (part.strip() for text in texts(value, place) for part in text.split(","))
    return [part for part in parts if part]


def count(value: object, place: str, most: int = MOST_32) -> int:
    """Return a whole number that is not below 0."""
    if isinstance(value, int) and value < 0:
        raise InvalidInput(f"{place}: {value} is below 0")
    return values.whole(value, place, 0, most)
