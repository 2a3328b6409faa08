"""Saved states as a released format: the steps of stores, the messages in them, and a sample.

    python -m tests.released.states

writes ``data/stores.txt``, and adds a state of this version to ``data/states/``.
"""

from __future__ import annotations

import hashlib
import re
from collections.abc import Iterator

from google.protobuf import descriptor_pool

from cluster.roles.resume.catalog import STEPS
from cluster.rpc.networks import KINDS
from cluster.runtime.version import VERSION
from cluster.simulated.runs.journal import silence
from cluster.simulated.world.saved_states import WorldState
from cluster.tools.support.collection.included import TABLES
from tests.released.interfaces import DATA, import_protos, messages
from tests.support.worlds.resume_trial import operated, varied_datacenter

STATES, STORES = DATA / "states", DATA / "stores.txt"

#: Messages in stores that collections for support leave out, and those of memory images.
_NOT_COLLECTED = (
    *("Annotation", "BlackBoxCopy", "User", "VolumeEntry", "Outgoing", "TrafficState"),
    "NetworkChanges",
)


def stored_messages() -> list[str]:
    """Return the names of the messages that stores have."""
    columns = " ".join(columns for tables in TABLES.values() for columns in tables.values())
    names = {*re.findall(r":([A-Z]\w+)", columns), *_NOT_COLLECTED}
    return sorted(names | {kind.message.DESCRIPTOR.name for kind in KINDS.values()})


def stores() -> Iterator[str]:
    """Return a digest of each step of each kind of store, and the fields of stored messages."""
    for kind, steps in STEPS.items():
        for number, step in enumerate(steps, 1):
            digest = hashlib.sha256(" ".join(step.split()).encode()).hexdigest()
            yield f"store {kind}, step {number:02d}: {digest[:16]}"
    import_protos()
    pool = descriptor_pool.Default()
    yield from messages(
        [pool.FindMessageTypeByName(f"fusion.v1.{each}") for each in stored_messages()]
    )


def record() -> None:
    """Write the released lines, and a state whose name changes with them."""
    text = "".join(f"{line}\n" for line in sorted(set(stores())))
    STORES.write_text(text, encoding="utf-8")
    name = f"{VERSION}-{hashlib.sha256(text.encode()).hexdigest()[:8]}"
    with silence(), operated(varied_datacenter(storage={"standby": True})) as there:
        WorldState.of(there.world).write(STATES / name)


if __name__ == "__main__":
    record()
