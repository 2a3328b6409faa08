"""Times from the first fault of a run to its alarms, and to its recovery."""

from __future__ import annotations

from fusion.availability.alarms import is_alarm
from fusion.chaos.experiment.evidence import ObservedAlert, Run

_RUNNING = "vms_running_share"

#: Events have the clock of the VRM, which is read by a call. So one that a fault causes at once can
#: seem to precede it.
_CLOCK_ERROR_S = 0.005


def alarmed_after_s(run: Run, pattern: str = "") -> float | None:
    """Return the time from the first fault to the first alarm of ``pattern``; None without one."""
    alarms_s = (e.at_s for e in run.events if is_alarm(e.severity, e.kind, pattern))
    first_s = next((at_s for at_s in alarms_s if _after(run, at_s + _CLOCK_ERROR_S)), None)
    after_s = _since_first_fault(run, first_s)
    return 0.0 if after_s is not None and after_s < _CLOCK_ERROR_S else after_s


def first_alert(run: Run) -> ObservedAlert | None:
    """Return the first alert that fired after the first fault, except those of severity info; None
    without one.
    """
    fired = [
        (each.firing_s, each)
        for each in run.alerts or ()
        if each.firing_s is not None and each.severity != "info" and _after(run, each.firing_s)
    ]
    return min(fired, key=lambda pair: pair[0])[1] if fired else None


def alerted_after_s(run: Run) -> float | None:
    """Return the time from the first fault to the first alert; None without one."""
    alert = first_alert(run)
    return None if alert is None else _since_first_fault(run, alert.firing_s)


def recovered_after_s(run: Run) -> float | None:
    """Return the time from the first fault until as many VMs ran as before, and continued to.

    None if the number never fell, or never recovered.
    """
    known = [
        (sample.at_s, sample.values[_RUNNING])
        for sample in run.samples
        if _RUNNING in sample.values
    ]
    before = [share for at_s, share in known if not _after(run, at_s)]
    if not run.faults or not before:
        return None
    short = [at_s for at_s, share in known if _after(run, at_s) and share < before[-1]]
    if not short:
        return None
    return _since_first_fault(run, next((at_s for at_s, _ in known if at_s > short[-1]), None))


def _began_s(run: Run) -> float:
    return min(fault.began_s for fault in run.faults)


def _after(run: Run, at_s: float) -> bool:
    return bool(run.faults) and at_s >= _began_s(run)


def _since_first_fault(run: Run, at_s: float | None) -> float | None:
    return None if at_s is None else at_s - _began_s(run)
