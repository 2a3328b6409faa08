"""Outages of VMs, from the instant at which each stopped, not from its detection by the VRM."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from itertools import groupby

from cluster.tools.chaos.report.host_states import OF_HOSTS, STOPPING, unmeasured_periods
from fusion.chaos.experiment.evidence import HEALTHY_STATES, Run, Span

#: State of a VM that has stopped before the VRM has detected it.
LOST = "lost"

#: State of a VM whose host does not respond to the VRM: it may run.
UNKNOWN = "unknown"

#: State of a VM that its host has suspended, for example without storage.
FROZEN = "frozen"


def outages(run: Run) -> list[Span]:
    """Return the periods in which VMs did not run, by VM."""
    of_vms = [span for span in run.states if span.state not in OF_HOSTS]
    ordered = sorted(of_vms, key=lambda span: (span.entity, span.from_s))
    found = [
        span
        for vm, spans in groupby(ordered, key=lambda span: span.entity)
        for span in _outages_of(run, vm, spans)
    ]
    return sorted([*found, *_unreported(run, found)], key=lambda span: span.from_s)


def _unreported(run: Run, reported: list[Span]) -> Iterator[Span]:
    """Yield the outages of VMs whose hosts were stopped while no VRM could report that."""
    protected = {span.entity for span in run.protection}  # a standby needs no VRM to take over
    for from_s, to_s in unmeasured_periods(run):
        for fault in run.faults:
            began_s, ended_s = fault.began_s, min(fault.ended_s, to_s)
            if fault.kind in STOPPING and max(began_s, from_s) < ended_s:
                known = protected | {
                    it.entity for it in reported if it.from_s < ended_s and it.to_s > began_s
                }
                yield from (Span(vm, LOST, began_s, ended_s) for vm in fault.vms if vm not in known)


def _outages_of(run: Run, vm: str, spans: Iterator[Span]) -> Iterator[Span]:
    ran_until_s = 0.0  # a lower bound
    for span in spans:
        if span.state not in HEALTHY_STATES and not _answered(run, span):
            if span.from_s > ran_until_s:
                stopped_s = _stopped_s(run, vm, ran_until_s, span.from_s)
                if stopped_s < span.from_s:
                    yield Span(vm, LOST, stopped_s, span.from_s)
            yield replace(span, state=FROZEN) if _is_frozen(run, span) else span
        ran_until_s = span.to_s


def _is_frozen(run: Run, span: Span) -> bool:
    """Return whether a VM was frozen. The VRM has the state ``paused`` for that too."""
    if span.state != "paused":
        return False
    causes = [
        event.kind
        for event in run.events
        if event.kind in ("vm.held", "vm.pause")
        and event.at_s < span.to_s
        and span.entity in (word.strip("():") for word in event.message.split()[1:3])
    ]
    return causes[-1:] == ["vm.held"]


def _answered(run: Run, span: Span) -> bool:
    """Return whether a VM of unknown state continued to answer its clients."""
    if span.state != UNKNOWN or any(each.vm == span.entity for each in run.recoveries):
        return False
    clients = [client for client in run.clients if client.vm == span.entity]
    gaps = [gap for client in clients for gap in client.gaps]
    return bool(clients) and not any(a < span.to_s and b > span.from_s for a, b in gaps)


def _stopped_s(run: Run, vm: str, after_s: float, noticed_s: float) -> float:
    """Return the instant at which ``vm`` stopped before its outage was detected: its last sign of
    life, which is a heartbeat, an answer to a client, or the fault that stopped it.
    """
    signs_s = [
        recovery.began_s
        for recovery in run.recoveries
        if recovery.vm == vm
        and recovery.began_s <= noticed_s
        and recovery.began_s + sum(lasted_s for _, lasted_s in recovery.phases) >= noticed_s
    ]
    signs_s += [
        fault.began_s
        for fault in run.faults
        if fault.kind in STOPPING and vm in (*fault.vms, *fault.targets)
    ]
    signs_s = [at_s for at_s in signs_s if at_s <= noticed_s]
    if not signs_s or max(signs_s) < after_s:
        return noticed_s
    answers_s = [
        from_s
        for client in run.clients
        if client.vm == vm
        for from_s, to_s in client.gaps
        if from_s <= noticed_s <= to_s
    ]
    return max([after_s, *signs_s, *answers_s])
