"""Latencies in classes of equal width on a logarithmic scale, so that results can be added up."""

from __future__ import annotations

from collections.abc import Sequence

import numpy as np

from fusion.arrays import Floats, Ints
from fusion.base.repeatable import log10, power

#: Shortest latency that is told apart, classes per power of ten, and their number: up to 100 s.
SHORTEST_S, PER_DECADE, CLASSES = 1e-5, 20, 140

#: Latency that stands for each class.
MIDDLES_S: Floats = SHORTEST_S * power(10, (np.arange(CLASSES) + 0.5) / PER_DECADE)


def classes_of(latency_s: Floats) -> Ints:
    """Return the class of each latency."""
    scaled = log10(np.maximum(latency_s, SHORTEST_S) / SHORTEST_S) * PER_DECADE
    found: Ints = np.minimum(scaled, CLASSES - 1).astype(np.int64)
    return found


def percentiles_s(counts: Ints, percents: Sequence[float]) -> list[float]:
    """Return percentiles of the latencies counted by class ``[CLASSES]``, within 6 %.

    They are 0 if there are none.
    """
    upto = np.cumsum(counts)
    if not upto[-1]:
        return [0.0] * len(percents)
    found = np.searchsorted(upto, np.array(percents) / 100 * upto[-1])
    return [float(middle) for middle in MIDDLES_S[np.minimum(found, CLASSES - 1)]]


def weights(latency_s: Floats, every_s: Floats, period_s: float, slow: Ints) -> Ints:
    """Return the number of requests that each one stands for in a measurement of ``period_s``.

    A sender waits for its answer, so slow ones would drop out of a percentile of the requests that
    were sent (coordinated omission). The ``slow`` requests of one sender share the period.
    """
    most = np.ceil(np.round(period_s / every_s) / np.maximum(slow, 1))
    due = np.minimum(np.ceil(latency_s / every_s), most)
    found: Ints = np.maximum(due, 1).astype(np.int64)
    return found
