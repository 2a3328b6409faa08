"""Overload detection of consolidation policies, from the present load and the history of hosts.

The policies are those of Beloglazov and Buyya (CCPE 2012) as CloudSim 3.0.3 computes them. Columns
are hosts: ``load`` ``[N]`` is the demand of their VMs as a share of their processors, and
``history`` ``[S, N]`` the same at the last steps, the latest first, as the sum over the VMs that
they have now. Its length is that up to the oldest sample which is not 0.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import ClassVar, Protocol

import numpy as np

from fusion.arrays import Bools, Floats, Ints
from fusion.base.repeatable import dot

#: Samples that a history has at most.
SAMPLES = 30

#: Limit of hosts whose history is too short.
FALLBACK = 0.7

#: Least number of samples from which quartiles and deviations are computed.
_LEAST = 12

#: Samples to which a line is fitted.
_FITTED = 10

#: Allowance for the rounding of a predicted load.
ALLOWANCE = 1e-9

#: Placeholder for a sample that a host does not have, above all others.
_NONE = 1e9


class Overload(Protocol):
    """Decides which hosts are overloaded. ``samples`` is the length of the history that it needs,
    and ``limit`` the static one: of a policy without history, or of hosts with a short one.

    Where a weighted sum of the latest samples decides, hosts are overloaded from 1 on. ``weights``
    are those of these samples, and empty for other policies.
    """

    @property
    def samples(self) -> int: ...

    @property
    def limit(self) -> float: ...

    @property
    def weights(self) -> Floats: ...

    def over(self, load: Floats, history: Floats) -> Bools: ...

    def is_over(self, load: float, history: Floats) -> bool:
        """Return whether one host is overloaded, as ``over`` does, in a tenth of its time."""
        ...


@dataclass(frozen=True, slots=True)
class Threshold:
    """Static threshold (THR)."""

    limit: float = 0.8
    samples: ClassVar[int] = 0
    weights: ClassVar[Floats] = np.zeros(0)

    def over(self, load: Floats, history: Floats) -> Bools:
        found: Bools = load > self.limit
        return found

    def is_over(self, load: float, history: Floats) -> bool:
        return load > self.limit


@dataclass(frozen=True, slots=True)
class Quartiles:
    """The farther the quartiles of the history are apart, the lower the limit (IQR)."""

    safety: float = 1.5
    samples: ClassVar[int] = SAMPLES
    limit: ClassVar[float] = FALLBACK
    weights: ClassVar[Floats] = np.zeros(0)

    def over(self, load: Floats, history: Floats) -> Bools:
        length = _lengths(history)
        ordered = np.sort(_without_tail(history, length), axis=0)
        low, high = (_nearest(ordered, share, length) for share in (0.25, 0.75))
        return load > np.where(length < _LEAST, FALLBACK, 1 - self.safety * (high - low))

    def is_over(self, load: float, history: Floats) -> bool:
        ordered = _ordered(history)
        length = len(ordered)
        if length < _LEAST:
            return load > FALLBACK
        low, high = ordered.item((length - 1) // 4), ordered.item((3 * length + 1) // 4)
        return load > 1 - self.safety * (high - low)


@dataclass(frozen=True, slots=True)
class Deviations:
    """The farther the history is from its median, the lower the limit (MAD)."""

    safety: float = 2.5
    samples: ClassVar[int] = SAMPLES
    limit: ClassVar[float] = FALLBACK
    weights: ClassVar[Floats] = np.zeros(0)

    def over(self, load: Floats, history: Floats) -> Bools:
        length = _lengths(history)
        known = _without_tail(history, length)
        deviation = _median(np.abs(_median(known, length) - known), length)
        return load > np.where(length < _LEAST, FALLBACK, 1 - self.safety * deviation)

    def is_over(self, load: float, history: Floats) -> bool:
        ordered = _ordered(history)
        if len(ordered) < _LEAST:
            return load > FALLBACK
        deviations = np.abs(ordered - _middle(ordered))
        deviations.sort()
        return load > 1 - self.safety * _middle(deviations)


@dataclass(frozen=True, slots=True)
class Regression:
    """A host is overloaded if the line through its last samples is too high one step later (LR)."""

    safety: float = 1.2
    samples: ClassVar[int] = SAMPLES
    limit: ClassVar[float] = FALLBACK

    @property
    def weights(self) -> Floats:
        return _WEIGHTS * self.safety

    def over(self, load: Floats, history: Floats) -> Bools:
        found: Bools = load > FALLBACK
        if len(history) >= _FITTED:
            expected = _next_on_line(history[_FITTED - 1 :: -1]) * self.safety
            found = np.where(_lengths(history) < _FITTED, found, expected >= 1)
        return found

    def is_over(self, load: float, history: Floats) -> bool:
        samples: list[float] = history.tolist()
        if not any(samples[_FITTED - 1 :]):
            return load > FALLBACK
        mean = total = samples[_FITTED - 1]
        products = 0.0
        for sample, (away_time, weight, times) in zip(
            samples[_FITTED - 2 :: -1], _TIMES, strict=True
        ):
            away = sample - mean
            products += away_time * away * weight
            mean += away / times
            total += sample
        slope = products / _SQUARES
        intercept = (total - slope * (_FITTED * (_FITTED + 1) / 2)) / _FITTED
        return (intercept + slope * (_FITTED + 1)) * self.safety >= 1


def predicted_load(weights: Floats, history: Floats) -> Floats:
    """Return the weighted sums ``[N]`` of ``history`` ``[S, N]``, which add up as loads do.

    They are NaN where they do not decide about overload, as with a short history.
    """
    last = len(weights)
    if not 0 < last <= len(history):
        return np.full(history.shape[1], np.nan)
    has_history = history[last - 1 :].any(axis=0)
    found: Floats = np.where(has_history, dot(weights, history[:last]), np.nan)
    return found


def _ordered(history: Floats) -> Floats:
    """Return the samples of one host up to the oldest that is not 0, from the lowest on."""
    length = len(history)
    while length and not history.item(length - 1):
        length -= 1
    ordered = history[:length].copy()
    ordered.sort()
    return ordered


def _middle(ordered: Floats) -> float:
    """Return the median of ``ordered`` samples, which are at least two."""
    below, is_even = divmod(len(ordered) - 1, 2)
    low = ordered.item(below)
    return low + 0.5 * (ordered.item(below + 1) - low) if is_even else low


def _lengths(history: Floats) -> Ints:
    """Return the number of samples ``[N]`` up to the oldest that is not 0."""
    known = history != 0
    from_oldest: Ints = known[::-1].argmax(axis=0)
    return np.where(known.any(axis=0), len(history) - from_oldest, 0)


def _without_tail(history: Floats, length: Ints) -> Floats:
    """Return ``history`` with a high value where a host has no sample, for sorting."""
    return np.where(np.arange(len(history))[:, None] < length, history, _NONE)


def _nearest(ordered: Floats, share: float, length: Ints) -> Floats:
    """Return the sample ``[N]`` at the rounded place of a quantile."""
    place = np.floor(share * (length + 1) + 0.5).astype(np.int64) - 1
    found: Floats = ordered[np.clip(place, 0, len(ordered) - 1), np.arange(len(length))]
    return found


def _median(known: Floats, length: Ints) -> Floats:
    """Return the median ``[N]`` of the samples that are there."""
    ordered, column = np.sort(known, axis=0), np.arange(len(length))
    place = np.maximum(length + 1, 2) / 2
    below = place.astype(np.int64)
    low = ordered[below - 1, column]
    high = ordered[np.minimum(below, len(ordered) - 1), column]
    return np.where(place > below, low + 0.5 * (high - low), low)


def _regression_of_times() -> tuple[float, list[tuple[float, float, float]]]:
    """Return the parts of ``_next_on_line`` that do not depend on the samples."""
    mean_time, squares, steps = 1.0, 0.0, []
    for before in range(1, _FITTED):
        away_time, weight = before + 1 - mean_time, before / (1.0 + before)
        squares += away_time * away_time * weight
        steps.append((away_time, weight, 1.0 + before))
        mean_time += away_time / (1.0 + before)
    return squares, steps


_SQUARES, _TIMES = _regression_of_times()


def _next_on_line(samples: Floats) -> Floats:
    """Return the value ``[N]`` after the last of ``samples`` ``[S, N]`` on their regression line.

    Means and products are updated sample by sample, so that rounding is that of CloudSim's library.
    """
    count = len(samples)
    mean_time, mean = 1.0, samples[0]
    squares, products = 0.0, np.zeros(samples.shape[1])
    for before in range(1, count):
        away_time, away = before + 1 - mean_time, samples[before] - mean
        weight = before / (1.0 + before)
        squares += away_time * away_time * weight
        products = products + away_time * away * weight
        mean_time += away_time / (1.0 + before)
        mean = mean + away / (1.0 + before)
    slope = products / squares
    total = np.add.accumulate(samples, axis=0)[-1]
    intercept = (total - slope * (count * (count + 1) / 2)) / count
    line: Floats = intercept + slope * (count + 1)
    return line


#: What each of the last samples adds to the next value on their line, the latest first.
_WEIGHTS: Floats = _next_on_line(np.eye(_FITTED))[::-1]
