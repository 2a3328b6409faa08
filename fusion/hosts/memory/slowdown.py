"""Time that guests lose since their host took memory from them."""

from __future__ import annotations

from typing import NamedTuple

import numpy as np

from fusion.arrays import Floats, Ints
from fusion.hosts.memory.places import TOUCHED_S, Guests, Places, needed_of

#: Time of one read from the swap file, that of an operation on an array by default.
READ_S = 0.0005

#: Share of its time that a guest loses once its balloon has taken all that it can spare, since it
#: reads files again that it had in its cache: 1.4 to 4.4 % with dbench (Waldspurger, "Memory
#: resource management in VMware ESX Server", OSDI 2002).
BALLOON_COST = 0.044


#: Most of its time for which a guest waits for swapped pages: it always makes some progress.
MOST_STALLED = 0.99

#: Pages that a guest touches to answer a client. Nominal.
ANSWER_PAGES = 20


class Slowdown(NamedTuple):
    """Costs of reclaimed memory, by guest ``[N]``."""

    lost: Floats  # share of the time of the guest
    stalled: Floats  # part of it: waiting for swapped pages, during which a vCPU does nothing
    reads_s: Floats  # swapped pages per second that the guest needs, and that are read back
    wanted_s: Floats  # the same if datastores served all of them


def slowdown(guests: Guests, places: Places, vcpus: Ints, served_s: Floats) -> Slowdown:
    """Return what reclaimed memory costs guests, of which datastores serve ``served_s`` reads at
    most.

    A vCPU waits for each page that it reads back, so the guest touches fewer of them. With ``p``
    reads a second at full speed, its speed is ``v = 1 / (1 + p · READ_S / vCPUs)``, and it reads
    ``v · p``.
    """
    full_s = needed_of(guests, places) / TOUCHED_S
    wanted_s = full_s / (1.0 + full_s * READ_S / vcpus)
    reads_s = np.minimum(wanted_s, served_s)
    speed = np.divide(reads_s, full_s, out=np.ones(len(full_s)), where=full_s > 0)
    spare = np.maximum(guests.filled - guests.needed, 1)
    ballooned = BALLOON_COST * np.minimum(places.ballooned / spare, 1.0)
    speed = np.maximum(speed, 1.0 - MOST_STALLED)
    return Slowdown(1.0 - speed * (1.0 - ballooned), 1.0 - speed, reads_s, wanted_s)


def answer_reads_s(guests: Guests, places: Places, costs: Slowdown) -> Floats:
    """Return the time in which guests read swapped pages back for the answer to a client."""
    share = needed_of(guests, places) / np.maximum(guests.needed, 1)
    late = np.divide(
        costs.wanted_s, costs.reads_s, out=np.ones(len(share)), where=costs.reads_s > 0
    )
    return ANSWER_PAGES * share * READ_S * late
