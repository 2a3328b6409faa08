"""Values that callers give: numbers in the project's units, or texts such as ``"5m"``.

Each function raises ``InvalidInput`` that begins with ``place``, the name of a parameter or option.
"""

from __future__ import annotations

import math
import os
from collections.abc import Callable
from datetime import timedelta
from enum import StrEnum
from numbers import Integral, Real
from pathlib import Path

from fusion.base.valid_names import composed
from fusion.errors import InvalidInput
from fusion.units import parse_byte_rate, parse_duration, parse_frequency, parse_size

__all__ = ["Duration", "Frequency", "Size"]


#: Emulated seconds, or a string such as ``"5m"``.
Duration = float | str | timedelta
#: Bytes, or a string such as ``"4GiB"``.
Size = int | str
#: MHz, or a string such as ``"2.6GHz"``.
Frequency = float | str


def duration(value: Duration, place: str) -> float:
    """Return seconds."""
    given = value.total_seconds() if isinstance(value, timedelta) else value
    return parsed(parse_duration, given, place)


def size(value: Size, place: str) -> int:
    """Return bytes."""
    return parsed(parse_size, value, place)


def frequency(value: Frequency, place: str) -> float:
    """Return MHz."""
    return parsed(parse_frequency, value, place)


def byte_rate(value: float | str, place: str) -> float:
    """Return bytes a second."""
    return parsed(parse_byte_rate, value, place)


def seed(value: object) -> int:
    return whole(value, "seed", 0, 2**63 - 1)


def text(value: object, place: str) -> str:
    """Return a text that is not empty."""
    if not isinstance(value, str) or not value:
        raise InvalidInput(f"{place}: {value!r} is not a name; pass a string")
    if value.encode(errors="replace").decode() != value:
        raise InvalidInput(f"{place}: {value!r} is not valid Unicode")
    return value


def name(value: object, place: str) -> str:
    """Return a name or a pattern, in the form in which names are compared."""
    return composed(text(value, place))


def path(value: object, place: str) -> Path:
    """Return a path."""
    given = os.fspath(value) if isinstance(value, os.PathLike) else value
    if not isinstance(given, str) or not given or "\0" in given:
        raise InvalidInput(f"{place}: {value!r} is not a path")
    return Path(given)


def positive(value: object, place: str) -> float:
    """Return a finite number above 0."""
    if isinstance(value, bool) or not isinstance(value, Real) or not 0 < float(value) < math.inf:
        raise InvalidInput(f"{place}: {value!r} is not a number above 0")
    return float(value)


def whole(value: object, place: str, least: int, most: int) -> int:
    """Return a whole number within bounds."""
    if (
        isinstance(value, bool)
        or not isinstance(value, Integral)
        or not least <= int(value) <= most
    ):
        raise InvalidInput(f"{place}: {value!r} is not a whole number from {least} to {most}")
    return int(value)


def switch(value: object, place: str) -> bool:
    """Return True or False. Other values are refused, since ``"no"`` would count as true."""
    if not isinstance(value, bool):
        raise InvalidInput(f"{place}: {value!r} must be True or False")
    return value


def word[Word: StrEnum](kind: type[Word], value: object, place: str) -> Word:
    """Return the member of ``kind`` that ``value`` names."""
    for member in kind:
        if isinstance(value, str) and member == value.lower():
            return member
    raise InvalidInput(f"{place}: {value!r} is not one of {', '.join(kind)}")


def parsed[T](parse: Callable[[object], T], value: object, place: str) -> T:
    """Return the result of a parser of ``fusion.units``."""
    if isinstance(value, Real) and not isinstance(value, int | float):  # a number of numpy
        value = int(value) if isinstance(value, Integral) else float(value)
    try:
        return parse(value)
    except InvalidInput as mistake:
        raise InvalidInput(f"{place}: {mistake}") from None
