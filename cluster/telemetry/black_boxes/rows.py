"""Rows of a black box, which are derived from the changes in its journal."""

from __future__ import annotations

import math
import struct
from bisect import bisect_right
from collections.abc import Iterator, Sequence
from typing import Any

from cluster.rpc.v1.black_boxes_pb2 import BlackBoxCopy
from cluster.telemetry.black_boxes.journal import FIGURE_BYTES, NEVER, Journal
from fusion.vms.states import VmState, vm_id

Document = dict[str, Any]

_STATES = tuple(VmState)


def document(copy: BlackBoxCopy, last_s: float = math.inf) -> Document:
    """Return a copy as JSON, with the rows of its ``last_s`` seconds."""
    journal, loss = copy.journal, None
    if copy.HasField("loss"):
        found = copy.loss
        loss = {"cause": found.cause, "found_s": found.found_s, "failovers": [*found.failovers]}
    rows = [row for row in rows_of(journal) if row["at_s"] >= journal.until_s - last_s]
    return {
        "host": copy.host,
        "incarnation": copy.incarnation,
        "source": copy.source,
        "origin": copy.origin or None,
        "loss": loss,
        "from_s": rows[0]["at_s"] if rows else None,
        "until_s": rows[-1]["at_s"] if rows else None,
        "hangs": [{"from_s": one.from_s, "until_s": one.until_s} for one in journal.pauses],
        "rows": rows,
    }


def rows_of(journal: Journal) -> list[Document]:
    """Return the rows of the journal of one host, each with the events since the one before."""
    if not journal.hosts:
        return []
    rows = [row_at(journal, at_s) for at_s in _instants(journal)]
    instants = [row["at_s"] for row in rows]
    for event in sorted(_events(journal), key=lambda event: event["at_s"]):
        rows[bisect_right(instants, math.nextafter(event["at_s"], -math.inf))]["events"] += [event]
    return rows


def row_at(journal: Journal, at_s: float) -> Document:
    """Return the state of the host at an instant, without events."""
    entry = journal.hosts[max(0, _last([each.at_s for each in journal.hosts], at_s))]
    demand_mhz, used_mhz = _load(journal, at_s)
    answered_s, renewed_s = _answers(journal, entry, at_s)
    vms = [*_vms(journal, entry, renewed_s)]
    ends_s = [end_s for vm in vms for end_s in vm["leases_until_s"].values()]
    peer = _last(journal.peer_answer_s, at_s)

    def age_s(instants: Sequence[float], place: int) -> float | None:
        found_s = instants[place] if place >= 0 else NEVER
        return at_s - found_s if found_s >= entry.since_s else None

    peer_age_s = age_s(journal.peer_answer_s, peer)
    return {
        "at_s": at_s,
        "cpu_demand_mhz": demand_mhz,
        "cpu_used_mhz": used_mhz,
        "cpu_capacity_mhz": entry.cpu_capacity_mhz,
        "memory_used_bytes": entry.memory_used_bytes,
        "memory_bytes": entry.memory_bytes,
        "vms": vms,
        "lease_until_s": min(ends_s, default=None),
        "vrm_age_s": age_s(journal.vrm_answer_s, _last(journal.vrm_answer_s, at_s)),
        "array_ages_s": {name: age_s(answered_s, k) for k, name in enumerate(journal.arrays)},
        "peer": None if peer_age_s is None else journal.peer[peer],
        "peer_age_s": peer_age_s,
        "events": [],
    }


def _instants(journal: Journal) -> list[float]:
    """Return each step at which the host ran, its last instant, and both ends of each hang."""
    step_s, pauses = journal.step_s, journal.pauses
    starts_s = [journal.from_s, *(one.until_s for one in pauses)]
    ends_s = [*(one.from_s for one in pauses), journal.until_s]
    found = {*starts_s[1:], *ends_s}
    for from_s, until_s in zip(starts_s, ends_s, strict=True):
        # A step right before an end would look like a second row of the same instant.
        steps = range(math.ceil(from_s / step_s), math.ceil(until_s / step_s - 0.05))
        found.update(step * step_s for step in steps)
    return sorted(found)


def _last(instants: Sequence[float], at_s: float) -> int:
    """Return the place of the last of ``instants`` up to ``at_s``, or -1."""
    return bisect_right(instants, at_s) - 1


def _load(journal: Journal, at_s: float) -> tuple[float, float]:
    """Return demand and use."""
    place = _last(journal.load_s, at_s)
    if place < 0:
        return 0.0, 0.0
    [demand_mhz], [used_mhz] = (
        struct.unpack_from("<f", figures or journal.used_mhz, place * FIGURE_BYTES)
        for figures in (journal.demand_mhz, journal.used_mhz)
    )
    return round(demand_mhz, 1), round(used_mhz, 1)


def _answers(journal: Journal, entry: Journal.Host, at_s: float) -> tuple[list[float], list[float]]:
    """Return by array its last answer, and the end of leases that it renewed after ``entry``."""
    answered_s, renewed_s = [*entry.answered_s], [NEVER] * len(journal.arrays)
    for array, answers in enumerate(journal.answers):
        place = _last(answers.at_s, at_s)
        if place >= 0 and answers.at_s[place] > entry.at_s:
            answered_s[array], renewed_s[array] = answers.at_s[place], answers.lease_until_s[place]
    return answered_s, renewed_s


def _vms(journal: Journal, entry: Journal.Host, renewed_s: Sequence[float]) -> Iterator[Document]:
    arrays = len(journal.arrays)
    columns = zip(entry.vm_number, entry.vm_name, entry.vm_state, entry.vm_epoch, strict=True)
    for place, (number, name, state, epoch) in enumerate(columns):
        recorded_s = entry.lease_until_s[place * arrays : (place + 1) * arrays]
        leases = zip(journal.arrays, recorded_s, renewed_s, strict=True)
        yield {
            "id": vm_id(number),
            "name": name,
            "state": _STATES[state].value,
            "epoch": epoch,
            "leases_until_s": {array: max(its, all_) for array, its, all_ in leases if its >= 0},
        }


def _events(journal: Journal) -> Iterator[Document]:
    """Yield the recorded events, and those that hangs and differences between entries show."""
    for one in journal.events:
        yield _event(one.at_s, one.kind, one.message, one.traceback)
    for pause in journal.pauses:
        lasted = f"{pause.until_s - pause.from_s:.1f} s"
        yield _event(pause.from_s, "hang.begins", f"the host stopped running for {lasted}")
        yield _event(pause.until_s, "hang.ends", f"the host resumed after {lasted}")
    for before, after in zip(journal.hosts, journal.hosts[1:], strict=False):
        if after.at_s >= journal.from_s:
            old, new = _states(before), _states(after)
            for title in old | new:
                if old.get(title) != new.get(title):
                    yield _event(after.at_s, "vm.state", f"VM {title} is {new.get(title, 'gone')}")


def _states(entry: Journal.Host) -> dict[str, str]:
    columns = zip(entry.vm_number, entry.vm_name, entry.vm_state, entry.vm_epoch, strict=True)
    return {
        f"{vm_id(number)} ({name})": f"{_STATES[state]} at epoch {epoch}"
        for number, name, state, epoch in columns
    }


def _event(at_s: float, kind: str, message: str, traceback: str = "") -> Document:
    return {"at_s": at_s, "kind": kind, "message": message, "traceback": traceback or None}
