"""Folders of the nodes of a VRM with a standby."""

from __future__ import annotations

import sqlite3
from contextlib import closing
from pathlib import Path

from cluster.roles.active_standby import node_state_store
from cluster.roles.vrm.tasks import store as vrm_store
from cluster.runtime.parties import VRM_NODES
from fusion.policy.active_standby import ACTIVE, PairRole


def latest_node(folder: Path) -> Path | None:
    """Return the folder of the node with the latest records of a run: the one that is active in the
    latest term. A node that has never joined its pair, as on another machine, has no records.
    """
    places = [folder / node for node in VRM_NODES]
    found = [place for place in places if (place / f"{vrm_store.NAME}.sqlite").exists()]
    return max((place for place in found if _position(place)[0]), key=_position, default=None)


def _position(node: Path) -> tuple[int, bool]:
    """Return the term of a node, and whether it is active there."""
    file = node / f"{node_state_store.NAME}.sqlite"
    try:
        with closing(sqlite3.connect(f"{file.absolute().as_uri()}?mode=ro", uri=True)) as store:
            role, term = store.execute("SELECT role, term FROM seat").fetchone()
    except sqlite3.Error, TypeError:  # it has lost its store, and not joined yet
        return 0, False
    return term, PairRole(role) in ACTIVE
