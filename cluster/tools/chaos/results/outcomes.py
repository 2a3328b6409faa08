"""Outcomes of a run, and the records of migrations and events behind them."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from fnmatch import fnmatchcase

from cluster.rpc.pauses import highest_throttle, paused_s
from cluster.rpc.v1 import vrm_pb2
from cluster.rpc.v1.balancing_pb2 import Recommendation
from fusion.availability.alarms import is_alarm
from fusion.availability.services.clients import own_clients
from fusion.base.request_counts import RequestCounts
from fusion.chaos.experiment.evidence import (
    EVACUATION,
    REQUEST,
    ClientResult,
    ObservedEvent,
    ObservedMigration,
)
from fusion.chaos.experiment.formatting import FigureKey
from fusion.policy.availability.overfilled_hosts import OVERFILLED
from fusion.storage.data_copies import ANY_COPYING, ASSUMED_DATA
from fusion.storage.replication import REBUILDING

MOVED = "moved"

#: Limit of the events in the evidence. Those of severity info are dropped first, except
#: for the kinds that answers rest on.
MOST_EVENTS = 2_000
_ALWAYS_KEPT = (OVERFILLED, ASSUMED_DATA, REBUILDING, *ANY_COPYING)

_SEVERITIES = {
    vrm_pb2.SEVERITY_INFO: "info",
    vrm_pb2.SEVERITY_WARNING: "warning",
    vrm_pb2.SEVERITY_ERROR: "error",
}


def migration_outcomes(
    migrations: Sequence[vrm_pb2.MigrationRecord],
) -> Iterator[tuple[str, float]]:
    """Yield the outcomes of migrations; the pause only if each move was measured."""
    moved = [each for each in migrations if each.outcome == MOVED]
    yield "migrations_moved", float(len(moved))
    pauses_s = [paused_s(each.progress) for each in moved]
    known_s = [pause_s for pause_s in pauses_s if pause_s is not None]
    if moved and len(known_s) == len(moved):
        # A guest may also have paused for a hand-over that failed.
        yield "migration_downtime_s", max(paused_s(it.progress) or 0.0 for it in migrations)
    if any(each.started_s >= 0 for each in migrations):
        yield "migration_throttle_share", max(it.progress.throttle_share for it in migrations)


def client_outcomes(clients: Sequence[ClientResult], pattern: str) -> Iterator[tuple[str, float]]:
    """Yield the results of clients of VMs that match ``pattern`` (empty: all).

    There are none if requests to some VMs that should run are missing, and only losses if those to
    others are. If they are missing for a time, for example while the gateway is down, there is no
    availability. Losses are left out unless all ledgers were read, and if there was nothing to
    lose.
    """
    ours = own_clients([each for each in clients if fnmatchcase(each.vm, pattern or "*")])
    for figure, value in _client_figures(ours):
        yield str(FigureKey(figure, pattern)), value


def _client_figures(clients: Sequence[ClientResult]) -> Iterator[tuple[str, float]]:
    counts = RequestCounts.total(client.counts for client in clients)
    without_requests = [client for client in clients if client.exists and not client.requests]
    is_unmeasured = any(client.expected for client in without_requests)
    if counts.share is None or not counts.requests or is_unmeasured:
        return
    if not without_requests:
        yield "longest_gap_s", _longest_gap_s(clients)
        if _have_asked_throughout(clients):
            yield "availability", counts.share
            yield "errors", float(counts.failed)
    yield from _losses(clients)


def _have_asked_throughout(clients: Sequence[ClientResult]) -> bool:
    return all(client.complete for client in clients if client.expected)


def _longest_gap_s(clients: Sequence[ClientResult]) -> float:
    return max(client.longest_gap_s for client in clients if client.longest_gap_s is not None)


def _losses(clients: Sequence[ClientResult]) -> Iterator[tuple[str, float]]:
    """Yield each figure of lost entries that is known for all clients that could lose any."""
    with_entries = [client for client in clients if client.acknowledged]
    if lost := _if_all_known([client.lost for client in with_entries]):
        yield "lost_entries", float(sum(lost))
    if lost := _if_all_known([client.lost_durable for client in with_entries if client.durable]):
        yield "lost_durable_entries", float(sum(lost))
    if reaches_s := _if_all_known([client.lost_reach_s for client in with_entries]):
        yield "rpo_s", float(max(reaches_s))


def _if_all_known(values: Sequence[float | None]) -> list[float]:
    """Return ``values``, or none of them if one is unknown."""
    known = [value for value in values if value is not None]
    return known if len(known) == len(values) else []


def alarms(events: Sequence[vrm_pb2.Event], pattern: str = "") -> int:
    """Return the number of alarms of ``pattern``."""
    return sum(is_alarm(_SEVERITIES[event.severity], event.kind, pattern) for event in events)


def migration_of(
    migration: vrm_pb2.MigrationRecord,
    zero_s: float,
    lasts_s: float,
    move: Recommendation | None = None,
) -> ObservedMigration:
    """Return a migration; times outside the run are those of its beginning or end.

    ``move`` is the recommendation of balancing that it executes, if there is one.
    """
    requested = EVACUATION if migration.evacuates else REQUEST
    began = migration.started_s if migration.started_s >= 0 else migration.queued_s
    return ObservedMigration(
        vm=migration.vm_name,
        source=migration.source,
        destination=migration.destination,
        began_s=began - zero_s,
        ended_s=migration.ended_s - zero_s if migration.ended_s >= 0 else lasts_s,
        downtime_s=paused_s(migration.progress),
        outcome=migration.outcome,
        cause=requested if move is None else move.reason,
        why="" if move is None else move.why,
        is_unreported=migration.started_s >= 0 and highest_throttle(migration.progress) is None,
    )


def events_of(events: Sequence[vrm_pb2.Event], zero_s: float) -> tuple[ObservedEvent, ...]:
    """Return the events of a run, up to ``MOST_EVENTS``."""
    kept = set(range(len(events)))
    if len(events) > MOST_EVENTS:
        by_weight = sorted(
            kept, key=lambda k: (events[k].kind not in _ALWAYS_KEPT, -events[k].severity, k)
        )
        kept = set(by_weight[:MOST_EVENTS])
    return tuple(
        ObservedEvent(
            event.time_s - zero_s,
            _SEVERITIES[event.severity],
            event.kind,
            event.message,
            event.vm,
            event.host,
        )
        for k, event in enumerate(events)
        if k in kept
    )
