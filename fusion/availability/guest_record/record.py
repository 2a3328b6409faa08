"""The outages of all guests of a site, from the entries of all its hosts."""

from __future__ import annotations

import math
from dataclasses import dataclass, field, replace

from fusion.availability.guest_record.entries import (
    DATED_EARLY,
    OFF_HOST,
    DownCause,
    Entry,
    GuestChange,
    ProcessChange,
    RecordGap,
)
from fusion.availability.guest_record.outages import GuestOutage, OutageStep
from fusion.availability.guest_record.places import Place

#: Outages that are kept of each VM, and also pauses and places. The time of older ones is missing.
KEPT_OUTAGES = 2_000

#: Outages of only these causes are kept apart once they end: DRS and copies add them for ever.
_PAUSES = frozenset({DownCause.PAUSED, DownCause.SUSPENDED, DownCause.LEFT_HOST})


@dataclass(slots=True)
class GuestRecord:
    """Takes entries in the order of their instants. Of a VM's copies, the highest epoch counts."""

    #: Outages of each VM, oldest first.
    outages: dict[str, list[GuestOutage]] = field(default_factory=dict)
    #: Last entry of the copy that counts, by VM.
    latest: dict[str, GuestChange] = field(default_factory=dict)
    #: Hosts that have written entries about each VM.
    hosts_of: dict[str, list[str]] = field(default_factory=dict)
    #: Periods without entries, by their reasons.
    gaps: dict[str, RecordGap] = field(default_factory=dict)
    #: Ended pauses and places of each VM, oldest first. They matter only together with faults
    #: and orders, so saved states leave them out.
    pauses: dict[str, list[GuestOutage]] = field(default_factory=dict, compare=False)
    places: dict[str, list[Place]] = field(default_factory=dict, compare=False)
    #: Instant before which some pauses or places are no longer kept.
    detailed_since_s: float = field(default=-math.inf, compare=False)

    # Questions

    def works(self, vm: str) -> bool:
        """Return whether the guest of ``vm`` works after the last entry."""
        return vm in self.hosts_of and self._open_outage(vm) is None

    def outages_during(self, vm: str, from_s: float, to_s: float) -> list[GuestOutage]:
        own = self.outages.get(vm, ())
        return [outage for outage in own if outage.from_s <= to_s and outage.to_s >= from_s]

    def why_incomplete(self, from_s: float, to_s: float) -> str:
        """Return a clause on the entries that are missing for a period; empty if none are."""
        gaps = self.gaps.values()
        return next((gap.why for gap in gaps if gap.at_s <= to_s and gap.until_s >= from_s), "")

    # Changes

    def add(self, entry: Entry) -> None:
        match entry:
            case GuestChange():
                self._change_guest(entry)
            case ProcessChange():
                self._change_process(entry)
            case RecordGap():
                self._add_gap(entry)

    def resume_at(self, at_s: float) -> None:
        """Continue a saved record in a datacenter whose hosts all start without guests."""
        for last in self.latest.values():
            if last.cause not in OFF_HOST:
                self._add_step(last.vm, OutageStep(at_s, DownCause.STOPPED, last.host))
        self.latest.clear()
        for why, gap in self.gaps.items():
            self.gaps[why] = gap._replace(until_s=min(gap.until_s, at_s))

    def _change_guest(self, change: GuestChange) -> None:
        hosts = self.hosts_of.setdefault(change.vm, [])
        if change.host not in hosts:
            hosts.append(change.host)
        last = self.latest.get(change.vm)
        if last is not None and _is_stale(change, last):
            return
        if last is not None and change.number != last.number:  # a new VM has the name of an old one
            self._end_outage(change.vm, change.at_s)
        self.latest[change.vm] = change
        self._apply(change, change.cause, change.since_s)
        if change.cause is None:
            self._add_place(change.vm, Place(change.since_s, change.host, change.obstacle))

    def _add_place(self, vm: str, place: Place) -> None:
        own = self.places.setdefault(vm, [])
        if own and (own[-1].host, own[-1].obstacle) == (place.host, place.obstacle):
            return
        own.append(place)
        if len(own) > KEPT_OUTAGES:
            del own[0]
            self.detailed_since_s = max(self.detailed_since_s, own[0].from_s)

    def _add_pause(self, pause: GuestOutage) -> None:
        own = self.pauses.setdefault(pause.vm, [])
        own.append(pause)
        if len(own) > KEPT_OUTAGES:
            self.detailed_since_s = max(self.detailed_since_s, own.pop(0).to_s)

    def _change_process(self, change: ProcessChange) -> None:
        for vm, last in self.latest.items():
            if last.source != change.source or last.cause in OFF_HOST:
                continue
            if change.cause is DownCause.HOST_DEAD:
                self.latest[vm] = last._replace(cause=change.cause)
            # After a hang, the guest is as it was before.
            self._apply(last, change.cause or last.cause, change.at_s)

    def _add_gap(self, gap: RecordGap) -> None:
        known = self.gaps.get(gap.why, gap)
        from_s = min(known.at_s, gap.at_s)
        self.gaps[gap.why] = RecordGap(from_s, max(known.until_s, gap.until_s), gap.why)

    def _apply(self, copy: GuestChange, cause: DownCause | None, since_s: float) -> None:
        if cause is None:
            self._end_outage(copy.vm, since_s)
        else:
            self._add_step(copy.vm, OutageStep(since_s, cause, copy.host))

    def _add_step(self, vm: str, step: OutageStep) -> None:
        own = self.outages.setdefault(vm, [])
        if own and _continues(own[-1], step):
            own[-1] = _with_step(own[-1], step)
            return
        if own and step.from_s < own[-1].to_s:
            step = replace(step, from_s=own[-1].to_s)
        own.append(GuestOutage(vm, (step,)))
        if len(own) > KEPT_OUTAGES:
            oldest = own.pop(0)
            self._add_gap(RecordGap(-math.inf, oldest.to_s, "old outages are no longer kept"))

    def _end_outage(self, vm: str, at_s: float) -> None:
        outage = self._open_outage(vm)
        if outage is None:
            return
        ended = GuestOutage(vm, outage.steps, max(at_s, outage.steps[-1].from_s))
        if all(step.cause in _PAUSES for step in outage.steps):
            self.outages[vm].pop()
            self._add_pause(ended)
        else:
            self.outages[vm][-1] = ended

    def _open_outage(self, vm: str) -> GuestOutage | None:
        own = self.outages.get(vm)
        return own[-1] if own and own[-1].is_open else None


def _is_stale(change: GuestChange, last: GuestChange) -> bool:
    """Return whether ``change`` is of a copy that the one of ``last`` has replaced."""
    if (change.number, change.epoch) != (last.number, last.epoch):
        return (change.number, change.epoch) < (last.number, last.epoch)
    return change.host != last.host and change.cause in OFF_HOST


def _continues(outage: GuestOutage, step: OutageStep) -> bool:
    """Return whether the guest has not worked between ``outage`` and ``step``.

    For example, a host wakes from a hang, and then finds that its leases have ended meanwhile.
    """
    if outage.is_open:
        return True
    is_exact_failure = step.cause.is_failure and step.cause not in DATED_EARLY
    return is_exact_failure and step.from_s <= outage.to_s


def _with_step(outage: GuestOutage, step: OutageStep) -> GuestOutage:
    """Return ``outage`` as an open one that ends with the cause of ``step``."""
    last = outage.steps[-1]
    is_correction = step.cause is DownCause.BOOTING and step.from_s <= last.from_s
    if last.cause is DownCause.AWAITS_NEEDS and is_correction:  # its needs were met all along
        before = outage.steps[:-1]
        return (
            _with_step(GuestOutage(outage.vm, before), step)
            if before
            else GuestOutage(outage.vm, (step,))
        )
    if (last.cause, last.host) == (step.cause, step.host):
        return GuestOutage(outage.vm, outage.steps)
    in_order = replace(step, from_s=max(step.from_s, last.from_s))
    return GuestOutage(outage.vm, (*outage.steps, in_order))
