"""Hosts that the VRM of a live datacenter chose for VMs.

It decides by the loads of the moment, so that a repetition would decide otherwise now and then.
"""

from __future__ import annotations

import sqlite3
from collections.abc import Iterator

from fusion.policy.recorded_hosts import ChosenHost

#: Moves of VMs: the instant at which they were due, name, and both hosts. On a busy machine, VMs
#: wait longer for their hosts than elsewhere.
_MOVES = """
SELECT detected_s, vm_name, from_host, to_host FROM failovers WHERE to_host != ''
UNION ALL SELECT queued_s, vm_name, source, destination FROM migrations
    WHERE destination != ''
"""

#: Instants at which VMs got a host, of which the VRM has no record.
_STARTS = """
SELECT started_s, entity_name FROM tasks WHERE kind IN ('vm.start', 'vm.wake')
UNION ALL SELECT created_s, name FROM vms
"""


def read_choices(store: sqlite3.Connection) -> tuple[ChosenHost, ...]:
    """Return the choices in the VRM's ``store``, by their instants."""
    moves = store.execute(_MOVES).fetchall()
    chosen = [ChosenHost(at_s, vm, there) for at_s, vm, _, there in moves]
    return tuple(sorted([*chosen, *_of_starts(store, moves)]))


def _of_starts(
    store: sqlite3.Connection, moves: list[tuple[float, str, str, str]]
) -> Iterator[ChosenHost]:
    """Yield the hosts on which VMs started: those that they left next, or have at the end."""
    starts = store.execute(_STARTS).fetchall()
    last = dict(store.execute("SELECT name, host FROM vms"))
    departures = [(at_s, vm, here) for at_s, vm, here, _ in moves]
    then = sorted(departures + [(at_s, vm, "") for at_s, vm in starts])
    for at_s, vm in starts:
        later = (here for moved_s, name, here in then if name == vm and moved_s > at_s)
        host = next(later, last.get(vm, ""))
        if host:
            yield ChosenHost(at_s, vm, host)
