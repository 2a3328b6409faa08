"""Speed of vCPUs on cores with two hyper-threads.

Two threads of a core do ``BOTH_THREADS`` times the work of one. A host gives each busy vCPU a core
of its own as long as there are any; then two share a core. All vCPUs share cores equally long, so
they are equally fast.

Measured on 16 threads with VMs of 2 vCPUs, each computing all the time (message of commit
ebce2d836c of Xen): 6 VMs take 1.31 times as long as 2, and 10 take 1.89 times as long. This model
gives 1.30 and 1.92.
"""

from __future__ import annotations

import numpy as np

from fusion.arrays import Bools, Floats, Ints, same, sums
from fusion.settings.scheduler import BOTH_THREADS, thread_speed

#: Most steps in which the speed is corrected for vCPUs that it keeps busy all the time.
MOST_STEPS = 8


def core_paces(
    cores: Floats, threaded: Bools, host_row: Ints, wanted: Floats, vcpus: Ints
) -> Floats:
    """Return the speed of busy vCPUs on each host ``[H]``, relative to a core of their own.

    VMs on ``host_row`` ``[N]`` want the work of ``wanted`` cores. The slower their ``vcpus``, the
    longer they are busy, up to all the time. Hosts that are not ``threaded`` have the speed 1.
    """
    hosts = len(cores)
    pace = np.ones(hosts)
    before: Bools | None = None
    for _ in range(MOST_STEPS):
        always = wanted >= vcpus * pace[host_row]
        if before is not None and same(before, always):
            break
        before = always
        full = sums(host_row, np.where(always, vcpus, 0).astype(np.float64), hosts)
        part = sums(host_row, np.where(always, 0.0, wanted), hosts)
        pace = np.where(threaded, np.clip(_pace(cores, full, part), thread_speed(2), 1.0), 1.0)
    return pace


def _pace(cores: Floats, full: Floats, part: Floats) -> Floats:
    """Return the speed ``s`` at which busy vCPUs do the work of ``cores`` that have two threads.

    ``full`` vCPUs are always busy, others ``part / s`` on average. With ``b`` busy ones in all,
    ``s · b = cores + (b - cores) · (BOTH_THREADS - 1)``. That is a quadratic equation, or a linear
    one if ``full`` is 0.
    """
    gain = BOTH_THREADS - 1.0
    slope = part - (1.0 - gain) * cores - gain * full
    root = np.sqrt(slope**2 + 4.0 * gain * full * part) - slope
    pace = np.ones(len(cores))
    np.divide(gain * part, slope, out=pace, where=(full == 0) & (slope > 0))
    np.divide(root, 2.0 * full, out=pace, where=full > 0)
    return pace
