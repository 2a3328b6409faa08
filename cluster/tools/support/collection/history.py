"""Entries of the summary from the tables of the VRM."""

from __future__ import annotations

import json
import math
from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress

from cluster.tools.support.collection.entries import Entry, Topic, without_clock
from cluster.tools.support.collection.state import Row

#: Events about a role that goes on in another process.
_RESTARTS = frozenset(
    {"vrm.restarted", "vrm.takeover", "vrm.switchover", "array.takeover", "array.switchover"}
    | {"vm.taken-over", "datacenter.resumed"}
)

#: Events of the severity ``info`` that revoke a verdict.
_RETURNS = frozenset({"host.reconnected", "host.rejoined", "host.storage-back", "vm.resumed"})

#: Steps of a failover, which has one entry.
_STEPS = frozenset({"vm.failover.fenced", "vm.failover.placed", "vm.failover.running"})


def history_entries(tables: Mapping[str, list[Row]]) -> Iterator[Entry]:
    """Yield verdicts, restarts, alarms and requests; rows with damaged values are skipped."""
    readers: dict[str, Callable[[Row], Entry | None]] = {
        "events": _event,
        "failovers": _failover,
        "alarms": _alarm,
        "requests": _request,
        "tasks": _task,
    }
    for table, read in readers.items():
        for row in tables.get(table, ()):
            with suppress(KeyError, TypeError, ValueError, AttributeError):
                if entry := read(row):
                    yield entry._replace(at_s=float(entry.at_s))


def _event(row: Row) -> Entry | None:
    kind = row["kind"]
    if kind in _RESTARTS:
        topic = Topic.RESTART
    elif kind == "host.error":
        topic = Topic.ERROR
    elif kind in _RETURNS or (row["severity"] != "info" and kind not in _STEPS):
        topic = Topic.VERDICT
    else:
        return None
    return Entry(row["time_s"], topic, f"{kind}: {without_clock(row['message'])}")


def _failover(row: Row) -> Entry:
    text = f"VM {row['vm_name']} left {row['from_host']} ({row['cause']}): "
    if row["running_s"] > 0:
        after = f"{row['running_s'] - row['last_seen_s']:.1f} s after it was last seen"
        return Entry(
            row["detected_s"],
            Topic.RESTART,
            f"{text}running on {row['to_host']}, {after}",
            row["running_s"],
        )
    until_s = None if row["outcome"] else math.inf
    return Entry(
        row["detected_s"], Topic.RESTART, text + (row["outcome"] or "in progress"), until_s
    )


def _alarm(row: Row) -> Entry:
    cleared_s = row["cleared_s"]
    end = "active" if cleared_s is None else f"cleared at {cleared_s:.1f} s"
    text = f"{row['level']} {row['name']}: {row['message']} ({end})"
    return Entry(row["raised_s"], Topic.ALARM, text, math.inf if cleared_s is None else cleared_s)


def _request(row: Row) -> Entry:
    message = row["message"]
    if isinstance(message, dict):
        message = {key: value for key, value in message.items() if key != "request_id"}
    method = row["method"].rpartition("/")[2]
    return Entry(row["at_s"], Topic.REQUEST, f"{method} {json.dumps(message, ensure_ascii=False)}")


def _task(row: Row) -> Entry | None:
    if row["status"] != "failed":
        return None
    text = f"task {row['kind']} for {row['entity_name']} failed: {row['reason']}"
    return Entry(row["ended_s"], Topic.REQUEST, text)
