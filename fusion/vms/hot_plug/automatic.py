"""Automatic scaling: numbers of vCPUs that follow the loads of VMs within their bounds."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import NamedTuple

import numpy as np

from fusion.arrays import Bools, Floats, Ints
from fusion.spec import VmSpec
from fusion.vms.hot_plug.hot_plug import accepts

#: Load at which a VM needs another vCPU, and for how long it has to last.
BUSY, BUSY_S = 0.8, 30.0

#: Highest load that the vCPUs which are left may have had, and for how long.
SPARE, SPARE_S = 0.6, 300.0


class LoadTimers(NamedTuple):
    """Duration of the present load of each VM ``[N]``.

    It has been busy since ``busy_since_s``. Since ``spare_since_s`` it has had a vCPU to spare,
    and used ``most`` vCPUs at most.
    """

    busy_since_s: Floats
    spare_since_s: Floats
    most: Floats

    @staticmethod
    def started(count: int, now_s: float) -> LoadTimers:
        return LoadTimers(np.full(count, now_s), np.full(count, now_s), np.zeros(count))


def vcpus_of(specs: Iterable[VmSpec]) -> Ints:
    """Return the present, the least and the highest number of vCPUs of VMs with bounds ``[3, N]``.

    Some guests give no vCPU back while they run.
    """
    columns = [
        (
            spec.vcpus,
            spec.auto_scale.least if accepts(spec, "vcpus", grows=False) else spec.vcpus,
            spec.auto_scale.most,
        )
        for spec in specs
        if spec.auto_scale is not None
    ]
    return np.array(columns, dtype=np.int64).reshape(-1, 3).T


def busy_vcpus(specs: Sequence[VmSpec], demand_mhz: Floats) -> Floats:
    """Return the number of vCPUs that each guest keeps busy.

    More vCPUs are of no use to a VM that is at its limit.
    """
    limit_mhz = np.array([spec.cpu.limit_mhz for spec in specs])
    used: Floats = np.minimum(demand_mhz, limit_mhz) / np.array([spec.vcpu_mhz for spec in specs])
    return used


def decide(
    timers: LoadTimers, used: Floats, vcpus: Ints, *, least: Ints, most: Ints, now_s: float
) -> tuple[LoadTimers, Ints]:
    """Return the timers at ``now_s`` and the number of vCPUs that each VM needs.

    ``used`` is the number of vCPUs that its guest keeps busy. A busy VM gets one more at a time,
    since its full need does not show. One at rest gives back all that it can spare.
    """
    busy_since_s = np.where(used >= BUSY * vcpus, timers.busy_since_s, now_s)
    spare = used <= SPARE * (vcpus - 1)
    spare_since_s = np.where(spare, timers.spare_since_s, now_s)
    peak = np.where(spare, np.maximum(timers.most, used), 0.0)
    more, fewer = now_s - busy_since_s >= BUSY_S, now_s - spare_since_s >= SPARE_S
    enough = np.maximum(np.ceil(peak / SPARE), 1.0).astype(np.int64)
    wanted = np.where(more, vcpus + 1, np.where(fewer, np.minimum(enough, vcpus), vcpus))
    changed = more | fewer  # the timers restart
    return (
        LoadTimers(
            np.where(changed, now_s, busy_since_s),
            np.where(changed, now_s, spare_since_s),
            np.where(changed, 0.0, peak),
        ),
        np.clip(wanted, least, most),
    )


def is_right_size(used: Floats, vcpus: Ints, least: Ints) -> Bools:
    """Return whether each VM has neither too few vCPUs for its present load nor any to spare."""
    spare = (used <= SPARE * (vcpus - 1)) & (vcpus > least)
    return (used < BUSY * vcpus) & ~spare
