"""Workloads in the form of a file."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from fusion import spec


class HeldTraces(dict[str, spec.Trace]):
    """Recorded loads that a tree names, by the paths of the files that they would be written to."""

    def __init__(self, folder: str, held: Mapping[str, spec.Trace] | None = None) -> None:
        super().__init__(held or {})
        self._folder = folder
        self._path_of = {trace: path for path, trace in self.items()}

    def hold(self, trace: spec.Trace) -> str:
        """Return the path for ``trace``. It is numbered, as not every VM name is a file name."""
        path = self._path_of.setdefault(trace, f"{self._folder}/{len(self) + 1:05d}.txt")
        self[path] = trace
        return path


def workload_tree(load: spec.Workload, traces: HeldTraces) -> dict[str, Any]:
    """Return the value of the key ``workload`` for ``load``."""
    match load:
        case spec.Constant(percent):
            return {"kind": "constant", "percent": percent}
        case spec.Sine(mean, amplitude, period, phase):
            values = {"mean": mean, "amplitude": amplitude, "period": period, "phase": phase}
            return {"kind": "sine", **values}
        case spec.Step(levels):
            return {"kind": "step", "levels": [{"at": at, "percent": it} for at, it in levels]}
        case spec.Bursts(base, peak, gap_s, burst_s):
            values = {"base": base, "peak": peak, "mean_gap": gap_s, "mean_burst": burst_s}
            return {"kind": "bursts", **values}
        case spec.Trace():
            return {"kind": "trace", "file": traces.hold(load), "interval": load.interval_s}
