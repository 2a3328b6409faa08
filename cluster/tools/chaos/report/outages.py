"""Outages of VMs for the timeline: the states of the VRM, completed by the guest record."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import replace
from operator import attrgetter

from cluster.tools.chaos.report.host_states import OF_HOSTS
from fusion.availability.guest_record.entries import DownCause
from fusion.availability.guest_record.outages import GuestOutage
from fusion.chaos.experiment.evidence import HEALTHY_STATES, Run, Span

#: State of a VM whose guest does not work, while the VRM shows it as running.
LOST = "lost"

#: State of a VM whose host does not respond to the VRM: it may run.
UNKNOWN = "unknown"

#: State of a VM that its host has suspended, for example without storage.
FROZEN = "frozen"

_FREEZES = (DownCause.LEASE_ENDED, DownCause.DATASTORE_FULL, DownCause.STORAGE_WAIT)


def outages(run: Run) -> list[Span]:
    """Return the periods in which VMs did not run, in the order of their beginnings."""
    recorded = defaultdict[str, list[GuestOutage]](list)
    for outage in run.guest_outages:
        recorded[outage.vm].append(outage)
    reported = defaultdict[str, list[Span]](list)
    for span in sorted(run.states, key=attrgetter("from_s")):
        if span.state not in OF_HOSTS and span.state not in HEALTHY_STATES:
            reported[span.entity] += _confirmed(span, recorded[span.entity], run)
    found = [span for spans in reported.values() for span in spans]
    for outage in run.guest_outages:
        found += _unreported(outage, reported[outage.vm], run.lasted_s)
    return sorted(found, key=attrgetter("from_s", "entity"))


def _confirmed(span: Span, recorded: Sequence[GuestOutage], run: Run) -> Iterator[Span]:
    """Yield what the record makes of a state of the VRM, which also calls a frozen VM paused."""
    during = [each for each in recorded if each.from_s < span.to_s and each.to_s > span.from_s]
    if span.state == UNKNOWN and not run.unrecorded:
        for outage in during:
            from_s = max(span.from_s, outage.from_s)
            yield replace(span, from_s=from_s, to_s=min(span.to_s, outage.to_s))
    elif span.state == "paused" and any(outage.time_in_s(_FREEZES) for outage in during):
        yield replace(span, state=FROZEN)
    else:
        yield span


def _unreported(outage: GuestOutage, reported: Sequence[Span], end_s: float) -> Iterator[Span]:
    """Yield the parts of ``outage`` that none of the ``reported`` states covers."""
    from_s = outage.down_since_s
    to_s = min(outage.to_s, end_s)
    for span in reported:
        if from_s < min(span.from_s, to_s):
            yield Span(outage.vm, LOST, from_s, min(span.from_s, to_s))
        from_s = max(from_s, span.to_s)
    if from_s < to_s:
        yield Span(outage.vm, LOST, from_s, to_s)
