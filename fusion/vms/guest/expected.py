"""Expected load of a workload, from its configuration alone."""

from __future__ import annotations

import math
from functools import lru_cache

import numpy as np

from fusion.arrays import Floats
from fusion.base.repeatable import sin
from fusion.spec import Bursts, Constant, Sine, Step, VmSpec, Workload

#: Sample points of a wave, to account for clipping.
_POINTS = 64


def expected_mhz(spec: VmSpec) -> float:
    """Return the expected use of processors by a VM, at most what it can use."""
    cpu = spec.cpu
    work_mhz = spec.work_vcpus * spec.vcpu_mhz * expected_percent(spec.workload) / 100.0
    return min(work_mhz, spec.cpu_mhz, cpu.limit_mhz)


@lru_cache(maxsize=20_000)  # needed at every start and migration, and slow for a long trace
def expected_percent(workload: Workload) -> float:
    """Return the mean load plus one standard deviation, but at most the peak.

    The deviation allows for bursts, and for loads that rise together. The levels of a ``Step``
    occur once and may last for any time, so the highest one is used.
    """
    match workload:
        case Constant():
            return _bounded(workload.percent)
        case Step():
            return _bounded(max((percent for _, percent in workload.levels), default=0.0))
        case Bursts():
            base, peak = _bounded(workload.base_percent), _bounded(workload.peak_percent)
            both_s = workload.mean_gap_s + workload.mean_burst_s
            share = workload.mean_burst_s / both_s if both_s > 0 else 1.0
            above = share + math.sqrt(share * (1.0 - share))
            return max(base, base + (peak - base) * min(above, 1.0))
        case Sine():
            wave = sin(np.arange(_POINTS) * (2 * math.pi / _POINTS))
            return _expected(workload.mean_percent + workload.amplitude_percent * wave)
        case _:
            return _expected(np.frombuffer(workload.percents, dtype=np.uint8).astype(np.float64))


def load_range(workload: Workload, at_s: float) -> tuple[float, float, float]:
    """Return the least and the greatest load from ``at_s`` on, and the end of that time."""
    until_s = math.inf
    match workload:
        case Constant():
            levels = [workload.percent]
        case Step():
            begun = [percent for from_s, percent in workload.levels if from_s <= at_s]
            levels = begun[-1:] or [workload.levels[0][1]]
            until_s = next((from_s for from_s, _ in workload.levels if from_s > at_s), until_s)
        case Bursts():
            levels = [workload.base_percent, workload.peak_percent]
        case Sine():
            levels = [workload.mean_percent + way * workload.amplitude_percent for way in (-1, 1)]
        case _:  # its exact samples are rounded to these
            levels = [min(workload.percents) - 0.5, max(workload.percents) + 0.5]
    return _bounded(min(levels)), _bounded(max(levels)), until_s


def load_bounds(workload: Workload) -> tuple[float, float]:
    """Return the least and the greatest load of all times."""
    if isinstance(workload, Step):
        levels = [percent for _, percent in workload.levels]
        return _bounded(min(levels)), _bounded(max(levels))
    least, most, _ = load_range(workload, 0.0)
    return least, most


def _expected(percents: Floats) -> float:
    if not len(percents):
        return 0.0
    load = np.clip(percents, 0.0, 100.0)
    return float(min(load.mean() + load.std(), load.max()))


def _bounded(percent: float) -> float:
    return min(max(percent, 0.0), 100.0)
