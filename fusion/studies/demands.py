"""Demand of VMs over time, averaged over the periods of a study."""

from __future__ import annotations

import math

import numpy as np

from fusion.arrays import Floats, Ints
from fusion.studies.estate import Estate

#: Length of a period at most. In longer ones, peaks would vanish.
PERIOD_S = 1800.0

#: Periods of a study, at least: those of a day.
LEAST_PERIODS = 48

#: Time that is judged at most: two months where loads only repeat, and a year of measured ones.
_REPEATED_S, _MEASURED_S = 62 * 86400.0, 366 * 86400.0

#: Samples of each period, at most.
_SAMPLES = 6


def longest_judged_s(loads_s: float) -> float:
    """Return the longest time that is judged of loads whose longest trace has ``loads_s``."""
    return max(_REPEATED_S, min(loads_s, _MEASURED_S))


def periods(until_s: float, loads_s: float = 0.0) -> int:
    """Return the number of periods until ``until_s``, all of which are judged."""
    return max(math.ceil(min(until_s, longest_judged_s(loads_s)) / PERIOD_S), LEAST_PERIODS)


def demands(estate: Estate, until_s: float, loads_s: float = 0.0) -> dict[str, Floats]:
    """Return the mean demand ``[T]`` of each VM in each period until ``until_s``.

    Estates that are judged together need the same periods, so ``loads_s`` is their longest trace.
    """
    found = demand_of(estate, np.arange(estate.vms), until_s, loads_s)
    return dict(zip(estate.vm_names, found, strict=True))


def demand_of(estate: Estate, vms: Ints, until_s: float, loads_s: float = 0.0) -> Floats:
    """Return the mean demand ``[N, T]`` of the rows ``vms`` in each period until ``until_s``."""
    count = periods(until_s, max(loads_s, estate.load.length_s))
    found = np.zeros((len(vms), count))
    length_s = min(until_s / count, PERIOD_S)
    starts_s, ends_s = estate.vm_starts_s[vms], estate.vm_ends_s[vms]
    changes_s, demand_mhz = -math.inf, np.zeros(len(vms))
    for period in range(count):
        total_mhz = np.zeros(len(vms))
        for sample in range(_SAMPLES):
            at_s = (period + (sample + 0.5) / _SAMPLES) * length_s
            if at_s >= changes_s:
                demand_mhz = estate.load.demand_mhz(at_s)[vms]
                changes_s = estate.load.next_change(at_s)
            present = (starts_s <= at_s) & (at_s < ends_s)
            total_mhz += np.where(present, demand_mhz, 0.0)
        found[:, period] = total_mhz
    found /= _SAMPLES
    return found
