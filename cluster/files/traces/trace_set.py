"""Set of traced VMs, in the form that all formats are converted to."""

from __future__ import annotations

import math
from collections import Counter
from dataclasses import dataclass, field

import numpy as np
from numpy.typing import NDArray

from fusion.spec import Constant, Trace, Workload

#: Loads in per cent. Half the precision is enough, and half the memory.
type Samples = NDArray[np.float32]

#: Corrections that several formats need.
CLIPPED = "loads over 100 % count as 100 %"
FILLED = "missing samples get the load of the previous sample"

#: Loads keep this many digits after the point. The published ones have no better precision.
DIGITS = 3


@dataclass(frozen=True, slots=True)
class TracedVm:
    """VM of a trace. A size of 0 is not in the trace.

    ``percent`` has one load per interval from its creation on; it is empty if the trace has none.
    """

    name: str
    vcpus: int = 0
    mhz: float = 0.0
    memory_bytes: int = 0
    created_s: float = 0.0
    deleted_s: float = math.inf
    percent: Samples = field(default_factory=lambda: np.zeros(0, dtype=np.float32))
    source: str = ""


@dataclass(frozen=True, slots=True)
class TraceSet:
    """Traced VMs in their order, and how often their data had to be corrected, by sentence."""

    vms: tuple[TracedVm, ...]
    interval_s: float
    corrections: Counter[str] = field(default_factory=Counter)

    @property
    def notes(self) -> tuple[str, ...]:
        """Corrections with their numbers."""
        return tuple(f"{text} ({count:,})" for text, count in self.corrections.items() if count)


def workload_of(vm: TracedVm, interval_s: float, otherwise_percent: float) -> Workload:
    """Return the load of ``vm``; it is ``otherwise_percent`` if the trace has none.

    Traces count from the launch, so the samples of a VM that is created later are rotated: its
    first one holds at its creation.
    """
    if not vm.percent.size:
        return Constant(otherwise_percent)
    percent = np.round(vm.percent.astype(np.float64), DIGITS)
    if (percent == percent[0]).all():
        return Constant(float(percent[0]))
    percent = np.roll(percent, round(vm.created_s / interval_s) % len(percent))
    rounded = np.rint(percent)
    exact = b"" if (percent == rounded).all() else percent.astype("<f8").tobytes()
    return Trace(rounded.astype(np.uint8).tobytes(), interval_s, vm.source, exact)
