"""Metrics of processors: which of them are loads, in which unit, and which one is preferred."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import NamedTuple

from cluster.files.traces.quantities import CORES, MHZ, PERCENT, unit_of_load
from fusion.errors import InvalidInput


class Unit(NamedTuple):
    """Kind of a unit, and the factor that converts a load to per cent, MHz or cores."""

    kind: Mapping[str, float]
    factor: float = 1.0


class Metric(NamedTuple):
    """Metric of a processor. Of several, that of the lowest ``rank`` is used.

    The ``unit`` is ``None`` where the name does not tell it.
    """

    rank: int
    unit: Unit | None


#: Metrics whose unit differs from the one in their name, or is not in it.
_KNOWN = {
    "cpu usage average": Unit(PERCENT),
    "cpu usage": None,
    "cpu demand average": Unit(MHZ),
    "vmware vm cpu demand average": Unit(MHZ),
    "vmware vm cpu usage average": Unit(PERCENT, 0.01),  # hundredths, as the exporter passes them
}

_PROCESSOR = re.compile(r"\bv?cpus?(?![a-z])|\bprocessor|\bprozessor")
#: Metrics of processors that are no loads, and the extremes of those that are.
_OTHERS = re.compile(
    r"ready|readiness|co-?stop|wait|capacity|entitle|limit|reserv|idle|latency|overlap|swap|count|number|num\b"
    r"|speed|provisioned|model|shares|max|min\b|peak|generation|contention|system"
)
_SIZES = frozenset(("cpus", "vcpu", "vcpus"))
_IN_BRACKETS = re.compile(r"[\[(]([^\])]*)[\])]")
_UNIT_WORDS = (
    (re.compile(r"mhz|megahertz"), Unit(MHZ)),
    (re.compile(r"ghz"), Unit(MHZ, 1000.0)),
    (re.compile(r"%|\bper ?cent|\bpct"), Unit(PERCENT)),
    (re.compile(r"\bratio\b|\bshare\b|\bfraction\b"), Unit(PERCENT, 100.0)),
    (re.compile(r"\bcores\b"), Unit(CORES)),
)


def metric_of(name: str) -> Metric | None:
    """Return the metric that a column or a series has, None if it is no load of processors."""
    text = " ".join(re.sub(r"[|._:]", " ", name.casefold()).split())
    if text in _SIZES or not _PROCESSOR.search(text) or _OTHERS.search(text):
        return None
    unit = _KNOWN[text] if text in _KNOWN else _unit_in(text)
    # Demand counts what a VM would have used, had its host not been busy.
    usage = "demand" not in text
    return Metric(2 * usage + (unit is not None and unit.kind is PERCENT), unit)


def _unit_in(text: str) -> Unit | None:
    for written in _IN_BRACKETS.findall(text):
        if found := unit_of_load(written):
            return Unit(*found)
    return next((unit for word, unit in _UNIT_WORDS if word.search(text)), None)


def unit_of(written: str) -> Unit | None:
    """Return the unit that a cell names, None if it is no unit of loads."""
    found = unit_of_load(" ".join(written.casefold().split()))
    return Unit(*found) if found and written.strip() else None


def unit_named(written: str) -> Unit:
    """Return the unit that a user has named. Raises ``InvalidInput``."""
    found = unit_of(written)
    if found is None:
        raise InvalidInput(
            f"--load-unit: {written!r} is not a load unit; use mhz, ghz, percent, share or cores"
        )
    return found
