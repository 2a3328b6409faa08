"""Conversion of readings at uneven instants to one sample per interval."""

from __future__ import annotations

from typing import Any

import numpy as np
from numpy.typing import NDArray

from cluster.files.traces.trace_set import Samples
from fusion.arrays import Floats
from fusion.errors import InvalidInput

#: Share of readings at the same time as the one before from which on a table seems to have several
#: VMs. With two, it is half; a clock that was set back repeats far fewer.
_SEVERAL_VMS = 0.4


def check_one_vm(at_s: Floats, source: str) -> None:
    """Raise ``InvalidInput`` if the readings of one VM seem to be those of several."""
    if np.count_nonzero(np.diff(at_s) == 0) > _SEVERAL_VMS * len(at_s):
        raise InvalidInput(
            f"{source} has several readings per timestamp; if they are for different VMs, add a "
            "vm column"
        )


def sampled(at_s: Floats, values: Floats, interval_s: float) -> tuple[Samples, int]:
    """Return one sample for each interval from the first reading on, and how many were missing.

    A sample is the mean of the readings that are nearest to its instant. A missing one has the
    value of the sample before it. ``at_s`` must not run backwards.
    """
    place = np.rint((at_s - at_s[0]) / interval_s).astype(np.int64)
    count = int(place[-1]) + 1
    readings = np.bincount(place, minlength=count)
    sums = np.bincount(place, weights=values, minlength=count)
    samples = np.divide(sums, readings, out=np.full(count, np.nan), where=readings > 0)
    # Readings that drift past the middle between two instants leave one without any, though none
    # is missing. So the steps between readings count.
    steps = np.rint(np.diff(at_s) / interval_s)
    return held(samples)[0].astype(np.float32), int((steps[steps > 1] - 1).sum())


def held(samples: NDArray[Any]) -> tuple[NDArray[Any], int]:
    """Return ``samples`` with the last known value in place of missing ones (NaN), and how many
    there were. Before the first known value, that one holds.
    """
    known = ~np.isnan(samples)
    missing = len(samples) - int(known.sum())
    if not missing or missing == len(samples):
        return samples, missing
    last = np.maximum.accumulate(np.where(known, np.arange(len(samples)), 0))
    last[: int(known.argmax())] = known.argmax()
    return samples[last], missing
