"""Last result of the measurement in the gateway's store, for a restart or a resume."""

from __future__ import annotations

import json
import sqlite3
from collections.abc import Iterable

from fusion.availability.services.meter import Checkpoint
from fusion.availability.services.states import ServiceState


def load(connection: sqlite3.Connection) -> Checkpoint | None:
    row = connection.execute("SELECT at_s, silences FROM service_checkpoint").fetchone()
    if row is None:
        return None
    at_s, silences = row
    states = connection.execute("SELECT name, state FROM services")
    return Checkpoint(
        at_s,
        {name: ServiceState.from_json(text, at_s) for name, text in states},
        {(vm, over): float(since_s) for vm, over, since_s in json.loads(silences)},
    )


def save(connection: sqlite3.Connection, checkpoint: Checkpoint, changed: Iterable[str]) -> None:
    """Store ``checkpoint``, in which only the ``changed`` services differ from the stored one."""
    states = [(name, checkpoint.states[name].to_json()) for name in changed]
    # As text, since JSON has no infinity.
    silences = [(*key, repr(since_s)) for key, since_s in (checkpoint.silent_s or {}).items()]
    row = checkpoint.at_s, json.dumps(silences)
    with connection:
        connection.executemany("REPLACE INTO services VALUES (?, ?)", states)
        connection.execute("REPLACE INTO service_checkpoint VALUES (1, ?, ?)", row)
