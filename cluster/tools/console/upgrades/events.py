"""Upgrades for facts that older records have only in the text of their events.

The console parses event text here and nowhere else. The patterns match what released versions
wrote, so they don't follow today's wording.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import Any

from cluster.programs.logs import Entry
from cluster.telemetry.state_history.source import Document

_TAKEOVER = re.compile(r"continues on (?P<to>\S+), its standby, after (?P<from>\S+)")


def add_takeovers(document: Document) -> None:
    """Add the table ``takeovers`` from the events, unless the record has it."""
    if "takeovers" not in document["tables"]:
        events = (row for row in document["logs"].get("events", ()) if row[2] == "vm.taken-over")
        document["tables"]["takeovers"] = {str(n): _takeover(it) for n, it in enumerate(events, 1)}


def _takeover(event: Sequence[Any]) -> dict[str, Any]:
    at_s, severity, _, vm, text, *host = event  # the oldest records have no host
    named = _TAKEOVER.search(text)
    hosts = named.groupdict() if named else {"from": "", "to": host[0] if host else ""}
    cause = "planned" if severity == "info" else "unknown"
    return {"vm": vm, **hosts, "cause": cause, "paused": None, "ended": at_s}


def typed_program_event(event: Entry) -> Entry:
    """Return an event of the program supervisor, with the fields that older ones lack.

    Its log has no format number, so ``recorded_programs`` calls this for every event.
    """
    if event["kind"] in ("off", "paused") and "cause" not in event:
        return event | {"cause": event["text"].partition(", because ")[2]}
    if event["kind"] == "probe-failed" and "failure" not in event:
        return event | {"failure": event["text"].partition(" fails: ")[2]}
    return event
