"""Times for which clients got no answer, from the database of the gateway."""

from __future__ import annotations

import math
import sqlite3
from collections.abc import Iterator, Mapping
from typing import Any, NamedTuple

import numpy as np

from cluster.tools.support.collection.entries import Entry, Topic
from cluster.tools.support.collection.folder import Folder
from fusion.errors import FusionError
from fusion.vms.guest.client_log import ATTEMPT, Attempts, ByClient, RequestOutcome, by_outcome
from fusion.vms.guest.client_sums import ClientSums, RequestSums

#: Requests that are read, the latest ones; each takes two microseconds.
MOST_ATTEMPTS = 500_000

#: Time limit of clients that the datacenter does not have, since they were added to it.
_USUAL_LIMIT_S = 1.0


class ClientAttempts(NamedTuple):
    """Requests of all clients; by their numbers, their names and the sums of earlier requests."""

    attempts: Attempts
    names: Mapping[int, str]
    sums: Mapping[int, RequestSums]


def read_attempts(store: sqlite3.Connection, folder: Folder) -> ClientAttempts | None:
    """Return the latest requests in the ``store`` of a gateway."""
    try:
        bounds = "SELECT coalesce(min(rowid), 1), coalesce(max(rowid), 0) FROM attempts"
        first, last = store.execute(bounds).fetchone()
        select = f"SELECT {', '.join(ATTEMPT.names or ())} FROM attempts WHERE rowid > ?"
        attempts = np.fromiter(store.execute(select, (last - MOST_ATTEMPTS,)), dtype=ATTEMPT)
        names = dict(store.execute("SELECT number, name FROM clients").fetchall())
        sums = _read_sums(store)
    except (FusionError, sqlite3.Error, ValueError, TypeError, OverflowError) as error:
        folder.miss("client gaps", error)
        return None
    if last - first >= MOST_ATTEMPTS:
        why = f"only the last {MOST_ATTEMPTS:,} requests were read"
        folder.miss(f"client gaps before {attempts['sent_s'][0]:.1f} s", why)
        return ClientAttempts(attempts, names, {})
    if sums:
        before = f" before {attempts['sent_s'][0]:.1f} s" if len(attempts) else ""
        folder.miss(f"individual client requests{before}", "the gateway keeps only their totals")
    if since_s := max((each.gaps_since_s for each in sums.values()), default=0.0):
        folder.miss(f"some client gaps before {since_s:.1f} s", "the gateway keeps only the latest")
    return ClientAttempts(attempts, names, sums)


def _read_sums(store: sqlite3.Connection) -> dict[int, RequestSums]:
    if not store.execute("SELECT 1 FROM sqlite_master WHERE name = 'sums'").fetchone():
        return {}  # the store of an older version
    rows = store.execute("SELECT client, data FROM sums")
    return {client: ClientSums.unpacked(data).sums for client, data in rows}


def gap_entries(found: ClientAttempts, datacenter: Mapping[str, Any]) -> Iterator[Entry]:
    """Yield each gap that is longer than the interval and the time limit of its client."""
    specs = {spec["name"]: spec for spec in datacenter.get("clients", ())}
    by_client = ByClient(found.attempts, max(found.names, default=0) + 1)
    for number, name in found.names.items():
        if not len(attempts := by_client[number]):
            continue
        last, spec = attempts[-1], specs.get(name, {})
        sums = found.sums.get(number, RequestSums())
        all_gaps = sums.gaps(attempts, int(last["session"]), float(last["ended_s"]))
        every_s = spec.get("every_s") or float(np.median(all_gaps.to_s - all_gaps.from_s))
        long = all_gaps.longer_than(every_s + spec.get("time_limit_s", _USUAL_LIMIT_S))
        who = f"client {name}" + (f" of {spec['vm']}" if "vm" in spec else "")
        for from_s, to_s in zip(long.from_s.tolist(), long.to_s.tolist(), strict=True):
            lasts = to_s == last["ended_s"] and last["outcome"] != RequestOutcome.ANSWERED
            first, end = np.searchsorted(attempts["ended_s"], (from_s, to_s), side="right")
            length = f"{to_s - from_s:.1f} s{', up to its last request' if lasts else ''}"
            text = f"{who}: no response for {length}{_failures(attempts[first:end])}"
            yield Entry(from_s, Topic.GAP, text, math.inf if lasts else to_s)


def _failures(attempts: Attempts) -> str:
    counts = [
        f"{count} {outcome.name.lower().replace('_', ' ')}"
        for outcome, count in by_outcome(attempts).items()
        if count and outcome is not RequestOutcome.ANSWERED
    ]
    return f" ({', '.join(counts)})" if counts else ""
