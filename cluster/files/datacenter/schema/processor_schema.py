"""Schema of the processors of hosts beside their number and speed."""

from __future__ import annotations

from typing import Annotated

from cluster.files.datacenter.schema.entry import Entry
from cluster.files.datacenter.schema.readers import After, Limits
from cluster.files.datacenter.schema.values import (
    Duration,
    Proportion,
    Whole,
    switch,
)
from fusion.errors import InvalidInput
from fusion.settings import scheduler as spec
from fusion.units import format_duration


def _time_slice(duration_s: float) -> float:
    if not spec.LEAST_RUN_S <= duration_s <= spec.LONGEST_SLICE_S:
        raise InvalidInput(
            f"a time slice of {format_duration(duration_s)} is out of range; it must be between "
            "1ms and 1s"
        )
    return duration_s


class Scheduler(Entry):
    time_slice: Annotated[Duration, After(_time_slice)] = spec.TIME_SLICE_S
    """Time a vCPU runs before another one gets its turn, from 1ms to 1s."""
    cache_loss: Proportion = spec.CACHE_LOSS
    """Extra memory access time for a vCPU that moves between CPUs and loses its caches."""


SchedulerOrSwitch = Annotated[Scheduler | None, switch("scheduler", "{time_slice: 30ms}")]
NestedPagingCost = Proportion
ThreadsPerCore = Annotated[Whole, Limits(1, 2)]


def scheduler(written: Scheduler | None) -> spec.Scheduler | None:
    """Return the specification of a scheduler."""
    return None if written is None else spec.Scheduler(written.time_slice, written.cache_loss)
