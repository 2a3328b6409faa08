"""Time for which a vCPU that wakes waits for a processor.

A processor may be free. Otherwise a vCPU waits until others have ended their turns. One of class
``realtime`` interrupts a vCPU of another class, which has run for at least ``LEAST_RUN_S``.
"""

from __future__ import annotations

import numpy as np

from fusion.arrays import Bools, Floats, Ints, sums
from fusion.base.repeatable import power
from fusion.settings.scheduler import LEAST_RUN_S


def wakes_s(
    host_row: Ints,
    cpus: Floats,
    time_slice_s: Floats,
    *,
    busy: Floats,
    vcpus: Ints,
    realtime: Bools,
    served: Bools,
) -> Floats:
    """Return the mean time for which a waking vCPU of each VM ``[N]`` waits.

    ``cpus`` and ``time_slice_s`` are of hosts ``[H]``, and ``busy`` is the number of vCPUs of a VM
    that want to run. A ``realtime`` VM has its privilege as long as it is ``served``, which means
    that it wants no more than its share, and its host has a processor for each realtime vCPU.
    """
    hosts = len(cpus)
    load = sums(host_row, busy, hosts) / cpus
    full = all_busy(load, cpus)
    # Between a queue at random instants, and rounds in which each vCPU takes its turn.
    rounds = np.maximum(load, 1.0)
    queue = np.divide(full, cpus * (1.0 - load), out=np.full(hosts, np.inf), where=load < 1.0)
    usual_s = time_slice_s * np.minimum(queue, rounds)
    privileged = realtime & served
    fits = sums(host_row, np.where(realtime, vcpus, 0).astype(np.float64), hosts) <= cpus
    at_once_s = np.minimum(full * LEAST_RUN_S, usual_s)
    waits_s: Floats = np.where(privileged & fits[host_row], at_once_s[host_row], usual_s[host_row])
    return waits_s


def all_busy(load: Floats, cpus: Floats) -> Floats:
    """Return the probability that no processor is free at ``load``, from 0 to 1.

    An approximation of Erlang's formula for random demand (Sakasegawa 1977).
    """
    return power(np.minimum(load, 1.0), np.sqrt(2.0 * (cpus + 1.0)) - 1.0)
