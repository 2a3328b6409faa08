"""Expansion of fault tolerance."""

from __future__ import annotations

from cluster.files.datacenter.schema.fault_tolerance_schema import FaultTolerance
from fusion.settings.fault_tolerance import PairSettings


def pair_settings(entry: FaultTolerance | None) -> PairSettings | None:
    return None if entry is None else PairSettings(entry.interval, entry.timeout)
