"""Statistics of an experiment over many seeds: distributions, and differences paired by seed."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass

import numpy as np

from fusion.arrays import Floats
from fusion.chaos.experiment.figures import FIGURES

#: Probability with which an interval contains the mean.
CONFIDENCE = 0.95
RESAMPLES = 2000

#: Smaller differences between durations are irrelevant.
LEAST_S = 0.001


@dataclass(frozen=True, slots=True)
class Interval:
    """Confidence interval of a mean."""

    low: float
    high: float

    def __contains__(self, value: float) -> bool:
        return self.low <= value <= self.high


@dataclass(frozen=True, slots=True)
class Distribution:
    """Values of a figure under many seeds; ``key`` is ``figure``, or ``figure@pattern`` for a class
    of VMs.

    ``values`` belong to ``seeds``, which are in rising order and exclude those without a value.
    """

    key: str
    seeds: tuple[int, ...]
    values: tuple[float, ...]
    mean: float
    interval: Interval  # of the mean

    def percentile(self, percent: float) -> float:
        return float(np.percentile(self.values, percent))


@dataclass(frozen=True, slots=True)
class Difference:
    """Difference of a figure between ``other`` and ``base``, seed by seed."""

    key: str
    base: str
    other: str
    seeds: tuple[int, ...]
    values: tuple[float, ...]
    mean: float
    interval: Interval

    @property
    def significant(self) -> bool:
        """Return whether the difference is significant, and large enough to be relevant."""
        return 0.0 not in self.interval and not self._too_short

    @property
    def _too_short(self) -> bool:
        figure = FIGURES.get(self.key.partition("@")[0])
        return figure is not None and figure.unit == "s" and abs(self.mean) < LEAST_S


#: Outcomes of one experiment by seed, as in ``evidence.Run.outcomes``.
Outcomes = Mapping[int, Mapping[str, float]]


def distributions(outcomes: Outcomes, rng: np.random.Generator) -> tuple[Distribution, ...]:
    """Return the distribution of every figure that was measured under at least one seed."""
    found = []
    for key in _keys([outcomes]):
        seeds = tuple(seed for seed in sorted(outcomes) if key in outcomes[seed])
        values = tuple(outcomes[seed][key] for seed in seeds)
        interval = bootstrap(values, rng)
        found.append(Distribution(key, seeds, values, float(np.mean(values)), interval))
    return tuple(found)


def differences(
    several: Mapping[str, Outcomes], rng: np.random.Generator
) -> tuple[Difference, ...]:
    """Return the differences between the first of ``several`` experiments and each other one, for
    every figure and seed that both have.
    """
    base, *others = several
    found = []
    for key in _keys(several.values()):
        for other in others:
            ours, theirs = several[base], several[other]
            seeds = tuple(
                seed
                for seed in sorted(set(ours) & set(theirs))
                if key in ours[seed] and key in theirs[seed]
            )
            if seeds:
                values = tuple(theirs[seed][key] - ours[seed][key] for seed in seeds)
                interval, mean = bootstrap(values, rng), float(np.mean(values))
                found.append(Difference(key, base, other, seeds, values, mean, interval))
    return tuple(found)


def bootstrap(values: Sequence[float], rng: np.random.Generator) -> Interval:
    """Return the confidence interval of the mean of ``values`` (percentile bootstrap)."""
    sample: Floats = np.asarray(values, dtype=np.float64)
    means = rng.choice(sample, size=(RESAMPLES, len(sample))).mean(axis=1)
    tail = 100 * (1 - CONFIDENCE) / 2
    low, high = np.percentile(means, [tail, 100 - tail])
    return Interval(float(low), float(high))


def _keys(several: Iterable[Outcomes]) -> list[str]:
    """Return the distinct figures of ``several``, in their order of appearance."""
    return list(
        dict.fromkeys(
            key for outcomes in several for seed in sorted(outcomes) for key in outcomes[seed]
        )
    )
