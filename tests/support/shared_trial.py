"""Trials of shared volumes, which VMs get, reserve and lose all the time, under all faults."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

from cluster.simulated.runs.shared_orders import NAMES, SHARING
from fusion.spec import Datacenter
from tests.support.trial import STORED_PLAN, Trial, run_trial, stored_datacenter

#: Operator actions: mostly about shared volumes, with others that disturb them.
KINDS = SHARING | {
    "resize-volume": 3,
    "snapshot-volume": 2,
    "move-volume": 3,
    "delete-volume": 1,
    "snapshot": 1,
    "start": 12,
    "stop": 2,
    "force-stop": 2,
    "migrate": 8,
    "hibernate": 2,
    "wake": 5,
    "create": 1,
    "delete": 2,
}


def sharing_datacenter() -> Datacenter:
    """Return VMs on two arrays, whose clients use a shared volume once it is attached."""
    plain = stored_datacenter()
    return replace(plain, clients=tuple(replace(each, volume=NAMES[0]) for each in plain.clients))


def run_shared_trial(seed: int, datacenter: Datacenter | None = None, **settings: Any) -> Trial:
    datacenter = datacenter or sharing_datacenter()
    return run_trial(seed, datacenter, plan=STORED_PLAN, gap_s=0.3, kinds=KINDS, **settings)
