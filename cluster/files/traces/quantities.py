"""Units in the names of columns, and numbers with separators of thousands."""

from __future__ import annotations

import re
from collections.abc import Mapping
from contextlib import suppress
from typing import NamedTuple

from cluster.files.tables import GROUPED, number, without_thousands
from fusion.base.plausible import Plausible
from fusion.errors import InvalidInput

_BRACKETS = re.compile(r"(.*?)[ _]*[\[(]([^\])]*)[\])]")
_ENDING = re.compile(
    r"(.+?)(?:[ _]*(%)|[ _]+(per ?cent|pct|ratio|fraction|share|[mg]hz|[kmgt]i?b|bytes"
    r"|ns|us|ms|s|sec|seconds|min|minutes|h|hours|days))"
)
#: Words of a unit that name a kind of mean, or what the column is.
_WORDS = re.compile(r"\b(?:average|avg|mean|max|used|usage|utili[sz]ation|load|of|the)\b")
#: Processors of which all loads are a part, as in ``% of vCPUs``.
_WHOLE = re.compile(r"(?<=.) vcpus?")

#: Loads as multiples of per cent, of MHz, and of cores.
PERCENT = {"": 1.0, "%": 1.0, "percent": 1.0, "per cent": 1.0, "pct": 1.0}
PERCENT |= dict.fromkeys(("share", "ratio", "fraction", "0-1", "0..1"), 100.0)
MHZ = {"mhz": 1.0, "ghz": 1000.0}
CORES = dict.fromkeys(("cores", "core", "cpus", "cpu", "vcpus", "vcpu"), 1.0)
CORES |= {"millicores": 0.001, "mcores": 0.001}
CORES |= dict.fromkeys(("% core", "% one core", "% a core", "% one vcpu", "% a vcpu"), 0.01)


class Title(NamedTuple):
    """Name of a column without its unit, and the unit; both in small letters."""

    name: str
    unit: str


def title_of(written: str) -> Title:
    """Return the name and the unit of ``memory [GiB]``, ``cpu %`` or ``cpu_mhz``."""
    if found := _BRACKETS.fullmatch(written):
        return Title(found[1], " ".join(found[2].split()))
    if found := _ENDING.fullmatch(written):
        return Title(found[1], found[2] or found[3])
    return Title(written, "")


def unit_of_load(unit: str) -> tuple[Mapping[str, float], float] | None:
    """Return the kind of a unit of loads and its factor, None if it is not known."""
    plain = " ".join(_WORDS.sub(" ", unit).split())
    for name in (unit, plain, _WHOLE.sub("", plain)):
        for kind in (PERCENT, MHZ, CORES):
            if name in kind:
                return kind, kind[name]
    return None


def quantity(cell: str, unit: str, known: Plausible, *, commas_separate: bool) -> float:
    """Return the amount in ``cell``, which has the ``unit`` of its column unless it names one.

    ``2,400`` and ``2.400`` can be 2400 or 2.4. The plausible one counts. If both are, a comma in a
    table whose columns ``commas_separate`` is refused. Raises ``InvalidInput``.
    """
    text = " ".join(cell.split())
    numbers = []
    with suppress(ValueError):
        numbers.append(number(text))
    if grouped := GROUPED.fullmatch(text):
        numbers.append(without_thousands(grouped))
    if not numbers:
        return known.parsed(text)
    plausible, mistakes = [], []
    for each in dict.fromkeys(numbers):
        try:
            plausible.append(known.parsed(f"{each:.15g}{unit}"))
        except InvalidInput as error:
            mistakes.append(error)
    if not plausible:
        raise mistakes[0]
    if len(plausible) > 1 and commas_separate and "," in text:
        raise InvalidInput(
            f"{text!r} is ambiguous: the comma could be a decimal mark or a thousands separator; "
            "use a decimal point, or no separator"
        )
    return plausible[0]
