"""Distributions of durations: times to failure, and times to repair."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    import numpy as np


@dataclass(frozen=True, slots=True)
class Fixed:
    """Always ``duration_s``."""

    duration_s: float

    def draw(self, rng: np.random.Generator) -> float:
        return self.duration_s


@dataclass(frozen=True, slots=True)
class Uniform:
    """Evenly distributed from ``low_s`` to ``high_s``."""

    low_s: float
    high_s: float

    def draw(self, rng: np.random.Generator) -> float:
        return float(rng.uniform(self.low_s, self.high_s))


@dataclass(frozen=True, slots=True)
class Exponential:
    """Constant failure rate: the remaining time does not depend on the time that has passed."""

    mean_s: float

    def draw(self, rng: np.random.Generator) -> float:
        return self.mean_s * float(rng.standard_exponential())


@dataclass(frozen=True, slots=True)
class Weibull:
    """``P(T > t) = exp(-(t / scale)^shape)``: a shape above 1 models wear, one below 1 early
    failures.

    The mean is ``scale_s * gamma(1 + 1 / shape)``.
    """

    shape: float
    scale_s: float

    def draw(self, rng: np.random.Generator) -> float:
        return self.scale_s * float(rng.weibull(self.shape))


@dataclass(frozen=True, slots=True)
class LogNormal:
    """``exp`` of a normal variable: half last less than ``median_s``, a few very much longer.

    ``sigma`` is the standard deviation of the logarithm. The mean is
    ``median_s * exp(sigma^2 / 2)``.
    """

    median_s: float
    sigma: float

    def draw(self, rng: np.random.Generator) -> float:
        # It can overflow to infinity: such a fault never ends.
        return self.median_s * float(rng.lognormal(0.0, self.sigma))


Duration = Fixed | Uniform | Exponential | Weibull | LogNormal
