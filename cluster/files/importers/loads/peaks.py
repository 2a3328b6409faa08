"""Courses of loads of which only the mean and the peak are known.

Each VM has its peak in one interval, and an even load otherwise. Peaks coincide as far as the peak
of their host allows, which is the worst case that agrees with the export.
"""

from __future__ import annotations

import numpy as np

from fusion.arrays import Floats


def courses(means: Floats, peaks: Floats, room: Floats) -> Floats:
    """Return loads ``[V, T]`` with these means and peaks ``[V]``, whose sums stay within the
    ``room`` ``[T]`` of their host if that is possible.

    A mean is higher where the peak alone exceeds it.
    """
    count = len(room)
    rests = np.maximum((means * count - peaks) / max(count - 1, 1), 0.0)
    loads = np.repeat(rests[:, None], count, axis=1)
    free = room - rests.sum()
    times = np.zeros(len(means), dtype=np.int64)
    for vm in np.argsort(rests - peaks, kind="stable"):
        fits = free >= peaks[vm] - rests[vm]
        times[vm] = fits.argmax() if fits.any() else free.argmax()
        loads[vm, times[vm]] = peaks[vm]
        free[times[vm]] -= peaks[vm] - rests[vm]
    quiet = np.setdiff1d(np.flatnonzero(free > 0), times)
    for time in np.flatnonzero(free < 0) if quiet.size else ():
        # One peak can be too high beside the even loads of the others, which were lower then.
        spare = np.minimum(loads[:, time], (peaks - loads[:, quiet].max(axis=1)) * len(quiet))
        spare[times == time] = 0.0
        wanted = min(-free[time], free[quiet].min() * len(quiet), spare.sum())
        moved = spare * (wanted / spare.sum()) if wanted > 0 else np.zeros(len(means))
        loads[:, time] -= moved
        loads[:, quiet] += moved[:, None] / len(quiet)
        free[quiet] -= moved.sum() / len(quiet)
    return loads
