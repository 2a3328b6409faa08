"""Lookahead: the next instants of a host's processors, computed in one step if only time passes.

With few VMs, creating an array costs more than the sums in it: a dozen ticks take hardly longer
than one. Results are equal, to the last bit, to those computed when they are due.
"""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence

import numpy as np

from fusion.arrays import Bools, Floats

#: Limits of a lookahead: instants, and entries of all of them together. It does not pay for fewer
#: instants, nor for more VMs, since then the sums take most of the time.
MOST_INSTANTS = 16
LEAST_INSTANTS = 3
MOST_ENTRIES = 2048
MOST_VMS = 256

#: Allowed rounding error of the quotient of a multiple and its step.
ROUNDING = 1e-9

#: VMs from an instant on ``[N]``: demand, use, accumulated use, waiting vCPUs (``None``: none), and
#: accumulated waiting time.
type VmsForeseen = tuple[Floats, Floats, Floats, Floats | None, Floats]
#: Hosts from an instant on ``[H]``: demand, use, accumulated use, and whether their VMs get less
#: than they reserved.
type HostsForeseen = tuple[Floats, Floats, Floats, Bools]
type Foreseen = tuple[float, VmsForeseen, HostsForeseen]
NOTHING: Iterator[Foreseen] = iter(())


def instants(vms: int, first_s: float, step_s: float, until_s: float) -> list[float]:
    """Return instants worth computing in advance: ``first_s``, then multiples of ``step_s`` before
    ``until_s``. Empty if they are too few.
    """
    count = min(MOST_INSTANTS, MOST_ENTRIES // max(vms, 1))
    last = math.floor(first_s / step_s + ROUNDING)
    ahead_s = [first_s]  # a list: creating an array takes longer than a dozen steps of this loop
    for multiple in range(last + 1, last + count):
        next_s = multiple * step_s
        if next_s >= until_s:
            break
        ahead_s.append(next_s)
    return ahead_s if len(ahead_s) >= LEAST_INSTANTS else []


def lasting(now_s: float, instants_s: Sequence[float]) -> Floats:
    """Return the time from each of ``instants_s`` back to the one before it; the first from
    ``now_s``.
    """
    before_s = [now_s, *instants_s[:-1]]
    return np.array([to_s - from_s for from_s, to_s in zip(before_s, instants_s, strict=True)])


def added_up(rate: Floats, total: Floats, rates: Floats, lasting_s: Floats) -> Floats:
    """Return ``total`` accumulated up to each of K instants ``[K, …]``.

    ``rate`` holds from now on, and each of ``rates`` ``[K, …]`` from its instant on.
    """
    added = np.concatenate([rate[None], rates[:-1]]) * lasting_s[:, None]
    added[0] += total
    # In order, so that rounding is the same as in single steps.
    totals: Floats = np.add.accumulate(added, axis=0)
    return totals
