"""Stalls and silences during an experiment on several machines, where time waits for nobody."""

from __future__ import annotations

import heapq
import math
from collections.abc import Iterable, Iterator, Mapping

from cluster.live.network.process_delays import Delays
from cluster.live.run.machines import Silence
from fusion.chaos.experiment.evidence import Finding, Judgement, Run, Verdict
from fusion.chaos.experiment.spec import Condition
from fusion.chaos.faults.kinds import FailureMode, spec_of
from fusion.units import format_duration

#: Processes that a request passes: the gateway, a host and an array.
_HOPS = 3


def silences_in(run: Run, silences: Iterable[Silence]) -> Iterator[str]:
    """Yield a sentence for each time in which a machine did not answer during ``run``."""
    for machine, from_s, until_s in silences:
        is_before_end = from_s - run.began_s < run.lasted_s + run.epilogue_s
        if is_before_end and (until_s is None or until_s > run.began_s):
            end = "onwards" if until_s is None else f"to {_instant(until_s - run.began_s)}"
            yield f"machine {machine} wasn't responding from {_instant(from_s - run.began_s)} {end}"


def late_faults_in(run: Run, delays: Delays, heartbeat_s: float) -> Iterator[str]:
    """Yield a sentence for each order to begin or end a fault that took more than a heartbeat.

    The fault has then not lasted as long as the report says.
    """
    for until_s, late_s in delays:
        if late_s > heartbeat_s and until_s > run.began_s:
            took, at = format_duration(round(late_s, 1)), _instant(until_s - late_s - run.began_s)
            yield f"a command to inject or heal a fault took {took} at {at}"


def stalls_in(run: Run, delays: Mapping[str, Delays], heartbeat_s: float) -> Iterator[str]:
    """Yield a sentence for each delay in ``run`` of more than a heartbeat that no hang explains."""
    for name, found in delays.items():
        for from_s, late_s in _unexplained(run, found, heartbeat_s):
            if late_s > heartbeat_s:
                took = format_duration(round(late_s, 1))
                yield f"{name} stalled for {took} at {_instant(from_s)}"


def delays_behind(
    verdict: Verdict, run: Run, delays: Mapping[str, Delays], heartbeat_s: float
) -> Iterator[str]:
    """Yield a sentence if short delays of processes can explain all that fails in ``verdict``."""
    longest_s = (
        max((late_s for _, late_s in _unexplained(run, found, heartbeat_s)), default=0.0)
        for found in delays.values()
    )
    added_s = sum(heapq.nlargest(_HOPS, longest_s))
    failed = [each for each in verdict.findings if each.judgement is Judgement.FAIL]
    if failed and all(_holds_without(added_s, each) for each in failed):
        yield (
            f"process delays may have added {format_duration(round(added_s, 2))} to a measured time"
        )


def _holds_without(added_s: float, finding: Finding) -> bool:
    limit = finding.of
    if not isinstance(limit, Condition) or not limit.figure.endswith("_s") or finding.value is None:
        return False
    return limit.bound > 0 and limit.comparison.holds(finding.value - added_s, limit.bound)


def _unexplained(run: Run, delays: Delays, heartbeat_s: float) -> Iterator[tuple[float, float]]:
    """Yield the beginning and the length of each delay within ``run`` that no hang explains."""
    hangs = [
        (each.began_s, math.inf if each.to_the_end else each.ended_s)
        for each in run.faults
        if spec_of(each.kind).mode is FailureMode.HANG
    ]
    for until_s, late_s in delays:
        from_s, to_s = until_s - run.began_s - late_s, until_s - run.began_s
        is_explained = any(
            began_s - heartbeat_s <= from_s and to_s <= ended_s + heartbeat_s
            for began_s, ended_s in hangs
        )
        if to_s > 0 and from_s < run.lasted_s + run.epilogue_s and not is_explained:
            yield from_s, late_s


def _instant(at_s: float) -> str:
    return format_duration(round(max(at_s, 0.0), 1))
