"""Places of guest pages on hosts that promise more memory than they have (white paper 3.3.1).

A page has a frame of the host, or it is a zero page that shares one frame with all others, is in
the balloon to which the guest gave it, or is swapped out to a datastore. Hosts use these mechanisms
in that order, and end them in reverse order. Each starts at a higher use of the host's frames than
it ends, and lasts ten minutes at least, so that none starts twice within ten minutes.
"""

from __future__ import annotations

from enum import IntEnum
from typing import Any, NamedTuple

import numpy as np

from fusion.arrays import Bools, Floats, Ints, sums
from fusion.base.repeatable import expm1
from fusion.settings.guest_memory import PAGE_BYTES


class Mechanism(IntEnum):
    """Way to run guests with fewer frames than they have pages, in the order of use."""

    SHARING = 0
    BALLOONING = 1
    SWAPPING = 2


#: Shares of a host's frames above which a mechanism starts, and below which it ends. Starts leave
#: 6, 4 and 2 % of the frames free, as the thresholds of VMware ESX do.
STARTS = np.array([0.94, 0.96, 0.98])
ENDS = np.array([0.84, 0.86, 0.88])

#: Least time from the start of a mechanism to its end.
HOLD_S = 600.0

#: Share of its memory that a guest gives to the balloon at most, as in VMware ESX.
MOST_BALLOONED = 0.65

_MIB = (1 << 20) // PAGE_BYTES

#: Pages per second in which a host searches for zero pages, that a guest gives to its balloon or
#: takes from it, and that a guest fills with data that it does not need at once. Nominal.
SEARCHED_S = 1024 * _MIB
BALLOONED_S = 100 * _MIB
FILLED_S = 20 * _MIB

#: Time for which hosts look ahead while guests fill their memory.
AHEAD_S = 20.0

#: Time in which a guest touches all pages that it needs. ESX estimates them over the same time.
TOUCHED_S = 60.0


class Guests(NamedTuple):
    """Guests on H hosts, sorted by host ``[N]``. Columns other than ``host`` and ``works`` count
    pages.
    """

    host: Ints
    size: Ints
    filled: Ints  # that have content once nothing holds the guest back
    needed: Ints  # that the guest touches at its present load
    reserved: Ints  # for which it always gets frames
    works: Bools  # False: it is paused, so that it neither fills pages nor gives any back


class Places(NamedTuple):
    """Numbers of pages of guests by their place ``[N]``; all others have frames of their own."""

    written: Ints  # with content, whether they have a frame or are swapped out
    shared: Ints  # zero pages without a frame of their own
    ballooned: Ints
    swapped: Ints
    changed: Ints  # pages that got or lost their content in this way since the guest booted

    def frames(self, size: Ints) -> Ints:
        """Return the number of frames of guests with ``size`` pages."""
        return size - self.shared - self.ballooned - self.swapped


class Reclaim(NamedTuple):
    """Mechanisms that are in use on H hosts, and their last starts ``[3, H]``."""

    active: Bools
    since_s: Floats

    @staticmethod
    def none(hosts: int) -> Reclaim:
        shape = len(Mechanism), hosts
        return Reclaim(np.zeros(shape, dtype=np.bool_), np.full(shape, -np.inf))


def advance(
    guests: Guests,
    places: Places,
    frames: Ints,
    reclaim: Reclaim,
    *,
    now_s: float,
    lasting_s: float,
) -> tuple[Places, Reclaim]:
    """Return the places of pages at ``now_s``, ``lasting_s`` after ``places``.

    Hosts have ``frames`` ``[H]``. Guests never have more frames than that, as long as they do not
    reserve more.
    """
    active = reclaim.active.copy()
    all_pages = _totals(guests, guests.size, frames)
    now_filled, all_filled = (
        _totals(guests, _filled_after(guests, places, ahead_s), frames)
        for ahead_s in (lasting_s, AHEAD_S)
    )
    held = reclaim.since_s > now_s - HOLD_S
    sharing, ballooning, swapping = Mechanism

    # Mechanisms end in reverse order, each one step after the next one at the earliest.
    low = np.stack([all_pages, all_filled]) < ENDS[:2, np.newaxis] * frames
    active[:2] &= ~low | held[:2] | reclaim.active[1:]
    active[sharing] |= all_pages > STARTS[sharing] * frames
    active[ballooning] |= all_filled > STARTS[ballooning] * frames

    ballooned, spare = _ballooned(
        guests,
        places,
        frames,
        filled=now_filled,
        active=active[ballooning],
        held=held[ballooning],
        lasting_s=lasting_s,
    )
    # Balloons take pages that guests would fill now, and then pages with content.
    given = np.maximum(ballooned - places.ballooned, 0)
    written = np.where(
        guests.works,
        np.maximum(places.written + round(FILLED_S * lasting_s) - given, guests.needed),
        places.written,
    )
    written = np.minimum(written, guests.filled - ballooned)
    changed = _whole(places.changed + np.maximum(written - places.written, 0) + given)
    now = Places(written, places.shared, ballooned, places.swapped, changed)
    now = now._replace(
        shared=_shared(guests, now, frames, active=active[sharing], lasting_s=lasting_s)
    )

    most = _limit(frames, swapping)
    occupied = _totals(guests, guests.size - now.shared - ballooned, frames)
    least = _totals(guests, guests.filled - spare, frames)  # once balloons are as large as possible
    ends = (least < ENDS[swapping] * frames) & (occupied <= most) & ~held[swapping]
    active[swapping] = (reclaim.active[swapping] & ~ends) | (occupied > most)
    swapped = _swapped(guests, now, occupied - most, active[swapping], lasting_s)

    started = active & ~reclaim.active
    since_s = np.where(started, now_s, reclaim.since_s)
    return now._replace(swapped=swapped), Reclaim(active, since_s)


def _filled_after(guests: Guests, places: Places, ahead_s: float) -> Ints:
    """Return the pages that guests will have filled after ``ahead_s``, without balloons."""
    filled = places.written + places.ballooned + round(FILLED_S * ahead_s)
    return _whole(np.minimum(np.maximum(filled, guests.needed), guests.filled))


def _ballooned(
    guests: Guests,
    places: Places,
    frames: Ints,
    *,
    filled: Ints,
    active: Bools,
    held: Bools,
    lasting_s: float,
) -> tuple[Ints, Ints]:
    """Return the pages in balloons, and those that could be there.

    Without balloons, guests would have ``filled`` pages on each host ``[H]``.

    Balloons shrink at once where guests need their pages, and otherwise move at a limited rate
    towards equal shares of what each guest can spare.
    """
    most = np.minimum(np.rint(guests.size * MOST_BALLOONED), guests.size - guests.reserved)
    unneeded = guests.filled - guests.needed
    spare = np.minimum(unneeded, most.astype(np.int64))
    spare = np.maximum(spare, 0)
    spare = np.where(guests.works, spare, places.ballooned)
    ballooned = np.where(active[guests.host], np.minimum(places.ballooned, spare), 0)
    there = _totals(guests, ballooned, frames)
    least = filled - _limit(frames, Mechanism.BALLOONING)
    most_there = np.maximum(filled - np.floor(ENDS[1] * frames).astype(np.int64), least)
    wanted = np.where(held, there, np.minimum(there, most_there))
    wanted = np.clip(np.maximum(wanted, least), 0, _totals(guests, spare, frames))
    target = spread(np.where(active, wanted, 0), spare, guests.host)
    step = round(BALLOONED_S * lasting_s)
    return ballooned + np.clip(target - ballooned, -step, step), spare


def _shared(
    guests: Guests, places: Places, frames: Ints, *, active: Bools, lasting_s: float
) -> Ints:
    """Return the zero pages ``[N]`` that share one frame.

    Hosts search for them at a limited rate, but never wait for that where frames run out.
    """
    sharing, held = active[guests.host], guests.size - places.ballooned
    zero = np.where(sharing, held - places.written, 0)
    shared = _whole(np.minimum(places.shared, zero))
    short = _totals(guests, held - shared, frames) - _limit(frames, Mechanism.SWAPPING)
    found = np.maximum(round(SEARCHED_S * lasting_s), short)
    found = np.clip(found, 0, _totals(guests, zero - shared, frames))
    return _whole(shared + spread(found, _whole(zero - shared), guests.host))


def _swapped(guests: Guests, places: Places, short: Ints, active: Bools, lasting_s: float) -> Ints:
    """Return the pages that are swapped out where hosts are ``short`` of frames ``[H]``.

    Pages that guests touch are read back, and others take their place: first those that nobody
    needs, then any.
    """
    host, frames = guests.host, short
    most = np.minimum(places.written, guests.size - guests.reserved - places.ballooned)
    most = np.maximum(most, 0)
    swapped = np.where(active[host], np.minimum(places.swapped, most), 0)
    touched = needed_of(guests, places._replace(swapped=swapped))
    swapped = swapped - np.rint(touched * -expm1(-lasting_s / TOUCHED_S)).astype(np.int64)
    more = np.where(active, np.maximum(short - _totals(guests, swapped, frames), 0), 0)
    for movable in (np.minimum(most, places.written - guests.needed), most):
        left = np.maximum(movable - swapped, 0)
        now = np.minimum(more, _totals(guests, left, frames))
        swapped = swapped + spread(now, left, host)
        more = more - now
    return _whole(swapped)


def needed_of(guests: Guests, places: Places) -> Ints:
    """Return the number of swapped pages of each guest that it needs at its present load."""
    idle = np.maximum(places.written - guests.needed, 0)
    needed: Ints = np.maximum(places.swapped - idle, 0)
    return needed


def spread(total: Ints, room: Ints, host: Ints) -> Ints:
    """Divide ``total`` ``[H]`` among the guests of each host in proportion to ``room`` ``[N]``.

    ``host`` is sorted. Nobody gets more than its room as long as that is enough for the total.
    """
    rooms = sums(host, room, len(total))
    before = np.cumsum(rooms) - rooms
    upto = (np.cumsum(room) - before[host]) / np.maximum(rooms, 1.0)[host]
    ends = np.floor(upto * total[host] + 0.5).astype(np.int64)  # exact for the last guest of a host
    begins = np.concatenate(([0], ends[:-1]))
    begins[1:][host[1:] != host[:-1]] = 0
    shares: Ints = ends - begins
    return np.minimum(shares, room)


def _limit(frames: Ints, mechanism: Mechanism) -> Ints:
    """Return the number of frames in use above which a mechanism starts."""
    return _whole(np.floor(STARTS[mechanism] * frames).astype(np.int64))


def _whole(pages: Any) -> Ints:
    """Return ``pages`` with its type, which type checkers lose in sums of integers."""
    counted: Ints = pages
    return counted


def _totals(guests: Guests, pages: Ints, frames: Ints) -> Ints:
    return sums(guests.host, pages, len(frames)).astype(np.int64)
