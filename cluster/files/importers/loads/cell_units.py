"""Loads whose cells name their unit: ``500 MHz``, ``12,5 %``."""

from __future__ import annotations

import re
from collections.abc import Sequence
from pathlib import Path

from cluster.files import tables
from cluster.files.importers.loads.metrics import Unit, unit_of
from cluster.files.importers.loads.readings import Hints, Load
from cluster.files.traces.grouping import MOST_MHZ, GroupedNumbers
from cluster.files.traces.quantities import CORES, MHZ
from fusion.errors import InvalidInput

#: Number whose point cannot separate thousands.
_PLAIN = re.compile(r"[0-9]+(?:\.(?:[0-9]{1,2}|[0-9]{4,}))?", re.ASCII)
_WITH_UNIT = re.compile(r"(.*[0-9][.,]?)\s*(%|[a-z]{3,8})", re.IGNORECASE | re.ASCII)

#: Loads that hardly any VM has, in per cent and in cores.
_MOST_PERCENT, _MOST_CORES = 999.0, 128.0


class LoadCells:
    """Reader of the loads in ``columns`` of one kind."""

    def __init__(
        self, path: Path, source: str, header: tables.Header, hints: Hints, *columns: int
    ) -> None:
        self._numbers = GroupedNumbers(
            path, source, header, *columns, bare=_bare, notation=hints.notation
        )
        self._source, self._header, self._named_unit = source, header, hints.unit

    def of(self, row: Sequence[str], line: int, column: int, unit: Unit | None) -> Load:
        """Return the load in a cell, in ``unit`` if that is known, or else in its own one.

        Raises ``InvalidInput`` with its place.
        """
        cell = row[column] if column < len(row) else ""
        if _PLAIN.fullmatch(cell):
            return Load(float(cell), unit)
        found = _WITH_UNIT.fullmatch(cell.strip())
        own = unit_of(found[2]) if found else None
        amount = self._numbers.of(row, line, column, _most(own or unit or self._named_unit))
        if own is None or own == unit:
            return Load(amount, unit)
        if unit is None:
            return Load(amount, own)
        if own.kind is not unit.kind:
            place = tables.place_of(self._source, line, self._header, column)
            raise InvalidInput(
                f"{place}: {cell.strip()[:40]!r} has a different unit from its column or the "
                "cells above; use the same unit for all loads"
            )
        return Load(amount * own.factor / unit.factor, unit)


def _most(unit: Unit | None) -> float:
    """Return the largest plausible load in ``unit``; without one, it may be in MHz."""
    kind, factor = unit or Unit(MHZ)
    return (MOST_MHZ if kind is MHZ else _MOST_CORES if kind is CORES else _MOST_PERCENT) / factor


def _bare(cell: str) -> str:
    """Return a cell without the unit that it names."""
    found = _WITH_UNIT.fullmatch(cell.strip())
    return found[1] if found and unit_of(found[2]) else cell.strip()
