"""Ranges of plausible quantities. A value outside usually lacks a unit or has the wrong one.

The bounds are far from anything worth emulating, so that small test datacenters pass.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace

from fusion.errors import InvalidInput
from fusion.units import (
    GIB,
    KIB,
    MIB,
    TIB,
    format_mhz,
    format_rate,
    format_size,
    parse_byte_rate,
    parse_frequency,
    parse_rate,
    parse_size,
)

#: Amounts that nobody writes in the smallest unit.
_FORGOTTEN = 1_000_000

_NUMBER = re.compile(r"\s*([0-9]*\.?[0-9]*)")


@dataclass(frozen=True, slots=True)
class Plausible:
    """Range of plausible values of a quantity, and the range in which a suggested correction must
    lie.
    """

    what: str  # completes "too little for ..."
    least: float
    usual: tuple[float, float]
    units: Sequence[str]  # for suggestions, the smallest first
    parse: Callable[[object], float]
    shown: Callable[[float], str]
    most: float = float("inf")

    def parsed(self, written: object) -> float:
        """Return the amount in ``written``. Raises ``InvalidInput`` if it is implausible."""
        amount = self.parse(written)
        self.check(amount, written)
        return amount

    def check(self, amount: float, written: object = None) -> None:
        """Raise ``InvalidInput`` if ``amount`` is implausible. ``written`` is its text in the file.

        Zero passes: the caller decides whether it is allowed.
        """
        if amount <= 0 or self.least <= amount <= self.most:
            return
        if written is None and _FORGOTTEN <= amount < self.least:
            written = self.shown(amount)  # a number as large as this had a unit
        number = _number(amount if written is None else written)
        wrong = "small" if amount < self.least else "large"
        bound = f"at least {self.shown(self.least)}"
        if amount > self.most:
            bound = f"at most {self.shown(self.most)}"
        meant = next((unit for unit in self.units if self._usual(number, unit)), None)
        hint = f"did you mean {number}{meant}?" if meant else f"must be {bound}"
        raise InvalidInput(f"{self.shown(amount)} is too {wrong} for {self.what}; {hint}")

    def _usual(self, number: str, unit: str) -> bool:
        low, high = self.usual
        return bool(number) and low <= self.parse(f"{number}{unit}") <= high


def _number(written: object) -> str:
    """Return the digits of a quantity, without its unit."""
    if isinstance(written, int | float):
        return f"{written:.12g}" if written < 1e12 else ""
    found = _NUMBER.match(str(written))
    return found[1] if found and found[1].strip(".") else ""


_SIZES = ("KiB", "MiB", "GiB", "TiB")

GUEST_MEMORY = Plausible(
    "guest memory", 16 * MIB, (128 * MIB, 16 * TIB), _SIZES, parse_size, format_size
)
USED_MEMORY = Plausible(
    "used guest memory", MIB, (128 * MIB, 16 * TIB), _SIZES, parse_size, format_size
)
HOST_MEMORY = Plausible("host memory", 256 * MIB, (GIB, 64 * TIB), _SIZES, parse_size, format_size)
VOLUME = Plausible("a volume", MIB, (GIB, 1024 * TIB), _SIZES, parse_size, format_size)
DATASTORE = Plausible(
    "a datastore", MIB, (100 * GIB, 1024 * 1024 * TIB), _SIZES, parse_size, format_size
)
DATA = replace(VOLUME, what="the data in use")
#: One page: no smaller amount can be written, or be a part of a memory.
PAGES = Plausible("4 KiB pages", 4 * KIB, (MIB, TIB), _SIZES, parse_size, format_size)
WRITES = Plausible(
    "memory writes",
    1000,
    (MIB, TIB),
    [f"{unit}/s" for unit in _SIZES],
    parse_byte_rate,
    lambda rate_bytes_s: f"{format_size(rate_bytes_s)}/s",
)
REBUILD = replace(WRITES, what="a rebuild")
MOVE = replace(WRITES, what="a move")
CORE = Plausible(
    "a core",
    100,
    (500, 10_000),
    ("Hz", "kHz", "MHz", "GHz"),
    parse_frequency,
    format_mhz,
    most=100_000,
)
#: Of a whole VM; some hosts have hundreds of cores.
CPU_LIMIT = Plausible(
    "a VM's CPUs", 10, (100, 1_000_000), ("MHz", "GHz"), parse_frequency, format_mhz
)
LINK = Plausible(
    "a link", 64e3, (100e6, 1e12), ("kbit/s", "Mbit/s", "Gbit/s"), parse_rate, format_rate
)
