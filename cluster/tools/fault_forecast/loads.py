"""Loads of VMs as they go on from a later instant."""

from __future__ import annotations

from dataclasses import replace

from fusion.spec import Sine, Step, Trace, Workload


def later(workload: Workload, by_s: float) -> Workload:
    """Return the load that begins as ``workload`` goes on after ``by_s``.

    The instants of bursts are drawn anew: guests do not publish theirs.
    """
    match workload:
        case Sine():
            return replace(workload, phase_s=(workload.phase_s + by_s) % workload.period_s)
        case Step():
            past = [level for level in workload.levels if level[0] <= by_s]
            future = [(from_s - by_s, percent) for from_s, percent in workload.levels[len(past) :]]
            first = past[-1:] or workload.levels[:1]
            return Step(((0.0, first[0][1]), *future))
        case Trace():
            at = round(by_s / workload.interval_s) % max(len(workload.percents), 1)
            return replace(
                workload,
                percents=workload.percents[at:] + workload.percents[:at],
                exact=workload.exact[8 * at :] + workload.exact[: 8 * at],
            )
    return workload
