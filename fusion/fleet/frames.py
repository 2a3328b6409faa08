"""Frames of overcommitted hosts in the model of a fleet, and the places of their guests' pages."""

from __future__ import annotations

import math
from collections.abc import Mapping, Sequence
from enum import IntEnum
from typing import NamedTuple

import numpy as np

from fusion.arrays import Bools, Floats, Ints, places, same, some, sums
from fusion.fleet.domains import Domains
from fusion.fleet.hosted_vms import HostedVms
from fusion.fleet.view import HOLDS
from fusion.hosts.compute.processors import Guest
from fusion.hosts.memory import places as memory
from fusion.hosts.memory.places import Guests, Places, Reclaim
from fusion.hosts.memory.sharing import frames_saved
from fusion.hosts.memory.slowdown import READ_S, Slowdown, slowdown
from fusion.settings.disk_loads import TRANSFER_BYTES
from fusion.settings.guest_memory import PAGE_BITS, PAGE_BYTES
from fusion.spec import HostSpec, VolumeSpec
from fusion.storage.load_sharing import NOTHING, Wanted, levels_of_hosts

#: Time between two decisions of a host on its memory.
STEP_S = 10.0

#: Time for which guests that skip their boot count as having run, so that balloons have had the
#: time to follow them. A host would otherwise begin its launch by swapping.
_UP_FOR_S = 7 * 86400.0

#: Changes of a guest's speed below this are left out, since each would share out processors again.
LEAST_CHANGE = 0.002


class MemoryUse(NamedTuple):
    """Places of pages on the overcommitted hosts of a fleet at one instant; it does not change.

    Columns of hosts ``[H]`` are in the order of ``host_row``, their rows in the fleet. Those of VMs
    ``[N]`` refer to them by ``guests.host``.
    """

    host_row: Ints
    frames: Ints  # for VMs, whether they are in use or free
    expected: Ints  # kept for VMs that are migrating to the host
    cloned: Ints  # saved, since linked clones share pages with content
    reclaim: Reclaim
    vm_number: Ints
    guests: Guests
    places: Places
    slowdown: Slowdown

    def used(self) -> Ints:
        """Return the number of frames in use on each host."""
        held = sums(self.guests.host, self.places.frames(self.guests.size), len(self.frames))
        used: Ints = held.astype(np.int64) + self.expected - self.cloned
        return used


class OvercommitChange(IntEnum):
    """Change of the VMs on overcommitted hosts, since the last check of them."""

    NONE = 0
    GUESTS = 1  # VMs have left, or boot
    NEEDS_FRAMES = 2  # pages need frames now


class FleetFrames:
    """Decides which pages of guests have frames, on the hosts of a fleet that overcommit memory.

    Without such hosts it does nothing. Otherwise it decides every ``STEP_S``, and at once where VMs
    arrive with their pages, or more frames are reserved. Guests that boot get frames as they fill
    their memory. A host that only failovers overcommit takes part while it is overfull.
    """

    def __init__(self, domains: Domains, hosts: Sequence[HostSpec]) -> None:
        self._domains = domains
        #: Hosts ``[H]`` that overcommit memory by their settings, and so always take part.
        self._always = np.array([host.overcommitted for host in hosts], dtype=np.bool_)
        #: Physical memory ``[H]`` that each host has for VMs.
        self._built_bytes = np.array([max(host.vm_frames_bytes, 0) for host in hosts], np.int64)
        #: Whether failovers can overcommit a host that otherwise does not.
        self._overfills = any(host.restart_ratio > 1 and not host.overcommitted for host in hosts)
        self._used = bool(some(self._always))
        #: Whether any host overcommits memory, or can after failovers.
        self.may_reclaim = self._used or self._overfills
        #: By row of the fleet: the place of a host among the overcommitted ones, or -1.
        self._place = np.full(len(hosts), -1)
        self._select(self._always)
        none: Ints = np.zeros(0, dtype=np.int64)
        self._use = MemoryUse(
            host_row=self._host_row,
            frames=self._frames,
            expected=np.zeros_like(self._frames),
            cloned=np.zeros_like(self._frames),
            reclaim=Reclaim.none(len(self._frames)),
            vm_number=none,
            guests=Guests(none, none, none, none, none, none.astype(np.bool_)),
            places=Places(*[none] * 5),
            slowdown=Slowdown(*np.zeros((4, 0))),
        )
        self._last_s = domains.now_s
        self._revision = -1  # of the domains
        self._there = HostedVms(domains, self._place)
        self._expected: Ints = np.zeros((2, len(self._frames)), dtype=np.int64)
        self._served_s: Floats = np.zeros(0)  # reads per second that datastores serve at most
        self._busy_need: Floats = np.zeros(0)  # of the guests in ``_use``
        self._has_launched_guests = False  # since the last decision

    def __bool__(self) -> bool:
        """Whether any host overcommits memory, or has done so."""
        return self._used

    def _select(self, overcommitted: Bools) -> None:
        self._host_row: Ints = places(overcommitted)
        self._frames: Ints = self._built_bytes[overcommitted] // PAGE_BYTES
        self._place[:] = np.where(overcommitted, np.cumsum(overcommitted) - 1, -1)

    def next_change(self) -> float:
        """Return the instant of the next decision, infinite without VMs."""
        return self._last_s + STEP_S if len(self._there) else math.inf

    def lacks_memory(self) -> bool:
        """Return whether the VMs of any host have more pages than it has frames, or nearly as many,
        so that it could swap at their full load.

        A host that failovers have overfilled may stay so for good. Unless it could swap, it counts
        only until its guests have filled their memory.
        """
        guests, hosts = self._use.guests, len(self._frames)
        sizes = sums(guests.host, guests.size, hosts)
        usable = memory.STARTS[memory.Mechanism.BALLOONING] * self._frames
        if not some(sizes > usable):
            return False
        there = self._use.places
        kept = guests.filled - guests.size * memory.MOST_BALLOONED
        most = np.max([kept, guests.size * self._busy_need, guests.needed, guests.reserved], axis=0)
        may_swap = sums(guests.host, most, hosts) > usable
        fills = guests.works & (there.written + there.ballooned < guests.filled)
        changing = sums(guests.host, fills + self._use.slowdown.wanted_s, hosts) > 0
        lacking = sizes > self._frames
        return some(may_swap | (lacking & (self._always[self._host_row] | changing)))

    def has_swapped_pages(self) -> bool:
        """Return whether any guest has pages that it would have to read back at a higher load."""
        return some(self._use.places.swapped > 0)

    def use(self) -> MemoryUse | None:
        """Return the places of pages now; None without overcommitted hosts."""
        return self._use if self else None

    # Swap files

    def wanted(self, array: str) -> Wanted:
        """Return the reads and writes of swapped pages that guests want of ``array`` now.

        Each page that is read back pushes another one out.
        """
        waiting = self._waiting_for(array)
        if not len(waiting):
            return NOTHING
        rates = self._use.slowdown.wanted_s[waiting]
        first = np.array([each[0].index for each in self._volumes_of(waiting)], np.int64)
        weight = np.ones(len(waiting))
        no_bytes = np.zeros(len(waiting))
        return Wanted(self._use.vm_number[waiting], rates, rates, weight, first, no_bytes)

    def serve(
        self, array: str, level: float, host_levels: Mapping[str, float] | None = None
    ) -> None:
        """Apply the answer of ``array``: the operations per second that a guest gets at most."""
        waiting = self._waiting_for(array)
        host_row = self._use.host_row[self._use.guests.host[waiting]]
        levels = levels_of_hosts(self._domains.row_of, level, host_levels)
        self._served_s[waiting] = levels[host_row] / 2

    def _waiting_for(self, array: str) -> Ints:
        """Return the places of the guests that need swapped pages from ``array``."""
        waiting = places(self._use.slowdown.wanted_s > 0)
        there = [bool(each) and each[0].array == array for each in self._volumes_of(waiting)]
        return waiting[np.array(there, dtype=np.bool_)]

    def _volumes_of(self, waiting: Ints) -> list[tuple[VolumeSpec, ...]]:
        """Return the volumes of the guests at these places."""
        use = self._use
        owners = zip(
            use.host_row[use.guests.host[waiting]].tolist(),
            use.vm_number[waiting].tolist(),
            strict=True,
        )
        return [self._domains.specs[owner].volumes for owner in owners]

    def reading_s(self, host: str, number: int) -> float:
        """Return the time in which all swapped pages of a VM are read, in large operations."""
        swapped_bytes = self._pages(self._use.places.swapped, host, number) * PAGE_BYTES
        return swapped_bytes / TRANSFER_BYTES * READ_S

    def changed_pages(self, host: str, number: int) -> int:
        """Return the pages of a VM that have got or lost their content, beside its usual writes.

        A page that is in a balloon has lost its content, and is zero when it comes back.
        """
        return self._pages(self._use.places.changed, host, number)

    def _pages(self, column: Ints, host: str, number: int) -> int:
        """Return the entry of a VM in ``column``, 0 if its host does not overcommit memory."""
        if not self or host not in self._domains.row_of:
            return 0
        return int(column[self._there.keys == (self._domains.row_of[host] << 32 | number)].sum())

    # Decisions

    def advance(self) -> None:
        """Bring the places of pages up to date, if it is time or VMs have changed."""
        domains = self._domains
        due = domains.now_s >= self.next_change()
        changed = self._revision != domains.revision and self._follow()
        self._revision = domains.revision
        if not due and not changed:
            return
        domains.processors.settle(domains.now_s)
        self._use = self._use._replace(guests=self._guests())
        self._busy_need = domains.vms.busy_need[self._there.rows]
        if self._has_launched_guests:
            self._has_launched_guests = False
            self._decide(_UP_FOR_S)
        elif due or changed is OvercommitChange.NEEDS_FRAMES:
            self._decide(domains.now_s - self._last_s if due else 0.0)
        if due:
            self._last_s = domains.now_s
        use, vcpus = self._use, domains.vms.vcpus[self._there.rows]
        costs = slowdown(use.guests, use.places, vcpus, self._served_s)
        self._use = use._replace(slowdown=costs)
        self._slow_down(costs.stalled)

    def _decide(self, lasting_s: float) -> None:
        """Let all hosts decide, ``lasting_s`` after their last regular decision."""
        use, cloned = self._use, self._cloned()
        expected = self._kept_frames()
        there, reclaim = memory.advance(
            use.guests,
            use.places,
            use.frames - expected + cloned,
            use.reclaim,
            now_s=self._domains.now_s,
            lasting_s=lasting_s,
        )
        self._use = use._replace(places=there, reclaim=reclaim, cloned=cloned, expected=expected)

    def _kept_frames(self) -> Ints:
        """Return the frames that hosts keep for VMs that are migrating to them.

        They are those for pages with content, as long as the VMs there do not need them. Beyond
        that, pages of the arriving VMs are swapped out.
        """
        guests, (filled, reserved) = self._use.guests, self._expected
        needed = np.maximum(guests.needed, guests.reserved)
        left = self._frames - sums(guests.host, needed, len(self._frames)).astype(np.int64)
        kept: Ints = np.maximum(np.minimum(filled, left), reserved)
        return kept

    def _cloned(self) -> Ints:
        """Return the frames that hosts save because linked clones share pages with content.

        A page that is in a balloon, or swapped out, saves no frame.
        """
        domains, use = self._domains, self._use
        if not domains.linked:
            return np.zeros_like(use.frames)
        used_mhz_s = domains.vms.used_mhz_s
        saved = np.zeros_like(use.frames)
        for host_row, pages in frames_saved(
            (place[0], linked, linked.origin_at(domains.now_s, float(used_mhz_s[row])))
            for place, linked in domains.linked.items()
            if self._place[place[0]] >= 0
            and (row := domains.rows[place[0]].get(place[1])) is not None
        ):
            saved[self._place[host_row]] += pages
        taken = use.places.ballooned + use.places.swapped
        there, filled = (
            sums(use.guests.host, pages, len(saved)) for pages in (taken, use.guests.filled)
        )
        kept = 1.0 - np.minimum(there / np.maximum(filled, 1.0), 1.0)
        return np.floor(saved * kept).astype(np.int64)

    def _slow_down(self, stalled: Floats) -> None:
        vms = self._domains.vms
        moved = np.abs(vms.reclaim[self._there.rows] - stalled) > LEAST_CHANGE
        if some(moved):
            rows = self._there.rows[moved]
            vms.reclaim[rows] = stalled[moved]
            self._domains.processors.disturb(vms.host_row[rows])

    def _guests(self) -> Guests:
        vms, rows = self._domains.vms, self._there.rows
        guest = vms.guest[rows]
        works: Bools = guest != Guest.IDLE
        size = vms.memory_bytes[rows] >> PAGE_BITS
        filled = size - np.rint(size * vms.zero_share[rows]).astype(np.int64)
        busy = np.minimum(vms.demand_mhz[rows] / (vms.vcpus[rows] * vms.vcpu_mhz[rows]), 1.0)
        busy = np.where(guest == Guest.WORKING, busy, 0.0)  # a boot needs little memory
        idle_need = vms.idle_need[rows]
        need = idle_need + (vms.busy_need[rows] - idle_need) * busy
        hogged = vms.hog_bytes_s[rows] * (memory.TOUCHED_S / PAGE_BYTES)  # by a fault
        needed = np.rint(np.where(works, np.maximum(size * need, hogged), 0.0)).astype(np.int64)
        return Guests(
            self._place[vms.host_row[rows]],
            size,
            filled,
            np.minimum(needed, filled),
            vms.reserved_bytes[rows] >> PAGE_BITS,
            works,
        )

    def _follow(self) -> OvercommitChange:
        """Update the hosts that take part, and their VMs."""
        before = self._place >= 0
        regrouped = self._overfills and self._follow_hosts(before)
        change = self._follow_vms(before) if self else OvercommitChange.NONE
        return OvercommitChange.NEEDS_FRAMES if regrouped else change

    def _follow_hosts(self, before: Bools) -> bool:
        """Add hosts that are overfull, and drop those that are no longer; return whether any."""
        domains, vms = self._domains, self._domains.vms
        held_bytes = sums(vms.host_row, vms.counted_bytes * HOLDS[vms.state], len(before))
        now = self._always | (held_bytes + domains.room.expected_bytes > self._built_bytes)
        if same(now, before):
            return False
        self._used = True
        self._select(now)
        vms.reclaim[~now[vms.host_row]] = 0.0
        domains.processors.disturb(places(now != before))
        reclaim = Reclaim.none(len(self._frames))
        reclaim.active[:, before[now]] = self._use.reclaim.active[:, now[before]]
        reclaim.since_s[:, before[now]] = self._use.reclaim.since_s[:, now[before]]
        self._expected = domains.room.expected_pages(self._host_row)
        self._use = self._use._replace(
            host_row=self._host_row, frames=self._frames, reclaim=reclaim
        )
        return True

    def _follow_vms(self, followed: Bools) -> OvercommitChange:
        """Update the rows of VMs, and give places to the pages of new guests.

        Guests of hosts that were not ``followed`` ``[H]`` until now count as arrived.
        """
        turnover = self._there.update()
        if turnover is None:
            return self._reserve()
        if turnover.first:
            self._last_s = self._domains.now_s
        vms, rows, new = self._domains.vms, self._there.rows, turnover.new
        size = vms.memory_bytes[rows] >> PAGE_BITS
        # A guest that has arrived did not boot here, and has the content of its pages.
        unseen = np.isinf(vms.booted_s[rows]) | ~followed[vms.host_row[rows]]
        arrived = new & (vms.guest[rows] != Guest.BOOTING) & unseen
        is_recent = vms.booted_s[rows] >= self._domains.now_s - STEP_S
        launched = new & (vms.skipped_boot[rows] == 1) & is_recent
        self._has_launched_guests |= some(launched)
        arrived |= launched | (new & (vms.starts_full[rows] == 1))
        zero = np.rint(size * vms.zero_share[rows]).astype(np.int64)
        written, none = np.where(arrived, size - zero, 0), np.zeros_like(size)
        there = Places(written, size - written, none, none, none)
        served_s, needs_frames = np.full(len(rows), math.inf), some(arrived)
        if not turnover.first:
            former = turnover.former
            kept = [column[former] for column in self._use.places]
            more = size - self._use.guests.size[former]
            needs_frames |= some(~new & (more != 0))
            # Plugged-in pages are zero, and have no frames yet.
            kept[1] = np.maximum(kept[1] + more, 0)
            there = Places(*map(np.where, [new] * len(kept), there, kept))
            served_s = np.where(new, served_s, self._served_s[former])
        self._use = self._use._replace(vm_number=vms.number[rows], places=there)
        self._served_s = served_s
        return self._reserve() or (
            OvercommitChange.NEEDS_FRAMES if needs_frames else OvercommitChange.GUESTS
        )

    def _reserve(self) -> OvercommitChange:
        """Update the frames that are kept for VMs on their way; return whether any frames are
        needed that are not there.

        Clones that leave no longer share pages with others, which then need frames of their own.
        """
        vms, use = self._domains.vms, self._use
        expected = self._domains.room.expected_pages(self._host_row)
        left_bytes = vms.memory_bytes[self._there.rows] - vms.reserved_bytes[self._there.rows]
        taken_bytes = (use.places.ballooned + use.places.swapped) << PAGE_BITS
        if same(expected, self._expected) and not self._domains.linked:
            return (
                OvercommitChange.NEEDS_FRAMES
                if some(taken_bytes > left_bytes)
                else OvercommitChange.NONE
            )
        self._expected = expected
        return OvercommitChange.NEEDS_FRAMES
