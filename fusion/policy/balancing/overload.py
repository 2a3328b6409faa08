"""Packaged policies for overload detection."""

from __future__ import annotations

from dataclasses import dataclass

import numpy as np

from fusion.arrays import Floats
from fusion.base.repeatable import dot, power
from fusion.policy.balancing.policies import HostLoads

#: Least number of samples from which statistics are computed; with fewer, a static threshold holds.
LEAST_SAMPLES = 10

#: Least limit, so that a host with a wildly varying load keeps some VMs.
_LEAST = 0.1


@dataclass(frozen=True, slots=True)
class Threshold:
    """Static threshold."""

    share: float = 0.9

    def limits(self, hosts: HostLoads) -> Floats:
        return np.full(len(hosts.names), self.share)


@dataclass(frozen=True, slots=True)
class InterquartileRange:
    """The more the middle half of the samples varies, the lower the limit (IQR)."""

    safety: float = 1.5

    def limits(self, hosts: HostLoads) -> Floats:
        if len(hosts.history) < LEAST_SAMPLES:
            return Threshold().limits(hosts)
        low, high = np.percentile(hosts.history, [25, 75], axis=0)
        limits: Floats = np.maximum(1 - self.safety * (high - low), _LEAST)
        return limits


@dataclass(frozen=True, slots=True)
class MedianAbsoluteDeviation:
    """The more the samples deviate from their median, the lower the limit (MAD)."""

    safety: float = 2.5

    def limits(self, hosts: HostLoads) -> Floats:
        if len(hosts.history) < LEAST_SAMPLES:
            return Threshold().limits(hosts)
        middle = np.median(hosts.history, axis=0)
        distances = abs(hosts.history - middle)
        deviation = np.median(distances, axis=0)
        limits: Floats = np.maximum(1 - self.safety * deviation, _LEAST)
        return limits


@dataclass(frozen=True, slots=True)
class LocalRegression:
    """A host is overloaded if its load, extrapolated by one sample, would be (LR).

    The line is fitted to the last samples, the latest with the greatest weight (Cleveland's Loess
    with tricube weights).
    """

    safety: float = 1.2
    samples: int = LEAST_SAMPLES

    def limits(self, hosts: HostLoads) -> Floats:
        if len(hosts.history) < self.samples:
            return Threshold().limits(hosts)
        last = hosts.history[-self.samples :]
        time = np.arange(self.samples, dtype=np.float64)
        weight = power(1 - power((time[-1] - time) / time[-1], 3), 3)
        middle = dot(weight, time) / weight.sum()
        mean = dot(weight, last) / weight.sum()
        slope = dot(weight * (time - middle), last - mean) / dot(weight, (time - middle) ** 2)
        expected = mean + slope * (self.samples - middle)
        # Its load now may grow by as much as the extrapolated one is below the limit.
        limits: Floats = hosts.present_mhz / hosts.cpu_mhz + 1 / self.safety - expected
        return np.maximum(limits, _LEAST)
