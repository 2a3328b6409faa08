"""Causes of old copies at the other site: faults that hold them up, and the load of the line."""

from __future__ import annotations

import math
from collections.abc import Iterator
from dataclasses import replace

from fusion.availability.sites import RecoveryKind
from fusion.base.names import some_of
from fusion.chaos.experiment.evidence import LineLoad, ObservedFault, Run
from fusion.chaos.experiment.spec import Condition
from fusion.chaos.faults.kinds import PartyRole, spec_of
from fusion.health.accounts.words import format_span
from fusion.policy.site_line import describe_load, steady_age_s

COPY_AGE = "copy_age_s"
RPO = "rpo_s"
SITE_RTO = "site_rto_s"

#: Parties without which no copy is made or sent.
_COPYING = (PartyRole.SITE, PartyRole.ARRAY, PartyRole.VRM)

#: Share of the age of a copy from which on a fault is named.
_NAMED_SHARE = 0.05


def load_behind(condition: Condition, run: Run) -> LineLoad | None:
    """Return the load that the oldest copy behind ``condition`` had to cope with, if any.

    A copy ages while it is sent and until the next one has arrived. So the writes before its
    instant count too, and the larger mean rate of both periods is taken.
    """
    period = _longest_period(condition, run)
    if period is None or not run.line_loads:
        return None
    copied_s, until_s = period
    # Instants of one copy differ between measurements, by the delays of their answers.
    earlier_s = (from_s for from_s, _ in _periods_of_copies(run) if from_s < copied_s - 1.0)
    before = _mean_load(run, max(earlier_s, default=copied_s), copied_s)
    load = max(_mean_load(run, copied_s, until_s), before, key=lambda each: each.change_bps)
    return load if load.change_bps else None


def explain_old_copy(condition: Condition, run: Run) -> str:
    """Return clauses on the faults and the load behind a failed ``condition``; else empty."""
    clauses = list(_ageing_during_faults(condition, run))
    load = load_behind(condition, run)
    # A line that suffices explains nothing if a fault has held the copies up.
    if load is not None and (load.change_bps > load.line_bps or not clauses):
        clauses.append(describe_load(load.change_bps, load.line_bps))
    return "; ".join(clauses)


def note_on_line(condition: Condition, run: Run) -> str:
    """Return the end of a sentence on a condition that fails without any fault; often empty."""
    load = load_behind(condition, run)
    return "" if load is None else f": {describe_load(load.change_bps, load.line_bps)}"


def why_copies_fall_behind(condition: Condition, run: Run) -> str:
    """Return a clause if the writes at the end of ``run`` will break a limit on the age."""
    periods = _periods_of_copies(run)
    if not (periods and run.line_loads):
        return ""
    # A peak at the very end says nothing, and neither does a load that has ended.
    mean = _mean_load(run, *periods[-1])
    load = min(run.line_loads[-1], mean, key=lambda each: each.change_bps)
    if condition.holds(steady_age_s(load.change_bps, load.line_bps, load.volume_bytes)):
        return ""
    return f"replication is falling behind because {describe_load(load.change_bps, load.line_bps)}"


def stops_site_copies(fault: ObservedFault) -> bool:
    spec = spec_of(fault.kind)
    return spec.cuts_site_line or (spec.stops_target and spec.targets_only(*_COPYING))


def _ageing_during_faults(condition: Condition, run: Run) -> Iterator[str]:
    """Yield a clause on each fault of a part that copies need, while the oldest copy aged."""
    period = _longest_period(condition, run)
    if period is None or condition.figure == SITE_RTO:
        return
    copied_s, until_s = period
    if condition.figure == RPO:  # nothing is written between the loss of a site and its recovery
        until_s = min(until_s, copied_s + run.outcomes.get(RPO, math.inf))
    for fault in run.faults:
        aged_s = min(fault.ended_s, until_s) - max(fault.began_s, copied_s)
        if stops_site_copies(fault) and aged_s > _NAMED_SHARE * (until_s - copied_s):
            of_targets = f" on {some_of(fault.targets)}" if fault.targets else ""
            yield f"the copy aged by {format_span(aged_s)} during the {fault.kind}{of_targets}"


def _longest_period(condition: Condition, run: Run) -> tuple[float, float] | None:
    """Return the longest period for which a copy or a move behind ``condition`` was awaited."""
    if condition.figure == COPY_AGE:
        periods = _periods_of_copies(run)
    elif condition.figure == RPO:
        forced = (each for each in run.site_recoveries if each.kind == RecoveryKind.FORCED)
        periods = [(each.copy_s, each.began_s) for each in forced]
    elif condition.figure == SITE_RTO:
        planned = (each for each in run.site_recoveries if each.kind == RecoveryKind.PLANNED)
        periods = [(each.began_s, each.served_s) for each in planned]
    else:
        return None
    return max(periods, key=lambda period: period[1] - period[0], default=None)


def _periods_of_copies(run: Run) -> list[tuple[float, float]]:
    """Return the instant of the oldest copy, and that of the measurement, for each measurement."""
    measured = (sample for sample in run.samples if COPY_AGE in sample.values)
    return [(sample.at_s - sample.values[COPY_AGE], sample.at_s) for sample in measured]


def _mean_load(run: Run, from_s: float, to_s: float) -> LineLoad:
    loads = run.line_loads
    from_s = max(from_s, loads[0].at_s)
    ends_s = [*(load.at_s for load in loads[1:]), to_s]
    bits = sum(
        load.change_bps * max(min(end_s, to_s) - max(load.at_s, from_s), 0.0)
        for load, end_s in zip(loads, ends_s, strict=True)
    )
    mean_bps = bits / (to_s - from_s) if to_s > from_s else 0.0
    largest = max(loads, key=lambda load: load.volume_bytes)
    return replace(largest, at_s=from_s, change_bps=mean_bps)
