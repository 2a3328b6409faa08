"""Conversion of workloads to the parts of a study's load."""

from __future__ import annotations

from collections.abc import Sequence

import numpy as np

from fusion.arrays import Floats, Ints
from fusion.base.seeds import derive
from fusion.spec import Bursts, Trace, Workload
from fusion.studies.load import Formulas, Load, LoadPart, Samples, UnequalSamples

#: Workload, and the name of its VM if it has a random stream of its own, else an empty one.
type Source = tuple[Workload, str]


def source_of(workload: Workload, vm: str) -> Source:
    """Return the source of the load of ``vm``. VMs with equal sources have the same load."""
    return workload, vm if isinstance(workload, Bursts) else ""


def load_of(
    full_mhz: Floats, sources: Sequence[Source], which: Ints, *, seed: int, tick_s: float
) -> Load:
    """Return the load of V VMs, of which VM ``i`` has ``sources[which[i]]``.

    ``seed`` is that of the datacenter. Traces with samples at the same instants are one part, and
    all formulas are another.
    """
    members: dict[float, list[int]] = {}
    for index, (workload, _) in enumerate(sources):
        interval_s = workload.interval_s if isinstance(workload, Trace) else 0.0
        members.setdefault(interval_s, []).append(index)
    part_of, place = np.zeros((2, len(sources)), dtype=np.int64)
    for part, indices in enumerate(members.values()):
        part_of[indices], place[indices] = part, np.arange(len(indices))
    parts: list[tuple[Ints, LoadPart]] = []
    for part, (interval_s, indices) in enumerate(members.items()):
        rows = np.flatnonzero(part_of[which] == part)
        own = [sources[index] for index in indices]
        if interval_s:
            traces = [workload for workload, _ in own if isinstance(workload, Trace)]
            parts.append((rows, _samples(traces, interval_s, place[which[rows]])))
        else:
            seeds = [derive(seed, "vm", vm) if vm else 0 for _, vm in own]
            workloads = [workload for workload, _ in own]
            parts.append((rows, Formulas(workloads, place[which[rows]], seeds, tick_s)))
    return Load(full_mhz, parts)


def _samples(traces: Sequence[Trace], interval_s: float, which: Ints) -> LoadPart:
    samples = [
        np.frombuffer(trace.exact, "<f8") if trace.exact else np.frombuffer(trace.percents, "u1")
        for trace in traces
    ]
    length = np.array([len(each) for each in samples], dtype=np.int64)
    if length.min() == length.max():
        return Samples(np.ascontiguousarray(np.stack(samples).T), interval_s, which)
    first = np.cumsum(length) - length
    return UnequalSamples(np.concatenate(samples), interval_s, first[which], length[which])
