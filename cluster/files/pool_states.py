"""States of pools as JSON, for stores and messages."""

from __future__ import annotations

import json

from cluster.files.datacenter_json import record_from_json, record_to_json
from fusion.storage.pool_changes import VolumeChange
from fusion.storage.pool_spec import PoolState


def state_to_text(state: PoolState) -> str:
    return json.dumps(record_to_json(state), separators=(",", ":"))


def state_from_text(text: str) -> PoolState:
    return record_from_json(PoolState, json.loads(text), "the pool state")


def change_to_text(change: VolumeChange) -> str:
    return json.dumps(record_to_json(change), separators=(",", ":"))


def change_from_text(text: str) -> VolumeChange:
    return record_from_json(VolumeChange, json.loads(text), "a pool change")
