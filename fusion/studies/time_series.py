"""Time series of a study on an even grid of time, small enough for charts."""

from __future__ import annotations

from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from fusion.arrays import Floats, Ints
from fusion.studies.definitions import JOULES_PER_KWH
from fusion.studies.result import Steps

#: Columns of a chart, one every five minutes of a day, and rows of a heat map of all hosts.
COLUMNS = 288
MOST_ROWS = 240

#: Entry of a heat map where no host is on.
OFF = 255


class TimeSeries(NamedTuple):
    """Means over T periods of equal length, up to ``until_s``; migrations are sums. ``watts`` are
    NaN where the power of a host is not known.

    ``picture`` ``[R, T]`` is a heat map: the use of the hosts in per cent, ``OFF`` while they are
    off. Each row has ``hosts_per_row`` neighbouring hosts.
    """

    until_s: float
    hosts_on: Floats
    demand_mhz: Floats
    granted_mhz: Floats
    watts: Floats
    migrations: Ints
    picture: NDArray[np.uint8]
    hosts_per_row: int


def time_series_of(steps: Steps, until_s: float, *, metered: bool = True) -> TimeSeries:
    """Return the time series of ``steps``, which end at ``until_s``.

    Hosts are ``metered`` if the power of all of them is known.
    """
    columns = max(min(COLUMNS, len(steps.at_s)), 1)
    edges = np.linspace(0.0, until_s, columns + 1)
    began = np.bincount(
        np.minimum(np.searchsorted(edges, steps.at_s, "right") - 1, columns - 1),
        steps.migrations,
        columns,
    )
    joules = steps.energy_kwh * (JOULES_PER_KWH if metered else np.nan)
    heat_map, hosts_per_row = _heat_map(steps, edges)
    return TimeSeries(
        until_s=until_s,
        hosts_on=_means(steps, steps.hosts_on, edges),
        demand_mhz=_means(steps, steps.demand_mhz, edges),
        granted_mhz=_means(steps, steps.granted_mhz, edges),
        watts=_means(steps, joules / steps.lasting_s, edges),
        migrations=began.astype(np.int64),
        picture=heat_map,
        hosts_per_row=hosts_per_row,
    )


def _means(steps: Steps, values: Floats | Ints, edges: Floats) -> Floats:
    """Return the means between ``edges`` of ``values``, which are constant within a step."""
    sums = np.concatenate([[0.0], np.cumsum(values * steps.lasting_s)])
    at_s = np.append(steps.at_s, steps.at_s[-1] + steps.lasting_s[-1])
    means: Floats = np.diff(np.interp(edges, at_s, sums)) / np.diff(edges)
    return means


def _heat_map(steps: Steps, edges: Floats) -> tuple[NDArray[np.uint8], int]:
    """Return the use of hosts in the middle of each period."""
    hosts = steps.utilisation.shape[1]
    if not steps.utilisation.size:
        return np.zeros((0, len(edges) - 1), np.uint8), 1
    middles = (edges[1:] + edges[:-1]) / 2
    rows = steps.utilisation[np.searchsorted(steps.at_s, middles, "right") - 1].T
    per_row = -(-hosts // MOST_ROWS)
    starts = np.arange(0, hosts, per_row)
    on = np.isfinite(rows)
    used = np.add.reduceat(np.where(on, rows, 0.0), starts)
    count = np.add.reduceat(on.astype(np.int64), starts)
    count_or_one = np.maximum(count, 1)
    means = 100 * used / count_or_one
    percents = np.rint(means).clip(max=100)
    return np.where(count > 0, percents, OFF).astype(np.uint8), per_row
