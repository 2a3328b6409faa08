"""Conversion of instants of a trace to times since the launch."""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import replace

from cluster.files.traces.trace_set import TracedVm

#: A VM whose readings end this long before those of others was deleted; else, some are missing.
SILENCE_S = 3600.0


def from_launch(
    vms: Sequence[TracedVm], first_s: float, last_s: float, interval_s: float
) -> tuple[TracedVm, ...]:
    """Return ``vms`` with times since ``first_s``, in whole intervals.

    ``last_s`` is the last reading of the whole trace.
    """

    def whole(at_s: float) -> float:
        return round((at_s - first_s) / interval_s) * interval_s

    found = []
    for vm in vms:
        end_s = vm.created_s + len(vm.percent) * interval_s
        deleted_s = end_s if end_s < last_s - SILENCE_S else math.inf
        deleted_s = min(vm.deleted_s, deleted_s)
        if deleted_s < math.inf:
            deleted_s = max(whole(deleted_s), whole(vm.created_s) + interval_s)
        found.append(replace(vm, created_s=whole(vm.created_s), deleted_s=deleted_s))
    return tuple(found)
