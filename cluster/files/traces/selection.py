"""Part of a set of traces that is wanted: some of its VMs, and some of its time."""

from __future__ import annotations

import math
from dataclasses import dataclass, replace

import numpy as np

from cluster.files.traces.trace_set import TracedVm, TraceSet
from fusion.errors import InvalidInput
from fusion.units import format_duration


@dataclass(frozen=True, slots=True)
class Selection:
    """The first ``count`` VMs, or all, in the time between two instants since the first reading.

    Without ``interval_s``, samples have the interval of the trace.
    """

    count: int | None = None
    interval_s: float | None = None
    begin_s: float = 0.0
    end_s: float = math.inf

    @property
    def whole(self) -> bool:
        """Return whether all of the time is wanted."""
        return self.begin_s == 0 and self.end_s == math.inf

    def has(self, created_s: float, deleted_s: float) -> bool:
        """Return whether a VM is there at some of the time."""
        return created_s < self.end_s and deleted_s > self.begin_s


def part_of(found: TraceSet, selection: Selection) -> TraceSet:
    """Return the VMs that are there in the time of ``selection``, which begins at the launch.

    Raises ``InvalidInput`` if the trace ends before.
    """
    if selection.whole:
        return found
    ends_s = max((_known_until_s(vm, found.interval_s) for vm in found.vms), default=0.0)
    if ends_s <= selection.begin_s:
        raise InvalidInput(
            f"the trace ends after {format_duration(ends_s)}; use a shorter skip"
            if ends_s
            else "the trace doesn't have any VMs in this period; change skip or length"
        )
    vms = [vm for vm in found.vms if selection.has(vm.created_s, vm.deleted_s)]
    cut = tuple(_cut(vm, found.interval_s, selection) for vm in vms)
    return replace(found, vms=cut)


def _known_until_s(vm: TracedVm, interval_s: float) -> float:
    """Return the last time of ``vm`` that the trace has."""
    if vm.deleted_s < math.inf:
        return vm.deleted_s
    return vm.created_s + max(1, len(vm.percent)) * interval_s


def _cut(vm: TracedVm, interval_s: float, selection: Selection) -> TracedVm:
    begin_s, end_s = max(vm.created_s, selection.begin_s), min(vm.deleted_s, selection.end_s)
    percent = vm.percent
    if percent.size:
        first = round((begin_s - vm.created_s) / interval_s)
        count = len(percent)
        if end_s < math.inf:
            count = min(count, math.ceil((end_s - begin_s) / interval_s))
        percent = percent.take(np.arange(first, first + count), mode="wrap")
    ends = vm.deleted_s < selection.end_s
    return replace(
        vm,
        percent=percent,
        created_s=begin_s - selection.begin_s,
        deleted_s=vm.deleted_s - selection.begin_s if ends else math.inf,
    )
