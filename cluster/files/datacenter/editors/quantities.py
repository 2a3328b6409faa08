"""Patterns and names of the quantities in files, and the way to write an amount of each."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Mapping
from typing import Any, NamedTuple

from cluster.files.datacenter.schema import written
from fusion import units


class Quantity(NamedTuple):
    """Kind of value that is a plain number, or a text that matches ``pattern``."""

    name: str
    pattern: str
    example: str
    write: Callable[[float], object]


def any_case(words: Iterable[str]) -> str:
    """Return a pattern of ``words`` in any letter case; JSON Schema has no flag for that."""

    def letters(word: str) -> str:
        return re.sub("[a-z]", lambda letter: f"[{letter[0]}{letter[0].upper()}]", word)

    return f"(?:{'|'.join(map(letters, words))})"


# Editors read YAML 1.2, in which 1_000, 1:30 and 0b11 are texts. Here they are numbers.
_WHOLE = "(?:0[bx][0-9a-fA-F_]+|[0-9][0-9_:]*)"
_NUMBER = "(?:0[bx][0-9a-fA-F_]+|[0-9.][0-9_:.]*(?:[eE][-+][0-9]+)?)"
_AMOUNT = rf"(?:(?:and|,)\s+)?\+?{_NUMBER}"
_DURATION = rf"(?:{_AMOUNT}\s*{any_case(units.DURATIONS)}\s*)*(?:{_AMOUNT})?"


def _with_unit(names: Iterable[str]) -> str:
    return rf"{_AMOUNT}(?:\s*{any_case(names)})?"


def _plain(amount: float) -> float:
    return int(amount) if amount == int(amount) else amount


def _in_units(factors: Mapping[str, float]) -> Callable[[float], object]:
    """Return a function that writes an amount in the first unit of which it is a whole number."""

    def write(amount: float) -> object:
        for unit, factor in factors.items():
            if abs(amount) >= factor and (amount / factor).is_integer():
                return f"{amount / factor:.0f}{unit}"
        unit, factor = [*factors.items()][-1]
        return f"{amount / factor:g}{unit}"

    return write


def _duration(seconds: float) -> object:
    return _in_units({"h": 3600, "m": 60, "s": 1, "ms": 0.001})(seconds) if seconds else "0s"


_size = _in_units({"GiB": units.GIB, "MiB": units.MIB, "KiB": units.KIB, "B": 1})
_rate = _in_units({"Gbit/s": 1e9, "Mbit/s": 1e6, "kbit/s": 1e3})

#: Numbers in quotes.
QUOTED: Mapping[Any, Quantity] = {
    written.WholeText: Quantity("whole number", f"[-+]?{_WHOLE}", "4", _plain),
    written.NumberText: Quantity("number", f"[-+]?{_NUMBER}", "1.5", _plain),
    written.PercentText: Quantity("percentage", rf"[-+]?{_NUMBER}(?:\s*%)?", "40%", "{:g}%".format),
}
#: Quantities with units.
WITH_UNITS: Mapping[Any, Quantity] = {
    written.SizeText: Quantity("size", _with_unit(units.SIZES), "4GiB", _size),
    written.DurationText: Quantity("duration", _DURATION, "30s", _duration),
    written.OffsetText: Quantity("time offset", rf"(?:[-−+]\s*)?{_DURATION}", "-30s", _duration),
    written.FrequencyText: Quantity("frequency", _with_unit(units.FREQUENCIES), "2.6GHz", _plain),
    written.RateText: Quantity(
        "link rate", _with_unit(units.RATES), "10Gbit/s", lambda bps: _rate(bps) if bps else 0
    ),
    written.ByteRateText: Quantity(
        "byte rate", _with_unit(units.BYTE_RATES), "30MiB/s", lambda rate: f"{_size(rate)}/s"
    ),
    written.ShareText: Quantity("share", _with_unit("%"), "10%", lambda share: f"{100 * share:g}%"),
}
QUANTITIES = {**QUOTED, **WITH_UNITS}
