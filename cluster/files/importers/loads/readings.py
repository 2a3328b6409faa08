"""Measured loads in the form that all exports are converted to."""

from __future__ import annotations

import math
from array import array
from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

from cluster.files.importers.loads.metrics import Metric, Unit
from cluster.files.importers.tables.table import Row
from cluster.files.tables import UNNAMED, Notation


class Hints(NamedTuple):
    """Options of the user for what tables do not tell: their notation, and the unit of loads."""

    notation: Notation = UNNAMED
    unit: Unit | None = None


NO_HINTS = Hints()


@dataclass(slots=True)
class Readings:
    """Series of readings of one VM, in any order. A missing one is NaN or not there.

    ``identity`` is that of the VM in the program that runs it, where the export has it.
    """

    source: str
    name: str
    identity: str
    metric: Metric
    at_s: array[float] = field(default_factory=lambda: array("d"))
    loads: array[float] = field(default_factory=lambda: array("d"))
    #: Title of a file's only load column. It names the VM if no VM has the name of the file.
    title: str = ""

    @property
    def amounts_without_unit(self) -> Sequence[float]:
        """Lowest and highest load, if nothing tells their unit."""
        known = [] if self.metric.unit else [each for each in self.loads if not math.isnan(each)]
        return (min(known), max(known)) if known else ()


class Load(NamedTuple):
    """Load in a unit, which is ``None`` where nothing tells it."""

    amount: float
    unit: Unit | None


@dataclass(frozen=True, slots=True)
class Summary:
    """Mean and highest load of one VM, from an export without times.

    Without a ``peak``, only the mean is known.
    """

    source: str
    name: str
    identity: str
    mean: Load
    peak: Load | None

    @property
    def amounts_without_unit(self) -> Sequence[float]:
        """Loads whose unit nothing tells."""
        return [each.amount for each in (self.mean, self.peak) if each and each.unit is None]


@dataclass(frozen=True, slots=True)
class Measured:
    """Content of one export. Some have rows with the means and peaks of ``hosts``."""

    series: Sequence[Readings] = ()
    summaries: Sequence[Summary] = ()
    hosts: Sequence[Row] = ()
