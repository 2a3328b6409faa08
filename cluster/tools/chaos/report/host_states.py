"""States of hosts as far as they are known. A run has only those that the VRM reported last."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import replace
from itertools import groupby, pairwise

from fusion.chaos.experiment.evidence import HEALTHY_STATES, Run, Span
from fusion.chaos.faults.kinds import FaultKind
from fusion.hosts.states import HostState

#: State of a host that a fault has stopped, or that the VRM has declared ``faulty``.
DEAD = "dead"

#: State of a host while the VRM does not answer.
UNMEASURED = "not measured"

OF_HOSTS = frozenset(HostState)
STOPPING = frozenset(kind for kind in FaultKind if kind.spec.stops_vms)


def unmeasured_periods(run: Run) -> list[tuple[float, float]]:
    """Return the periods without states. A VRM whose management is down still has them."""
    found = []
    for is_missing, group in groupby(
        pairwise(run.samples),
        lambda pair: pair[0].values.get("vrm_up") == 0 and "hosts_normal" not in pair[0].values,
    ):
        if is_missing:
            pairs = list(group)
            found.append((pairs[0][0].at_s, pairs[-1][1].at_s))
    return found


def host_states(run: Run) -> list[Span]:
    """Return the periods of all hosts. None is healthy while it is stopped, or not measured."""
    unmeasured, found = unmeasured_periods(run), []
    reported_s: dict[str, float] = {}  # beginning of the last state that was no mere silence
    for span in run.states:
        if span.state not in OF_HOSTS:
            continue
        is_silent = span.state == HostState.DISCONNECTED
        if not is_silent:
            reported_s[span.entity] = span.from_s
        known = [
            Span(span.entity, DEAD, fault.began_s, fault.ended_s)
            for fault in run.faults
            if fault.kind in STOPPING
            and span.entity in fault.targets
            and fault.began_s >= reported_s.get(span.entity, 0.0)  # else it has reported since
        ]
        is_stopped = any(each.from_s <= span.from_s < each.to_s for each in known)
        is_dead = span.state == HostState.FAULTY or (is_silent and is_stopped)
        parts = [replace(span, state=DEAD) if is_dead else span]
        for cover in (*known, *(Span(span.entity, UNMEASURED, *each) for each in unmeasured)):
            parts = [piece for part in parts for piece in _covered(part, cover)]
        found += parts
    return _joined(found)


def _joined(spans: Iterable[Span]) -> list[Span]:
    """Return ``spans`` with one period for a state that several sources give one after another."""
    joined: list[Span] = []
    last_places: dict[str, int] = {}  # by host
    for span in spans:
        place = last_places.get(span.entity)
        if place is not None and _continues(joined[place], span):
            joined[place] = replace(joined[place], to_s=max(joined[place].to_s, span.to_s))
        else:
            last_places[span.entity] = len(joined)
            joined.append(span)
    return joined


def _continues(before: Span, span: Span) -> bool:
    return span.state == before.state and span.from_s <= before.to_s


def _covered(span: Span, cover: Span) -> Iterator[Span]:
    """Yield the pieces of a healthy ``span``, with ``cover`` where both overlap."""
    from_s, to_s = max(span.from_s, cover.from_s), min(span.to_s, cover.to_s)
    if span.state not in HEALTHY_STATES or from_s >= to_s:
        yield span
        return
    if span.from_s < from_s:
        yield replace(span, to_s=from_s)
    yield replace(cover, from_s=from_s, to_s=to_s)
    if to_s < span.to_s:
        yield replace(span, from_s=to_s)
