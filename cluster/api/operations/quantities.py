"""Plain numbers in the options of orders.

Each function raises ``InvalidInput`` that begins with ``place``, the name of the option.
"""

from __future__ import annotations

from numbers import Real

from cluster.api import values
from fusion.errors import InvalidInput
from fusion.units import parse_percent


def number(value: object, place: str, least: float, most: float) -> float:
    """Return a number within bounds."""
    if isinstance(value, bool) or not isinstance(value, Real) or not least <= float(value) <= most:
        raise InvalidInput(f"{place}: {value!r} is not a number from {least:g} to {most:g}")
    return float(value)


def percent(value: object, place: str) -> float:
    """Return per cent, 0 to 100, from ``40`` or ``"40%"``."""
    found = values.parsed(parse_percent, value, place)
    if found > 100:
        raise InvalidInput(f"{place}: {value} is over 100 %")
    return found


def is_none(value: object) -> bool:
    """Return whether ``value`` is the word that takes a setting away."""
    return isinstance(value, str) and value.strip().lower() == "none"
