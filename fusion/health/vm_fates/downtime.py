"""The downtime of a VM: all time in which its guest did not work, or its users could not reach it.

Time in which the VM is meant to be off does not count. Instants count from the beginning of a run.
"""

from __future__ import annotations

import math
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace

from fusion.availability.guest_record.entries import DownCause
from fusion.availability.guest_record.outages import GuestOutage
from fusion.availability.guest_record.places import Place, with_ends
from fusion.availability.guest_record.record import GuestRecord
from fusion.base.periods import Period, covers, joined, within, without
from fusion.health.faults import InjectedFault, from_its_cause
from fusion.health.host_vms import is_part_of_host_failure
from fusion.health.vm_fates.switched_off import Intentions, off_periods
from fusion.networks.switching.trace import Reason

_OF_MOVES = (DownCause.PAUSED, DownCause.LEFT_HOST)


@dataclass(frozen=True, slots=True)
class VmDowntime:
    """The periods in which a VM was down, by their kinds. One that lasts ends at infinity."""

    vm: str
    #: Outages of its guest with a boot, and those without one.
    restarts: tuple[Period, ...] = ()
    stalls: tuple[Period, ...] = ()
    #: Its guest worked, but users could not reach it.
    cuts: tuple[Period, ...] = ()
    #: For migrations and snapshots.
    pauses: tuple[Period, ...] = ()

    @property
    def periods(self) -> list[Period]:
        return joined((*self.restarts, *self.stalls, *self.cuts, *self.pauses))

    @property
    def outages(self) -> list[Period]:
        """Its periods without mere pauses."""
        return joined((*self.restarts, *self.stalls, *self.cuts))

    def total_s(self, until_s: float) -> float:
        """Return whole milliseconds, so that a fault of 20 s does not exceed a limit of 20 s."""
        periods = within(self.periods, 0.0, until_s)
        return round(sum((to_s - from_s for from_s, to_s in periods), 0.0), 3)

    def is_down_at(self, at_s: float) -> bool:
        return covers(self.periods, at_s)


@dataclass(frozen=True, slots=True)
class SiteGuests:
    """The guest record of a site, by whose clock the run began at ``zero_s``."""

    record: GuestRecord
    zero_s: float
    #: Periods in which users could not reach a host, by its name.
    cut_hosts: Mapping[str, Sequence[Period]] = field(default_factory=dict)
    #: Faults of the run, which date the outages that hosts notice only at a renewal.
    faults: Sequence[InjectedFault] = ()
    renewal_s: float = 0.0

    def outages(self, vm: str) -> list[GuestOutage]:
        """Return all outages of ``vm`` that had not ended before the run, also mere pauses."""
        recorded = (*self.record.outages.get(vm, ()), *self.record.pauses.get(vm, ()))
        outages = (each.shifted(-self.zero_s) for each in recorded if each.to_s > self.zero_s)
        return [from_its_cause(each, self.faults, self.renewal_s) for each in outages]

    def places(self, vm: str) -> list[Place]:
        recorded = self.record.places.get(vm, ())
        return [place._replace(from_s=place.from_s - self.zero_s) for place in recorded]

    def first_worked_s(self, vm: str) -> float:
        places = self.record.places.get(vm)
        return places[0].from_s - self.zero_s if places else math.inf

    def working(self, vm: str) -> list[Period]:
        """Return when the guest of ``vm`` worked here, from the beginning of the run on."""
        first_s = max(self.first_worked_s(vm), 0.0)
        return without([(first_s, math.inf)], ((it.from_s, it.to_s) for it in self.outages(vm)))


def downtime_of(
    vm: str,
    sites: Sequence[SiteGuests],
    lasts_s: float,
    intentions: Intentions,
    unwatched: Collection[str] = (),
) -> VmDowntime | None:
    """Return the downtime of ``vm`` in a run of ``lasts_s``; None if it was off all the time.

    ``unwatched`` VMs belong to their hosts, so only the failures of their own guests count.
    """
    working = joined(period for site in sites for period in site.working(vm))
    restarts: list[Period] = []
    stalls: list[Period] = []
    pauses: list[Period] = []
    cuts: list[Period] = []
    for site in sites:
        for recorded in site.outages(vm):
            is_excused = not recorded.failures or is_part_of_host_failure(recorded, unwatched)
            if vm in unwatched and is_excused:
                continue
            outage = _until_it_works(recorded, working)
            is_start = outage.from_s < site.first_worked_s(vm)
            off = off_periods(outage, intentions, is_start=is_start)
            down = without([(outage.from_s, outage.to_s)], off)
            causes = [step.cause for step in outage.steps]
            has_changed_site = outage.to_s < recorded.to_s
            if has_changed_site or DownCause.BOOTING in causes:
                restarts += down
            elif all(cause in _OF_MOVES for cause in causes):
                pauses += down
            else:
                stalls += down
        if vm not in unwatched:
            cuts += _cuts(vm, site, sites)
    kinds = (_in_run(periods, lasts_s) for periods in (restarts, stalls, cuts, pauses))
    downtime = VmDowntime(vm, *kinds)
    return downtime if downtime.periods or within(working, 0.0, lasts_s) else None


def is_switched_off(downtime: VmDowntime, sites: Sequence[SiteGuests], at_s: float) -> bool:
    """Return whether a VM was stopped or paused on purpose in the run, and still is at ``at_s``."""
    vm = downtime.vm
    outages = (outage for site in sites for outage in site.outages(vm))
    lasting = (outage for outage in outages if 0.0 <= outage.from_s <= at_s < outage.to_s)
    if all(outage.cause_at(at_s) is DownCause.BOOTING for outage in lasting):
        return False
    works_elsewhere = any(covers(site.working(vm), at_s) for site in sites)
    return not (works_elsewhere or downtime.is_down_at(at_s))


def _until_it_works(outage: GuestOutage, working: Sequence[Period]) -> GuestOutage:
    """Return ``outage`` until the VM worked at any site."""
    later_s = (max(from_s, outage.from_s) for from_s, to_s in working if to_s > outage.from_s)
    return replace(outage, to_s=min([outage.to_s, *later_s]))


def _cuts(vm: str, site: SiteGuests, sites: Sequence[SiteGuests]) -> list[Period]:
    """Return when the guest worked at ``site``, and users could reach it nowhere."""
    blocked = list(_blocked(vm, site))
    if not blocked:
        return []
    reachable = (without(each.working(vm), _blocked(vm, each)) for each in sites)
    return without(site.working(vm), (period for own in reachable for period in own))


def _blocked(vm: str, site: SiteGuests) -> Iterator[Period]:
    """Yield when the port of ``vm`` or the link of its host kept users from it."""
    places = [(place, to_s) for place, to_s in with_ends(site.places(vm)) if to_s > 0.0]
    if not places:
        return
    # Some VMs are closed to users by design, such as a database that only other VMs may ask.
    first, _ = places[0]
    is_by_design = first.from_s <= 0.0 or first.obstacle == Reason.RULE
    harmless = ("", first.obstacle) if is_by_design else ("",)
    for place, to_s in places:
        if place.obstacle in harmless:
            yield from within(site.cut_hosts.get(place.host, ()), place.from_s, to_s)
        else:
            yield place.from_s, to_s


def _in_run(periods: Sequence[Period], lasts_s: float) -> tuple[Period, ...]:
    """Return ``periods`` as they were known at the end of the run."""
    begun = (period for period in within(periods, 0.0, math.inf) if period[0] < lasts_s)
    return tuple((from_s, to_s if to_s <= lasts_s else math.inf) for from_s, to_s in begun)
